"""The elements that hold the decisions of ClusterNetworkPolicies for each pod of this node. Only differences are written. Pure."""

from collections import Counter
from collections.abc import Mapping

from moorings_core.kernel.nftables import goto

from . import static_rules
from .cluster_decisions import ALL_TRAFFIC, Decisions, Ports
from .cluster_model import ACCEPT, DENY
from .element_store import ElementStore
from .set_elements import Class, Suffix
from .size_limits import MAX_ELEMENTS, RANGE_COST, ClusterTooLarge
from .static_rules import CLUSTER, class_key, port_key

Place = tuple[str, str]
"""A side ("in" or "out") and a pod's address"""
Actions = dict[Suffix, str]


class PodElements:
    """Remembers what each place has in the store."""

    def __init__(self, elements: ElementStore) -> None:
        self._elements = elements
        self._written: dict[Place, Actions] = {}
        self._places: Mapping[Place, Decisions] = {}
        self._numbers: dict[Class, int] = {}
        self._actions: dict[Decisions, tuple[Actions, int]] = {}

    def update(self, places: Mapping[Place, Decisions], numbers: Mapping[Class, int]) -> None:
        """Expand each place's decisions by the classes. Raises ClusterTooLarge before it changes anything."""
        has_same_classes = numbers == self._numbers
        if has_same_classes and places == self._places:
            return
        actions: dict[Decisions, tuple[Actions, int]] = {}
        cost = 0
        for decisions, count in Counter(places.values()).items():
            actions[decisions] = (has_same_classes and self._actions.get(decisions)) or _expanded(decisions, numbers)
            cost += count * actions[decisions][1]
            if cost > MAX_ELEMENTS:
                raise ClusterTooLarge
        self._write({place: actions[decisions][0] for place, decisions in places.items() if actions[decisions][0]})
        self._places = places
        self._numbers = dict(numbers)
        self._actions = actions

    def _write(self, wanted: dict[Place, Actions]) -> None:
        nothing: Actions = {}
        differences: dict[tuple[int, int], dict[Suffix, str | None]] = {}
        for place in self._written.keys() | wanted.keys():
            old = self._written.get(place, nothing)
            new = wanted.get(place, nothing)
            if old is new:
                continue
            if (id(old), id(new)) not in differences:  # replicas share their tables
                differences[id(old), id(new)] = {suffix: new.get(suffix) for suffix, _ in old.items() ^ new.items()}
            self._put(place, differences[id(old), id(new)], is_checked=bool(new))
        self._written = wanted

    def _put(self, place: Place, actions: Mapping[Suffix, str | None], *, is_checked: bool) -> None:
        side, address = place
        version, packed = static_rules.address(address)
        passes = goto(f"{CLUSTER}pass_{side}{version}")
        verdicts = {ACCEPT: goto("done"), DENY: goto(f"{CLUSTER}deny_{side}{version}")}
        self._elements.put((f"{CLUSTER}{side}{version}", packed), b"" if is_checked else None)
        self._elements.put((f"{CLUSTER}{side}_self{version}", packed * 2), b"" if is_checked else None)
        for (kind, low, high), action in actions.items():
            key = packed + low + (packed + high if high else b"")
            self._elements.put((f"{CLUSTER}{side}_{kind}{version}", key), verdicts.get(action, passes) if action else None)


def _expanded(decisions: Decisions, numbers: Mapping[Class, int]) -> tuple[Actions, int]:
    """Return the actions by key, and their cost in elements."""
    actions: Actions = {}
    for members, row in decisions.rows(numbers).items():
        for ports, action in row:
            actions[_suffix(numbers[members], ports)] = action
        if len(actions) > MAX_ELEMENTS:
            raise ClusterTooLarge
    return actions, sum(RANGE_COST if high else 1 for _, _, high in actions)


def _suffix(number: int, ports: Ports) -> Suffix:
    if ports == ALL_TRAFFIC:
        return "all", class_key(number), b""
    if ports.first == ports.last:
        return "port", class_key(number) + port_key(ports.protocol, ports.first), b""
    key = class_key(number, interval=True)
    return "range", key + port_key(ports.protocol, ports.first), key + port_key(ports.protocol, ports.last)
