"""Sets of byte ranges: sorted, disjoint pairs of start and end. Pure."""

from bisect import bisect_right
from collections.abc import Iterable, Iterator, Sequence
from operator import itemgetter

Range = tuple[int, int]


def merged(ranges: Iterable[Range]) -> list[Range]:
    """Return any ranges as a set."""
    found: list[Range] = []
    for start, end in sorted(ranges):
        if found and start <= found[-1][1]:
            found[-1] = (found[-1][0], max(end, found[-1][1]))
        elif start < end:
            found.append((start, end))
    return found


def within(ranges: Sequence[Range], start: int, end: int) -> Iterator[Range]:
    """Yield the parts of a set between two offsets."""
    for index in range(bisect_right(ranges, start, key=itemgetter(1)), len(ranges)):
        if ranges[index][0] >= end:
            return
        yield max(ranges[index][0], start), min(ranges[index][1], end)


def without(ranges: Iterable[Range], others: Sequence[Range]) -> Iterator[Range]:
    """Yield the parts of a set that another one does not have."""
    for start, end in ranges:
        position = start
        for first, last in within(others, start, end):
            if position < first:
                yield position, first
            position = last
        if position < end:
            yield position, end


def pieces(ranges: Iterable[Range], size: int) -> Iterator[Range]:
    """Yield a set cut at every multiple of a size."""
    for start, end in ranges:
        for boundary in range(start - start % size, end, size):
            yield max(start, boundary), min(boundary + size, end)
