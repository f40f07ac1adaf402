"""The references of a listener: route kinds, certificates, CAs for clients' certificates."""

from dataclasses import dataclass, field

from moorings_core.ports.objects import Object

from .conditions import Problem
from .listeners import Listener, named_kinds
from .references import ca_certificates, certificate, referrer
from .view import View


@dataclass(slots=True)
class Resolved:
    """A listener with what it refers to. rejected, unresolved, broken: why Accepted, ResolvedRefs and Programmed are false."""

    listener: Listener
    rejected: Problem | None = None
    unresolved: Problem | None = None
    broken: Problem | None = None
    pems: list[str] = field(default_factory=list)
    client_ca: str = ""
    client_optional: bool = False


def resolve_listener(view: View, gateway: Object, listener: Listener) -> Resolved:
    """Return a listener with its references resolved."""
    resolved = Resolved(listener, rejected=listener.problem, broken=listener.problem)
    if wrong := [kind for kind in named_kinds(listener.spec) if kind not in listener.kinds]:
        resolved.unresolved = Problem("InvalidRouteKinds", f"a listener with {listener.spec['protocol']} can't serve {', '.join(wrong)}")
    if terminates_tls(listener.spec):
        _certificates(view, resolved)
    if listener.spec["protocol"] == "HTTPS":
        _client_validation(view, gateway, resolved)
    return resolved


def terminates_tls(spec: Object) -> bool:
    """Whether a listener needs certificates."""
    return spec["protocol"] in ("HTTPS", "TLS") and (spec.get("tls") or {}).get("mode") != "Passthrough"


def _certificates(view: View, resolved: Resolved) -> None:
    references = (resolved.listener.spec.get("tls") or {}).get("certificateRefs")
    try:
        if not references:
            raise Problem("InvalidCertificateRef", "tls.certificateRefs is missing")
        resolved.pems = [certificate(view, resolved.listener.parent, each, "InvalidCertificateRef") for each in references]
    except Problem as problem:
        resolved.unresolved, resolved.broken = problem, resolved.broken or Problem("Invalid", problem.message)


def _client_validation(view: View, gateway: Object, resolved: Resolved) -> None:
    frontend = (gateway["spec"].get("tls") or {}).get("frontend") or {}
    own = (each["tls"] for each in frontend.get("perPort") or () if each["port"] == resolved.listener.spec["port"])
    validation = next(own, frontend.get("default") or {}).get("validation")
    if validation is None:
        return
    resolved.client_ca, problem = ca_certificates(view, referrer(gateway), validation["caCertificateRefs"], "InvalidCACertificateKind")
    resolved.client_optional = validation.get("mode") == "AllowInsecureFallback"
    resolved.unresolved = resolved.unresolved or problem
    if not resolved.client_ca:
        resolved.rejected = resolved.rejected or Problem("NoValidCACertificate", str(problem))
        resolved.broken = resolved.broken or Problem("Invalid", str(problem))
