"""The one cache with eviction. It limits the number of entries and the text in their keys, because keys often come from clients.

`functools.lru_cache` limits only the number, and cachetools weighs only values. Use `lru_cache` only for keys of a known, small size.
"""

from __future__ import annotations

import functools
import threading
from collections import OrderedDict
from collections.abc import Callable, Iterator, MutableMapping
from typing import ParamSpec, TypeVar

K = TypeVar("K")
V = TypeVar("V")
P = ParamSpec("P")
MAX_STRING = 320
"""Characters of one string in a key: enough for a qualified name of Kubernetes"""
MIN_KEY_TEXT = 1 << 17
KEY_TEXT_PER_ENTRY = 128
"""Characters in all keys of a cache, per entry of its capacity"""
LONG_KEY_TEXT = 1 << 24
"""Characters in all keys of a cache with `long_keys`"""


class BoundedCache(MutableMapping[K, V]):
    """A mapping that evicts the entries that were written longest ago. Threads may read and assign at the same time.

    Reading does not refresh an entry; assigning it again does. A key that is too long is not stored.
    long_keys: its keys are long by nature, such as tokens and expressions.
    """

    def __init__(self, capacity: int, *, long_keys: bool = False) -> None:
        self._capacity = capacity
        self._key_text = LONG_KEY_TEXT if long_keys else max(MIN_KEY_TEXT, capacity * KEY_TEXT_PER_ENTRY)
        self._longest = LONG_KEY_TEXT if long_keys else MAX_STRING
        self._text = 0
        self._entries: OrderedDict[K, V] = OrderedDict()
        self._lock = threading.Lock()
        self.get = self._entries.get  # type: ignore[method-assign]  # hits are on the path of every request

    def __getitem__(self, key: K) -> V:
        return self._entries[key]

    def __contains__(self, key: object) -> bool:
        return key in self._entries

    def __iter__(self) -> Iterator[K]:
        return iter(self._entries)

    def __len__(self) -> int:
        return len(self._entries)

    def __setitem__(self, key: K, value: V) -> None:
        with self._lock:
            if key in self._entries:
                self._entries.move_to_end(key)
            elif (length := self._length(key)) <= self._key_text:
                self._text += length
            else:
                return
            self._entries[key] = value
            while len(self._entries) > self._capacity or self._text > self._key_text:
                oldest, _ = self._entries.popitem(last=False)
                self._text -= self._length(oldest)

    def __delitem__(self, key: K) -> None:
        with self._lock:
            del self._entries[key]
            self._text -= self._length(key)

    def clear(self) -> None:
        """Remove all entries."""
        with self._lock:
            self._entries.clear()
            self._text = 0

    def _length(self, key: object) -> int:
        """Return the length of the strings and bytes in a key, also inside tuples. One that is too long counts as more than fits."""
        if isinstance(key, (str, bytes)):
            return len(key) if len(key) <= self._longest else self._key_text + 1
        return len(key) + sum(map(self._length, key)) if isinstance(key, tuple) else 0


def memoize(capacity: int, *, long_keys: bool = False) -> Callable[[Callable[P, V]], Callable[P, V]]:
    """Return a decorator that keeps a pure function's results in a `BoundedCache`. Exceptions are not kept."""

    def decorate(function: Callable[P, V]) -> Callable[P, V]:
        cache = BoundedCache[object, tuple[V]](capacity, long_keys=long_keys)

        @functools.wraps(function)
        def cached(*arguments: P.args, **options: P.kwargs) -> V:
            key = (arguments, ..., *options.items()) if options else arguments
            entry = cache.get(key)
            if entry is None:
                entry = (function(*arguments, **options),)
                cache[key] = entry
            return entry[0]

        return cached

    return decorate
