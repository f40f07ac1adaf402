"""Keeps a move from confining a volume to nodes on which its pods, present or future, can't run. Pure."""

from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Hashable, Mapping, Sequence
from functools import cached_property
from typing import NamedTuple

from moorings_core.client.resources import CSI_NODES
from moorings_core.kubernetes.controllers.framework import View
from moorings_core.kubernetes.controllers.volumes.pv_claim_binder import SELECTED_NODE
from moorings_core.ports.losses import ObjectName, enumeration
from moorings_core.ports.objects import Key, Object, annotation_of, key_of, labels_of, name_of
from moorings_core.ports.volume_traits import NODE
from moorings_core.volumes.controllers.future_pods import FuturePod, FuturePods
from moorings_core.volumes.controllers.pod_rules import Place, required_terms

from .preflight import Refused, is_csi


class Need(NamedTuple):
    """The nodes on which a workload can run; one of them has to reach the volume. by_rules: the same, without its other volumes."""

    owner: ObjectName
    nodes: Place
    by_rules: Place

    def __str__(self) -> str:
        return f"{self.owner.kind} {self.owner.name} can run {f'only on {enumeration(sorted(self.nodes))}' if self.nodes else 'nowhere'}"


class Confinement:
    """Places the volumes of some moves one after the other. moving: all their claims. planned: nodes that an earlier plan has chosen."""

    def __init__(self, view: View, moving: Collection[Key] = (), planned: Mapping[Key, str] | None = None) -> None:
        self._view = view
        self._moving = frozenset(moving)
        self._planned = planned or {}
        self._load = Counter[str]()
        self._places: dict[str, dict[str, Place]] = {}
        self.node_lists: dict[Hashable, Sequence[Object]] = {}
        """Results of `placement` that many claims share"""
        self.pods = FuturePods(view)

    @cached_property
    def _before(self) -> FuturePods:
        return FuturePods(self._view)

    def place_around(self, node: Object, driver: str) -> Place:
        """Return the nodes that reach a volume which a driver creates on a node."""
        return self._places_of(driver)[name_of(node)]

    def is_local(self, node: Object, driver: str) -> bool:
        """Whether a driver's volumes belong to a node, and not to its zone."""
        return any(key == NODE or labels_of(node).get(key) == name_of(node) for key in self._keys(node, driver))

    def choose(self, claim: Object, nodes: Sequence[Object], driver: str) -> Sequence[Object]:
        """Return those of some nodes whose volume would leave all workloads a node, the best first. Raises Refused."""
        key = key_of(claim)
        first = self.place_around(nodes[0], driver)
        if first == self.pods.everywhere or (len(nodes) == 1 and self.pods.place_of(key) <= first):
            return nodes
        needs = self.needs(key)
        places = self._places_of(driver)
        unfit = {place for need in needs for place in set(places.values()) if place.isdisjoint(need.nodes)}
        if fitting := [node for node in nodes if places[name_of(node)] not in unfit]:
            return sorted(fitting, key=self._ranking(claim)) if len(fitting) > 1 else fitting
        narrowest = dict.fromkeys(map(str, sorted(needs, key=lambda need: len(need.nodes))))
        raise Refused(
            f"its new volume would tie its pods to {name_of(nodes[0]) if len(nodes) == 1 else 'one place'}, but then "
            f"{enumeration(list(narrowest)[:3])}: see their selectors, affinities, tolerations and other volumes, or keep shared storage"
        )

    def needs(self, claim: Key) -> list[Need]:
        """Return what the pods of a claim need, and those of the claims that move with it. Pods that can't run today need nothing."""
        found = []
        for future in self._connected(claim):
            if future.is_running and claim in future.claims:  # the move holds it, or replaces it
                continue
            by_rules = self.pods.nodes_for(future)
            nodes = by_rules & self.pods.beside_volumes(future, without=claim)
            if nodes & self.pods.beside_volumes(future) or self._could_run(future):
                found.append(Need(future.owner, nodes, by_rules))
        return found

    def turn(self, claim: Key) -> tuple[bool, int]:
        """Return the order of idle claims: those with the fewest nodes first, and those whose pods follow others last."""
        place = self.pods.place_of(claim)
        pods = self.pods.of_claim(claim) if len(place) > 1 else ()
        follows = any(required_terms(future.pod, "podAffinity") for future in pods)
        return follows, len(place.intersection(*map(self.pods.admitting, pods)))

    def settle(self, claim: Key, node: str, place: Place) -> None:
        """Note the outcome of a move."""
        self._load[node] += 1
        if place != self.pods.place_of(claim):
            self.pods.settle(claim, place)

    def _could_run(self, future: FuturePod) -> bool:
        return bool(self._before.nodes_for(future) & self._before.beside_volumes(future))

    def _connected(self, first: Key) -> list[FuturePod]:
        claims, seen, pods = [first], {first}, {}
        for claim in claims:  # it grows meanwhile
            for future in self.pods.of_claim(claim):
                pods[future.owner, future.identity] = future
                further = self._moving.intersection(future.claims) - seen
                claims += sorted(further)
                seen |= further
        return list(pods.values())

    def _ranking(self, claim: Object) -> Callable[[Object], tuple[int, ...]]:
        pods = self.pods.of_claim(key_of(claim))
        required = self.pods.rivals(pods, are_required=True)
        preferred = self.pods.rivals(pods, are_required=False)
        planned = self._planned.get(key_of(claim))
        scheduled = annotation_of(claim, SELECTED_NODE)

        def rank(node: Object) -> tuple[int, ...]:
            name = name_of(node)
            is_closed = bool(node["spec"].get("unschedulable") or node["spec"].get("taints"))
            return name != planned, required.get(name, 0), is_closed, preferred.get(name, 0), name != scheduled, self._load.get(name, 0)

        return rank

    def _places_of(self, driver: str) -> Mapping[str, Place]:
        if driver not in self._places:
            keys = {name: self._keys(node, driver) for name, node in self.pods.nodes.items()}
            self._places[driver] = {}
            for shared in set(keys.values()):
                groups = defaultdict(list)
                for name, node in self.pods.nodes.items():
                    groups[tuple(labels_of(node).get(key, name) for key in shared)].append(name)
                self._places[driver] |= {name: place for place in map(Place, groups.values()) for name in place if keys[name] == shared}
        return self._places[driver]

    def _keys(self, node: Object, driver: str) -> tuple[str, ...]:
        if driver and not is_csi(driver):  # nothing says where its volumes reach, so assume the least
            return (NODE,)
        registered = (self._view.get(CSI_NODES, name_of(node)) or {"spec": {}})["spec"].get("drivers") or ()
        return tuple(key for each in registered if each["name"] == driver for key in each.get("topologyKeys") or ())
