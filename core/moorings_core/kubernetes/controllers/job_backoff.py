"""Back-off of a Job after failures, and the indexes that are in one of their own (backoffLimitPerIndex)."""

from __future__ import annotations

from collections.abc import Iterable
from datetime import datetime
from typing import Any

from sortedcontainers import SortedList

from moorings_core.base.backoff import Backoff
from moorings_core.ports import timestamps
from moorings_core.ports.objects import Object, uid_of

from . import job_policies
from .intervals import Intervals

BACKOFF_FIRST = 10.0
BACKOFF_MOST = 360.0
MAX_DOUBLINGS = 10


def delay(failures: int) -> float:
    """Return the seconds to wait after so many failures in a row."""
    return Backoff(BACKOFF_FIRST, BACKOFF_MOST).delay(failures)


class IndexTimers:
    """When the back-off of each index ends."""

    def __init__(self) -> None:
        self._due: dict[int, float] = {}
        self._order: Any = SortedList()

    def __contains__(self, index: int) -> bool:
        return index in self._due

    def start(self, index: int, failures: int, failed_at: str) -> None:
        """Start the timer of an index that has none."""
        if failures and (since := timestamps.parse(failed_at)) is not None:
            self._due[index] = since.timestamp() + delay(failures)
            self._order.add((self._due[index], index))

    def stop(self, index: int) -> None:
        """Stop the timer of an index, if it has one."""
        if index in self._due:
            self._order.remove((self._due.pop(index), index))

    def count_due(self, now: datetime) -> int:
        """Return how many timers have ended."""
        return int(self._order.bisect_right((now.timestamp(), float("inf"))))

    def pop_due(self, now: datetime) -> list[int]:
        """Stop the timers that have ended, and return their indexes."""
        due = [index for _, index in self._order[: self.count_due(now)]]
        for index in due:
            self.stop(index)
        return due

    def until_due(self, now: datetime) -> float | None:
        """Return the seconds until the next timer ends, None without one."""
        return self._order[0][0] - now.timestamp() if self._order else None


class HeldPods:
    """Failed pods that keep their finalizer, for they alone tell how often their indexes have failed.

    They are not noted in the status before there is another pod, as upstream's (canRemoveFinalizer in pkg/controller/job).
    """

    def __init__(self, job: Object) -> None:
        self._job = job
        self.by_index: dict[int, Object] = {}
        self.indexes = Intervals()
        self._failures: set[str] = set()

    def hold(self, index: int, pod: Object) -> None:
        """Hold the pod of an index that has none."""
        self.by_index[index] = pod
        self.indexes.add(index)
        if job_policies.verdict(self._job, pod).action != "Ignore":
            self._failures.add(uid_of(pod))

    def release(self, index: int) -> Object | None:
        """Return the pod that an index has held."""
        pod = self.by_index.pop(index, None)
        if pod is not None:
            self.indexes.discard(index)
            self._failures.discard(uid_of(pod))
        return pod

    def failures_beside(self, uids: Iterable[str]) -> int:
        """Return how many pods count as failures, without some that are counted elsewhere."""
        return len(self._failures) - len(self._failures.intersection(uids))
