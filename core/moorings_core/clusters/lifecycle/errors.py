"""The errors of these verbs."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from pathlib import Path

from moorings_core.ports.errors import MooringsError


class Refused(MooringsError):
    """The command can't succeed, or would do harm; the text says what to do."""

    exit_code = 2


class PreflightFailed(Refused):
    """Hosts can't be reached, or are not fit for the file."""

    def __init__(self, problems: Sequence[str]) -> None:
        super().__init__(listing("the preflight failed, and no host was changed", problems))
        self.problems = problems


class NotCreated(MooringsError):
    """The cluster of a file does not exist."""

    exit_code = 4

    @classmethod
    def of(cls, name: str, file: Path) -> NotCreated:
        """Return the error for a cluster and its file."""
        return cls(f"the cluster {name} does not exist: `moorings cluster create -f {file}` creates it")


class StepFailed(MooringsError):
    """A step failed on one or more hosts. The command can be repeated."""


def listing(heading: str, lines: Iterable[str]) -> str:
    """Return a message with an indented list."""
    return "\n  ".join((f"{heading}:", *(line.replace("\n", "\n    ") for line in lines)))


def restore_command(file: Path) -> str:
    """Return the command for a cluster that has lost its store, as messages quote it."""
    return f"`moorings cluster restore -f {file} BACKUP`"
