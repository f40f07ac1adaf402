"""A set of integers as sorted intervals: ordinals, completion indexes and subnets are mostly consecutive, so there are few."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Iterator
from collections.abc import Set as AbstractSet
from itertools import chain


class Intervals(AbstractSet[int]):
    """No operation takes longer for longer intervals, but iterating over the numbers."""

    def __init__(self, numbers: Iterable[int] = ()) -> None:
        self._edges: list[int] = []
        """Start and stop of each interval, in turn"""
        for number in numbers:
            self.add(number)

    def __contains__(self, number: object) -> bool:
        return isinstance(number, int) and bisect_right(self._edges, number) % 2 == 1

    def __iter__(self) -> Iterator[int]:
        return chain.from_iterable(self.ranges())

    def __len__(self) -> int:
        return sum(self._edges[1::2]) - sum(self._edges[::2])

    def __bool__(self) -> bool:
        return bool(self._edges)

    def add(self, start: int, stop: int | None = None) -> None:
        """Add a number, or those from start up to stop."""
        self._set(start, start + 1 if stop is None else stop, inside=True)

    def discard(self, start: int, stop: int | None = None) -> None:
        """Remove a number, or those from start up to stop."""
        self._set(start, start + 1 if stop is None else stop, inside=False)

    def _set(self, start: int, stop: int, *, inside: bool) -> None:
        if start < stop:
            left, right = bisect_left(self._edges, start), bisect_right(self._edges, stop)
            self._edges[left:right] = [edge for edge, place in ((start, left), (stop, right)) if place % 2 != inside]

    def ranges(self) -> Iterator[range]:
        """Iterate over the intervals, in order."""
        return map(range, self._edges[::2], self._edges[1::2])

    def gaps(self, start: int, stop: int) -> Iterator[range]:
        """Iterate over the intervals between start and stop that are not in the set."""
        place = bisect_right(self._edges, start)
        while start < stop:
            edge = min(self._edges[place], stop) if place < len(self._edges) else stop
            if place % 2 == 0:
                yield range(start, edge)
            start, place = edge, place + 1

    def union(self, *others: Intervals) -> Intervals:
        """Return the numbers that are here or in any of the others."""
        made = Intervals()
        made._edges = self._edges.copy()
        for each in chain.from_iterable(other.ranges() for other in others):
            made.add(each.start, each.stop)
        return made

    def difference(self, other: Intervals) -> Intervals:
        """Return the numbers that are not in the other set."""
        made = self.union()
        for each in other.ranges() if made else ():
            made.discard(each.start, each.stop)
        return made

    def intersection(self, other: Intervals) -> Intervals:
        """Return the numbers that are in both sets; of the other's intervals only those that overlap take time."""
        made = Intervals()
        for each in self.ranges():
            made.add(each.start, each.stop)
            for gap in other.gaps(each.start, each.stop):
                made.discard(gap.start, gap.stop)
        return made
