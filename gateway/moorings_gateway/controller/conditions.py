"""Status conditions, and the problems that they report."""

from collections.abc import Mapping, Sequence
from datetime import datetime
from typing import NamedTuple

from moorings_core.ports import timestamps
from moorings_core.ports.objects import Object

MAX_MESSAGE = 2048


class Problem(Exception):
    """Why something is not accepted or resolved, with the reason that the Gateway API has for it."""

    def __init__(self, reason: str, message: str) -> None:
        super().__init__(message)
        self.reason, self.message = reason, message


class State(NamedTuple):
    """A condition without its type and times."""

    holds: bool
    reason: str
    message: str = ""


def conditions(states: Mapping[str, State | Problem | None], obj: Object, before: Sequence[Object] | None, now: datetime) -> list[Object]:
    """Return conditions by their types: None holds, a Problem does not. One that was the same before keeps its time."""
    times = {(each["type"], each["status"]): each["lastTransitionTime"] for each in before or ()}
    found = []
    for kind, given in states.items():
        state = State(False, given.reason, given.message) if isinstance(given, Problem) else given or State(True, kind)
        status = str(state.holds)
        about = {"type": kind, "status": status, "reason": state.reason, "message": state.message[:MAX_MESSAGE]}
        time = times.get((kind, status)) or timestamps.stamp(now)
        found.append({**about, "observedGeneration": obj["metadata"].get("generation", 0), "lastTransitionTime": time})
    return found
