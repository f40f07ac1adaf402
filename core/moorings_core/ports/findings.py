"""The result of a check, as `check`, `cluster status`, `upgrade plan`, `doctor`, `cis`, the preflight and a cloud's account report it."""

from __future__ import annotations

from collections.abc import Awaitable
from dataclasses import KW_ONLY, dataclass
from enum import StrEnum

from .errors import MooringsError


class Verdict(StrEnum):
    """The outcome of a check. Only FAILED makes a command fail."""

    OK = "ok"
    WARNING = "warning"
    FAILED = "failed"
    SKIPPED = "skipped"


@dataclass(frozen=True, slots=True)
class Failure:
    """A hop that does not work, what was observed there, and the likely cause."""

    hop: str
    observed: str
    cause: str


@dataclass(frozen=True, slots=True)
class Finding:
    """The result of one check.

    Attributes:
        area: What was checked.
        text: What was found.
        costs: The features that don't work as a result.
        topic: The label that metrics count a failure under.
    """

    area: str
    text: str
    _: KW_ONLY
    verdict: Verdict = Verdict.OK
    advice: str = ""
    costs: str = ""
    failures: tuple[Failure, ...] = ()
    topic: str = ""

    @classmethod
    def failed(cls, area: str, text: str, advice: str = "", *, topic: str = "") -> Finding:
        """Return a finding that needs attention. Its topic is its area by default."""
        return cls(area, text, verdict=Verdict.FAILED, advice=advice, topic=topic or area)

    @classmethod
    def skipped(cls, area: str, reason: str) -> Finding:
        """Return the finding of a check that has not run."""
        return cls(area, reason, verdict=Verdict.SKIPPED)

    @property
    def is_error(self) -> bool:
        """Whether it makes the command fail."""
        return self.verdict is Verdict.FAILED


class Failed(MooringsError):
    """The error that a check raises to report a failure."""

    def __init__(self, text: str, failures: tuple[Failure, ...] = ()) -> None:
        super().__init__(text)
        self.failures = failures

    @classmethod
    def at(cls, first: Failure, *others: Failure) -> Failed:
        """Return the error for one or more hops that don't work."""
        text = f"{first.hop}, and {len(others)} more" if others else first.hop
        return cls(text, (first, *others))


class Skipped(MooringsError):
    """The error that a check raises to be skipped, with the reason as its message."""


async def finding_of(area: str, check: Awaitable[str]) -> Finding:
    """Await a check and return its finding. The check returns a description of its success, or raises `Failed` or `Skipped`."""
    try:
        return Finding(area, await check)
    except Skipped as reason:
        return Finding.skipped(area, str(reason))
    except Failed as error:
        return Finding(area, str(error), verdict=Verdict.FAILED, failures=error.failures)
