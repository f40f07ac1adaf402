"""The reconciler of an Ingress: its rules and certificates, its status, Events about what does not work.

Source: networking.k8s.io/v1 IngressSpec. Where Ingresses have the same host and path the one that had the host first wins.
"""

import re
from collections.abc import Iterator
from typing import Any, cast
from urllib.parse import quote

from moorings_core.ports.objects import Key, Object, key_of, name_of, namespace_of, status_of
from moorings_gateway.matching import PLAIN, path_key
from moorings_gateway.model import HTTP, HTTPS, MAX_PATH, Actions, Backend, Rule, closed, is_guarded
from moorings_gateway.patterns import covering
from moorings_gateway.resources import INGRESSES

from . import local_issuer, values
from .annotations import OF_INGRESS, Annotations
from .backends import service_target
from .classes import class_problem, ingress_addresses, serves_ingress
from .conditions import Problem
from .ingress_annotations import options_of
from .ingress_certificates import certificates_of
from .ingress_hosts import ACME, CLIENT_CERTIFICATE, SHARED_WITH, TLS, Claim, Neighbours, excludes_others, hosts_of, tls_hosts
from .unenforced import has_restriction
from .view import Outcome, View

TO_HTTPS: Actions = {"redirect": {"scheme": "https", "statusCode": 308}}
PATHS = 1
FALLBACKS = 2
LAST = 3
ROOT = Claim.of({"pathType": "Exact", "path": "/"}, False)
LOOKS_LIKE_REGEX = re.compile(r"[*(\[]")


def reconcile_ingress(view: View, key: Key) -> Outcome:
    """Return what follows from an Ingress."""
    ingress = view.get(INGRESSES, key)
    if ingress is None:
        return Outcome()
    if not serves_ingress(view, ingress):
        return _released(view, ingress)
    translation = _Translation(view, ingress)
    translation.outcome.statuses.append((INGRESSES, ingress, {"loadBalancer": {"ingress": ingress_addresses(view) or None}}))
    translation.outcome.host_ages = view.host_ages.record(key)
    return translation.outcome


def _released(view: View, ingress: Object) -> Outcome:
    outcome = Outcome(warnings=[(ingress, "UnknownClass", problem)] if (problem := class_problem(view, ingress)) else [])
    shown = (status_of(ingress).get("loadBalancer") or {}).get("ingress")
    if shown and shown == ingress_addresses(view):
        outcome.statuses.append((INGRESSES, ingress, {"loadBalancer": {"ingress": None}}))
    return outcome


