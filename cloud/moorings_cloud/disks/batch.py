"""Reads that many threads share: whoever asks while a call is being prepared is served by that call."""

import time
from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from concurrent.futures import Future
from math import inf
from threading import Lock
from typing import Generic, TypeVar

from moorings_cloud.engine.errors import CloudError

K = TypeVar("K")
V = TypeVar("V")
GATHER_SECONDS = 0.02
"""How long a call waits for others after a pause"""
BURST = 16
"""Calls that need not wait for the interval after a pause: creating and attaching a disk takes several reads, one after the other"""


class _Round(Generic[K, V]):
    def __init__(self) -> None:
        self.keys: dict[K, None] = {}
        self.found: Future[Mapping[K, V]] = Future()


class Batch(Generic[K, V]):
    """fetch: returns those of the keys that exist, at most `size` of them; interval: the seconds between two calls, on average.

    So a thread may ask again and again until something has changed: the calls become no more by that, nor by more threads.
    """

    def __init__(self, fetch: Callable[[Sequence[K]], Mapping[K, V]], *, size: int, interval: float) -> None:
        self._fetch, self._size, self._interval = fetch, size, interval
        self._lock = Lock()
        self._next: _Round[K, V] = _Round()
        self._due = -inf

    def get(self, key: K) -> V | None:
        """Return what the cloud has for a key after this call was made, or None. Raises what `fetch` does."""
        return self.get_many([key]).get(key)

    def get_many(self, keys: Iterable[K]) -> Mapping[K, V]:
        """Return those of the keys that exist, and maybe others."""
        if not (wanted := dict.fromkeys(keys)):
            return {}
        with self._lock:
            mine = self._next
            first = not mine.keys
            mine.keys.update(wanted)
        if first:
            self._serve(mine)
        return mine.found.result()

    def _serve(self, mine: _Round[K, V]) -> None:
        time.sleep(max(self._due - time.monotonic(), min(GATHER_SECONDS, self._interval)))
        with self._lock:
            self._next = _Round()
            self._due = max(self._due, time.monotonic() - (BURST - 1) * self._interval) + self._interval
        keys = list(mine.keys)
        try:
            found: dict[K, V] = {}
            for start in range(0, len(keys), self._size):
                found.update(self._fetch(keys[start : start + self._size]))
        except BaseException as error:
            mine.found.set_exception(error)
        else:
            mine.found.set_result(found)


class ScopedBatch(Generic[K, V]):
    """A Batch whose keys lie in scopes, such as projects. An error in one scope reaches only the threads that asked for it."""

    def __init__(self, fetch: Callable[[Sequence[K]], Mapping[K, V]], scope_of: Callable[[K], Hashable], *, interval: float) -> None:
        self._fetch = fetch
        self._scope_of = scope_of
        self._batch = Batch(self._fetch_scopes, size=1 << 30, interval=interval)

    def get(self, key: K) -> V | None:
        """Return what the cloud has for a key, or None. Raises CloudError."""
        return self.get_many([key]).get(key)

    def get_many(self, keys: Iterable[K]) -> Mapping[K, V]:
        """Return those of the keys that exist. Raises CloudError."""
        wanted = set(keys)
        answers = self._batch.get_many(wanted)
        values = {}
        for key in answers.keys() & wanted:
            if isinstance(answer := answers[key], CloudError):
                raise answer
            values[key] = answer
        return values

    def _fetch_scopes(self, keys: Sequence[K]) -> Mapping[K, V | CloudError]:
        scopes: dict[Hashable, list[K]] = {}
        for key in keys:
            scopes.setdefault(self._scope_of(key), []).append(key)
        answers: dict[K, V | CloudError] = {}
        for members in scopes.values():
            try:
                answers.update(self._fetch(members))
            except CloudError as error:
                answers.update(dict.fromkeys(members, error))
        return answers
