"""The storage that CSI drivers have left, by StorageClass and by the nodes that it is accessible from.

Source: CSIStorageCapacity (storage.k8s.io/v1), whose nodeTopology is a label selector of nodes; without one it is accessible nowhere.
"""

from __future__ import annotations

from array import array

import numpy as np

from moorings_core.kubernetes.scheduler.state.node_array_types import Integers
from moorings_core.kubernetes.scheduler.state.node_info import NodeInfoTable
from moorings_core.ports.objects import Object, key_of

from .accessible import Accessible
from .available_volumes import KEPT_CLASSES, in_bytes


class ClassCapacities:
    """The capacities of one class. A volume counts against the first, by name, that suffices; maximumVolumeSize takes precedence."""

    def __init__(self) -> None:
        self.all, self._limits, self._totals = Accessible(), array("q"), array("q")

    def put(self, capacity: Object) -> None:
        """Add or replace a capacity."""
        row = self.all.put(str(key_of(capacity)), capacity, _terms(capacity.get("nodeTopology")))
        self._limits[row : row + 1] = array("q", [in_bytes(capacity.get("maximumVolumeSize") or capacity.get("capacity"))])
        self._totals[row : row + 1] = array("q", [in_bytes(capacity.get("capacity"))])

    def suffices(self, size: int, node: Object) -> bool:
        """Whether a volume of so many bytes can be provisioned for one node."""
        return any(self.all.near(node, np.array(self._limits) >= size))

    def totals(self, size: int, columns: NodeInfoTable) -> Integers:
        """Return for each node the bytes of the capacity that such a volume would count against; -1 where none suffices."""
        totals: Integers = np.append(self._totals, -1)
        return totals[self.all.first(columns, np.array(self._limits) >= size)]


class StorageCapacities:
    """All CSIStorageCapacity objects."""

    def __init__(self) -> None:
        self._classes: dict[str, ClassCapacities] = {}

    def changed(self, old: Object | None, new: Object | None) -> None:
        """Handle a change of a capacity."""
        if old is not None:
            self.of(old["storageClassName"]).all.remove(str(key_of(old)))
        if new is not None:
            self._classes[new["storageClassName"]] = own = self.of(new["storageClassName"])
            own.put(new)
        if old is not None and len(self._classes) > KEPT_CLASSES and not self.of(old["storageClassName"]).all:
            self._classes.pop(old["storageClassName"], None)

    def of(self, storage_class: str) -> ClassCapacities:
        """Return the capacities of a class."""
        return self._classes.get(storage_class) or ClassCapacities()


def _terms(topology: Object | None) -> list[Object] | None:
    if topology is None:
        return []
    labels = [{"key": key, "operator": "In", "values": [value]} for key, value in sorted((topology.get("matchLabels") or {}).items())]
    expressions = [*labels, *(topology.get("matchExpressions") or ())]
    return [{"matchExpressions": expressions}] if expressions else None
