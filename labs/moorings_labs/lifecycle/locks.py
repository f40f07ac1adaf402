"""Locks: one process changes a lab at a time, and one gives out lab numbers."""

from __future__ import annotations

import fcntl
import os
from collections.abc import Iterator
from contextlib import contextmanager

from moorings_labs import layout as layouts
from moorings_labs.lab import LabError


def is_changing(name: str) -> bool:
    """Whether another process makes, changes or removes a lab at the moment."""
    try:
        with (layouts.root() / f".{name}.lock").open() as file:
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except FileNotFoundError:
        return False
    except BlockingIOError:
        return True
    return False


@contextmanager
def locked(name: str) -> Iterator[None]:
    """Lock a lab against concurrent changes. Raises LabError."""
    layouts.root().mkdir(parents=True, exist_ok=True)
    path = layouts.root() / f".{name}.lock"
    with path.open("a+") as file:
        try:
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
            same = path.stat().st_ino == os.fstat(file.fileno()).st_ino  # its last holder may have removed it meanwhile
        except OSError:
            same = False
        if not same:
            file.seek(0)
            holder = file.read().strip()
            raise LabError(f"lab {name} is being changed by another process{holder and f' ({holder})'}: try again when it is done")
        file.truncate(0)
        file.write(str(os.getpid()))
        file.flush()
        try:
            yield
        finally:
            path.unlink(missing_ok=True)


@contextmanager
def numbering() -> Iterator[None]:
    """Lock the allocation of lab numbers."""
    directory = os.open(layouts.root(), os.O_RDONLY | os.O_CLOEXEC)
    try:
        fcntl.flock(directory, fcntl.LOCK_EX)
        yield
    finally:
        os.close(directory)
