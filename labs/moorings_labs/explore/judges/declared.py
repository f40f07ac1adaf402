"""The judges that run the functions of a check file."""

from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial

from moorings_core.base.patience import Deadline
from moorings_core.base.polling import poll
from moorings_labs.explore.check_file import Declaration
from moorings_labs.explore.excuses import Subject
from moorings_labs.explore.repeating import Repeater
from moorings_labs.explore.stage import Stage
from moorings_labs.explore.verdicts import BadSearch, Violation

from .judge import Judge
from .traffic import REQUESTS

SUCCESSES = 3
"""In a row, since one request may have reached the only replica that works"""
PAUSE = 0.5
POLL_SECONDS = 0.02
CALL_SECONDS = 60


class _Repeated(Judge):
    """Its thread starts at the first look for obstacles, by which time the pods are Ready."""

    def __init__(self, stage: Stage, declaration: Declaration) -> None:
        super().__init__(stage)
        self._declaration = declaration
        self._repeater: Repeater | None = None

    def _started(self) -> Repeater:
        if self._repeater is None:
            function = self._declaration.function
            self._repeater = Repeater(function.__name__, partial(function, self.stage.cluster), self._declaration.seconds)
        return self._repeater

    def stop(self) -> None:
        if self._repeater:
            self._repeater.stop()


class Workload(_Repeated):
    """The requests of the user's client."""

    promise = "workloads recover"

    def __init__(self, stage: Stage, declaration: Declaration, is_strict: bool) -> None:
        """is_strict: whether a failed request needs an explanation."""
        super().__init__(stage, declaration)
        self._is_strict = is_strict

    def watch(self) -> None:
        """Judge the new failures."""
        for failure in self._repeater.new_failures() if self._repeater else ():
            if self._is_strict and not self.stage.excuses.explain(Subject.APPLICATION, failure.started, failure.ended):
                raise Violation(REQUESTS, f"{self._started().name}: {failure.problem}", since=failure.started)

    def obstacle(self, healed: float) -> str:
        """Wait until requests succeed."""
        return self._started().obstacle(healed, SUCCESSES)

    @contextmanager
    def paused(self) -> Iterator[None]:
        """Let no request be under way during a block. Raises Violation."""
        repeater = self._started()
        if not poll(partial(repeater.turn.acquire, timeout=1), Deadline(CALL_SECONDS), POLL_SECONDS):
            raise Violation(self.promise, f"{repeater.name} has not returned for {CALL_SECONDS} s")
        try:
            yield
        finally:
            repeater.turn.release()


class Always(_Repeated):
    """A check that holds at all times."""

    def __init__(self, stage: Stage, declaration: Declaration) -> None:
        super().__init__(stage, declaration)
        self.promise = declaration.promise

    def watch(self) -> None:
        """Look for a refutation."""
        for failure in self._repeater.new_failures() if self._repeater else ():
            if failure.is_mistake:
                raise BadSearch(f"the check {self._started().name} has a mistake: {failure.problem}")
            if failure.is_refuted:
                raise Violation(self.promise, failure.problem, since=failure.started)

    def obstacle(self, healed: float) -> str:
        """A check that can't look would never fail, so it has to pass after each round."""
        return self._started().obstacle(healed, 1)


class Eventually(Judge):
    """A check that holds once the lab has recovered."""

    def __init__(self, stage: Stage, declaration: Declaration) -> None:
        super().__init__(stage)
        self.promise = declaration.promise
        self._declaration = declaration

    def verify(self) -> None:
        """Call it until it passes. A call that is under way at the limit gets a minute to end."""
        function = self._declaration.function
        repeater = Repeater(function.__name__, partial(function, self.stage.cluster), PAUSE)
        try:
            if poll(lambda: repeater.has_passed, Deadline(self._declaration.seconds), POLL_SECONDS):
                return
            poll(lambda: repeater.has_passed or repeater.last_failure, Deadline(CALL_SECONDS), POLL_SECONDS)
        finally:
            repeater.stop()
        if repeater.has_passed:
            return
        if failure := repeater.last_failure:
            raise Violation(self.promise, failure.problem, since=failure.started)
        raise Violation(self.promise, f"{repeater.name} has not returned for {CALL_SECONDS} s")
