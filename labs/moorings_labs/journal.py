"""What was done to a lab, and when: one JSON line for each entry, for the timeline. Any number of processes may write."""

from __future__ import annotations

import fcntl
import json
import os
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import asdict, dataclass

from .layout import Layout

FILE = "journal.jsonl"
OLDER_FILE = "journal.older.jsonl"
MAX_FILE_BYTES = 1 << 20
"""A full file replaces the older one"""
MAX_TEXT = 1000
"""Characters; the rest is cut"""


@dataclass(frozen=True, slots=True)
class Entry:
    """time: seconds since the epoch. source: a word such as "load", "capture" or "power"."""

    time: float
    source: str
    text: str
    is_failure: bool = False


def append(layout: Layout, source: str, text: str, at: float | None = None, *, is_failure: bool = False) -> None:
    """Add an entry, by default with the present time. A full disk or a removed lab loses it: that must not fail what it describes."""
    entry = Entry(time.time() if at is None else at, source[:MAX_TEXT], text[:MAX_TEXT], is_failure)
    path = layout.root / FILE
    with suppress(OSError), _locked(layout):
        if path.exists() and path.stat().st_size >= MAX_FILE_BYTES:
            path.replace(layout.root / OLDER_FILE)
        with path.open("a") as file:
            file.write("\n" + json.dumps(asdict(entry)))  # the newline first: it ends a line that a full disk has cut


def read(layout: Layout, since: float = 0.0) -> list[Entry]:
    """Return the entries from a time on, oldest first."""
    lines: list[bytes] = []
    with suppress(FileNotFoundError), _locked(layout):
        for path in (layout.root / OLDER_FILE, layout.root / FILE):
            lines += path.read_bytes().splitlines() if path.exists() else []
    entries: list[Entry] = []
    for line in lines:
        with suppress(ValueError, TypeError):
            entries.append(Entry(**json.loads(line)))
    return sorted((entry for entry in entries if entry.time >= since), key=lambda entry: entry.time)


@contextmanager
def _locked(layout: Layout) -> Iterator[None]:
    descriptor = os.open(layout.root / "journal.lock", os.O_RDONLY | os.O_CREAT | os.O_CLOEXEC, 0o600)
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX)
        yield
    finally:
        os.close(descriptor)
