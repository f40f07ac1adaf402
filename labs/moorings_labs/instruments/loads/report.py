"""A report holds the figures of a load. It does no I/O, and its size is bounded however long the load runs."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field
from datetime import datetime
from itertools import accumulate

MAX_FAILURES = 10_000
"""Listed one by one; all are counted"""
BUCKET_RATIO = 1.01
SHORTEST_LATENCY = 1e-6


@dataclass(frozen=True, slots=True, order=True)
class Failure:
    """A request of a load that failed.

    Attributes:
        time: When the request was due, in seconds since the epoch.
        cause: Why it failed.
    """

    time: float
    cause: str

    def __str__(self) -> str:
        return f"{datetime.fromtimestamp(self.time).time().isoformat('milliseconds')} {self.cause}"


@dataclass(slots=True)
class Report:
    """The figures of a load at one moment. Durations are in seconds.

    Attributes:
        started: When the load began, in seconds since the epoch.
        seconds: How long it has run.
        sent: The number of requests that were started, including those still in flight.
        skipped: The number of requests that the generator could not send in time.
        longest_lag: The furthest that the generator has been behind its schedule.
        retransmits: The number of TCP retransmissions.
        causes: The number of failures, by cause.
        failure_times: The times of failures by cause, as plain numbers so that sending a report does not hold up the generator.
        parts: The report of each part of a mixed load, in order.
    """

    started: float
    seconds: float = 0.0
    sent: int = 0
    skipped: int = 0
    longest_lag: float = 0.0
    retransmits: int = 0
    causes: Counter[str] = field(default_factory=Counter)
    failure_times: dict[str, list[float]] = field(default_factory=dict, repr=False)
    _latencies: Counter[int] = field(default_factory=Counter, repr=False)
    _last_answer: float = 0.0
    _longest_closed_gap: float = 0.0
    parts: list[Report] = field(default_factory=list, repr=False)

    @classmethod
    def of_parts(cls, parts: Sequence[tuple[str, Report]]) -> Report:
        """Add up reports, each given with a title that prefixes its causes. The longest gap is the longest of any one part."""
        total = cls(parts[0][1].started, parts[0][1].seconds, parts=[part for _, part in parts])
        total._last_answer = total.seconds
        for title, part in parts:
            total.sent += part.sent
            total.skipped += part.skipped
            total.retransmits += part.retransmits
            total.longest_lag = max(total.longest_lag, part.longest_lag)
            total._longest_closed_gap = max(total._longest_closed_gap, part.longest_gap)
            total._latencies.update(part._latencies)
            total.causes.update({f"{title}: {cause}": count for cause, count in part.causes.items()})
            for cause, times in part.failure_times.items():
                total.failure_times.setdefault(f"{title}: {cause}", []).extend(times)
        return total

    def add_answer(self, due: float, now: float) -> None:
        """Count a good answer, with times in seconds since the start. Latency counts from `due`, so it includes any delay in sending.

        Args:
            due: When the request should have been sent.
            now: When the answer arrived.
        """
        self._latencies[round(math.log(max(now - due, SHORTEST_LATENCY), BUCKET_RATIO))] += 1
        self._longest_closed_gap = max(self._longest_closed_gap, now - self._last_answer)
        self._last_answer = now

    def add_failure(self, due: float, cause: str) -> None:
        """Count a failed request that was due `due` seconds after the start.

        Args:
            due: When the request should have been sent.
            cause: The reason for the failure, under which `causes` counts it.
        """
        if self.failed < MAX_FAILURES:
            self.failure_times.setdefault(cause, []).append(self.started + due)
        self.causes[cause] += 1

    @property
    def answered(self) -> int:
        """The number of requests with a good answer."""
        return self._latencies.total()

    @property
    def failed(self) -> int:
        """The number of requests with a bad answer, or none in time."""
        return self.causes.total()

    @property
    def failures(self) -> list[Failure]:
        """The first 10,000 failures (`MAX_FAILURES`) of each part, oldest first."""
        return sorted(Failure(time, cause) for cause, times in self.failure_times.items() for time in times)

    @property
    def longest_gap(self) -> float:
        """The longest time without a good answer, including the time before the first and after the last."""
        return max(self._longest_closed_gap, self.seconds - self._last_answer)

    def latency(self, percentile: float) -> float:
        """Return a percentile of the good answers' latency, within 1 %. Without any it is NaN, which fails every bound."""
        buckets = sorted(self._latencies)
        totals = accumulate(self._latencies[bucket] for bucket in buckets)
        rank = self.answered * percentile / 100
        return next((BUCKET_RATIO**bucket for bucket, total in zip(buckets, totals, strict=True) if total >= rank), math.nan)

    def __str__(self) -> str:
        causes = ", ".join(f"{cause}: {count}" for cause, count in self.causes.most_common())
        parts = [f"{self.sent} sent in {self.seconds:.1f} s", f"{self.failed} failed" + (causes and f" ({causes})")]
        parts.append(f"longest gap {self.longest_gap:.3f} s")
        if self.answered:
            parts.append(f"p50 {self.latency(50) * 1000:.1f} ms, p99 {self.latency(99) * 1000:.1f} ms")
        if self.retransmits:
            parts.append(f"{self.retransmits} TCP retransmits")
        if self.skipped:
            parts.append(f"rate not held: {self.skipped} not sent")
        return ", ".join(parts)
