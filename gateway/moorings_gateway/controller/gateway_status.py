"""The statuses of a Gateway and of its ListenerSets. Source: the Gateway API's GatewayConditionType and ListenerConditionType"""

from collections.abc import Sequence

from moorings_core.ports.objects import Object, Resource, key_of, status_of
from moorings_gateway.model import Frontend
from moorings_gateway.resources import GATEWAYS, GROUP, LISTENER_SETS

from . import load_balancer
from .backends import client_certificate
from .conditions import Problem, State, conditions
from .listener_tls import Resolved
from .references import Referrer, referrer
from .view import View

MAX_ADDRESSES = 16


def statuses(
    view: View, gateway: Object, resolved: Sequence[Resolved], rejected: Problem | None, frontends: Sequence[Frontend]
) -> list[tuple[Resource, Object, Object]]:
    """Return the statuses of a Gateway and of all ListenerSets that name it."""
    by_parent: dict[Referrer, list[Resolved]] = {}
    for each in resolved:
        by_parent.setdefault(each.listener.parent, []).append(each)
    service = load_balancer.service_key(gateway)
    addresses = load_balancer.addresses(view, service) if frontends else []
    pending = (
        Problem("Invalid", str(rejected or "no listener is valid")) if not frontends else _pending(view, gateway, addresses, frontends)
    )
    sets = view.select(LISTENER_SETS, "parent", str(key_of(gateway)))
    of_sets = [(LISTENER_SETS, each, _set_status(view, each, by_parent.get(referrer(each)), rejected, pending)) for each in sets]
    attached = sum(status["conditions"][0]["status"] == "True" for _, _, status in of_sets)
    own = by_parent[referrer(gateway)]
    states = {"Accepted": rejected or _accepted(own), "Programmed": pending, **_tls_states(view, gateway, own)}
    status = {
        "addresses": [{"type": "IPAddress" if "ip" in each else "Hostname", "value": _text(each)} for each in addresses[:MAX_ADDRESSES]],
        "conditions": conditions(states, gateway, status_of(gateway).get("conditions"), view.now),
        "listeners": _listeners(view, gateway, own, pending),
        "attachedListenerSets": attached,
    }
    return [(GATEWAYS, gateway, status), *of_sets]


def _text(address: Object) -> str:
    return str(address.get("ip") or address["hostname"])


def _pending(view: View, gateway: Object, addresses: Sequence[Object], frontends: Sequence[Frontend]) -> Problem | None:
    service, assigned = load_balancer.service_key(gateway), set(map(_text, addresses))
    hint = f"see `kubectl describe service -n {service.namespace} {service.name}`"
    if missing := [each for each in load_balancer.requested_addresses(gateway) if each not in assigned]:
        return Problem("AddressNotUsable", f"the load balancer does not have {', '.join(missing)}: {hint}")
    if not addresses:
        return Problem("AddressNotAssigned", f"the load balancer has no address yet; it needs a `cloud` in the cluster file: {hint}")
    served = view.counts(("served", service))
    if waiting := [str(each["port"]) for each in frontends if not served[each["nodePort"]]]:
        return Problem("Pending", f"no node serves port {', '.join(waiting)} yet: see the agents' logs and gateway.parameters.nodeSelector")
    return None


def _accepted(own: Sequence[Resolved]) -> State | None:
    invalid = [f"{each.listener.spec['name']}: {each.rejected}" for each in own if each.rejected]
    return State(len(invalid) < len(own), "ListenersNotValid", "; ".join(invalid)) if invalid else None


def _tls_states(view: View, gateway: Object, own: Sequence[Resolved]) -> dict[str, State | Problem | None]:
    unresolved = [f"{each.listener.spec['name']}: {each.unresolved}" for each in own if each.unresolved]
    problem = client_certificate(view, key_of(gateway))[1] or (
        Problem("ListenersNotResolved", "; ".join(unresolved)) if unresolved else None
    )
    insecure = State(True, "ConfigurationChanged", "clients without a valid certificate are accepted")
    return {"ResolvedRefs": problem} | ({"InsecureFrontendValidationMode": insecure} if any(each.client_optional for each in own) else {})


def _set_status(view: View, obj: Object, own: Sequence[Resolved] | None, rejected: Problem | None, pending: Problem | None) -> Object:
    problem = None
    if own is None:
        problem = Problem("NotAllowed", "the Gateway's allowedListeners do not select this namespace")
    elif rejected:
        problem = Problem("ParentNotAccepted", rejected.message)
    elif all(each.broken for each in own):
        problem = Problem("ListenersNotValid", "no listener is valid")
    states = {"Accepted": problem or _accepted(own or ()), "Programmed": problem or (pending and Problem("Pending", pending.message))}
    found = conditions(states, obj, status_of(obj).get("conditions"), view.now)
    return {"conditions": found, "listeners": _listeners(view, obj, own or (), pending)}


def _listeners(view: View, parent: Object, own: Sequence[Resolved], pending: Problem | None) -> list[Object]:
    before = {each["name"]: each.get("conditions") for each in status_of(parent).get("listeners") or ()}
    attached = view.counts(("attached", referrer(parent)))
    return [
        {
            "name": (name := each.listener.spec["name"]),
            "supportedKinds": [{"group": GROUP, "kind": kind} for kind in each.listener.kinds],
            "attachedRoutes": attached[name],
            "conditions": conditions(_listener_states(each, pending), parent, before.get(name), view.now),
        }
        for each in own
    ]


def _listener_states(resolved: Resolved, pending: Problem | None) -> dict[str, State | Problem | None]:
    problem = resolved.listener.problem
    conflicted = State(True, problem.reason, problem.message) if problem and problem.reason.endswith("Conflict") else None
    return {
        "Accepted": resolved.rejected,
        "Programmed": resolved.broken or (pending and Problem("Pending", pending.message)),
        "ResolvedRefs": resolved.unresolved,
        "Conflicted": conflicted or State(False, "NoConflicts"),
    }
