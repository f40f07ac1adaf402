"""The judges that run the functions of a check file."""

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from functools import partial

from moorings_core.base.patience import Deadline
from moorings_core.base.polling import poll
from moorings_labs.explore.check_file import Declaration
from moorings_labs.explore.excuses import Subject
from moorings_labs.explore.repeating import Call, Repeater
from moorings_labs.explore.stage import Stage
from moorings_labs.explore.verdicts import BadSearch, Undecided, Violation

from .judge import Judge
from .traffic import REQUESTS

SUCCESSES = 3
"""In a row, since one request may have reached the only replica that works"""
PAUSE = 0.5
POLL_SECONDS = 0.02
CALL_SECONDS = 60


class _Repeated(Judge):
    """Its threads start at the first look for obstacles, by which time the pods are Ready and the set-up is done."""

    def __init__(self, stage: Stage, declaration: Declaration) -> None:
        super().__init__(stage)
        self._declaration = declaration
        self._name = declaration.function.__name__
        self._repeaters: list[Repeater] = []

    def _started(self) -> list[Repeater]:
        if not self._repeaters:
            self._repeaters = [self._repeater(client) for client in range(self._declaration.clients)]
        return self._repeaters

    def _repeater(self, client: int) -> Repeater:
        return Repeater(self._name, partial(self.stage.caller.call, self._declaration, client), self._declaration.seconds)

    def _new_failures(self) -> Iterator[Call]:
        return (failure for repeater in self._repeaters for failure in repeater.new_failures())

    def _obstacle(self, healed: float, successes: int) -> str:
        return next(filter(None, (repeater.obstacle(healed, successes) for repeater in self._started())), "")

    def stop(self) -> None:
        for repeater in self._repeaters:
            repeater.stop(wait=False)
        for repeater in self._repeaters:
            repeater.stop()


class Setup(_Repeated):
    """Keeps the later judges waiting until it has passed."""

    promise = "the set-up succeeds"

    def _repeater(self, client: int) -> Repeater:
        return Repeater(self._name, partial(self.stage.caller.call, self._declaration), PAUSE, until_passed=True)

    def watch(self) -> None:
        """Look for a mistake."""
        for failure in self._new_failures():
            if failure.is_mistake:
                raise BadSearch(f"the set-up {self._name} has a mistake: {failure.problem}")

    def obstacle(self, healed: float) -> str:
        """Wait for its one success."""
        (repeater,) = self._started()
        if repeater.has_passed:
            return ""
        return f"{self._name}: {repeater.last_failure.problem}" if repeater.last_failure else f"{self._name} has not returned"


class Workload(_Repeated):
    """The requests of the user's clients."""

    promise = "workloads recover"

    def __init__(self, stage: Stage, declaration: Declaration, is_strict: bool) -> None:
        """is_strict: whether a failed request needs an explanation."""
        super().__init__(stage, declaration)
        self._is_strict = is_strict

    def watch(self) -> None:
        """Judge the new failures."""
        for failure in self._new_failures():
            if self._is_strict and not self.stage.excuses.explain(Subject.APPLICATION, failure.started, failure.ended):
                raise Violation(REQUESTS, f"{self._name}: {failure.problem}", since=failure.started)

    def obstacle(self, healed: float) -> str:
        """Wait until the requests of each client succeed."""
        return self._obstacle(healed, SUCCESSES)

    @contextmanager
    def paused(self) -> Iterator[None]:
        """Let no request be under way during a block. Raises Violation."""
        with ExitStack() as turns:
            for repeater in self._started():
                if not poll(partial(repeater.turn.acquire, timeout=1), Deadline(CALL_SECONDS), POLL_SECONDS):
                    raise Violation(self.promise, f"{self._name} has not returned for {CALL_SECONDS} s")
                turns.callback(repeater.turn.release)
            yield


class Always(_Repeated):
    """A check that holds at all times."""

    def __init__(self, stage: Stage, declaration: Declaration) -> None:
        super().__init__(stage, declaration)
        self.promise = declaration.promise

    def watch(self) -> None:
        """Look for a refutation."""
        for failure in self._new_failures():
            if failure.is_mistake:
                raise BadSearch(f"the check {self._name} has a mistake: {failure.problem}")
            if failure.is_refuted or failure.is_undecided:
                raise _verdict(self._declaration, failure)

    def obstacle(self, healed: float) -> str:
        """A check that can't look would never fail, so it has to pass after each round."""
        return self._obstacle(healed, 1)


class Eventually(Judge):
    """A check that holds once the lab has recovered."""

    def __init__(self, stage: Stage, declaration: Declaration) -> None:
        super().__init__(stage)
        self.promise = declaration.promise
        self._declaration = declaration

    def verify(self) -> None:
        """Call it until it passes. A call that is under way at the limit gets a minute to end."""
        name = self._declaration.function.__name__
        repeater = Repeater(name, partial(self.stage.caller.call, self._declaration), PAUSE, until_passed=True)
        try:
            if poll(lambda: repeater.has_passed, Deadline(self._declaration.seconds), POLL_SECONDS):
                return
            poll(lambda: repeater.has_passed or repeater.last_failure, Deadline(CALL_SECONDS), POLL_SECONDS)
        finally:
            repeater.stop()
        if repeater.has_passed:
            return
        if failures := list(repeater.new_failures()):
            refutations = [failure for failure in failures if failure.is_refuted]  # a later error must not hide what was seen
            raise _verdict(self._declaration, (refutations or failures)[-1])
        raise Violation(self.promise, f"{name} has not returned for {CALL_SECONDS} s")


def _verdict(declaration: Declaration, failure: Call) -> Violation | Undecided:
    if failure.is_undecided:
        return Undecided(f'"{declaration.promise}": {failure.problem}')
    is_certain = failure.is_refuted and not declaration.depends_on_timing
    return Violation(declaration.promise, failure.problem, since=failure.started, is_certain=is_certain)
