"""Summaries: counts, sums and orders over the objects under one value of an index, kept as the objects come and go.

A summary is a function of those objects and of its parameters alone, so a reconcile that reads one stays pure. The first read builds
it; after that a change costs one `remove` and one `add`, however many objects there are.

The event loop and the worker thread read the same summaries, each under a lock for a whole reconcile. Changes that come meanwhile wait
in a backlog, and so do those of large objects; the next reader takes them in.
"""

import threading
from collections import deque
from collections.abc import Callable, Iterable, Mapping
from typing import Any, Protocol, TypeVar

from moorings_core.client.large_objects import free_gradually
from moorings_core.ports.objects import Key, Object, key_of

from .offload import Locks, ReadsLargeObject, expect_work

MIN_BACKLOG = 256


class Summary(Protocol):
    """What is kept of a set of objects. `remove` is given an object of the same version as `add` was."""

    def add(self, obj: Object) -> None:
        """Count an object."""

    def remove(self, obj: Object) -> None:
        """Take back `add`."""


S = TypeVar("S", bound=Summary)


def summarize(objects: Iterable[Object], kind: Callable[..., S], *parameters: object) -> S:
    """Return `kind(*parameters)` with the objects added."""
    summary = kind(*parameters)
    for obj in objects:
        summary.add(obj)
    return summary


class Summaries:
    """The summaries of one value of an index: one of each kind, with the parameters of its last read.

    objects: the index's own; they change only under `mutex`, together with a call of `replace`.
    """

    def __init__(self, objects: Mapping[Key, Object], mutex: threading.Lock) -> None:
        self._objects, self._mutex, self._lock = objects, mutex, threading.Lock()
        self._kept: dict[Callable[..., Any], tuple[tuple[object, ...], Any]] = {}
        self._backlog: deque[tuple[Object | None, Object | None, bool]] = deque()
        """(old, new, whether either is large)"""

    def get(self, kind: Callable[..., S], parameters: tuple[object, ...], locks: Locks, *, on_loop: bool) -> S:
        """Return a summary, which stays as it is until `locks` are released. Raises ReadsLargeObject."""
        if locks.acquire(self._lock, on_loop=on_loop):
            self._catch_up(on_loop=on_loop)
        if kind not in self._kept or self._kept[kind][0] != parameters:
            expect_work(len(self._objects), on_loop=on_loop)
            if kind in self._kept:
                free_gradually([self._kept.pop(kind)])
            self._kept[kind] = (parameters, summarize(self._before_backlog(), kind, *parameters))
        summary: S = self._kept[kind][1]
        return summary

    def replace(self, old: Object | None, new: Object | None, *, large: bool) -> None:
        """Take a change in, now or later. Two are taken from the backlog for one that comes, so that it shrinks without readers."""
        is_read = self._lock.locked()
        if not (large or is_read or self._backlog):
            self._apply(old, new)
            return
        self._backlog.append((old, new, large))
        for _ in range(0 if is_read else 2):
            if self._backlog and not self._backlog[0][2]:
                self._apply(*self._backlog.popleft()[:2])
        if not is_read and len(self._backlog) > len(self._objects) + MIN_BACKLOG:  # starting over is as cheap
            self._backlog.clear()
            self._kept.clear()

    def _catch_up(self, *, on_loop: bool) -> None:
        with self._mutex:  # a `replace` that has found the lock free ends first
            waiting = len(self._backlog)
        expect_work(waiting, on_loop=on_loop)
        for _ in range(waiting):
            if on_loop and self._backlog[0][2]:
                raise ReadsLargeObject
            self._apply(*self._backlog.popleft()[:2])

    def _before_backlog(self) -> Iterable[Object]:
        """Return the objects as the kept summaries have them."""
        with self._mutex:
            objects, backlog = list(self._objects.values()), list(self._backlog)
        before = {key_of(old or new or {}): old for old, new, _ in reversed(backlog)}
        return [*(obj for obj in objects if key_of(obj) not in before), *filter(None, before.values())] if before else objects

    def _apply(self, old: Object | None, new: Object | None) -> None:
        """If a summary fails on a change, all are dropped: the next read raises the error in its own reconcile."""
        try:
            for _, summary in self._kept.values():
                if old is not None:
                    summary.remove(old)
                if new is not None:
                    summary.add(new)
        except Exception:
            self._kept.clear()
