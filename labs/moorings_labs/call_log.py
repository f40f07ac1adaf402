"""The calls that the clients of a failed trial have made: one JSON line for each, for the timeline and the failure's folder."""

import json
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import asdict, dataclass

from .layout import Layout

FILE = "calls.jsonl"


@dataclass(frozen=True, slots=True)
class Line:
    """Times are seconds since the epoch. anomaly: how the call breaks a promise, if it does."""

    history: str
    client: str
    call: str
    started: float
    ended: float
    outcome: str
    error: str
    anomaly: str


def write(layout: Layout, lines: Iterable[Line]) -> None:
    """Replace the log. A full disk or a removed lab loses it: that must not hide the failure."""
    with suppress(OSError), (layout.root / FILE).open("w") as file:
        file.writelines(f"{json.dumps(asdict(line))}\n" for line in lines)


def read(layout: Layout, since: float) -> list[Line]:
    """Return the calls that have ended from a time on."""
    lines = []
    with suppress(FileNotFoundError), (layout.root / FILE).open() as file:
        for text in file:
            with suppress(ValueError, TypeError):
                lines.append(Line(**json.loads(text)))
    return [line for line in lines if line.ended >= since]
