"""Stale CSIStorageCapacities: removes those without a driver, which would mislead the scheduler.

Agents write them and remove their own; this is for agents, drivers and nodes that are gone. Source: external-provisioner's capacity
controller, which leaves that to owner references on the driver's pods.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from datetime import datetime

from moorings_core.base.component_helpers.csi_names import CAPACITY_DRIVER, CAPACITY_MANAGER
from moorings_core.base.scheme.selectors import from_label_selector
from moorings_core.client.resources import CSI_NODES, CSI_STORAGE_CAPACITIES, NODES
from moorings_core.kubernetes.controllers import writes
from moorings_core.kubernetes.controllers.framework import Answer, LiveRead, Result, View, Watch, WorkKey
from moorings_core.ports.client import ObjectList
from moorings_core.ports.errors import NotFound
from moorings_core.ports.objects import Object, key_of, labels_of, name_of


class StaleCapacityController:
    """Works on capacities by (namespace, name)."""

    name = "storage-capacity-controller"

    def __init__(self) -> None:
        self._witnesses: dict[WorkKey, str] = {}
        """Of each capacity a node that backs it: only a change of that node can make it stale"""
        self._backed: dict[str, set[WorkKey]] = {}

    def watches(self) -> Sequence[Watch]:
        """Reads capacities, nodes and the drivers on them."""
        return (
            Watch(CSI_STORAGE_CAPACITIES, _itself),
            Watch(CSI_NODES, lambda view, old, new: () if old and new and old["spec"] == new["spec"] else self._backed_by(new or old)),
            Watch(NODES, lambda view, old, new: () if new is None or (old and labels_of(old) == labels_of(new)) else self._backed_by(new)),
        )

    def _backed_by(self, node: Object | None) -> Iterable[WorkKey]:
        return tuple(self._backed.get(name_of(node or {}), ()))

    def _note(self, key: WorkKey, witness: str) -> None:
        """Note which node backs a capacity, "" for none."""
        if before := self._witnesses.pop(key, ""):
            self._backed[before].remove(key)
            if not self._backed[before]:
                del self._backed[before]
        if witness:
            self._witnesses[key] = witness
            self._backed.setdefault(witness, set()).add(key)

    def reconcile(self, key: WorkKey, view: View, now: datetime) -> Result:
        """Remove a capacity if no node in its topology has its driver, confirmed by a live read."""
        capacity = view.get(CSI_STORAGE_CAPACITIES, key[1], key[0])
        if capacity is None or not _driver(capacity):
            self._note(key, "")
            return Result()
        own = self._witnesses[key] if self._witnesses.get(key) in _segments(capacity) else ""
        question = LiveRead(CSI_NODES, "", own)  # no other node reaches a segment that has a node's name
        witness = _witness(capacity, _cached(capacity, own, view), view)
        if not witness and question not in view.answers:
            return Result(reads=[question])
        if witness := witness or _witness(capacity, _listed(view.answers[question]), view):
            self._note(key, witness)
            return Result()
        return Result([writes.delete(CSI_STORAGE_CAPACITIES, capacity)])


def _segments(capacity: Object) -> Collection[str]:
    labels: Mapping[str, str] = (capacity.get("nodeTopology") or {}).get("matchLabels") or {}
    return labels.values()


def _cached(capacity: Object, own: str, view: View) -> Iterator[Object]:
    """Yield the CSINodes that may back a capacity, first those that its topology names."""
    yield from filter(None, (view.get(CSI_NODES, name) for name in _segments(capacity)))
    if not own:
        yield from view.values(CSI_NODES, "namespace", "")


def _listed(answer: Answer) -> Sequence[Object]:
    """Return the CSINodes of a live read. Raises its error."""
    if isinstance(answer, NotFound):
        return ()
    if isinstance(answer, Exception):
        raise answer
    return answer.items if isinstance(answer, ObjectList) else (answer,)


def _witness(capacity: Object, csi_nodes: Iterable[Object], view: View) -> str:
    """Return a node of a capacity's place that has its driver, or ""; a node that is not known yet is taken to be there."""
    driver, place = _driver(capacity), from_label_selector(capacity.get("nodeTopology"))
    for csi_node in csi_nodes:
        if _lists(csi_node, driver):
            node = view.get(NODES, name_of(csi_node))
            if node is None or place.matches(labels_of(node)):
                return name_of(csi_node)
    return ""


def _driver(capacity: Object) -> str:
    """Return the driver of a capacity that an agent has written, "" for those of others."""
    labels = labels_of(capacity)
    return str(labels.get(CAPACITY_DRIVER) or "") if CAPACITY_MANAGER.items() <= labels.items() else ""


def _lists(csi_node: Object, driver: str) -> bool:
    return any(entry["name"] == driver for entry in csi_node["spec"].get("drivers") or ())


def _itself(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    return (key_of(new or old or {}),) if old is None or new is None else ()
