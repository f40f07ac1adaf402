"""Endpoint selection for a large Service, slice by slice. It chooses what `endpoint_selection` does, in another order. Pure."""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace

from moorings_core.ports.objects import Object
from moorings_core.ports.proxy import Endpoint, NodeEndpoints, ServiceEntry, ServicePort

from .endpoint_selection import (
    Candidate,
    EndpointState,
    NodeTopology,
    candidates,
    is_by_node,
    is_on_another_node,
    local_choice,
    local_ready,
    service_entry,
)
from .endpoint_slots import EndpointSlots, SlotTable

Target = tuple[str, int]


class EndpointIndex:
    """The slices of one Service, for given ports and one place."""

    def __init__(self, service: Object, place: NodeTopology) -> None:
        self._basis, self._place = _basis(service, place), place
        self._ports = [_PortIndex(port, place, is_by_node=is_by_node(service, port)) for port in service["spec"].get("ports") or ()]
        self._slices: dict[str, Object] = {}
        self._local_ready: Counter[str] = Counter()

    def __len__(self) -> int:
        return len(self._slices)

    def fits(self, service: Object, place: NodeTopology) -> bool:
        """Whether it was made for these ports, this external policy and this place."""
        return self._basis == _basis(service, place)

    def put(self, name: str, piece: Object | None) -> None:
        """Take in a slice; None: it is gone, or another Service's."""
        old = [self._slices.pop(name)] if name in self._slices else []
        new = [self._slices.setdefault(name, piece)] if piece else []
        self._local_ready -= Counter(local_ready(old, self._place))
        self._local_ready.update(local_ready(new, self._place))
        for port in self._ports:
            port.replace(name, old, new)

    def entry(self, service: Object) -> ServiceEntry | None:
        """Return what a node serves for the Service, as `service_entry` does."""
        bare = service_entry(service, (), self._place)
        if bare is None:
            return None
        ports = tuple(index.fill(port) for index, port in zip(self._ports, bare.ports, strict=True))
        return replace(bare, ports=ports, local_ready=len(self._local_ready) if bare.health_port else 0)


def _basis(service: Object, place: NodeTopology) -> tuple[object, ...]:
    return service["spec"].get("ports"), service["spec"].get("externalTrafficPolicy"), place


class _NodeIndex:
    """One port's endpoints on other nodes. Only the nodes whose endpoints have changed choose again."""

    def __init__(self) -> None:
        self._candidates: dict[str, dict[Target, Candidate]] = {}
        self._chosen: dict[str, NodeEndpoints] = {}
        self._touched: set[str] = set()

    def replace(self, target: Target, old: Candidate | None, new: Candidate | None) -> None:
        if old and is_on_another_node(old):
            del self._candidates[old.node][target]
            self._touched.add(old.node)
        if new and is_on_another_node(new):
            self._candidates.setdefault(new.node, {})[target] = new
            self._touched.add(new.node)

    def choices(self) -> tuple[NodeEndpoints, ...]:
        for node in self._touched:
            self._chosen.pop(node, None)
            if not self._candidates[node]:
                del self._candidates[node]
            elif chosen := local_choice(list(self._candidates[node].values())):
                self._chosen[node] = NodeEndpoints(node, chosen)
        self._touched = set()
        return tuple(self._chosen[node] for node in sorted(self._chosen))


