"""The fast path for classes that fit nowhere: the reasons and the closest node are kept, and only changed nodes are evaluated. Pure.

It reports as `schedule_one` does, for pods that only Node objects and resources can reject.
"""

from __future__ import annotations

from collections import Counter

import numpy as np

from moorings_core.base.bounded_cache import BoundedCache
from moorings_core.kubernetes.scheduler.state.node_array_types import Booleans, Integers
from moorings_core.kubernetes.scheduler.state.node_info import NodeInfoTable
from moorings_core.kubernetes.scheduler.state.pod_resources import PODS
from moorings_core.kubernetes.scheduler.state.position_changes import NO_POSITIONS

from .equivalence_cache import CachedFilterResults
from .node_distance import distances
from .node_filters import INVALID, first_reason
from .schedule_one import ScheduleResult, insufficient

MAX_CLASSES = 128
MAX_RESOURCES = 32
FEW_FEASIBLE = 8
# A node's status is its failures of `node_filters`, or else has a bit from SHORT upwards for each resource that it lacks
FITS = 0
NO_NODE = INVALID << 1
RESOLVABLE = INVALID << 2
SHORT = INVALID << 3


class NodeStatuses:
    """The Diagnosis of one class: each node's status and distance, and how many nodes have each status."""

    def __init__(self, columns: NodeInfoTable, row: CachedFilterResults) -> None:
        self._columns, self.row, self.capacity = columns, row, columns.capacity
        self.failed: list[tuple[str, Booleans]] = []
        self._statuses, self._distances = np.full(self.capacity, NO_NODE), np.full(self.capacity, np.inf)
        self._counts = Counter({NO_NODE: self.capacity})
        self._seen = self._seen_distances = self._closest = 0

    def result(self) -> ScheduleResult | None:
        """Return why no node fits; None if one does."""
        self._refresh()
        if self.feasible:
            return None
        nodes, pods = len(self._columns.index), self.row.pods
        lower, hopeful = self._columns.lowest_priority() < pods.priority, self._having(RESOLVABLE)
        listed = np.flatnonzero(self._statuses & RESOLVABLE > 0) if hopeful and lower and not pods.never_preempts else NO_POSITIONS
        return ScheduleResult("", nodes, self._reasons(), listed, lower, pods.never_preempts, sieve=self, unlisted=hopeful - len(listed))

    @property
    def feasible(self) -> int:
        """How many nodes fitted at the last `result`."""
        return self._counts[FITS]

    @property
    def by_nodes_alone(self) -> bool:
        """Whether the Node objects alone reject all nodes."""
        return max(self._counts) < SHORT

    def closest(self, columns: NodeInfoTable) -> int:
        """Return the position of the node that comes closest. All distances are compared only if that of the last one has grown."""
        if self.row.seen != columns.node_changes.last:  # what an outdated row says must not be kept
            return int(distances(columns, self.row).argmin())
        changed, self._seen_distances = columns.usage_changes.since(self._seen_distances), columns.usage_changes.last
        if len(changed):
            known, before = self._distances, self._distances[self._closest]
            known[changed] = distances(columns, self.row, changed)
            rival = known.argmin() if known[self._closest] > before else changed[known[changed].argmin()]
            self._closest = min(self._closest, int(rival), key=lambda position: (known[position], position))
        return self._closest

    def _refresh(self) -> None:
        changed, self._seen = self._columns.usage_changes.since(self._seen), self._columns.usage_changes.last
        if len(changed):
            before, now = self._statuses[changed], self._evaluate(changed)
            self._statuses[changed], differs = now, now != before
            self._counts.update(now[differs].tolist())
            self._counts -= Counter(before[differs].tolist())

    def _evaluate(self, at: Integers) -> Integers:
        columns, short, may_help = self._columns, np.zeros(len(at), np.int64), np.ones(len(at), bool)
        for bit, (name, amount) in enumerate(self.row.pods.checked.items()):
            resource = columns.resource(name)
            allocatable = columns.allocatable[resource][at]
            short[columns.requested[resource][at] + amount > allocatable] |= SHORT << bit
            if name != PODS:
                may_help &= amount <= allocatable
        short[may_help & (short > 0)] |= RESOLVABLE
        return np.where(columns.present[at], np.where(self.row.fits[at], short, self.row.failures[at]), NO_NODE)

    def _reasons(self) -> Counter[str]:
        found = Counter({insufficient(name): self._having(SHORT << bit) for bit, name in enumerate(self.row.pods.checked)})
        for status, count in self._counts.items():
            if status < NO_NODE:
                found[first_reason(status)] += count
        return +found

    def _having(self, bit: int) -> int:
        return sum(count for status, count in self._counts.items() if status & bit)


class UnschedulableClasses:
    """The classes that have fitted nowhere (LRU). One stays while a few nodes fit: in a full cluster they are soon taken."""

    def __init__(self, columns: NodeInfoTable) -> None:
        self._columns = columns
        self._classes = BoundedCache[bytes, NodeStatuses | None](MAX_CLASSES, long_keys=True)

    def add(self, row: CachedFilterResults) -> None:
        """Note that a class fits nowhere; nothing is computed unless it comes again."""
        if not row.pods.ports and len(row.pods.checked) <= MAX_RESOURCES:
            self._classes[row.pods.name] = None

    def result(self, row: CachedFilterResults) -> ScheduleResult | None:
        """Return why a class still fits nowhere; None: all nodes have to be evaluated."""
        if row.pods.name not in self._classes:
            return None
        statuses = self._classes.pop(row.pods.name)
        if statuses is None or statuses.row is not row or statuses.capacity != self._columns.capacity:
            statuses = NodeStatuses(self._columns, row)
        result = statuses.result()
        if statuses.feasible <= FEW_FEASIBLE:
            self._classes[row.pods.name] = statuses
        return result
