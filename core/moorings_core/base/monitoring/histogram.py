"""Histograms with fixed buckets, in plain numbers: a library's, each with its lock, cost more than many a request.

The CEL compiler and evaluator record their durations here, wherever in the process they run.
"""

from bisect import bisect_left
from collections.abc import Sequence

from .native_histogram import NativeHistogram

DEFAULT_BUCKETS = (0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0)
"""The default buckets of Prometheus' libraries"""


def exponential_buckets(first: float, factor: float, count: int) -> list[float]:
    """Return bounds of which each is a multiple of the one before."""
    return [first * factor**number for number in range(count)]


class ClassicHistogram:
    """A histogram; its last bucket counts the values above all bounds."""

    __slots__ = ("bounds", "buckets", "total")

    def __init__(self, bounds: Sequence[float] = DEFAULT_BUCKETS) -> None:
        self.bounds, self.buckets, self.total = bounds, [0] * (len(bounds) + 1), 0.0

    def observe(self, value: float) -> None:
        """Count a value."""
        self.buckets[bisect_left(self.bounds, value)] += 1
        self.total += value


class Histogram(ClassicHistogram):
    """One that also has native buckets, which only the API server exports."""

    __slots__ = ("native",)

    def __init__(self, bounds: Sequence[float] = DEFAULT_BUCKETS) -> None:
        super().__init__(bounds)
        self.native = NativeHistogram()

    def observe(self, value: float) -> None:
        """Count a value."""
        super().observe(value)
        self.native.observe(value)


compilations, evaluations = Histogram(), Histogram()
"""Durations of CEL: each compilation of an expression, and each validation of an object by its kind's rules"""
