"""Calls a function again and again in a thread, and keeps its recent results."""

import inspect
import threading
import time
import traceback
from collections import deque
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

from moorings_labs.cluster import CommandFailed
from moorings_labs.machine_side import runs_on_machine

from .check_file import MODULE
from .verdicts import Undecided

MAX_TEXT = 2000
STOP_SECONDS = 5
MISTAKES = (NameError, ImportError, AttributeError, TypeError)
"""Errors that come from the code that raises them, and not from a fault"""


@dataclass(frozen=True, slots=True)
class Call:
    """One call, with its times in seconds since the epoch. is_refuted: it has returned False or failed an assertion."""

    started: float
    ended: float
    problem: str = ""
    is_refuted: bool = False
    is_mistake: bool = False
    is_undecided: bool = False


def call(function: Callable[[], object]) -> Call:
    """Return how a call went. It passes if it returns None or something true."""
    started = time.time()
    try:
        result = function()
    except KeyboardInterrupt:
        raise
    except BaseException as error:  # pytest.fail raises no Exception
        is_refuted = isinstance(error, AssertionError) or type(error).__name__ == "Failed"
        return Call(started, time.time(), describe(error), is_refuted, isinstance(error, MISTAKES), isinstance(error, Undecided))
    if inspect.isawaitable(result) or inspect.isgenerator(result):
        return Call(started, time.time(), f"it returned {result!r}, whose code has not run", is_refuted=True)
    if result is None or result:
        return Call(started, time.time())
    return Call(started, time.time(), f"it returned {result!r}"[:MAX_TEXT], is_refuted=True)


def describe(error: BaseException) -> str:
    """Return an error in a few lines, with its place in the check file."""
    frames = traceback.walk_tb(error.__traceback__)
    places = [f"{Path(frame.f_code.co_filename).name}:{line}: " for frame, line in frames if frame.f_globals.get("__name__") == MODULE]
    place = places[-1] if places else ""
    if isinstance(error, CommandFailed):
        cause = error.done.stderr.rpartition("moorings: ")[2].strip()  # after the command's target and progress
        return place + (cause or str(error))[-MAX_TEXT:]
    if isinstance(error, Undecided):
        return f"{place}{error}"
    return f"{place}{type(error).__name__}: {error}"[:MAX_TEXT].removesuffix(": ")


class Repeater:
    """The thread is a daemon, because nothing can interrupt a call that hangs."""

    def __init__(self, name: str, function: Callable[[], object], pause: float, *, until_passed: bool = False) -> None:
        self.name = name
        self._ends_once_passed = until_passed
        self.turn = threading.Lock()
        """held during each call; hold it to pause the calls"""
        self._function = function
        self._pause = max(pause, 0.001)  # lets another thread take the turn
        self._failures: deque[Call] = deque()
        self._successes: deque[Call] = deque(maxlen=10)
        self.last_failure: Call | None = None
        self._running_since = 0.0
        self._end = 0.0
        self._is_stopped = threading.Event()
        self._thread = threading.Thread(target=self._run, name=name, daemon=True)
        self._thread.start()

    @property
    def has_passed(self) -> bool:
        """Whether any call has passed."""
        return bool(self._successes)

    def new_failures(self) -> Iterator[Call]:
        """Yield each failed call once."""
        while self._failures:
            yield self._failures.popleft()

    def obstacle(self, since: float, count: int) -> str:
        """Return why the last `count` calls have not all begun after a time and passed, or ""."""
        failure = self.last_failure
        earliest = max(since, failure.ended if failure else 0)
        if sum(each.started >= earliest for each in tuple(self._successes)) >= count:
            return ""
        if self._running_since and self._running_since < since:
            return f"{self.name} has not returned for {time.time() - self._running_since:.0f} s"
        if failure and failure.ended >= since:
            return f"{self.name}: {failure.problem}"
        return f"{self.name} has not passed {count} times"

    def stop(self, *, wait: bool = True) -> None:
        """End the calls. The last one gets a few seconds, counted from the first `stop`."""
        self._end = self._end or time.monotonic() + STOP_SECONDS
        self._is_stopped.set()
        if wait:
            self._thread.join(self._end - time.monotonic())

    @runs_on_machine
    def _run(self) -> None:
        while not self._is_stopped.is_set() and not (self._ends_once_passed and self.has_passed):
            with self.turn:
                self._running_since = time.time()
                result = call(self._function)
                self._running_since = 0
                if result.problem:
                    self.last_failure = result
                    self._failures.append(result)
                else:
                    self._successes.append(result)
            self._is_stopped.wait(self._pause)
