"""Which nodes have changed since a cached result was computed: each has the number of its last change; the newest are in a short log."""

from __future__ import annotations

import numpy as np

from .node_array_types import Integers

NO_POSITIONS: Integers = np.zeros(0, np.int64)
LOGGED = 512
SCANNED_PER_CHANGE = 64
"""To compare so many numbers at once costs about as much as to read one change from the log"""


class PositionChanges:
    """Numbered changes; who evaluates nodes remembers `last`, and evaluates only what is newer the next time."""

    def __init__(self, capacity: int) -> None:
        self.last = 0
        self._numbers: Integers = np.zeros(capacity, np.int64)
        self._log: list[int] = []

    def note(self, position: int) -> None:
        """Number a change of the node at `position`."""
        self._numbers[position] = self.last + 1
        self.last += 1
        self._log.append(position)
        if len(self._log) > 2 * LOGGED:
            del self._log[:LOGGED]

    def since(self, change: int) -> Integers:
        """Return the positions that changed after the change of that number."""
        count = self.last - change
        if count > min(LOGGED, len(self._numbers) // SCANNED_PER_CHANGE):
            return self.scan(change)
        return np.array(sorted(self.recent(change)), np.int64) if count else NO_POSITIONS

    def scan(self, change: int) -> Integers:
        """Return the same without the log, which a worker thread must not read."""
        return np.flatnonzero(self._numbers > change)

    def recent(self, change: int) -> set[int]:
        """Return the same without a look at other nodes, for one of the last LOGGED changes."""
        return set(self._log[len(self._log) - (self.last - change) :])

    def are_few(self, change: int, most: int) -> bool:
        """Whether the log shows that at most so many nodes have changed after that change."""
        count = self.last - change
        return count <= LOGGED and (count <= most or len(self.recent(change)) <= most)

    def grow(self, capacity: int) -> None:
        """Make room for more nodes."""
        self._numbers = np.concatenate([self._numbers, np.zeros(capacity - len(self._numbers), np.int64)])
