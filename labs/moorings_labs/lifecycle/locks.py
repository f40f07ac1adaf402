"""Locks: one process changes a lab at a time, and one gives out lab numbers."""

import os
import threading
import time
from collections.abc import Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager

from moorings_core.base.descriptors import closing_descriptor
from moorings_core.base.file_lock import exclusive, try_exclusive
from moorings_core.base.polling import poll
from moorings_labs import layout as layouts
from moorings_labs.lab import LabError, LabTimeout, no_such_lab

FAULTS_WAIT_SECONDS = 100.0
POLL_SECONDS = 0.01
BACKGROUND = "its cloud"
PATIENCE = {BACKGROUND: FAULTS_WAIT_SECONDS, "": 0.5}
"""Seconds to wait, by holder. One without a mark has just come or gone"""
_is_in_background = threading.Event()


class _Held(LabError):
    def __init__(self, name: str, holder: str) -> None:
        super().__init__(f"lab {name} is being changed by another process{holder and f' ({holder})'}: try again when it is done")
        self.holder = holder


def hold_in_background() -> None:
    """Have others wait for this process' locks and not fail: no user has started what it does."""
    _is_in_background.set()


def is_changing(name: str) -> bool:
    """Whether another process makes, changes or removes a lab at the moment."""
    try:
        with (layouts.root() / f".{name}.lock").open() as file:
            return not try_exclusive(file)
    except FileNotFoundError:
        return False


@contextmanager
def locked(name: str) -> Iterator[None]:
    """Lock a lab against concurrent changes. Raises LabError."""
    start = time.monotonic()
    with ExitStack() as stack:
        while True:
            try:
                stack.enter_context(_locked(name, BACKGROUND if _is_in_background.is_set() else str(os.getpid())))
                break
            except _Held as error:
                if time.monotonic() > start + PATIENCE.get(error.holder, -1):
                    raise
                time.sleep(POLL_SECONDS)
        yield


@contextmanager
def _locked(name: str, own_mark: str) -> Iterator[None]:
    layouts.root().mkdir(parents=True, exist_ok=True)
    path = layouts.root() / f".{name}.lock"
    with path.open("a+") as file:
        try:
            same = try_exclusive(file) and path.stat().st_ino == os.fstat(file.fileno()).st_ino  # its last holder may have removed it
        except OSError:
            same = False
        if not same:
            file.seek(0)
            raise _Held(name, file.read().strip())
        file.truncate(0)
        file.write(own_mark)
        file.flush()
        try:
            yield
        finally:
            path.unlink(missing_ok=True)


def numbering() -> AbstractContextManager[None]:
    """Lock the allocation of lab numbers."""
    return exclusive(layouts.root())


@contextmanager
def faults_locked(name: str) -> Iterator[None]:
    """Wait for the lock on a lab's faults, which is taken before `locked`. `down` holds it, too. Raises NoSuchLab, LabTimeout."""
    try:
        directory = os.open(layouts.root() / name, os.O_RDONLY | os.O_CLOEXEC)
    except FileNotFoundError:
        raise no_such_lab(name) from None
    with closing_descriptor(directory):
        if not poll(lambda: try_exclusive(directory), FAULTS_WAIT_SECONDS, POLL_SECONDS):
            raise LabTimeout(f"another process has been changing the faults of lab {name} for {FAULTS_WAIT_SECONDS:g}s: see `lslocks`")
        if not os.access("state.json", os.F_OK, dir_fd=directory):
            raise no_such_lab(name)
        yield
