"""Nodes in groups, and within a group by score: the best nodes of a group are at hand, and moving a node takes constant time. Pure."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import pairwise

import numpy as np

from moorings_core.kubernetes.scheduler.state.node_array_types import Booleans, Integers

GroupKey = tuple[int, ...]


class Group:
    """Positions by score; top: the highest score; size: the number of nodes."""

    __slots__ = ("by_score", "size", "top")

    def __init__(self) -> None:
        self.by_score: dict[int, list[int]] = {}
        self.size, self.top = 0, -1


class NodeGroups:
    """Groups by key; none is empty."""

    def __init__(self, members: Booleans, keys: Sequence[Integers], scores: Integers) -> None:
        """keys: a column for each element of the nodes' keys."""
        self.groups: dict[GroupKey, Group] = {}
        positions = np.flatnonzero(members)
        table = np.array([column[positions] for column in (scores, *keys)])
        order = np.lexsort(table)
        table, positions = table[:, order], positions[order]
        starts = np.flatnonzero(np.diff(table, prepend=table[:, :1] - 1).any(0))
        places = [(tuple(key), score) for score, *key in table[:, starts].T.tolist()]
        for (key, score), (start, end) in zip(places, pairwise([*starts.tolist(), len(positions)]), strict=True):
            group = self.groups.get(key) or self.groups.setdefault(key, Group())
            group.by_score[score], group.size, group.top = positions[start:end].tolist(), group.size + end - start, score
        runs, slots = np.full(len(members), -1), np.zeros(len(members), np.int64)
        runs[positions] = np.searchsorted(starts, np.arange(len(positions)), "right") - 1
        slots[positions] = np.arange(len(positions)) - starts[runs[positions]]
        self._places: list[tuple[GroupKey, int] | None] = list(map([*places, None].__getitem__, runs.tolist()))
        self._slots: list[int] = slots.tolist()

    def move(self, position: int, place: tuple[GroupKey, int] | None) -> None:
        """Put a node at (key, score); None: in no group."""
        before = self._places[position]
        if place == before:
            return
        self._places[position] = place
        if place is not None:
            slot = self._add(position, *place)
        if before is not None:
            self._remove(position, *before)
        if place is not None:
            self._slots[position] = slot

    def _add(self, position: int, key: GroupKey, score: int) -> int:
        group = self.groups.get(key) or self.groups.setdefault(key, Group())
        equals = group.by_score.setdefault(score, [])
        equals.append(position)
        group.size += 1
        if score > group.top:
            group.top = score
        return len(equals) - 1

    def _remove(self, position: int, key: GroupKey, score: int) -> None:
        group = self.groups[key]
        equals = group.by_score[score]
        last = equals.pop()
        if last != position:
            slot = self._slots[last] = self._slots[position]
            equals[slot] = last
        group.size -= 1
        if not group.size:
            del self.groups[key]
        elif not equals:
            del group.by_score[score]
            group.top = max(group.by_score)
