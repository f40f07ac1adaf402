"""The reconciler of a route of any kind: the listeners that it attaches to, its rules there, its status for each parent.

Source: the Gateway API's ParentReference and RouteConditionType.
"""

from collections.abc import Iterator, Sequence

from moorings_core.ports.gateway import CONTROLLER
from moorings_core.ports.objects import Key, Object, Resource, status_of
from moorings_gateway.matching import intersection, most_specific
from moorings_gateway.resources import GROUP, LISTENER_SETS

from .backends import RouteBackends
from .conditions import Problem, conditions
from .listeners import Listener, allows_namespace, listeners_of, parent_of
from .references import Referrer, referrer
from .route_annotations import route_actions
from .route_rules import closed_rules, rules_of
from .view import Outcome, View

Hosts = dict[tuple[str, str], None]
"""Pairs of frontend and host name, each once"""


def reconcile_route(resource: Resource, view: View, key: Key) -> Outcome:
    """Return what follows from a route."""
    route, outcome = view.get(resource, key), Outcome()
    if route is None:
        return outcome
    parents = _Parents(view, route, outcome)
    judged = [(each, *found) for each in route["spec"].get("parentRefs") or () if (found := parents.attach(each))]
    problems = {gateway: _translate(view, route, gateway, list(hosts), outcome) for gateway, hosts in parents.hosts.items()}
    if any(unsupported for unsupported, _ in problems.values()):
        attached = [host for hosts in parents.hosts.values() for host in hosts]
        outcome.fragment = {"rules": list(closed_rules(route, attached, route_actions(view, route, outcome)))}
        outcome.counts = set()
    before = status_of(route).get("parents") or []
    ours = [_status(view, route, each, rejected or problems[gateway][0], problems[gateway][1]) for each, gateway, rejected in judged]
    others = [each for each in before if each["controllerName"] != CONTROLLER]
    if len(before) != len(others) + len(ours) or any(each not in before for each in ours):
        outcome.statuses.append((resource, route, {"parents": others + ours}))
    return outcome


def _translate(view: View, route: Object, gateway: Key, hosts: list[tuple[str, str]], outcome: Outcome) -> tuple[Problem | None, ...]:
    """Add a route's rules for one Gateway; return why the route is not accepted, and why not resolved."""
    backends = RouteBackends(view, referrer(route), gateway)
    try:
        rules = list(rules_of(route, hosts, backends, route_actions(view, route, outcome)))
    except Problem as problem:
        return problem, backends.problem
    if hosts:
        outcome.fragment.setdefault("rules", []).extend(rules)
        outcome.counts |= {(("policy", policy), gateway) for policy in backends.policies}
    return None, backends.problem


def _status(view: View, route: Object, reference: Object, rejected: Problem | None, unresolved: Problem | None) -> Object:
    before = status_of(route).get("parents") or ()
    earlier = next((each["conditions"] for each in before if (each["parentRef"], each["controllerName"]) == (reference, CONTROLLER)), None)
    states = conditions({"Accepted": rejected, "ResolvedRefs": unresolved}, route, earlier, view.now)
    return {"parentRef": reference, "controllerName": CONTROLLER, "conditions": states}


class _Parents:
    """Attaches a route to its parents. hosts: where it is served, by Gateway."""

    def __init__(self, view: View, route: Object, outcome: Outcome) -> None:
        self._view, self._route, self._outcome = view, referrer(route), outcome
        self._hostnames: Sequence[str] = route["spec"].get("hostnames") or ("",)
        self.hosts: dict[Key, Hosts] = {}

    def attach(self, reference: Object) -> tuple[Key, Problem | None] | None:
        """Return the Gateway behind a parentRef and why the route is not accepted there; None where it is not this controller's."""
        parent = Referrer(reference.get("kind", "Gateway"), reference.get("namespace") or self._route.namespace, reference["name"])
        gateway = self._gateway(parent) if reference.get("group", GROUP) == GROUP else None
        listeners = gateway and self._view.derived(listeners_of, gateway)
        if gateway is None or not listeners:
            return None
        hosts = self.hosts.setdefault(gateway, {})
        try:
            for listener, hostname in self._matches([each for each in listeners if each.parent == parent], reference):
                self._outcome.counts.add((("attached", parent), listener.spec["name"]))
                if _is_most_specific(listener, hostname, listeners):
                    hosts[listener.frontend, hostname] = None
        except Problem as problem:
            return gateway, problem
        return gateway, None

    def _gateway(self, parent: Referrer) -> Key | None:
        key = Key(parent.namespace, parent.name)
        if parent.kind == "ListenerSet" and (listener_set := self._view.get(LISTENER_SETS, key)):
            return parent_of(listener_set)
        return key if parent.kind == "Gateway" else None

    def _matches(self, listeners: Sequence[Listener], reference: Object) -> list[tuple[Listener, str]]:
        wanted = {field: reference[name] for name, field in (("sectionName", "name"), ("port", "port")) if name in reference}
        named = [each for each in listeners if all(each.spec[field] == value for field, value in wanted.items())]
        if not named:
            raise Problem(
                "NoMatchingParent", f"{reference['name']} has no listener with {wanted}" if wanted else "the parent is not accepted"
            )
        allowing = [each for each in named if self._is_allowed(each)]
        if not allowing:
            raise Problem(
                "NotAllowedByListeners", f"no valid listener allows a {self._route.kind} of the namespace {self._route.namespace}"
            )
        found = list(self._intersections(allowing))
        if not found:
            raise Problem("NoMatchingListenerHostname", f"the listeners are for {', '.join(each.hostname for each in allowing)}")
        return found

    def _is_allowed(self, listener: Listener) -> bool:
        namespaces = (listener.spec.get("allowedRoutes") or {}).get("namespaces") or {}
        serves = listener.problem is None and self._route.kind in listener.kinds
        return serves and allows_namespace(self._view, namespaces, listener.parent.namespace, self._route.namespace)

    def _intersections(self, listeners: Sequence[Listener]) -> Iterator[tuple[Listener, str]]:
        for listener in listeners:
            for hostname in self._hostnames:
                if (both := intersection(listener.hostname, hostname)) is not None:
                    yield listener, both


def _is_most_specific(listener: Listener, hostname: str, listeners: Sequence[Listener]) -> bool:
    """Listener isolation: a host belongs to one listener, whatever routes the others have for it."""
    hostnames = {each.hostname for each in listeners if each.frontend == listener.frontend and each.problem is None}
    return most_specific(hostname, hostnames) == listener.hostname
