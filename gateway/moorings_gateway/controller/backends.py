"""Backends: references to ports of Services, with their protocol and BackendTLSPolicy. Source: GEP-1911, GEP-1897"""

from collections.abc import Iterator

from moorings_core.client.resources import SERVICES
from moorings_core.ports.gateway import CONTROLLER
from moorings_core.ports.objects import Key, Object, key_of, namespace_of, status_of
from moorings_gateway.model import BackendTls, Target
from moorings_gateway.resources import BACKEND_TLS_POLICIES, GATEWAYS, GROUP

from .conditions import Problem, conditions
from .references import Referrer, ca_certificates, certificate, referrer, resolve
from .view import Outcome, View

MAX_ANCESTORS = 16
H2C = ("kubernetes.io/h2c", "h2c", "grpc")


def service_target(view: View, key: Key, port: int | str, transport: str = "TCP") -> Target:
    """Return a Service's port, given by number or name, as a target of HTTP. Raises Problem."""
    service = view.get(SERVICES, key)
    if service is None:
        raise Problem("BackendNotFound", f"Service {key} does not exist")
    if service["spec"].get("type") == "ExternalName":  # CVE-2021-25740
        raise Problem("InvalidKind", f"Service {key} is of the type ExternalName, which could lead to any address: use an EndpointSlice")
    for each in service["spec"].get("ports") or ():
        if port in (each["port"], each.get("name")) and each["protocol"] == transport:
            return {"service": str(key), "port": each.get("name", ""), "protocol": "h2" if each.get("appProtocol") in H2C else "http"}
    raise Problem("BackendNotFound", f"Service {key} has no {transport} port {port}")


class RouteBackends:
    """Resolves the backendRefs of a route for one Gateway. problem: of the first that is invalid. policies: those that apply."""

    def __init__(self, view: View, route: Referrer, gateway: Key) -> None:
        self._view, self._route, self._gateway = view, route, gateway
        self.problem: Problem | None = None
        self.policies: set[Key] = set()

    def target(self, reference: Object) -> Target | None:
        """Return the target of a BackendObjectReference, None where it is invalid."""
        try:
            return self._target(reference)
        except Problem as problem:
            self.problem = self.problem or problem
            return None

    def _target(self, reference: Object) -> Target | None:
        kind, key = self._route.kind, resolve(self._view, self._route, reference, "Service", "InvalidKind")
        target = service_target(self._view, key, reference.get("port", 0), "UDP" if kind == "UDPRoute" else "TCP")
        if kind not in ("HTTPRoute", "GRPCRoute"):
            return {**target, "protocol": "udp" if kind == "UDPRoute" else "tcp"}
        return self._with_tls({**target, "protocol": "h2"} if kind == "GRPCRoute" else target, key)

    def _with_tls(self, target: Target, service: Key) -> Target | None:
        """A policy that is invalid, or a client certificate, fails the requests: they are not sent in clear instead."""
        policies = [*_policies(self._view, service, target["port"]), *_policies(self._view, service, "")]
        if not policies:
            return target
        self.policies.update(map(key_of, policies))
        tls, rejected, _ = _tls(self._view, policies[0])
        own, problem = client_certificate(self._view, self._gateway)
        if own:
            tls["certificate"] = own
        return None if rejected or problem else {**target, "tls": tls}


def client_certificate(view: View, key: Key) -> tuple[str, Problem | None]:
    """Return the certificate that a Gateway shows to backends, "" for none, or why it can't."""
    gateway = view.get(GATEWAYS, key)
    reference = gateway and ((gateway["spec"].get("tls") or {}).get("backend") or {}).get("clientCertificateRef")
    try:
        return certificate(view, referrer(gateway), reference, "InvalidClientCertificateRef") if gateway and reference else "", None
    except Problem as problem:
        return "", problem


def policy_targets(policy: Object) -> Iterator[str]:
    """Yield the ports that a BackendTLSPolicy is for, as NAMESPACE/SERVICE/PORT."""
    for each in policy["spec"]["targetRefs"]:
        if not each["group"] and each["kind"] == "Service":
            yield f"{namespace_of(policy)}/{each['name']}/{each.get('sectionName', '')}"


def _policies(view: View, service: Key, port: str) -> list[Object]:
    return list(view.select(BACKEND_TLS_POLICIES, "target", f"{service}/{port}"))


def _tls(view: View, policy: Object) -> tuple[BackendTls, Problem | None, Problem | None]:
    """Return what a policy asks for, and why it is not accepted and not resolved."""
    validation, rejected = policy["spec"]["validation"], None
    ca, unresolved = ca_certificates(view, referrer(policy), validation.get("caCertificateRefs") or (), "InvalidKind")
    if validation.get("wellKnownCACertificates") == "System":
        ca = "system"
    if not ca:
        rejected = Problem("NoValidCACertificate", str(unresolved or "wellKnownCACertificates has to be System"))
    elif validation.get("subjectAltNames"):
        rejected = Problem("Invalid", "subjectAltNames is not supported: the backend's certificate has to have validation.hostname")
    return {"hostname": validation["hostname"], "ca": ca}, rejected, unresolved


def reconcile_policy(view: View, key: Key) -> Outcome:
    """Return the status of a BackendTLSPolicy for each Gateway with a route to its Services."""
    policy = view.get(BACKEND_TLS_POLICIES, key)
    if policy is None:
        return Outcome()
    _, rejected, unresolved = _tls(view, policy)
    first = {key_of(view.select(BACKEND_TLS_POLICIES, "target", target)[0]) for target in policy_targets(policy)}
    if first and key not in first:
        rejected = Problem("Conflicted", f"the older policy {min(first).name} has the same target")
    before = status_of(policy).get("ancestors") or []
    ancestors = [each for each in before if each["controllerName"] != CONTROLLER]
    for gateway in sorted(view.counts(("policy", key))):
        reference = {"group": GROUP, "kind": "Gateway", **gateway._asdict()}
        earlier = next((each["conditions"] for each in before if each["ancestorRef"] == reference), None)
        states = conditions({"Accepted": rejected, "ResolvedRefs": unresolved}, policy, earlier, view.now)
        ancestors.append({"ancestorRef": reference, "controllerName": CONTROLLER, "conditions": states})
    return Outcome(statuses=[(BACKEND_TLS_POLICIES, policy, {"ancestors": ancestors[:MAX_ANCESTORS]})])
