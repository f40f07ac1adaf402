"""The ways in which a trial or a search can end badly."""

import time

from moorings_core.ports.errors import MooringsError


class Violation(AssertionError):
    """The `AssertionError` that a trial raises when a check fails.

    Attributes:
        promise: What should have held.
        detail: What was observed instead.
        noticed: When the failure was noticed, in seconds since the epoch.
        since: When it began, in seconds since the epoch. The default is `noticed`.
        is_certain: Whether a lack of CPU time is ruled out as the cause.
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


class Undecided(MooringsError):
    """A checker has run out of its time or memory, so its promise is neither kept nor broken."""

    exit_code = 3
    """That of a search without a verdict."""


class SkippedStep(UserWarning):
    """A step of a round could not be taken, so the test may have passed by accident."""


class StepRefused(MooringsError):
    """A step can't be taken, as when another step has powered its target off."""
