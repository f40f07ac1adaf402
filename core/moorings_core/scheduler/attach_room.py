"""How many more volumes of a CSI driver each node can attach at least, so that only nodes near their limit have to be looked at."""

from __future__ import annotations

from collections import Counter

import numpy as np

from moorings_core.ports.objects import Object

from .node_array_types import Booleans, Integers
from .node_info import NodeInfoTable
from .node_volume_limits import NodeView, Volumes, must_be_there
from .volume_binding import VolumeView

NOT_INSTALLED, UNLIMITED = -(1 << 40), 1 << 40
MAX_DRIVERS = 64


class AttachRoom:
    """A column for each driver; only changed nodes are evaluated again."""

    def __init__(self, columns: NodeInfoTable, view: VolumeView, nodes: NodeView) -> None:
        self._columns, self._view, self._nodes = columns, view, nodes
        self._room: dict[str, tuple[int, Integers]] = {}

    def changed(self, old: Object | None, new: Object | None) -> None:
        """Handle a change of a CSINode or a VolumeAttachment."""
        for each in filter(None, (old, new) if self._room else ()):
            position = self._columns.index.get(each["spec"].get("nodeName") or each["metadata"]["name"])
            if position is not None:
                self._columns.usage_changes.note(position)

    def near_limits(self, wanted: Volumes) -> Booleans:
        """Return the nodes that `node_volume_limits.filter_node` may reject."""
        near = np.zeros(self._columns.capacity, bool)
        for driver, count in Counter(wanted.values()).items():
            room = self._of(driver)
            near |= (room < count) & (must_be_there(driver, self._view) | (room != NOT_INSTALLED))
        return near & self._columns.present

    def limited(self, wanted: Volumes) -> Booleans:
        """Return the nodes where any of the volumes would count against a limit."""
        found = np.zeros(self._columns.capacity, bool)
        for room in map(self._of, set(wanted.values())):
            found |= (room != UNLIMITED) & (room != NOT_INSTALLED)
        return found

    def _of(self, driver: str) -> Integers:
        columns = self._columns
        seen, room = self._room.pop(driver, (0, np.zeros(0, np.int64)))
        if len(room) < columns.capacity:
            seen, room = 0, np.zeros(columns.capacity, np.int64)
        for position in columns.usage_changes.since(seen).tolist():
            room[position] = self._at(driver, columns.name_at(position))
        self._room[driver] = columns.usage_changes.last, room
        if len(self._room) > MAX_DRIVERS:
            del self._room[next(iter(self._room))]
        return room

    def _at(self, driver: str, node: str) -> int:
        """Every claim and attachment counts, whatever its driver."""
        drivers = (self._nodes.csi_node(node) or {"spec": {}})["spec"].get("drivers") or ()
        entry = next((each for each in drivers if each["name"] == driver), None)
        if entry is None:
            return NOT_INSTALLED
        limit = (entry.get("allocatable") or {}).get("count")
        return UNLIMITED if limit is None else int(limit) - len(self._nodes.claims_on(node, ())) - len(self._nodes.attachments_on(node))
