"""Chooses the certificates of an Ingress' hosts: one is served only for names that it has, as in ingress-nginx."""

from collections.abc import Iterator
from dataclasses import dataclass

from moorings_core.ports.objects import Key, Object, namespace_of
from moorings_gateway.model import HTTPS, Certificate

from . import local_issuer, pem
from .conditions import Problem
from .ingress_hosts import Neighbours, covers, hosts_of, wildcard_of
from .references import key_pair
from .view import Outcome, View


@dataclass(frozen=True, slots=True)
class _Offer:
    """An entry of `spec.tls` with a valid Secret. listed: its hosts. names: those of its certificate."""

    listed: frozenset[str]
    names: set[str]
    pem: str


def certificates_of(view: View, ingress: Object, neighbours: Neighbours, outcome: Outcome, *, issues: bool) -> list[Certificate]:
    """Return the certificates, and add warnings and requests for the local issuer to the outcome."""
    offers = list(_offers(view, ingress, outcome, issues=issues))
    ruled = set(hosts_of(ingress)) - {""}
    chosen: dict[str, str] = {}
    unnamed = []
    for host in sorted(ruled.union(*(offer.listed for offer in offers))):  # wildcards come first
        ranked = sorted(
            offers, key=lambda offer: (host not in offer.listed, wildcard_of(host) not in offer.listed, host not in offer.names)
        )
        best = next((offer for offer in ranked if covers(offer.names, host)), None)
        if best is None:
            unnamed += [host] * any(covers(offer.listed, host) for offer in offers)
        elif conflict := neighbours.certificate_conflict(host, has_rule=host in ruled):
            outcome.warnings.append((ingress, "HostConflict", f"spec.tls: the certificate is not served for {host}: {conflict}"))
        elif host in best.listed or chosen.get(wildcard_of(host)) != best.pem:
            chosen[host] = best.pem
    if unnamed:
        message = f"spec.tls: no certificate has the name {', '.join(unnamed[:10])}; the default certificate is served"
        outcome.warnings.append((ingress, "InvalidCertificate", message))
    return [
        Certificate(frontend=HTTPS, hostname=host, pems=[chain], order=view.host_ages.order(ingress, host))
        for host, chain in chosen.items()
    ]


def _offers(view: View, ingress: Object, outcome: Outcome, *, issues: bool) -> Iterator[_Offer]:
    for number, tls in enumerate(ingress["spec"].get("tls") or ()):
        hosts = frozenset(tls.get("hosts") or hosts_of(ingress)) - {""}
        if not hosts or not tls.get("secretName"):
            continue
        key = Key(namespace_of(ingress), tls["secretName"])
        if issues:
            local_issuer.request(outcome, key, hosts)
        is_issued = issues and local_issuer.is_responsible(view, key)
        try:
            chain = key_pair(view, key, "InvalidCertificate")
            yield _Offer(hosts, set(hosts) if is_issued else pem.names(chain), chain)
        except Problem as problem:
            if not is_issued:
                outcome.warnings.append((ingress, problem.reason, f"spec.tls[{number}]: {problem}; the default certificate is served"))
