"""The victims on each node for pods of one class, kept until the node changes: a run of preemptions looks at each node once. Pure."""

from __future__ import annotations

import heapq
from itertools import count

import numpy as np

from moorings_core.kubernetes.scheduler.state.node_array_types import Booleans, Integers
from moorings_core.kubernetes.scheduler.state.node_info import NodeInfoTable

from .victims import Victims

Cost = tuple[int, int, int, int, tuple[int, ...]]
OFFSET = 1 << 31
"""Makes every priority positive, so that fewer pods of negative priority are not dearer than more."""


def cost(victims: Victims) -> Cost:
    """Return what candidates are compared by; the least is best."""
    pods = victims.pods
    total, latest_first = sum(pod.priority + OFFSET for pod in pods), tuple(-each for each in victims.started.encode())
    return victims.violations, max(pod.priority for pod in pods), total, len(pods), latest_first


class CandidateCache:
    """Only for pods whose victims on a node depend on no other node."""

    def __init__(self, columns: NodeInfoTable) -> None:
        self._columns, self._sequence = columns, count()
        self._start(None)

    def _start(self, identity: object) -> None:
        self._identity, self._seen = identity, self._columns.usage_changes.last
        self._entry: Integers = np.full(self._columns.capacity, -1, np.int64)
        """The number of each node's valid entry in the heap"""
        self._heap: list[tuple[Cost, int, int, Victims]] = []

    def known(self, identity: object) -> Booleans:
        """Return the nodes whose victims are known. identity: differs whenever the victims may, other than by a change on their node."""
        columns = self._columns
        if identity != self._identity or len(self._entry) != columns.capacity or len(self._heap) > 4 * columns.capacity:
            self._start(identity)
        self._entry[columns.usage_changes.since(self._seen)] = -1
        self._seen = columns.usage_changes.last
        return self._entry >= 0

    def put(self, position: int, victims: Victims) -> None:
        """Remember the victims on a node."""
        number = self._entry[position] = next(self._sequence)
        heapq.heappush(self._heap, (cost(victims), number, position, victims))

    def forget(self, position: int) -> None:
        """Drop the victims on a node."""
        if position < len(self._entry):
            self._entry[position] = -1

    def best(self) -> Victims | None:
        """Return the cheapest victims that are known."""
        while self._heap and self._entry[self._heap[0][2]] != self._heap[0][1]:
            heapq.heappop(self._heap)
        return self._heap[0][3] if self._heap else None
