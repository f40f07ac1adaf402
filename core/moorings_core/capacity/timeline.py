"""What a replay remembers, in memory that does not grow with the length of the trace. Pure."""

import math
from collections import Counter
from collections.abc import Sequence

from .trace import Row

MAX_INTERVALS = 256
PRECISION = 1.01


class Timeline:
    """Means of some values over intervals of one width, which doubles when there are too many."""

    def __init__(self, values: int) -> None:
        self.width, self.end = 1.0, 0.0
        self.peaks = [0.0] * values
        self._sums: list[list[float]] = []

    def hold(self, values: Sequence[float], until: float) -> None:
        """Note that the values held from the last call until so many seconds after the start."""
        self.peaks = list(map(max, self.peaks, values))
        while until > self.width * MAX_INTERVALS:
            self.width *= 2
            self._sums = [list(map(sum, zip(*self._sums[i : i + 2], strict=True))) for i in range(0, len(self._sums), 2)]
        while self.end < until:
            index = int(self.end // self.width)
            stop = min((index + 1) * self.width, until)
            if index == len(self._sums):
                self._sums.append([0.0] * len(values))
            self._sums[index] = [old + value * (stop - self.end) for old, value in zip(self._sums[index], values, strict=True)]
            self.end = stop

    def intervals(self) -> list[tuple[float, list[float]]]:
        """Return the start of each interval, and its means."""
        starts = [index * self.width for index in range(len(self._sums))]
        return [(at, [each / min(self.width, self.end - at) for each in sums]) for at, sums in zip(starts, self._sums, strict=True)]

    def means(self) -> list[float]:
        """Return the means over all the time; where none has passed, the peaks."""
        return [sum(each) / self.end for each in zip(*self._sums, strict=True)] if self.end else self.peaks


class Waits:
    """How long tasks waited: count, mean and maximum exactly, quantiles to a hundredth."""

    def __init__(self) -> None:
        self.count, self.total, self.longest = 0, 0.0, 0.0
        self._buckets = Counter[float]()

    def add(self, seconds: float) -> None:
        """Count one wait."""
        self.count, self.total, self.longest = self.count + 1, self.total + seconds, max(self.longest, seconds)
        self._buckets[PRECISION ** math.ceil(math.log(seconds, PRECISION)) if seconds > 0 else 0] += 1

    def quantile(self, share: float) -> float:
        """Return the wait that this share of all did not exceed."""
        left = share * self.count
        for seconds in sorted(self._buckets):
            if (left := left - self._buckets[seconds]) <= 0:
                return min(seconds, self.longest)
        return 0


class Peak:
    """The machines or tasks that were there when their weight was greatest. They are not copied at each new peak."""

    def __init__(self) -> None:
        self.weight, self.time = 0, 0.0
        self._now: dict[int, Row] = {}
        self._weight = 0
        self._at_peak: dict[int, Row | None] = {}
        """What the entries were then that have changed since"""

    def set(self, number: int, row: Row, weight: int) -> None:
        """Note that the row of that number now has `row.replicas`, which changes the weight by so much."""
        self._at_peak.setdefault(number, self._now.get(number))
        self._weight += weight
        self._now[number] = row
        if not row.replicas:
            del self._now[number]
            if self._at_peak[number] is None:
                del self._at_peak[number]

    def settle(self, time: float) -> None:
        """Note that all changes of a moment are made."""
        if self._weight > self.weight:
            self.weight, self.time = self._weight, time
            self._at_peak.clear()

    def rows(self) -> list[Row]:
        """Return the rows at the peak, by their numbers."""
        return [row for _, row in sorted((self._now | self._at_peak).items()) if row is not None]
