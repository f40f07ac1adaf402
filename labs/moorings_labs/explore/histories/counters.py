"""The history of a counter. Source: Jepsen's checker `counter`."""

import time
from bisect import bisect_left, bisect_right
from collections.abc import Iterable
from contextlib import AbstractContextManager
from itertools import accumulate

from .calls import UNSET, Call, History, Outcome, acknowledged, start_of_read


class Counter(History):
    """A counter that begins at 0: a read has all additions that were acknowledged before it, and none that was not yet sent.

    A result of None, as for a key that does not exist, counts as 0.
    """

    def add(self, amount: int = 1) -> AbstractContextManager[Call]:
        """Record an addition, which may be negative."""
        return self._recorded(Call("add", amount))

    def read(self) -> AbstractContextManager[Call]:
        """Record a read. The block sets the call's `result` to the number."""
        return self._recorded(Call("read"), has_result=True, has_effect=False)

    def check(self, value: int | None = UNSET) -> None:
        """Compare the recorded reads with the additions, and also a value that the check has just read.

        Raises:
            AssertionError: Reads are too low or too high.
        """
        last_read = Call("read", result=value, started=start_of_read(), ended=time.monotonic())
        calls = self._snapshot()
        reads = [call for call in calls if call.operation == "read" and call.outcome is Outcome.SUCCEEDED]
        if value is not UNSET:
            reads.append(last_read)
        additions = [call for call in calls if call.operation == "add"]
        rises = _Sums([call for call in additions if call.value > 0])
        falls = _Sums([call for call in additions if call.value < 0])
        anomalies: dict[str, list[Call]] = {"too low": [], "too high": []}
        bounds = ""
        for read in reads:
            low = rises.certain(read) + falls.possible(read)
            high = rises.possible(read) + falls.certain(read)
            number = 0 if read.result is None else read.result
            if not low <= number <= high:
                anomalies["too low" if number < low else "too high"].append(read)
                bounds = bounds or f"{read} had to be from {low} to {high}"
        self._judge(anomalies, f"{bounds}; {acknowledged(calls, 'add'):,} additions were acknowledged")


class _Sums:
    """The sums of some additions up to any time."""

    def __init__(self, additions: list[Call]) -> None:
        self._starts, self._begun = _running((call.started, call.value) for call in additions)
        self._deadlines, self._done = _running((call.deadline, call.value) for call in additions)

    def certain(self, read: Call) -> int:
        return self._done[bisect_left(self._deadlines, read.started)]

    def possible(self, read: Call) -> int:
        return self._begun[bisect_right(self._starts, read.ended)]


def _running(amounts: Iterable[tuple[float, int]]) -> tuple[list[float], list[int]]:
    ordered = sorted(amounts)
    return [moment for moment, _ in ordered], list(accumulate((amount for _, amount in ordered), initial=0))