class _PortIndex:
    def __init__(self, port: Object, place: NodeTopology, *, is_by_node: bool) -> None:
        self._port, self._place = port, place
        self._nodes = _NodeIndex() if is_by_node else None
        self._families = _FamilyIndex(place), _FamilyIndex(place)

    def replace(self, name: str, old: Sequence[Object], new: Sequence[Object]) -> None:
        before, after = ({c.endpoint[:2]: c for c in candidates(self._port, some, self._place)} for some in (old, new))
        for target in before | after:
            if before.get(target) != after.get(target):
                family = self._families[":" in target[0]]
                former = family.winner(target)
                family.offer(target, name, after.get(target))
                if self._nodes:
                    self._nodes.replace(target, former, family.winner(target))

    def fill(self, port: ServicePort) -> ServicePort:
        four, six = self._families
        here = local_choice([*four.local.values(), *six.local.values()])
        for family in self._families:
            family.settle(frozenset(here), drains=port.protocol != "TCP")
        chosen = EndpointSlots(four.chosen.pages(), six.chosen.pages())
        near = sorted(each.endpoint for family in self._families for each in family.local.values() if each.endpoint in family.draining)
        draining = EndpointSlots(four.draining.pages(), six.draining.pages(), tuple(near))
        others = self._nodes.choices() if self._nodes else ()
        return replace(port, endpoints=chosen, local_endpoints=here, draining_endpoints=draining, node_endpoints=others)


class _FamilyIndex:
    """One port's endpoints of one family. Those of one group are chosen; counts say which, and only another group costs a look at all."""

    def __init__(self, place: NodeTopology) -> None:
        self._place, self._group = place, ""
        self._offers: dict[Target, tuple[tuple[str, Candidate], ...]] = {}
        """What each slice says of an address and port, by the slices' names"""
        self._counts: Counter[str] = Counter()
        self._touched: dict[Target, None] = {}
        self._removed: list[Endpoint] = []
        self.local: dict[Target, Candidate] = {}
        self.chosen, self.draining = SlotTable(), SlotTable()

    def winner(self, target: Target) -> Candidate | None:
        return _winner(self._offers[target]) if target in self._offers else None

    def offer(self, target: Target, name: str, candidate: Candidate | None) -> None:
        old = self._offers.pop(target, ())
        new = sorted([*(each for each in old if each[0] != name), *([(name, candidate)] if candidate else ())])
        self.local.pop(target, None)
        self._touched[target] = None
        if old:
            self._counts.subtract(_groups(_winner(old).state, self._place))
            self._removed.append(_winner(old).endpoint)
        if new:
            self._offers[target], winner = tuple(new), _winner(new)
            self._counts.update(_groups(winner.state, self._place))
            if winner.state.local:
                self.local[target] = winner

    def settle(self, here: frozenset[Endpoint], *, drains: bool) -> None:
        """Bring the slots up to date. here: the choice for the policy Local."""
        for endpoint in self._removed:
            offers = self._offers.get(endpoint[:2])
            if not offers or _winner(offers).endpoint != endpoint:
                self.chosen.put(endpoint, present=False)
                self.draining.put(endpoint, present=False)
        for endpoint, state, _ in (_winner(self._offers[target]) for target in self._due() if target in self._offers):
            chosen = self._group in _groups(state, self._place)
            self.chosen.put(endpoint, present=chosen)
            self.draining.put(endpoint, present=drains and state.serving and not chosen and endpoint not in here)
        self._touched, self._removed = {}, []

    def _due(self) -> Iterable[Target]:
        before, self._group = self._group, _best_group(self._counts)
        return (*self._touched, *self.local) if before == self._group else self._offers


def _winner(offers: Sequence[tuple[str, Candidate]]) -> Candidate:
    """Return the last that is not terminating, else the first, as `candidates` does."""
    return next((candidate for _, candidate in reversed(offers) if not candidate.state.terminating), offers[0][1])


def _groups(state: EndpointState, place: NodeTopology) -> list[str]:
    if not state.ready:
        return ["terminating"] if state.serving and state.terminating else []
    hints = {
        "node hint": state.nodes, "this node": place.node in state.nodes,
        "zone hint": state.zones, "this zone": place.zone and place.zone in state.zones,
    }  # fmt: skip
    return ["ready", *(group for group, holds in hints.items() if holds)]


def _best_group(counts: Mapping[str, int]) -> str:
    for kind in ("node", "zone"):
        if counts[f"this {kind}"] and counts[f"{kind} hint"] == counts["ready"]:
            return f"this {kind}"
    return "ready" if counts["ready"] else "terminating"
