"""The reconciler of a Gateway: its frontends and certificates, its Service, and the statuses of it and its ListenerSets."""

from collections.abc import Iterator, Sequence
from typing import Any

from moorings_core.client.resources import SERVICES
from moorings_core.ports.objects import Key, Object
from moorings_gateway import model
from moorings_gateway.resources import GATEWAY_CLASSES, GATEWAYS, PREFIX

from . import gateway_status, load_balancer, local_issuer
from .annotations import Annotations
from .conditions import Problem
from .listener_tls import Resolved, resolve_listener, terminates_tls
from .listeners import Listener, listeners_of
from .unenforced import close_unenforced
from .view import Outcome, View

PORT_RETRY_SECONDS = 30


def reconcile_gateway(view: View, key: Key) -> Outcome:
    """Return what follows from a Gateway."""
    gateway, listeners = view.get(GATEWAYS, key), view.derived(listeners_of, key)
    if gateway is None or listeners is None:
        view.node_ports.assign(f"Gateway/{key}", ())
        if gateway and view.get(GATEWAY_CLASSES, Key("", gateway["spec"]["gatewayClassName"])) is None:
            return Outcome(objects=list(load_balancer.parked_service(view, gateway)))
        return Outcome()
    resolved, rejected = [resolve_listener(view, gateway, each) for each in listeners], _rejected(view, gateway)
    ports = _by_frontend([] if rejected else resolved)
    frontends = list(_frontends(view, key, ports))
    outcome = Outcome(again=PORT_RETRY_SECONDS if len(frontends) < len(ports) else None)
    _request_certificates(view, gateway, listeners, outcome)
    if frontends:
        load_balancer.restrict_sources(view, load_balancer.service_key(gateway), frontends)
        certificates = [each for frontend in frontends for each in _certificates(frontend["name"], ports[frontend["name"]])]
        outcome.fragment = {"frontends": frontends, "certificates": certificates}
        outcome.objects.append((SERVICES, load_balancer.gateway_service(gateway, frontends)))
    else:
        outcome.objects += load_balancer.parked_service(view, gateway)
    outcome.statuses = gateway_status.statuses(view, gateway, resolved, rejected, frontends)
    return outcome


def _request_certificates(view: View, gateway: Object, listeners: Sequence[Listener], outcome: Outcome) -> None:
    annotations = Annotations(gateway, (PREFIX,))
    if local_issuer.is_wanted(view, gateway, annotations):
        for each in listeners:
            for reference in (each.spec.get("tls") or {}).get("certificateRefs") or ():
                if each.hostname and reference.get("namespace", each.parent.namespace) == each.parent.namespace:
                    local_issuer.request(outcome, Key(each.parent.namespace, reference["name"]), [each.hostname])
    outcome.warnings = [(gateway, reason, message) for reason, message in annotations.warnings()]


def _rejected(view: View, gateway: Object) -> Problem | None:
    spec = gateway["spec"]
    gateway_class = view.get(GATEWAY_CLASSES, Key("", spec["gatewayClassName"])) or {"spec": {}}
    if "parametersRef" in (spec.get("infrastructure") or {}) or "parametersRef" in gateway_class["spec"]:
        return Problem("InvalidParameters", "parametersRef is not supported: set parameters in the cluster file")
    if any(each.get("type", "IPAddress") != "IPAddress" for each in spec.get("addresses") or ()):
        return Problem("UnsupportedAddress", "addresses have to be of the type IPAddress")
    if close_unenforced(gateway, annotations := Annotations(gateway, ())):
        return Problem("Invalid", f"a Gateway can't enforce {', '.join(sorted(annotations.unenforced))}: restrict its routes instead")
    return None


def _by_frontend(resolved: Sequence[Resolved]) -> dict[str, list[Resolved]]:
    """Return the listeners without a conflict by their frontends, where at least one of them is valid."""
    found: dict[str, list[Resolved]] = {}
    for each in resolved:
        if each.listener.problem is None:
            found.setdefault(each.listener.frontend, []).append(each)
    return {name: some for name, some in found.items() if any(each.broken is None for each in some)}


def _frontends(view: View, key: Key, ports: dict[str, list[Resolved]]) -> Iterator[model.Frontend]:
    node_ports = view.node_ports.assign(f"Gateway/{key}", ports.keys())
    for name, some in ports.items():
        if name not in node_ports:
            for each in some:
                each.rejected = each.broken = Problem("PortUnavailable", view.node_ports.shortage(key.namespace))
            continue
        port = some[0].listener.spec["port"]
        frontend: model.Frontend = {"name": name, "port": port, "nodePort": node_ports[name], "listeners": list(map(_listener, some))}
        if validating := next((each for each in some if each.client_ca), None):
            frontend["clientCa"], frontend["clientOptional"] = validating.client_ca, validating.client_optional
        yield frontend


def _listener(resolved: Resolved) -> model.Listener:
    spec, parent = resolved.listener.spec, resolved.listener.parent
    protocol: Any = "Passthrough" if spec["protocol"] == "TLS" and not terminates_tls(spec) else spec["protocol"]
    name = f"{'/'.join(parent)}/{spec['name']}"
    return {"name": name, "hostname": resolved.listener.hostname, "protocol": protocol, "valid": resolved.broken is None}


def _certificates(frontend: str, some: Sequence[Resolved]) -> list[model.Certificate]:
    """The default is the certificate of the least specific listener: server names match a wildcard with one label only."""
    pems = {each.listener.hostname: each.pems for each in some if each.pems and each.broken is None}
    if pems and "" not in pems:
        pems[""] = pems[min(pems, key=lambda name: (not name.startswith("*"), len(name)))][:1]
    return [{"frontend": frontend, "hostname": name, "pems": found, "order": []} for name, found in pems.items()]
