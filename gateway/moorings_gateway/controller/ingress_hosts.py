"""What the Ingresses of one host mean for each other: which paths are taken, and the settings that hold for the whole host.

A host's namespaces are ranked by how long they have had it. An Ingress is affected only by its own namespace and by earlier ones.
The same goes for the hosts below a wildcard, taken together.
"""

from __future__ import annotations

from collections.abc import Container, Iterator
from dataclasses import dataclass

from moorings_core.ports.objects import Key, Object, key_of
from moorings_gateway.matching import host_patterns, path_key
from moorings_gateway.model import MAX_PATH
from moorings_gateway.patterns import literal_prefix
from moorings_gateway.resources import INGRESSES, PREFIX

from .annotations import OF_INGRESS, Annotations
from .classes import serves_ingress
from .unenforced import has_restriction, needs_client_certificate
from .values import boolean
from .view import View

ACME = "/.well-known/acme-challenge/"
"""Source: RFC 8555, 8.3"""
SHARED_WITH = "shared-with"
TLS = "tls"
CLIENT_CERTIFICATE = "client-certificate"


def hosts_of(ingress: Object) -> list[str]:
    """Return the hosts of an Ingress' rules, each once; "" stands for a rule without one."""
    return list(dict.fromkeys(rule.get("host", "") for rule in ingress["spec"].get("rules") or ()))


def wildcard_of(host: str) -> str:
    """Return the wildcard name that covers a host in a certificate."""
    return f"*.{host.partition('.')[2]}"


def covers(names: Container[str], host: str) -> bool:
    """Whether the names include a host or its wildcard."""
    return host in names or wildcard_of(host) in names


def tls_hosts(ingress: Object) -> set[str]:
    """Return the hosts of an Ingress' rules that its `tls` lists, by name or by wildcard."""
    hosts = hosts_of(ingress)
    listed = {name for tls in ingress["spec"].get("tls") or () for name in tls.get("hosts") or hosts}
    return {host for host in hosts if covers(listed, host)}


def domains_of(ingress: Object) -> set[str]:
    """Return "NAMESPACE/WILDCARD" for each wildcard that would cover one of an Ingress' hosts."""
    return {str(Key(key_of(ingress).namespace, wildcard_of(host))) for host in hosts_of(ingress) if host}


def excludes_others(ingress: Object) -> bool:
    """Whether an Ingress keeps some namespaces from its hosts altogether."""
    return _is_exclusive(ingress) and not _shares_with(ingress, "*")


def host_settings(ingress: Object) -> Iterator[str]:
    """Yield "SETTING HOST" for each setting that also holds for the host's other Ingresses."""
    yield from (f"{TLS} {host}" for host in tls_hosts(ingress) if host)
    if needs_client_certificate(Annotations(ingress, OF_INGRESS)):
        yield from (f"{CLIENT_CERTIFICATE} {host}" for host in hosts_of(ingress))


@dataclass(frozen=True, slots=True)
class Claim:
    """The requests that a path may match. key: what their `matching.path_key` begins with, in lower case."""

    text: str
    key: str
    is_regex: bool

    @classmethod
    def of(cls, path: Object, uses_regex: bool) -> Claim:
        """Return the claim of an HTTPIngressPath."""
        text = (path.get("path") or "/")[:MAX_PATH]
        if path["pathType"] == "Exact" or not uses_regex or text == "/":
            return cls(text, path_key(path["pathType"], text).lower(), False)
        prefix = literal_prefix(text)
        ends_segment = prefix.endswith("/") or text[len(prefix) :] in ("(/|$)", "(/|$)(.*)")
        key = path_key("Prefix", prefix).lower()
        return cls(text, key if ends_segment else key[:-1], True)

    def takes_from(self, other: Claim) -> bool:
        """Whether it could win requests that the other claim names. Paths below the prefix / are free, and age decides between equals."""
        if self == other or other.key.endswith("?"):
            return False
        if other.key == "/":
            return self.key in ("/", "//?")
        return self.key.startswith(other.key) or (self.is_regex and other.key.startswith(self.key) and len(self.text) > len(other.text))