class _Translation:
    """Translates one Ingress into `outcome`."""

    def __init__(self, view: View, ingress: Object) -> None:
        self._view, self._ingress, self._namespace = view, ingress, namespace_of(ingress)
        self.outcome, annotations = Outcome(), Annotations(ingress, OF_INGRESS)
        self._options = options_of(view, ingress, annotations)
        self._neighbours = Neighbours(view, ingress)
        annotations.accept(SHARED_WITH, lambda value: True)
        self._hosts = hosts_of(ingress)
        self._closing = {host: self._closing_cause(host) for host in self._hosts or ("",)}
        issues = local_issuer.is_wanted(view, ingress, annotations)
        certificates = certificates_of(view, ingress, self._neighbours, self.outcome, issues=issues)
        self._with_tls = tls_hosts(ingress) | {certificate["hostname"] for certificate in certificates}
        self.outcome.fragment = {"rules": [*self._app_roots(), *self._paths(), *self._fallbacks()], "certificates": certificates}
        self.outcome.warnings += [(ingress, reason, message) for reason, message in annotations.warnings()]

    def _warn(self, reason: str, message: str) -> None:
        self.outcome.warnings.append((self._ingress, reason, message))

    def _closing_cause(self, host: str) -> str:
        if source := self._neighbours.setting_source(CLIENT_CERTIFICATE, host):
            return f"Ingress {key_of(source)} requires client certificates for the host, which only a Gateway can check"
        if source := self._neighbours.refused_guard(host):
            return f"a restricted path of Ingress {key_of(source)} is in conflict with another namespace"
        return ""

    def _paths(self) -> Iterator[Rule]:
        for number, rule in enumerate(self._ingress["spec"].get("rules") or ()):
            for index, path in enumerate((rule.get("http") or {}).get("paths") or ()):
                field = f"spec.rules[{number}].http.paths[{index}]"
                yield from self._path(field, rule.get("host", ""), path)

    def _path(self, field: str, host: str, path: Object) -> Iterator[Rule]:
        text = path.get("path") or "/"
        if not self._is_free(field, host, Claim.of(path, self._options.regex)):
            return
        try:
            match = self._match(path)
        except ValueError as error:
            self._warn("InvalidPath", f"{field}: {error}")
            yield from self._closed(field, host, text[:MAX_PATH])
            return
        yield from self._rules(field, host, match, self._backend(field, path["backend"]), PATHS, text)
        if match[0] == "Prefix" and path["pathType"] == "ImplementationSpecific" and LOOKS_LIKE_REGEX.search(text):
            self._warn("LiteralPath", f"{text} is taken as a prefix; for a regular expression set the annotation use-regex")
            yield from self._closed(field, host, text)

    def _closed(self, field: str, host: str, text: str) -> Iterator[Rule]:
        """Close what a guarded path may have meant, so that its requests don't fall through to an open rule."""
        claim = Claim.of({"pathType": "ImplementationSpecific", "path": text}, True)
        if is_guarded(self._options.actions) and self._is_free(field, host, claim):
            self._warn("UnenforcedRestriction", f"{field}: paths that begin with {claim.key[:100]} get 503 until the path is corrected")
            yield closed({**self._rule(field, host, ("Regex", covering(text)), PATHS), "hosts": [(HTTP, host), (HTTPS, host)]})

    def _is_free(self, field: str, host: str, claim: Claim | None) -> bool:
        if conflict := self._neighbours.path_conflict(host, claim):
            self._warn("HostConflict", f"{field} is not served for {host or 'all hosts'}: {conflict}")
        return not conflict

    def _match(self, path: Object) -> tuple[str, str]:
        text, exact = path.get("path") or "/", path["pathType"] == "Exact"
        if len(text) > MAX_PATH:
            raise ValueError(f"a path may have {MAX_PATH} characters")
        if self._options.regex and not exact and text != "/":
            return "Regex", values.regex(f"(?i)^(?:{values.regex(text)})")
        return "Exact" if exact else "Prefix", text

    def _app_roots(self) -> Iterator[Rule]:
        for host in self._hosts or ("",):
            if self._options.app_root and self._is_free("app-root", host, ROOT):
                yield self._redirect("app-root", host, ("Exact", "/"), {"url": self._options.app_root, "statusCode": 302})

    def _fallbacks(self) -> Iterator[Rule]:
        default, options = self._ingress["spec"].get("defaultBackend"), self._options
        for host in self._hosts or ("",):
            if default and self._is_free("spec.defaultBackend", host, None):
                yield from self._rules(
                    "spec.defaultBackend", host, ("Prefix", "/"), self._backend("spec.defaultBackend", default), FALLBACKS
                )
            if host and excludes_others(self._ingress) and self._neighbours.is_first(host):
                rule = self._rule(SHARED_WITH, host, ("Prefix", "/"), LAST)  # or any namespace's wildcard would get the other paths
                yield {**rule, "hosts": [(HTTP, host), (HTTPS, host)], "actions": {"status": 404}}
            if options.www_redirect and (other := _other_name(host)) and self._is_free("from-to-www-redirect", other, None):
                yield self._redirect("from-to-www-redirect", other, ("Prefix", "/"), {"hostname": host, "statusCode": 308})

    def _redirect(self, annotation: str, host: str, match: tuple[str, str], redirect: Object) -> Rule:
        rank = PATHS if match[0] == "Exact" else FALLBACKS
        rule = self._rule(annotation, redirect.get("hostname", host), match, rank)
        return {**rule, "hosts": [(HTTP, host), (HTTPS, host)], "actions": {"redirect": redirect}}

    def _rule(self, field: str, host: str, match: tuple[str, str], rank: int) -> Rule:
        route = f"Ingress/{self._namespace}/{name_of(self._ingress)}"
        order = [rank, *self._view.host_ages.order(self._ingress, host)]
        about = {"route": route, "field": field, "pathType": match[0], "path": match[1], "order": order}
        return cast("Rule", {**about, "hosts": [], "backends": []})

    def _rules(self, field: str, host: str, match: tuple[str, str], backend: Backend, rank: int, written: str = "/") -> Iterator[Rule]:
        rule: Rule = {**self._rule(field, host, match, rank), "hosts": [(HTTP, host), (HTTPS, host)], "backends": [backend]}
        if self._options.canary is not None:
            if has_restriction(self._ingress):
                rule["actions"] = {"status": 503}
            for conditions in self._options.canary:
                yield {**(closed(rule) if "status" in self._options.actions else rule), "canary": True, "conditions": conditions}
            return
        is_challenge, actions = path_key(*match).startswith(ACME), _for_path(self._options.actions, written, is_regex=match[0] == "Regex")
        for name in ("basicAuth", "externalAuth", "rewrite") if is_challenge else ():
            actions.pop(name, None)
        if "target" in backend and backend["target"]["protocol"] == "h2" and "maxBody" in actions:
            actions["maxLength"] = actions.pop("maxBody")
            self._warn("UnsupportedAnnotation", f"{field}: proxy-body-size limits only bodies with a Content-Length: endpoints of HTTP/2")
        if not (is_challenge or "status" in actions) and (cause := self._closing[host]):
            actions["status"] = 503
            self._warn("UnenforcedRestriction", f"requests for {host or 'all hosts'} get 503: {cause}")
        rule["actions"] = cast("Actions", actions)
        has_tls = host in self._with_tls or self._neighbours.setting_source(TLS, host) is not None
        if not is_challenge and (has_tls if self._options.ssl_redirect is None else self._options.ssl_redirect):
            yield {**rule, "hosts": [(HTTP, host)], "backends": [], "actions": TO_HTTPS}
            rule["hosts"] = [(HTTPS, host)]
        yield rule

    def _backend(self, field: str, backend: Object) -> Backend:
        try:
            if "service" not in backend:
                raise Problem("UnsupportedBackend", "resource backends are not supported, because only Services have endpoints")
            service, port = Key(self._namespace, backend["service"]["name"]), backend["service"]["port"]
            return {"weight": 1, "target": self._options.target(service_target(self._view, service, port.get("number") or port["name"]))}
        except Problem as problem:
            self._warn(problem.reason, f"{field}: {problem}; its requests get 503")
            return {"weight": 1, "actions": {"status": 503}}


def _for_path(actions: Actions, path: str, *, is_regex: bool) -> dict[str, Any]:
    """A path is not rewritten to itself. An affinity cookie is for the rule's path, so that those of one host don't replace each other."""
    found: dict[str, Any] = dict(actions)
    if found.get("rewrite", {}).get("template") == path:
        found["rewrite"] = {name: value for name, value in found["rewrite"].items() if name != "template"}
    if "affinity" in found and not found["affinity"]["path"] and not is_regex:
        found["affinity"] = found["affinity"] | {"path": quote(path.rstrip("/") or "/", f"{PLAIN}%")}
    return {name: value for name, value in found.items() if value}


def _other_name(host: str) -> str:
    """Return a host with or without www, "" where there is none."""
    if not host or host.startswith("*"):
        return ""
    return host.removeprefix("www.") if host.startswith("www.") else f"www.{host}"
