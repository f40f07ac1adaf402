"""Resource requests on each node by pod priority: what preemption of all lower-priority pods would free is a sum of columns.

Built at the first preemption: a cluster without any pays nothing for it.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping

import numpy as np

from .node_array_types import Integers

ResourceRow = Callable[[str], int]


class RequestsByPriority:
    """One matrix for each priority: a row per resource, a column per node, like the totals of all pods."""

    def __init__(self, shape: tuple[int, int]) -> None:
        self._shape = shape
        self._taken: dict[int, Integers] = {}

    def count(self, priority: int, requests: Mapping[str, int], row: ResourceRow, position: int, sign: int) -> None:
        """Add (1) or subtract (-1) the requests of one pod on the node at `position`."""
        matrix = self._taken.get(priority)
        if matrix is None:
            matrix = self._taken[priority] = np.zeros(self._shape, np.int64)
        for name, value in requests.items():
            matrix[row(name), position] += sign * value

    def below(self, priority: int) -> Integers:
        """Return the summed requests of pods of lower priority."""
        total = np.zeros(self._shape, np.int64)
        for each in self._lower(priority):
            total += each
        return total

    def reshape(self, shape: tuple[int, int]) -> None:
        """Take in new resources or nodes."""
        self._shape = shape
        for priority, matrix in self._taken.items():
            grown = np.zeros(shape, np.int64)
            grown[: matrix.shape[0], : matrix.shape[1]] = matrix
            self._taken[priority] = grown

    def clear(self, position: int) -> None:
        """Reset the requests on a node that was removed."""
        for matrix in self._taken.values():
            matrix[:, position] = 0

    def _lower(self, priority: int) -> Iterable[Integers]:
        return (matrix for each, matrix in self._taken.items() if each < priority)