class Neighbours:
    """The other Ingresses of one Ingress' hosts."""

    def __init__(self, view: View, ingress: Object) -> None:
        self._view = view
        self._namespace = key_of(ingress).namespace
        self._earlier: dict[str, list[Object]] = {}

    def setting_source(self, setting: str, host: str) -> Object | None:
        """Return an Ingress from which a setting holds for this one's paths of a host."""
        for other in self._view.select(INGRESSES, "setting", f"{setting} {host}"):
            if serves_ingress(self._view, other) and (key_of(other).namespace == self._namespace or other in self._seniors(host)):
                return other
        return None

    def is_first(self, host: str) -> bool:
        """Whether no other namespace has an earlier right to a host."""
        return not (self._seniors(host) or self._wildcard_owner(host, self._namespace))

    def path_conflict(self, host: str, claim: Claim | None) -> str:
        """Return why a path of a host can't be used, "" if it can. claim: None for a fallback, which takes from no path."""
        if owner := self._wildcard_owner(host, self._namespace):
            return self._conflict(owner)
        for other in self._unshared(host):
            if _is_exclusive(other) or (claim and any(map(claim.takes_from, _claims(other, host)))):
                return self._conflict(other)
        return ""

    def refused_guard(self, host: str) -> Object | None:
        """Return an Ingress of this namespace with a restricted path that is in conflict: its requests would fall to open paths.

        Challenges are public, although cert-manager gives its solvers an allowlist (of all addresses).
        """
        for other in self._view.select(INGRESSES, "host", host) if self._seniors(host) else ():
            is_guard = key_of(other).namespace == self._namespace and has_restriction(other) and serves_ingress(self._view, other)
            if is_guard and any(self.path_conflict(host, claim) for claim in _claims(other, host) if not claim.key.startswith(ACME)):
                return other
        return None

    def certificate_conflict(self, host: str, *, has_rule: bool) -> str:
        """Return why no certificate can be set for a host, "" if one can."""
        if owner := self._wildcard_owner(host, self._namespace):
            return self._conflict(owner)
        for pattern in (host,) if has_rule else filter(None, host_patterns(host, one_label=True)):
            for other in self._unshared(pattern):
                if _is_exclusive(other) or other["spec"].get("tls"):
                    return self._conflict(other)
        return ""

    def _conflict(self, other: Object) -> str:
        return f"it belongs to Ingress {key_of(other)}, which can allow this with the annotation {PREFIX}{SHARED_WITH}: {self._namespace}"

    def _unshared(self, host: str) -> Iterator[Object]:
        return (other for other in self._seniors(host) if not _shares_with(other, self._namespace))

    def _wildcard_owner(self, host: str, namespace: str) -> Object | None:
        """Return an Ingress whose wildcard keeps a namespace from a host: any rule for the host would outrank the wildcard's."""
        view = self._view
        wildcard = wildcard_of(host)
        if host in ("", wildcard):
            return None
        served = [other for other in view.select(INGRESSES, "host", wildcard) if serves_ingress(view, other)]
        first = min(served, key=lambda other: view.host_ages.order(other, wildcard), default=None)
        if first is None or key_of(first).namespace == namespace:
            return None
        owners = [other for other in served if key_of(other).namespace == key_of(first).namespace and not _shares_with(other, namespace)]
        if not owners:
            return None
        first_use = view.derived(_first_use, Key(namespace, wildcard))
        return None if first_use and first_use < view.host_ages.order(first, wildcard) else owners[0]

    def _seniors(self, host: str) -> list[Object]:
        """Return a host's Ingresses in the namespaces that had it before this one."""
        if host not in self._earlier:
            served = [other for other in self._view.shared(INGRESSES, "host", host, self._namespace) if serves_ingress(self._view, other)]
            served = [other for other in served if not self._wildcard_owner(host, key_of(other).namespace)]
            served.sort(key=lambda other: self._view.host_ages.order(other, host))
            ranking = [*(key_of(other).namespace for other in served), self._namespace]
            earlier = set(ranking[: ranking.index(self._namespace)])
            self._earlier[host] = [other for other in served if key_of(other).namespace in earlier]
        return self._earlier[host]


def _first_use(view: View, domain: Key) -> list[int | str] | None:
    """Return the order of a namespace's oldest host below a wildcard. domain: the namespace and the wildcard."""
    served = (ingress for ingress in view.select(INGRESSES, "domain", str(domain)) if serves_ingress(view, ingress))
    orders = (view.host_ages.order(ingress, host) for ingress in served for host in hosts_of(ingress) if wildcard_of(host) == domain.name)
    return min(orders, default=None)


def _shares_with(ingress: Object, namespace: str) -> bool:
    allowed = {name.strip() for name in ingress["metadata"]["annotations"].get(PREFIX + SHARED_WITH, "").split(",")}
    return not allowed.isdisjoint(("*", namespace))


def _is_exclusive(ingress: Object) -> bool:
    return PREFIX + SHARED_WITH in ingress["metadata"]["annotations"]


def _claims(ingress: Object, host: str) -> Iterator[Claim]:
    annotations = Annotations(ingress, OF_INGRESS)
    uses_regex = bool(annotations.get("use-regex", boolean)) or "rewrite-target" in annotations
    for rule in ingress["spec"]["rules"]:
        if rule.get("host", "") == host:
            yield from (Claim.of(path, uses_regex) for path in (rule.get("http") or {}).get("paths") or ())
