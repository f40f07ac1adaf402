"""Locks between processes. The kernel releases one when its file is closed or its holder dies. Source: flock(2)."""

import fcntl
import os
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from pathlib import Path
from typing import IO, Any

from moorings_core.base.descriptors import opened


def exclusive(path: Path, *, create: bool = False, wait: bool = True) -> AbstractContextManager[None]:
    """Hold the lock on a directory or file during a block. Raises OSError; without `wait`, BlockingIOError if it is taken.

    create: make the file if it is missing, and open it for writing, as a lock on NFS requires.
    """
    flags = os.O_RDWR | os.O_CREAT if create else os.O_RDONLY
    return _locked(path, flags, fcntl.LOCK_EX if wait else fcntl.LOCK_EX | fcntl.LOCK_NB)


def shared(path: Path) -> AbstractContextManager[None]:
    """Keep others from taking the exclusive lock during a block. Raises OSError."""
    return _locked(path, os.O_RDONLY, fcntl.LOCK_SH)


def try_exclusive(file: IO[Any] | int) -> bool:
    """Lock an open file until it is closed; return False if the lock is taken. Raises OSError."""
    try:
        fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        return False
    return True


@contextmanager
def _locked(path: Path, flags: int, operation: int) -> Iterator[None]:
    with opened(path, flags, 0o600) as descriptor:
        fcntl.flock(descriptor, operation)
        yield
