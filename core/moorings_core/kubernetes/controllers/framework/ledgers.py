"""Ledgers: what a controller derives from several collections for one key, brought up to date by what has changed since.

A summary sees one collection and no clock. A ledger joins collections, such as pods and nodes: at each reconcile it takes from a
`ChangeLog` of each what is new to it. It is only a memo: one that is dropped, or whose log is, is built again from the caches.

Each read of the view may end a reconcile on the event loop, to start again in the worker thread with the same ledger. So a ledger notes
what it still has to look at before it reads on.
"""

import math
from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Iterator
from contextlib import contextmanager
from typing import Generic, TypeVar

from moorings_core.client.large_objects import free_gradually
from moorings_core.ports.objects import Key, Object, key_of

from .cache import View
from .intents import WorkKey

MIN_LOG = 256
L = TypeVar("L")


class ChangeSummary(ABC):
    """A summary that takes an update as one change, so that it can pass over those that don't matter. Read it after `flush`."""

    _leaving: Object | None = None

    @abstractmethod
    def changed(self, key: Key, old: Object | None, new: Object | None) -> None:
        """Take a change in."""

    def add(self, obj: Object) -> None:
        """Take in a new object, or the new version of the one just removed."""
        key, old = key_of(obj), self._leaving
        if old is not None and key_of(old) != key:
            self.flush()
        old, self._leaving = self._leaving, None
        self.changed(key, old, obj)

    def remove(self, obj: Object) -> None:
        """Note a removal, which may be the first half of an update."""
        self.flush()
        self._leaving = obj

    def flush(self) -> None:
        """Take the last removal in."""
        old, self._leaving = self._leaving, None
        if old is not None:
            self.changed(key_of(old), old, None)


class ChangeLog(ChangeSummary):
    """Objects, and the keys of the latest changes. It keeps as many as there are objects: for more, starting over is as cheap."""

    def __init__(self) -> None:
        self.objects: dict[Key, Object] = {}
        self.keys: list[Key] = []
        self.dropped = 0
        """How many changes came before `keys`"""

    @staticmethod
    def facts(obj: Object) -> object:
        """Return what matters of an object; a subclass names less. A delete of our own shows before it has a version."""
        return obj["metadata"].get("resourceVersion"), obj["metadata"].get("deletionTimestamp")

    def changed(self, key: Key, old: Object | None, new: Object | None) -> None:
        """Keep the object, and log its key if the change matters."""
        if new is None:
            del self.objects[key]
        else:
            self.objects[key] = new
        if old is None or new is None or self.facts(old) != self.facts(new):
            self.keys.append(key)
        if len(self.keys) > 2 * (kept := len(self.objects) + MIN_LOG):
            self.dropped += len(self.keys) - kept
            del self.keys[:-kept]


class Cursor:
    """A reader's place in a ChangeLog."""

    def __init__(self) -> None:
        self._log: ChangeLog | None = None
        self._position = 0
        self._saw_objects = False

    def behind(self, log: ChangeLog) -> float:
        """Return how many changes `advance` has to tell; infinite if they are not known."""
        log.flush()
        if log is self._log and self._position >= log.dropped:
            return log.dropped + len(log.keys) - self._position
        return math.inf if self._saw_objects else len(log.objects)

    def advance(self, log: ChangeLog, most: float = math.inf) -> Collection[Key] | None:
        """Return the keys that have changed since the last call; None if any may have, or more than `most`."""
        log.flush()
        start, is_same, saw_objects = self._position - log.dropped, log is self._log, self._saw_objects
        self._log, self._position, self._saw_objects = log, log.dropped + len(log.keys), bool(log.objects)
        if is_same and start >= 0 and len(log.keys) - start <= most:
            return dict.fromkeys(log.keys[start:])
        return None if saw_objects or len(log.objects) > most else log.objects  # the log of no objects is a new one at each read


class Follower:
    """A copy of a ChangeLog's objects, as of the last `changes`."""

    def __init__(self) -> None:
        self.objects: dict[Key, Object] = {}
        self._cursor = Cursor()

    def changes(self, log: ChangeLog, view: View, weight: int = 1) -> Iterator[tuple[Object | None, Object | None]]:
        """Yield (old, new) of what has changed. weight: as how many objects the work on one counts."""
        view.expect_work(weight * min(self._cursor.behind(log), len(self.objects) + len(log.objects)))
        keys = self._cursor.advance(log)
        for key in self.objects | log.objects if keys is None else keys:
            old, new = self.objects.pop(key, None), log.objects.get(key)
            if new is not None:
                self.objects[key] = new
            if old is not new:
                yield old, new


class Ledgers(Generic[L]):
    """The ledgers of one controller."""

    def __init__(self) -> None:
        self._kept: dict[WorkKey, tuple[object, L]] = {}

    @contextmanager
    def use(self, key: WorkKey, basis: object, make: Callable[[], L]) -> Iterator[L]:
        """Lend a key's ledger: a new one if `basis`, all else that it is derived from, has changed. An error in the block drops it."""
        if key not in self._kept or self._kept[key][0] != basis:
            self.drop(key)
            self._kept[key] = basis, make()
        try:
            yield self._kept[key][1]
        except Exception:
            self.drop(key)
            raise

    def __contains__(self, key: WorkKey) -> bool:
        return key in self._kept

    def drop(self, key: WorkKey) -> None:
        """Forget the ledger of an object that is gone."""
        if key in self._kept:
            free_gradually([self._kept.pop(key)])
