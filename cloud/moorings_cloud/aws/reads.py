"""Reads that are shared or kept, so that a look at everything costs few calls however many load balancers there are."""

import threading
import time
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from typing import Generic, TypeVar

from moorings_cloud.engine.errors import ResourceNotFound

T = TypeVar("T")
SHARED_SECONDS = 5.0
"""Lists that are asked for one after the other, as when all types are read, are read once"""
PERIOD = 60.0


class Shared(Generic[T]):
    """One read for all who ask for the same at about the same time. What this process changes makes it read again."""

    def __init__(self, read: Callable[[], T], clock: Callable[[], float] = time.monotonic, seconds: float = SHARED_SECONDS) -> None:
        self._read, self._clock, self._seconds = read, clock, seconds
        self._reading = threading.Lock()
        self._changes = 0
        self._kept: tuple[T, float, int] | None = None

    def get(self) -> T:
        """Return what is there. Raises CloudError."""
        with self._reading:
            if self._kept is not None:
                value, at, changes = self._kept
                if changes == self._changes and self._clock() - at < self._seconds:
                    return value
            changes, at = self._changes, self._clock()
            value = self._read()
            self._kept = (value, at, changes)
            return value

    def changed(self) -> None:
        """Note a change: what was read before, or is being read, is not given to those who ask from now on."""
        self._changes += 1


class Remembered(Generic[T]):
    """Facts that can only be asked for one by one, or a few at a time, such as the targets of a group.

    They are read once, then kept. So that changes by others are seen, the oldest are read again: one call for each minute that has passed,
    however many there are. read: returns the facts by id; leaves out or raises ResourceNotFound for what is gone.
    """

    def __init__(
        self, read: Callable[[Sequence[str]], Mapping[str, T]], batch: int = 1, clock: Callable[[], float] = time.monotonic
    ) -> None:
        self._read, self._batch, self._clock = read, batch, clock
        self._lock = threading.Lock()
        self._known: dict[str, tuple[T, float]] = {}
        self._changes: dict[str, int] = {}
        self._change = 0
        self._renewed = clock()

    def all(self, ids: Collection[str]) -> dict[str, T]:
        """Return the facts of all that exist, and forget others. Raises CloudError."""
        with self._lock:
            self._known = {each: self._known[each] for each in ids if each in self._known}
            self._changes = {each: number for each, number in self._changes.items() if each in self._known}
            calls = int((self._clock() - self._renewed) / PERIOD)
            self._renewed += calls * PERIOD
            oldest = sorted(self._known, key=lambda each: self._known[each][1])[: calls * self._batch]
        return self.some(ids, again=oldest)

    def some(self, ids: Iterable[str], again: Collection[str] = ()) -> dict[str, T]:
        """Return the facts of some. again: those that are read anew. Raises CloudError."""
        wanted = list(ids)
        unknown = [each for each in wanted if each not in self._known or each in again]
        for start in range(0, len(unknown), self._batch):
            self._renew(unknown[start : start + self._batch])
        return {each: entry[0] for each in wanted if (entry := self._known.get(each)) is not None}

    def put(self, key: str, value: T) -> None:
        """Note what this process has made of something."""
        with self._lock:
            self._change += 1
            self._changes[key] = self._change
            self._known[key] = (value, self._clock())

    def edit(self, key: str, change: Callable[[T], None]) -> None:
        """Change in place what is known of something. It is read again as early as without the change."""
        with self._lock:
            self._change += 1
            self._changes[key] = self._change
            if key in self._known:
                change(self._known[key][0])

    def drop(self, key: str) -> None:
        """Forget something: it is being changed, or gone."""
        with self._lock:
            self._change += 1
            self._changes[key] = self._change
            self._known.pop(key, None)

    def _renew(self, ids: Sequence[str]) -> None:
        since, at = self._change, self._clock()
        found = self._found(ids)
        with self._lock:
            for each in ids:
                if self._changes.get(each, 0) > since:
                    continue  # changed here while it was read
                if each in found:
                    self._known[each] = (found[each], at)
                else:
                    self._known.pop(each, None)

    def _found(self, ids: Sequence[str]) -> Mapping[str, T]:
        """Read some. One that is gone fails the call for all, so they are then asked for one by one."""
        try:
            return self._read(ids)
        except ResourceNotFound:
            if len(ids) == 1:
                return {}
            return {key: value for each in ids for key, value in self._found([each]).items()}
