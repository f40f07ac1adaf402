"""Which nodes can attach more volumes of a CSI driver: `node_volume_limits.filter_node` for all nodes, kept until a node changes."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

import numpy as np

from moorings_core.base.bounded_cache import BoundedCache
from moorings_core.kubernetes.scheduler.state.node_array_types import Booleans, Integers
from moorings_core.kubernetes.scheduler.state.node_info import NodeInfoTable
from moorings_core.kubernetes.scheduler.state.position_changes import NO_POSITIONS
from moorings_core.ports.objects import Key, Object, key_of, name_of

from .node_volume_limits import NO_DRIVER, TOO_MANY, NodeView, Volumes, filter_node, must_be_there, sources_of, volumes_on
from .volume_binding import VolumeView

NOT_INSTALLED = 0
UNLIMITED = 1
HAS_ROOM = 2
FULL = 3
MAX_COLUMNS = 64
Need = tuple[str, int, bool]
"""(driver, number of volumes, whether the driver must be installed)"""


class AttachRoom:
    """A column for each driver and number of new volumes; only changed nodes are evaluated again."""

    def __init__(self, columns: NodeInfoTable, view: VolumeView, nodes: NodeView) -> None:
        self._columns, self._view, self._nodes = columns, view, nodes
        self._room = BoundedCache[tuple[str, int], tuple[int, Integers]](MAX_COLUMNS)
        self._sources: dict[int, set[Key | str]] = {}
        """Of the nodes whose volumes were counted: their unique names, and the objects that were read"""
        self._readers: dict[Key | str, set[int]] = {}

    def changed(self, old: Object | None, new: Object | None) -> None:
        """Handle a change of a CSINode or a VolumeAttachment."""
        for each in filter(None, (old, new) if self._room else ()):
            position = self._columns.index.get(each["spec"].get("nodeName") or name_of(each))
            if position is not None:
                self._columns.usage_changes.note(position)

    def source_changed(self, old: Object | None, new: Object | None) -> None:
        """Handle a change of a claim, a PersistentVolume or a StorageClass."""
        for position in self._readers.get(key_of(new or old or {}), ()) if self._readers else ():
            self._columns.usage_changes.note(position)

    def rejected_nodes(self, wanted: Volumes) -> Iterator[tuple[str, Booleans]]:
        """Yield (reason, nodes); a node's reason is the first."""
        full = np.zeros(self._columns.capacity, bool)
        for driver, count, is_needed in self.needs(wanted):
            full |= self._of(driver, count) == FULL
            if is_needed:
                yield NO_DRIVER.format(driver), self._of(driver, count) == NOT_INSTALLED
        for position in self.full_holders(wanted):
            full[position] = bool(filter_node(wanted, self._columns.name_at(position), self._view, self._nodes))
        yield TOO_MANY, full

    def needs(self, wanted: Volumes) -> list[Need]:
        """Return all that matters of the volumes, except on `full_holders`."""
        return [(driver, count, must_be_there(driver, self._view)) for driver, count in sorted(Counter(wanted.values()).items())]

    def admits(self, needs: list[Need], position: int) -> bool:
        """Whether a node can attach volumes that it doesn't have yet."""
        states = ((self._of(driver, count).item(position), is_needed) for driver, count, is_needed in needs)
        return not any(state == FULL or (is_needed and state == NOT_INSTALLED) for state, is_needed in states)

    def full_holders(self, wanted: Volumes) -> set[int]:
        """Return the nodes without room that may have one of the volumes, and so need none for it."""
        rooms = [self._of(driver, count) for driver, count, _ in self.needs(wanted)]
        return {each for name in wanted for each in self._readers.get(name, ()) if any(room[each] == FULL for room in rooms)}

    def limited(self, wanted: Volumes) -> Booleans:
        """Return the nodes where any of the volumes would count against a limit."""
        found = np.zeros(self._columns.capacity, bool)
        for driver, count, _ in self.needs(wanted):
            found |= self._of(driver, count) >= HAS_ROOM
        return found

    def _of(self, driver: str, count: int) -> Integers:
        columns = self._columns
        seen, room = self._room.pop((driver, count), (0, NO_POSITIONS))
        if len(room) < columns.capacity:
            room = np.pad(room, (0, columns.capacity - len(room)))
        for position in columns.usage_changes.since(seen).tolist():
            room[position] = self._at(driver, count, position)
        self._room[driver, count] = columns.usage_changes.last, room
        return room

    def _at(self, driver: str, count: int, position: int) -> int:
        node = self._columns.name_at(position)
        drivers = (self._nodes.csi_node(node) or {"spec": {}})["spec"].get("drivers") or ()
        entry = next((each for each in drivers if each["name"] == driver), None)
        if entry is None:
            return NOT_INSTALLED
        if (limit := (entry.get("allocatable") or {}).get("count")) is None:
            return UNLIMITED
        at_most = len(self._nodes.claims_on(node, ())) + len(self._nodes.attachments_on(node))
        return HAS_ROOM if at_most + count <= limit or self._count(driver, position) + count <= limit else FULL

    def _count(self, driver: str, position: int) -> int:
        """Return how many volumes of a driver a node has, and remember what that depends on."""
        node = self._columns.name_at(position)
        volumes = volumes_on(node, self._view, self._nodes)
        self._set_sources(position, {*volumes, *sources_of(node, self._view, self._nodes)})
        return list(volumes.values()).count(driver)

    def _set_sources(self, position: int, sources: set[Key | str]) -> None:
        before, self._sources[position] = self._sources.get(position, set()), sources
        for each in sources - before:
            self._readers.setdefault(each, set()).add(position)
        for each in before - sources:
            self._readers[each].remove(position)
            if not self._readers[each]:
                del self._readers[each]
