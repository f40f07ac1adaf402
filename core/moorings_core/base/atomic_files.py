"""Atomic, durable file writes: after a crash a file has its old content or the new one, never a part."""

import os
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import IO

from moorings_core.base.descriptors import opened


@contextmanager
def replacing(path: Path, mode: int = 0o600) -> Iterator[IO[bytes]]:
    """Yield a temporary file that atomically replaces path at the end; after an error path is unchanged. Blocks. Raises OSError."""
    path.parent.mkdir(parents=True, exist_ok=True)
    beside = path.with_name(f".{path.name}.{threading.get_native_id()}")
    try:
        with open(beside, "wb", opener=lambda name, flags: os.open(name, flags, mode)) as file:
            yield file
            file.flush()
            os.fsync(file.fileno())
        beside.replace(path)
    except BaseException as error:
        beside.unlink(missing_ok=True)
        if isinstance(error, OSError) and error.filename is None:
            error.filename = str(path)  # a write on a full disk does not say where
        raise
    sync_directory(path.parent)


def write(path: Path, data: bytes, mode: int = 0o600) -> None:
    """Replace the content of path atomically and durably. Blocks. Raises OSError."""
    with replacing(path, mode) as file:
        file.write(data)


def sync_directory(path: Path) -> None:
    """Sync a directory: files created, renamed and removed in it are durable. Blocks. Raises OSError."""
    with opened(path, os.O_RDONLY | os.O_DIRECTORY) as descriptor:
        os.fsync(descriptor)
