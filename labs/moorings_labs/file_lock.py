"""An exclusive lock between the processes of a lab. The kernel releases it when its holder dies. Source: flock(2)."""

from __future__ import annotations

import fcntl
import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path


@contextmanager
def exclusive(path: Path, *, create: bool = False) -> Iterator[None]:
    """Wait for the lock on a directory or file, and hold it during a block. create: make the file if it is missing. Raises OSError."""
    descriptor = os.open(path, os.O_RDONLY | os.O_CLOEXEC | (os.O_CREAT if create else 0), 0o600)
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX)
        yield
    finally:
        os.close(descriptor)
