"""Which nodes may announce the address of a Service. Pure.

A node is out when it is not Ready, excluded by a label, or about to be deleted. One that is being drained gives way to others before
its pods end, and so does one whose endpoints are all ending: both go on where there is nobody else, as a cluster may have all nodes
cordoned. Source: upstream's service controller (which nodes get a load balancer's traffic), KEP-1669 (endpoints that are terminating).
"""

from collections import Counter
from collections.abc import Iterable, Iterator
from typing import TypeVar

from moorings_cloud.excluded_nodes import is_excluded
from moorings_core.ports import conditions
from moorings_core.ports.network import EGRESS_HELD
from moorings_core.ports.objects import Key, Object, key_of, labels_of, name_of, namespace_of, spec_of, status_of

SERVICE_NAME = "kubernetes.io/service-name"
READY = 0
DRAINING = 1
ENDING = 2
RANKS = (READY, DRAINING, ENDING)
"""Of an endpoint on a usable node, the best first"""
K = TypeVar("K")


def is_usable(node: Object) -> bool:
    """Whether a node may announce anything."""
    if is_excluded(node):
        return False
    return conditions.is_ready(node)


def slim(node: Object) -> Object:
    """Return what `Nodes` reads of a Node."""
    metadata, spec = node["metadata"], spec_of(node)
    kept = {name: metadata[name] for name in ("name", "resourceVersion", "labels") if name in metadata}
    if held := (metadata.get("annotations") or {}).get(EGRESS_HELD):
        kept["annotations"] = {EGRESS_HELD: held}
    own, status = {name: spec[name] for name in ("unschedulable", "taints") if name in spec}, status_of(node)
    ready = [{"type": "Ready", "status": each.get("status")} for each in status.get("conditions") or () if each.get("type") == "Ready"]
    return {"metadata": kept, "spec": own, "status": {"conditions": ready, "addresses": status.get("addresses") or []}}


class Nodes:
    """The nodes by what they may announce, kept as they change."""

    def __init__(self) -> None:
        self.usable: set[str] = set()
        self.draining: set[str] = set()
        self._endpoints: dict[str, Counter[tuple[Key, bool]]] = {}
        """How many each node has, by Service and whether they are ready"""
        self._ranks = Counter[tuple[Key, int]]()
        """How many endpoints each Service has of a rank"""

    def changed(self, old: Object | None, new: Object | None) -> bool:
        """Take in a change of a Node; return whether it counts."""
        name = name_of(new or old or {})
        before = (name in self.usable, name in self.draining)
        is_in = new is not None and is_usable(new)
        is_draining = is_in and bool(spec_of(new or {}).get("unschedulable"))
        if before == (is_in, is_draining):
            return False
        self._count_all(name, -1)
        (self.usable.add if is_in else self.usable.discard)(name)
        (self.draining.add if is_draining else self.draining.discard)(name)
        self._count_all(name, 1)
        return True

    def slice_changed(self, old: Object | None, new: Object | None) -> set[Key]:
        """Take in a change of an EndpointSlice; return the Services for which it counts."""
        steps = Counter(_serving(new))
        steps.subtract(_serving(old))
        changed = {entry: step for entry, step in steps.items() if step}
        for (node, service, is_ready), step in changed.items():
            _add(self._endpoints.setdefault(node, Counter()), (service, is_ready), step)
            if not self._endpoints[node]:
                del self._endpoints[node]
            self._count(node, service, is_ready, step)
        return {service for _, service, _ in changed}

    def services_on(self, node: str) -> set[Key]:
        """Return the Services that have endpoints on a node."""
        return {service for service, _ in self._endpoints.get(node, ())}

    def may_announce(self, node: str, service: Object) -> bool:
        """Whether a node is among the best for a Service. Endpoints count with externalTrafficPolicy Local."""
        if service["spec"].get("externalTrafficPolicy") != "Local":
            return self.may_announce_any(node)
        key, own = key_of(service), self._endpoints.get(node, ())
        best = next((rank for rank in RANKS if (key, rank) in self._ranks), None)
        return node in self.usable and any((key, is_ready) in own and self._rank(node, is_ready) == best for is_ready in (True, False))

    def best_of(self, nodes: Iterable[str], service: Object) -> set[str]:
        """Return those that may announce a Service which is restricted to some nodes."""
        is_local = service["spec"].get("externalTrafficPolicy") == "Local"
        ranks: dict[int, set[str]] = {}
        for node in self.usable.intersection(nodes):
            for is_ready in (True, False):
                if not is_local or (key_of(service), is_ready) in self._endpoints.get(node, ()):
                    ranks.setdefault(self._rank(node, is_ready), set()).add(node)
        return ranks[min(ranks)] if ranks else set()

    def may_announce_any(self, node: str) -> bool:
        """Whether a node is among the best for the Services with externalTrafficPolicy Cluster."""
        return node in self.usable and (node not in self.draining or len(self.draining) == len(self.usable))

    def _rank(self, node: str, is_ready: bool) -> int:
        if not is_ready:
            return ENDING
        return DRAINING if node in self.draining else READY

    def _count(self, node: str, service: Key, is_ready: bool, step: int) -> None:
        if node in self.usable:
            _add(self._ranks, (service, self._rank(node, is_ready)), step)

    def _count_all(self, node: str, sign: int) -> None:
        for (service, is_ready), count in self._endpoints.get(node, Counter()).items():
            self._count(node, service, is_ready, sign * count)


def _add(counts: Counter[K], key: K, step: int) -> None:
    counts[key] += step
    if not counts[key]:
        del counts[key]


def _serving(piece: Object | None) -> Iterator[tuple[str, Key, bool]]:
    """Yield (node, Service, whether it is ready) of each endpoint that takes connections."""
    if piece is None or not (name := labels_of(piece).get(SERVICE_NAME)):
        return
    service = Key(namespace_of(piece), name)
    for endpoint in piece.get("endpoints") or ():
        conditions = endpoint.get("conditions") or {}
        is_ready = conditions.get("ready") is not False
        if endpoint.get("nodeName") and (is_ready or (conditions.get("serving") and conditions.get("terminating"))):
            yield endpoint["nodeName"], service, is_ready
