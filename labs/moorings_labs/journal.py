"""What was done to a lab, and when: one JSON line for each entry, for the timeline. Any number of processes may write."""

import json
import time
from contextlib import suppress
from dataclasses import asdict, dataclass

from moorings_core.base.file_lock import exclusive

from .layout import Layout

FILE = "journal.jsonl"
OLDER_FILE = "journal.older.jsonl"
LOCK_FILE = "journal.lock"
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
    with suppress(OSError), exclusive(layout.root / LOCK_FILE, create=True):
        if path.exists() and path.stat().st_size >= MAX_FILE_BYTES:
            path.replace(layout.root / OLDER_FILE)
        with path.open("a") as file:
            file.write("\n" + json.dumps(asdict(entry)))  # the newline first: it ends a line that a full disk has cut


def read(layout: Layout, since: float = 0.0) -> list[Entry]:
    """Return the entries from a time on, oldest first."""
    lines: list[bytes] = []
    with suppress(FileNotFoundError), exclusive(layout.root / LOCK_FILE, create=True):
        for path in (layout.root / OLDER_FILE, layout.root / FILE):
            lines += path.read_bytes().splitlines() if path.exists() else []
    entries: list[Entry] = []
    for line in lines:
        with suppress(ValueError, TypeError):
            entries.append(Entry(**json.loads(line)))
    return sorted((entry for entry in entries if entry.time >= since), key=lambda entry: entry.time)
