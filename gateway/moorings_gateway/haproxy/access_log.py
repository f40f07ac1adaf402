"""The access log. HAProxy writes to it by itself, so it goes on without the agent; as it can't reopen it, rotation copies and truncates."""

from __future__ import annotations

import os
import shutil
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path


@dataclass(frozen=True, slots=True)
class AccessLog:
    """A file of at most about max_bytes, and older ones named .1, .2 and so on: max_files in all. Methods block."""

    path: Path
    max_bytes: int
    max_files: int

    @contextmanager
    def opened(self) -> Iterator[int]:
        """Yield a descriptor that appends."""
        self.path.parent.mkdir(parents=True, exist_ok=True)
        descriptor = os.open(self.path, os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o600)
        try:
            yield descriptor
        finally:
            os.close(descriptor)

    def rotate(self) -> None:
        """Begin anew if the file is full; on a full disk without a copy."""
        with suppress(FileNotFoundError):
            if self.path.stat().st_size < self.max_bytes:
                return
            for number in range(self.max_files - 2, 0, -1):
                with suppress(FileNotFoundError):
                    os.replace(f"{self.path}.{number}", f"{self.path}.{number + 1}")
            with suppress(OSError):
                Path(f"{self.path}.1").touch(0o600)
                shutil.copyfile(self.path, f"{self.path}.1")
            os.truncate(self.path, 0)
