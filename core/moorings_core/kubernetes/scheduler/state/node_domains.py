"""Domains: the nodes that have the same value of something, as of a topology key, numbered in a column."""

from __future__ import annotations

from collections.abc import Callable, Sequence

import numpy as np

from moorings_core.ports.objects import Object

from .node_array_types import Booleans, Integers
from .position_changes import LOGGED, PositionChanges


class Domains:
    """column: each node's domain number, -1 without a value; numbers: by value. The number of an empty domain is used again."""

    def __init__(self, value_of: Callable[[Object], str | None]) -> None:
        self.column: Integers = np.zeros(0, np.int64)
        self.numbers: dict[str, int] = {}
        self._values: list[str] = []
        self._sizes: list[int] = []
        self._unused: list[int] = []
        self._position_sums: list[int] = []
        """By domain: with one node, that is its position"""
        self._value_of, self._seen, self._members = value_of, 0, 0

    @property
    def size(self) -> int:
        """More than any domain's number."""
        return len(self._sizes)

    @property
    def is_local(self) -> bool:
        """Whether each domain is a single node."""
        return self._members == len(self.numbers)

    def refresh(self, nodes: Sequence[Object | None], changes: PositionChanges) -> Domains:
        """Take in the nodes that have changed."""
        if len(self.column) < len(nodes):
            self.column = np.concatenate([self.column, np.full(len(nodes) - len(self.column), -1, np.int64)])
        if self._seen != changes.last:
            for position in changes.recent(self._seen) if changes.last - self._seen <= LOGGED else changes.since(self._seen).tolist():
                node, before = nodes[position], self.column.item(position)
                self.column[position] = self.enter(self._value_of(node) if node else None, position)
                self.leave(before, position)
            self._seen = changes.last
        return self

    def only_node(self, value: str) -> int | None:
        """Return the position of the node with a value; None if there are none or several."""
        number = self.numbers.get(value)
        return self._position_sums[number] if number is not None and self._sizes[number] == 1 else None

    def sums(self, counts: Integers, counted: Booleans) -> Integers:
        """Return the sum of the counted nodes' counts by domain number; the last element, which -1 selects, is 0."""
        sums = np.bincount(self.column + 1, weights=counts * counted, minlength=self.size + 2)[1:]
        return sums.astype(np.int64)

    def enter(self, value: str | None, position: int = 0) -> int:
        """Add a member and return its domain's number, which stays until all members have left."""
        if value is None:
            return -1
        number = self.numbers.get(value)
        if number is None:
            number = self.numbers[value] = self._unused.pop() if self._unused else len(self._sizes)
            self._values[number : number + 1], self._sizes[number : number + 1] = [value], [0]
            self._position_sums[number : number + 1] = [0]
        self._position_sums[number] += position
        self._sizes[number] += 1
        self._members += 1
        return number

    def leave(self, number: int, position: int = 0) -> None:
        """Remove a member."""
        if number < 0:
            return
        self._position_sums[number] -= position
        self._sizes[number] -= 1
        self._members -= 1
        if not self._sizes[number]:
            del self.numbers[self._values[number]]
            self._unused.append(number)
