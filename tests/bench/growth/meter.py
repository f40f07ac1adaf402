"""Meters: what the code between `enter` and `leave` costs, by row. An inner section's cost is not its outer one's."""

from __future__ import annotations

import statistics
import sys
import time
import tracemalloc
from collections import Counter
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager

Costs = dict[str, dict[str, float]]
"""By row and by change"""


class Meter:
    """Measures microseconds of CPU."""

    repeats = 5

    def __init__(self) -> None:
        self.spent: Counter[str] = Counter()
        self.costs: Costs = {}
        self._open: list[str] = []
        self._since = self._overhead = 0.0
        self._overhead = statistics.median(self._lap() for _ in range(101))

    def _read(self) -> float:
        return time.thread_time_ns() / 1000

    def _lap(self) -> float:
        before, self._since = self._since, self._read()
        return max(self._since - before - self._overhead, 0)

    def enter(self, row: str) -> None:
        """Charge what follows to a row."""
        cost = self._lap()
        if self._open:
            self.spent[self._open[-1]] += cost
        self._open.append(row)
        self._lap()

    def leave(self) -> None:
        """End the innermost section."""
        cost = self._lap()
        self.spent[self._open.pop()] += cost
        self._lap()

    @contextmanager
    def section(self, row: str) -> Iterator[None]:
        """Charge a block to a row."""
        self.enter(row)
        try:
            yield
        finally:
            self.leave()

    @contextmanager
    def _running(self) -> Iterator[None]:
        yield

    async def measure(self, change: str, rows: list[str], make: Callable[[int], Awaitable[None]]) -> None:
        """Note the median cost of `make(0)`, `make(1)` and so on: the first one fills caches, and now and then a dict is resized."""
        laps = []
        with self._running():
            for number in range(self.repeats):
                self.spent = Counter()
                await make(number)
                laps.append(self.spent)
        for row in rows:
            self.costs.setdefault(row, {})[change] = statistics.median(lap[row] for lap in laps)


class WorkMeter(Meter):
    """Counts steps: lines of Python, and words of memory at the peak, which show the copy of a collection that one line makes."""

    repeats = 3

    def __init__(self) -> None:
        self._steps = self._held = 0
        super().__init__()

    def _read(self) -> float:
        held, peak = tracemalloc.get_traced_memory()
        tracemalloc.reset_peak()
        self._steps += max(peak - self._held, 0) // 8
        self._held = held
        return self._steps

    def _line(self, frame, event, argument):
        self._steps += 1
        return self._line

    def _call(self, frame, event, argument):
        return self._line if "moorings_" in frame.f_code.co_filename else None

    @contextmanager
    def _running(self) -> Iterator[None]:
        before = sys.gettrace()
        tracemalloc.start()
        sys.settrace(self._call)
        try:
            yield
        finally:
            sys.settrace(before)
            tracemalloc.stop()


class LineMeter(WorkMeter):
    """Counts lines of Python alone, for work that is a vector operation over all nodes."""

    def _read(self) -> float:
        return self._steps
