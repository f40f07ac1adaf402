"""Waiting for what a cloud does after it has answered, and for other calls."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from threading import Lock
from typing import TypeVar

from moorings_core.base import polling
from moorings_core.ports.disks import DiskInUse

from .errors import TookTooLong

T = TypeVar("T")
LOCK_SECONDS = 10.0
"""How long a call for a disk waits for another one of the same disk"""


def until(read: Callable[[], T | None], seconds: float, what: str) -> T:
    """Read until there is something, and return it. Raises TookTooLong once the time is over.

    read: paced by a `batch.Batch`; the longer it takes, the rarer it is asked. what: is waited for, as "volume 1 is attached".
    """
    return polling.until(read, seconds, lambda passed: min(passed / 10, 5), lambda: TookTooLong(f"waited {seconds:.0f} s until {what}"))


class KeyedLocks:
    """A lock for each key; those that nobody wants take no memory."""

    def __init__(self) -> None:
        self._lock = Lock()
        self._locks: dict[str, tuple[Lock, int]] = {}

    @contextmanager
    def hold(self, key: str, patience: float = LOCK_SECONDS) -> Iterator[None]:
        """Hold the lock of a key. Raises DiskInUse where another call has it for so long; patience: seconds, -1 for as long as it takes."""
        with self._lock:
            lock, users = self._locks.get(key) or (Lock(), 0)
            self._locks[key] = lock, users + 1
        try:
            if not lock.acquire(timeout=patience):
                raise DiskInUse(f"another call for {key} is under way")
            try:
                yield
            finally:
                lock.release()
        finally:
            with self._lock:
                lock, users = self._locks.pop(key)
                if users > 1:
                    self._locks[key] = lock, users - 1
