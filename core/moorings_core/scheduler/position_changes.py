"""Which nodes have changed since a cached result was computed: each has the number of its last change; the newest are in a short log."""

from __future__ import annotations

import numpy as np

from .node_array_types import Integers

NO_POSITIONS: Integers = np.zeros(0, np.int64)
LOGGED = 512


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
        return NO_POSITIONS if change == self.last else np.flatnonzero(self._numbers > change)

    def recent(self, change: int) -> list[int]:
        """Return the same, some perhaps twice, without a look at other nodes, for one of the last LOGGED changes."""
        return self._log[len(self._log) - (self.last - change) :]

    def grow(self, capacity: int) -> None:
        """Make room for more nodes."""
        self._numbers = np.concatenate([self._numbers, np.zeros(capacity - len(self._numbers), np.int64)])
