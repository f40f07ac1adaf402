"""Which work of controllers leaves the event loop for the worker thread, and how the two share summaries."""

import threading
from types import TracebackType
from typing import Self

MAX_OBJECTS_ON_LOOP = 200
"""A summary or a ledger takes 2 to 20 µs for an object"""


class ReadsLargeObject(BaseException):
    """A pure function on the event loop reads a large object, many objects, or a summary that the worker thread holds.

    No Exception: controllers that handle errors must let it pass.
    """


def expect_work(objects: float, *, on_loop: bool) -> None:
    """Raise ReadsLargeObject if so many objects are too many for the event loop."""
    if on_loop and objects > MAX_OBJECTS_ON_LOOP:
        raise ReadsLargeObject


class Locks:
    """The locks of the summaries that one reconcile or mapping has read; it holds them to its end, as a context manager."""

    def __init__(self) -> None:
        self.held: set[threading.Lock] = set()

    def acquire(self, lock: threading.Lock, *, on_loop: bool) -> bool:
        """Return whether the lock is newly held. The event loop never waits: it gets ReadsLargeObject."""
        if lock in self.held:
            return False
        if not lock.acquire(blocking=not on_loop):
            raise ReadsLargeObject
        self.held.add(lock)
        return True

    def release(self) -> None:
        """Release all."""
        while self.held:
            self.held.pop().release()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None) -> None:
        self.release()
