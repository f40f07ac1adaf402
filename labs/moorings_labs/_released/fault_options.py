"""Released names of `cli.fault` and `faults.calls`. The options are declared in `faults.keywords`."""

from collections.abc import Callable
from typing import Protocol, TypeVar

from moorings_labs.cli.fault import _click_option, _click_type
from moorings_labs.faults.keywords import declared
from moorings_labs.faults.planning import Request
from moorings_labs.lab import Lab

F = TypeVar("F", bound=Callable[..., None])
PROGRAMS = _click_type(declared("program"))
PROGRAM = _click_option("program", declared("program"))
PEER = _click_option("peer", declared("peer"))
PORT = _click_option("port", declared("port"))
EVERY = _click_option("every", declared("every"))
ONE_WAY = _click_option("one_way", declared("one_way"))


class Verbs(Protocol):
    """A parser of the arguments of `moorings fault`."""

    def parse(self, lab: str, kind: str, words: list[str]) -> tuple[Lab, Request]:
        """Return what the arguments of a verb ask for. Raises MooringsError."""
