"""Records calls with their times and outcomes."""

import itertools
import math
import threading
import time
from collections.abc import Hashable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, replace
from enum import StrEnum
from typing import Any

from moorings_labs.explore.verdicts import Undecided

MAX_CALLS = 2_000_000
MAX_TEXT = 200
MAX_EXAMPLES = 5
UNSET: Any = type("Unset", (), {"__repr__": lambda self: "UNSET"})()
Failures = type[BaseException] | tuple[type[BaseException], ...]


class Outcome(StrEnum):
    """What a client knows about a call."""

    SUCCEEDED = "succeeded"
    FAILED = "failed"
    UNKNOWN = "unknown"


@dataclass(slots=True, eq=False)
class Call:
    """One call of a client, as its `with` block gets it.

    Attributes:
        operation: The name of the history's method.
        value: What to add, enqueue or write.
        key: The key of a register.
        expected: The value that a compare-and-set expects.
        result: What a read or dequeue has returned. The block has to set it.
        started: When it began, on the clock of `time.monotonic`.
        ended: When it ended, on the same clock.
        outcome: "succeeded", "failed" or "unknown".
        client: The workload and the number of its client.
        error: The exception that ended the block, as a text.
    """

    operation: str
    value: Any = UNSET
    key: Hashable = UNSET
    expected: Any = UNSET
    result: Any = UNSET
    started: float = 0
    ended: float = math.inf
    outcome: Outcome = Outcome.UNKNOWN
    client: str = ""
    error: str = ""

    def fail(self) -> None:
        """Say that the call has certainly had no effect, as when the server has refused it."""
        self.outcome = Outcome.FAILED

    @property
    def deadline(self) -> float:
        """The last moment at which it can have taken effect."""
        return self.ended if self.outcome is Outcome.SUCCEEDED else math.inf

    def __str__(self) -> str:
        arguments = ", ".join(brief(each) for each in (self.key, self.expected, self.value) if each is not UNSET)
        result = "" if self.result is UNSET else f" = {brief(self.result)}"
        return f"{self.operation}({arguments}){result}"


@dataclass(slots=True)
class Turn:
    """One call of a check file's function."""

    client: str
    started: float
    has_calls: bool = False


turn: ContextVar[Turn | None] = ContextVar("turn", default=None)
created: list["History"] | None = None
"""The histories of the check file that is being executed"""


class History:
    """The calls of all clients on one data structure. Any thread or task may add to it.

    A call has succeeded if its block ends without an exception. After an exception its outcome is unknown, and the exception goes on.

    Args:
        failures: The exceptions after which a call has certainly had no effect, such as `ConnectionRefusedError`.
    """

    def __init__(self, *, failures: Failures = ()) -> None:
        self.name = type(self).__name__.lower()
        """The name of its variable in the check file."""
        self.calls: list[Call] = []
        """All calls, in the order in which they began."""
        self.culprits: dict[Call, str] = {}
        """The calls that the last check has objected to, each with the objection."""
        isinstance(None, failures)  # raises now, and not at the first error, if it is no class or tuple
        self._failures = failures
        self._values = itertools.count(1)
        self._lock = threading.Lock()
        if created is not None:
            created.append(self)

    def append(self, call: Call) -> None:
        """Add a call that begins now."""
        with self._lock:
            call.started = time.monotonic()
            if len(self.calls) < MAX_CALLS:
                self.calls.append(call)

    def _unique(self, value: Any) -> Any:
        return next(self._values) if value is UNSET else _hashable(value)

    @contextmanager
    def _recorded(self, call: Call, *, has_result: bool = False, has_effect: bool = True) -> Iterator[Call]:
        """The end is set last, because a checker takes a call with an end as final."""
        if current := turn.get():
            call.client = current.client
            current.has_calls = True
        self.append(call)
        try:
            yield call
            if has_result and call.outcome is not Outcome.FAILED and _hashable(call.result) is UNSET:
                raise TypeError(f"the block of {self.name}.{call.operation} has to set the `result` of its call")
        except BaseException as error:
            call.error = f"{type(error).__name__}: {error}"[:MAX_TEXT]
            if not has_effect or isinstance(error, self._failures):
                call.fail()
            raise
        else:
            if call.outcome is not Outcome.FAILED:
                call.outcome = Outcome.SUCCEEDED
        finally:
            call.ended = time.monotonic()

    def _snapshot(self) -> list[Call]:
        """Return the calls that may have had an effect. Those that are under way count as unknown."""
        with self._lock:
            now = time.monotonic()
            calls = self.calls.copy()
        if len(calls) == MAX_CALLS:
            raise Undecided(f"{self.name} has reached the limit of {MAX_CALLS:,} calls: give its workloads a longer pause")
        calls = [call if call.ended <= now else replace(call, outcome=Outcome.UNKNOWN, ended=math.inf) for call in calls]
        return [call for call in calls if call.outcome is not Outcome.FAILED]

    def _judge(self, anomalies: Mapping[str, Sequence[Call]], context: str) -> None:
        self.culprits = {call: anomaly for anomaly, calls in anomalies.items() for call in calls}
        if self.culprits:
            lines = [f"{len(calls):,} {anomaly}: {_examples(calls)}" for anomaly, calls in anomalies.items() if calls]
            raise AssertionError(f"{'; '.join(lines)} ({context})")


def start_of_read() -> float:
    """Return a time before the caller read what it wants checked. Outside a check file, nothing may have changed since."""
    current = turn.get()
    return current.started if current else time.monotonic()


def acknowledged(calls: Sequence[Call], operation: str) -> int:
    """Return how many calls of an operation have succeeded."""
    return sum(call.operation == operation and call.outcome is Outcome.SUCCEEDED for call in calls)


def brief(value: object) -> str:
    """Return a value as a short text."""
    return repr(value)[:MAX_TEXT]


def _hashable(value: Any) -> Any:
    hash(value)  # raises where the user can see why, and not in a checker
    return value


def _examples(calls: Sequence[Call]) -> str:
    texts = list(map(str, calls[:MAX_EXAMPLES]))
    return ", ".join(texts if len(calls) <= MAX_EXAMPLES else [*texts[:-1], "...", str(calls[-1])])
