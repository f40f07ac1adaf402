"""A container's log file, read while the runtime writes it, and across rotation and truncation.

Source: CRI log format; upstream's cri-client, pkg/logs.
"""

import os
from io import FileIO
from pathlib import Path

CHUNK = 64 * 1024


class LogFile:
    """The file that a runtime writes at a path: always the one that was opened, until the runtime has another one there. Blocks."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self._file: FileIO | None = None
        self._open()

    def close(self) -> None:
        """Close it."""
        if self._file is not None:
            self._file.close()

    def seek_tail(self, count: int) -> int:
        """Go to where the last lines begin that are whole, read from the end; return how many bytes these are."""
        if self._file is None:
            return 0
        size = os.fstat(self._file.fileno()).st_size
        return size - self._file.seek(tail_start(self._file, count, size))

    @property
    def left(self) -> int:
        """Bytes from here to the end that it has now."""
        return 0 if self._file is None else os.fstat(self._file.fileno()).st_size - self._file.tell()

    def read(self, most: int = CHUNK) -> bytes:
        """Return the next piece, b"" where there is none yet."""
        if self._file is None and not self._open():
            return b""
        assert self._file is not None
        if data := self._file.read(most):
            return data
        if self._is_replaced():
            if data := self._file.read(most):  # written after the last look, before there was another file
                return data
            self._file.close()
            return self._file.read(most) if self._open() and self._file is not None else b""
        if self.left < 0:
            self._file.seek(0)
            return self._file.read(most) or b""
        return b""

    def _open(self) -> bool:
        try:
            self._file = self._path.open("rb", buffering=0)
        except FileNotFoundError:
            self._file = None
        return self._file is not None

    def _is_replaced(self) -> bool:
        assert self._file is not None
        try:
            return not os.path.samestat(self._path.stat(), os.fstat(self._file.fileno()))
        except FileNotFoundError:
            return False  # renamed, and the runtime has not made the next one yet


def tail_start(file: FileIO, count: int, size: int) -> int:
    """Return where the last so many lines begin of a file's first `size` bytes.

    What was cut into several is one line; one that is still written counts for none.
    """
    left, data = size, b""
    found: int | None = None
    while left > 0:
        piece = min(CHUNK, left)
        left -= piece
        file.seek(left)
        data = file.read(piece) + data
        end = data.rfind(b"\n")
        while end >= 0:
            before = data.rfind(b"\n", 0, end)
            if before < 0 and left > 0:
                break  # its begin is in the piece before
            whole = is_whole(data[before + 1 : end])
            found = (0 if found is None else found + 1) if whole else found or 0
            if found == count and (whole or not count):
                return left + end + 1
            end = before
        data = data[: end + 1]
    return 0


def is_whole(line: bytes) -> bool:
    """Whether a line of the file ends a line of the program."""
    parts = line.split(b" ", 3)
    return len(parts) < 4 or parts[2].split(b":")[0] == b"F"
