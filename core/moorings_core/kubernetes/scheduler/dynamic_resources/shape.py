"""A shape: what the unallocated claims of a pod ask for, whatever their names. It remembers the allocator's last answers. Pure."""

from collections.abc import Mapping, Sequence
from enum import IntEnum
from typing import NamedTuple

from moorings_core.ports.objects import Object

from .structured.assignment import Pick
from .structured.errors import AllocationError
from .structured.pools import INVALID, PoolView
from .structured.requests import requests_of
from .structured.results import score
from .structured.search import allocate
from .structured.steps import Steps
from .structured.usage import PoolUsage

MAX_REMEMBERED = 256
"""Answers and pools: enough for those that many nodes share"""
Question = tuple[tuple[PoolView, PoolUsage], ...]
"""All that an answer depends on; its parts are compared by identity"""


class Verdict(IntEnum):
    """How a search on a node ends."""

    FITS = 0
    NO_DEVICES = 1
    INVALID_POOLS = 2
    TIMED_OUT = 3
    ERROR = 4


class Answer(NamedTuple):
    """The allocator's answer; `question` has only the pools that matter to the shape."""

    question: Question
    verdict: Verdict
    picks: Sequence[Pick] = ()
    score: int = 0
    error: AllocationError | None = None


class Shape:
    """The requests of claims, each given by its spec.devices."""

    def __init__(self, claims: Sequence[Object], classes: Mapping[str, Object]) -> None:
        self._requests = requests_of(claims, classes)
        self.best_score = sum(request[0].score for request in self._requests)
        self._answers: dict[Question, Answer] = {}
        self._matters: dict[PoolView, bool] = {}

    def answer(self, seen: Question, before: Answer | None, most: int) -> Answer:
        """Answer for a node that sees these pools and had the answer `before`, in at most so many steps. Raises SearchTooLong."""
        steps = Steps(most)
        question = tuple(each for each in seen if self._is_of_interest(each[0], steps))
        if before is not None and before.question == question:
            return before
        return self._answers.get(question) or self.remember(self._search(question, steps))

    def remember(self, answer: Answer) -> Answer:
        """Keep an answer for other nodes with the same question, and return it."""
        if len(self._answers) >= MAX_REMEMBERED:
            self._answers = {}
        self._answers[answer.question] = answer
        return answer

    def _search(self, question: Question, steps: Steps) -> Answer:
        views = [view for view, _ in question]
        try:
            picks = allocate(self._requests, views, {view.id: usage for view, usage in question}, steps)
        except AllocationError as error:
            return Answer(question, Verdict.ERROR, error=error.with_traceback(None))
        if picks is not None:
            return Answer(question, Verdict.FITS, picks, score(picks))
        return Answer(question, Verdict.INVALID_POOLS if any(view.problem == INVALID for view in views) else Verdict.NO_DEVICES)

    def _is_of_interest(self, view: PoolView, steps: Steps) -> bool:
        if view not in self._matters:
            if len(self._matters) >= MAX_REMEMBERED:
                self._matters = {}
            self._matters[view] = bool(view.problem) or self._selects_any(view, steps)
        return self._matters[view]

    def _selects_any(self, view: PoolView, steps: Steps) -> bool:
        try:
            for alternative in (each for request in self._requests for each in request):
                for device in view.devices:
                    steps.spend(1)
                    if alternative.selects(device, steps):
                        return True
        except AllocationError:
            return True
        return False
