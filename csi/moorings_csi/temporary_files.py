"""Temporary files of a pool. Its controller and node may be two processes: neither removes files that the other uses.

The directory is locked (flock, shared) while such a file is in use; removing the files of a killed driver takes an exclusive lock.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Literal
from uuid import uuid4

from moorings_core.base import file_lock


@contextmanager
def temporary_file(directory: Path, kind: Literal["probe", "template"]) -> Iterator[Path]:
    """Yield an empty file of mode 0600; it is gone afterwards."""
    file = directory / f".{kind}-{uuid4()}"
    with file_lock.shared(directory):
        try:
            file.touch(mode=0o600)
            yield file
        finally:
            file.unlink(missing_ok=True)


def remove_temporary_files(directory: Path) -> None:
    """Remove temporary files that no living driver uses; while one uses some, all stay until the next call."""
    try:
        with file_lock.exclusive(directory, wait=False):
            for file in (*directory.glob(".probe-*"), *directory.glob(".template-*")):
                file.unlink(missing_ok=True)
    except BlockingIOError:
        return
