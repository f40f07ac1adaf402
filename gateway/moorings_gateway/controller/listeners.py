"""The listeners of a Gateway with those of its ListenerSets: which are accepted, which conflict, which routes they allow.

Source: the Gateway API's GatewaySpec.Listeners ("distinct listeners") and ListenerSetSpec.Listeners (precedence).
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace

from moorings_core.base.scheme.selectors import from_label_selector
from moorings_core.client.resources import NAMESPACES
from moorings_core.ports.gateway import CONTROLLER
from moorings_core.ports.objects import Key, Object, key_of, namespace_of
from moorings_gateway.resources import GATEWAY_CLASSES, GATEWAYS, GROUP, LISTENER_SETS

from .conditions import Problem
from .references import Referrer, referrer
from .view import View

ROUTE_KINDS = {
    "HTTP": ("HTTPRoute", "GRPCRoute"),
    "HTTPS": ("HTTPRoute", "GRPCRoute"),
    "TLS": ("TLSRoute",),
    "TCP": ("TCPRoute",),
    "UDP": ("UDPRoute",),
}


@dataclass(frozen=True, slots=True)
class Listener:
    """A listener as far as routes depend on it. kinds: the allowed ones that it can serve. problem: why it is not accepted."""

    parent: Referrer
    spec: Object
    frontend: str
    hostname: str
    kinds: tuple[str, ...]
    problem: Problem | None = None


def listeners_of(view: View, key: Key) -> Sequence[Listener] | None:
    """Return a Gateway's listeners in the order of precedence; None where there is no such Gateway of this controller."""
    gateway = view.get(GATEWAYS, key)
    if gateway is None or not is_ours(view, gateway):
        return None
    found: list[Listener] = []
    accepted: dict[str, list[Listener]] = {}
    for parent in (gateway, *(each for each in view.select(LISTENER_SETS, "parent", str(key)) if allows_set(view, gateway, each))):
        own = [_listener(referrer(parent), spec, key) for spec in parent["spec"]["listeners"]]
        own = [_judged(each, accepted.get(each.frontend, ())) for each in own]
        judged = [_judged(each, own) for each in own]
        for each in judged:
            if each.problem is None:
                accepted.setdefault(each.frontend, []).append(each)
        found += judged
    return found


def is_ours(view: View, gateway: Object) -> bool:
    """Whether a Gateway's class names this controller."""
    found = view.get(GATEWAY_CLASSES, Key("", gateway["spec"]["gatewayClassName"]))
    return found is not None and found["spec"]["controllerName"] == CONTROLLER


def parent_of(listener_set: Object) -> Key:
    """Return the key of a ListenerSet's Gateway."""
    reference = listener_set["spec"]["parentRef"]
    return Key(reference.get("namespace") or namespace_of(listener_set), reference["name"])


def allows_set(view: View, gateway: Object, listener_set: Object) -> bool:
    """Whether a Gateway's allowedListeners let a ListenerSet attach."""
    allowed = (gateway["spec"].get("allowedListeners") or {}).get("namespaces") or {"from": "None"}
    return allows_namespace(view, allowed, key_of(gateway).namespace, key_of(listener_set).namespace)


def allows_namespace(view: View, allowed: Object, own: str, namespace: str) -> bool:
    """Whether RouteNamespaces or ListenerNamespaces of an object in the namespace `own` select a namespace."""
    origin = allowed.get("from", "Same")
    if origin != "Selector":
        return bool(origin == "All" or (origin == "Same" and own == namespace))
    found = view.get(NAMESPACES, Key("", namespace))
    try:
        return found is not None and "selector" in allowed and from_label_selector(allowed["selector"]).matches(found["metadata"]["labels"])
    except ValueError:  # the CRD does not validate operators
        return False


def named_kinds(spec: Object) -> list[str]:
    """Return the kinds that a listener's allowedRoutes name; those of other groups with their group."""
    kinds = (spec.get("allowedRoutes") or {}).get("kinds") or ()
    return [each["kind"] if each.get("group", GROUP) == GROUP else f"{each['kind']}.{each['group']}" for each in kinds]


def _listener(parent: Referrer, spec: Object, gateway: Key) -> Listener:
    protocol, named = spec["protocol"], named_kinds(spec)
    kinds = tuple(kind for kind in ROUTE_KINDS.get(protocol, ()) if not named or kind in named)
    frontend = f"{gateway}:{spec['port']}{'/udp' if protocol == 'UDP' else ''}"
    problem = None if protocol in ROUTE_KINDS else Problem("UnsupportedProtocol", f"the protocols are {', '.join(ROUTE_KINDS)}")
    return Listener(parent, spec, frontend, spec.get("hostname", ""), kinds, problem)


def _judged(listener: Listener, others: Sequence[Listener]) -> Listener:
    """Against an earlier parent a listener loses; of two in one parent neither wins."""
    return replace(listener, problem=listener.problem or _conflict(listener, others))


def _conflict(listener: Listener, others: Sequence[Listener]) -> Problem | None:
    for other in others:
        if other is not listener and other.frontend == listener.frontend and other.problem is None:
            protocols, name = {listener.spec["protocol"], other.spec["protocol"]}, f"listener {other.spec['name']} of {other.parent.name}"
            if len(protocols) > 1 and protocols != {"HTTPS", "TLS"}:
                return Problem("ProtocolConflict", f"{name} has {other.spec['protocol']} on this port")
            if other.hostname == listener.hostname:
                return Problem("HostnameConflict", f"{name} has the same port and host name")
    return None
