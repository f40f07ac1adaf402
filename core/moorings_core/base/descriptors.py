"""File descriptors that are closed at the end of a `with` block."""

import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path


@contextmanager
def closing_descriptor(descriptor: int) -> Iterator[int]:
    """Yield a descriptor, and close it afterwards."""
    try:
        yield descriptor
    finally:
        os.close(descriptor)


@contextmanager
def opened(path: str | Path, flags: int = os.O_RDONLY, mode: int = 0o777, *, dir_fd: int | None = None) -> Iterator[int]:
    """Yield a descriptor of a file or directory. The arguments are those of `os.open`."""
    with closing_descriptor(os.open(path, flags, mode, dir_fd=dir_fd)) as descriptor:
        yield descriptor


@contextmanager
def short_path(directory: Path) -> Iterator[Path]:
    """Yield another name of a directory. It is short enough for the address of a Unix socket, which has at most 107 bytes."""
    with opened(directory, os.O_PATH | os.O_DIRECTORY) as descriptor:
        yield Path(f"/proc/self/fd/{descriptor}")
