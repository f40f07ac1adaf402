"""An append-only file of JSON lines that survives kill -9 and power cuts: a torn last line is dropped, nothing else is lost."""

import errno
import json
import os
import threading
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from moorings_core.base.atomic_files import sync_directory
from moorings_core.base.log import get_logger

log = get_logger(__name__)
Entry = dict[str, Any]


class Journal:
    """Appends are ordered; `sync` makes everything up to a position durable, and calls that come together share one fsync."""

    def __init__(self, path: Path, copy: Path | None = None) -> None:
        """copy: a file in memory, below /run, from which a journal that was cut short or deleted is completed until the next boot."""
        self.path, self._copy = path, copy
        self._write, self._sync = threading.Lock(), threading.Lock()
        self._fd = -1
        self._written = self._durable = 0
        self.lines = 0

    def load(self) -> list[Entry]:
        """Return the entries, oldest first. A line that does not parse ends them: it was being written in a crash."""
        text, copied = _read(self.path), _read(self._copy)
        if len(copied) > len(text) and copied.startswith(text):  # any other copy is stale
            log.warning("the address journal has lost its end, restoring it", file=str(self.path))
            text = copied
        entries: list[Entry] = []
        for line in text.split(b"\n")[:-1]:
            try:
                entries.append(json.loads(line))
            except ValueError:
                break
        return entries

    def rewrite(self, entries: Iterable[Entry]) -> None:
        """Replace the file by entries, atomically and durably, and go on appending to it."""
        self.path.parent.mkdir(parents=True, exist_ok=True)
        new = self.path.with_suffix(".new")
        lines = [json.dumps(entry) + "\n" for entry in entries]
        with self._write, self._sync:
            with new.open("w") as file:
                file.writelines(lines)
                file.flush()
                os.fsync(file.fileno())
            new.replace(self.path)
            self.close()
            self._fd = os.open(self.path, os.O_WRONLY | os.O_APPEND | os.O_CLOEXEC)
            self._write_copy("".join(lines).encode(), "wb")
            self.lines = len(lines)
            sync_directory(self.path.parent)  # last: if it fails, appends must still go to the new file
            self._durable = self._written

    def append(self, entry: Entry) -> int:
        """Write an entry and return its position for `sync`. It survives the death of this process, not yet a power cut.

        Raises OSError, with nothing written: half an entry would hide all that follow it. Source: write(2): it may write less.
        """
        data = json.dumps(entry).encode() + b"\n"
        with self._write:
            written = os.write(self._fd, data)
            if written < len(data):
                os.ftruncate(self._fd, os.fstat(self._fd).st_size - written)
                raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC), str(self.path))
            self._write_copy(data, "ab")
            self.lines += 1
            self._written += 1
            return self._written

    def sync(self, position: int) -> None:
        """Return when the entry at position is durable. Blocks for one fsync at most two times."""
        with self._sync:
            if self._durable >= position:
                return
            reached = self._written
            os.fdatasync(self._fd)
            self._durable = reached

    def _write_copy(self, data: bytes, mode: str) -> None:
        """A copy that can't be written is given up: pods do not depend on it."""
        try:
            if self._copy:
                with self._copy.open(mode) as file:
                    file.write(data)
        except OSError as error:
            log.warning("the address journal has no copy any more", file=str(self._copy), error=str(error))
            self._copy = None

    def close(self) -> None:
        """Close the file."""
        if self._fd >= 0:
            os.close(self._fd)
            self._fd = -1

    def __del__(self) -> None:
        """Close the descriptor of an unreferenced journal: a component that is started again opens its own."""
        self.close()


def _read(path: Path | None) -> bytes:
    try:
        return path.read_bytes() if path else b""
    except FileNotFoundError:
        return b""
