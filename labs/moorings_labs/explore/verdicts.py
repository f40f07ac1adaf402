"""The ways in which a trial or a search can end badly."""

import time

from moorings_core.ports.errors import MooringsError


class Violation(AssertionError):
    """A promise was broken.

    since: when the failure began, in seconds since the epoch. is_certain: whether no lack of CPU time could have caused it.
    """

    def __init__(self, promise: str, detail: str, *, since: float | None = None, is_certain: bool = False) -> None:
        super().__init__(f'"{promise}" failed: {detail}')
        self.promise = promise
        self.detail = detail
        self.noticed = time.time()
        self.since = self.noticed if since is None else since
        self.is_certain = is_certain


class BadSearch(MooringsError):
    """The check file, a step or an option is wrong."""

    exit_code = 2


class Unwell(MooringsError):
    """A lab does not start, or breaks a promise before any step. That is no finding, because no step can be blamed."""

    exit_code = 2


class SkippedStep(UserWarning):
    """A step of a round could not be taken, so the test may have passed by accident."""


class StepRefused(MooringsError):
    """A step can't be taken, as when another step has powered its target off."""
