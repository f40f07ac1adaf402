"""Native histograms of Prometheus: buckets that grow exponentially, of which only those with observations are kept.

Source: prometheus.io/docs/specs/native_histograms; growth and number of buckets are those of Kubernetes (component-base,
metrics/internal/nativehistograms.go).
"""

from __future__ import annotations

from math import ceil, log2

SCHEMA = 3
"""Each bucket is 2**(2**-3) times as wide as the one before: the next finer growth below 1.1"""
MIN_SCHEMA = -4
MAX_BUCKETS = 160
ZERO_THRESHOLD = 2.0**-128
"""Values up to it are in the zero bucket"""


class NativeHistogram:
    """Counts values by the index of their bucket; bucket i ends at 2**(i * 2**-schema)."""

    __slots__ = ("buckets", "schema", "zeros")

    def __init__(self, schema: int = SCHEMA) -> None:
        self.schema, self.zeros = schema, 0
        self.buckets: dict[int, int] = {}

    def observe(self, value: float) -> None:
        """Count a value, which is no less than zero."""
        if value <= ZERO_THRESHOLD:
            self.zeros += 1
            return
        index = ceil(log2(value) * 2.0**self.schema)
        self.buckets[index] = self.buckets.get(index, 0) + 1
        if len(self.buckets) > MAX_BUCKETS:
            self.coarsen()

    def coarsen(self) -> None:
        """Join every two neighbouring buckets, until there are few enough."""
        while self.schema > MIN_SCHEMA:
            joined: dict[int, int] = {}
            for index, count in self.buckets.items():
                joined[(index + 1) // 2] = joined.get((index + 1) // 2, 0) + count
            self.schema, self.buckets = self.schema - 1, joined
            if len(joined) <= MAX_BUCKETS:
                return

    def add(self, other: NativeHistogram) -> None:
        """Add the counts of another histogram, which stays as it is."""
        while self.schema > other.schema:
            self.coarsen()
        shift = other.schema - self.schema
        for index, count in other.buckets.items():
            joined = -(-index >> shift)
            self.buckets[joined] = self.buckets.get(joined, 0) + count
        self.zeros += other.zeros
        if len(self.buckets) > MAX_BUCKETS:
            self.coarsen()

    def spans(self) -> tuple[list[tuple[int, int]], list[int]]:
        """Return the runs of neighbouring buckets as (gap before it, length), and by how much each count differs from the one before."""
        runs: list[tuple[int, int]] = []
        deltas: list[int] = []
        end = before = 0
        for index in sorted(self.buckets):
            if runs and index == end:
                runs[-1] = (runs[-1][0], runs[-1][1] + 1)
            else:
                runs.append((index - end, 1))
            end, count = index + 1, self.buckets[index]
            deltas.append(count - before)
            before = count
        return runs, deltas
