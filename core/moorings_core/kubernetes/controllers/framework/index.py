"""One index of a cache: the objects under each value of an index function, and their summaries."""

import threading
from collections.abc import Callable, Iterator, Mapping
from itertools import islice
from types import MappingProxyType

from moorings_core.base.log import get_logger
from moorings_core.client.informer import IndexFunction
from moorings_core.ports.objects import Key, Object

from .offload import Locks
from .summaries import S, Summaries

log = get_logger(__name__)
NONE: Mapping[Key, Object] = MappingProxyType({})
FIRST_COPY = 64


class Index:
    """An object on which the function fails is under no value. mutex: held by the callers of `replace`."""

    def __init__(self, function: IndexFunction, name: str, mutex: threading.Lock) -> None:
        self.function, self._name, self._mutex = function, name, mutex
        self.buckets: dict[str, dict[Key, Object]] = {}
        self.large: dict[str, set[Key]] = {}
        """The keys of large objects, under the values that have any"""
        self._summaries: dict[str, Summaries] = {}

    def objects(self, value: str) -> Mapping[Key, Object]:
        """Return the objects under a value, in the order of their arrival there."""
        return self.buckets.get(value, NONE)

    def copies(self, value: str) -> Iterator[Object]:
        """Iterate over the objects under a value while they change, by copies of the first ones that double in length."""
        seen: set[Key] = set()
        most = FIRST_COPY
        while True:
            with self._mutex:
                first = dict(islice(self.objects(value).items(), most))
            yield from (obj for key, obj in first.items() if key not in seen)
            if len(first) < most:
                return
            seen.update(first)
            most *= 2

    def summary(self, value: str, kind: Callable[..., S], parameters: tuple[object, ...], locks: Locks, *, on_loop: bool) -> S:
        """Return a summary of the objects under a value; it is kept as long as there are any. Raises ReadsLargeObject."""
        with self._mutex:
            summaries = self._summaries.get(value)
            if summaries is None and value in self.buckets:
                summaries = self._summaries[value] = Summaries(self.buckets[value], self._mutex)
        return kind(*parameters) if summaries is None else summaries.get(kind, parameters, locks, on_loop=on_loop)

    def replace(self, key: Key, old: Object | None, new: Object | None, large: bool = False) -> None:
        """Take a change in. large: whether the new object is."""
        after = () if new is None else self._values(new)
        if old is not None and self.buckets and (before := self._values(old)) != after:
            for value in before:
                if value not in after:
                    self._remove(key, value)
        if new is None:
            return
        for value in after:
            was_large = (large or value in self.large) and self._mark(key, value, large=large)
            bucket = self.buckets.get(value)
            if bucket is None:
                self.buckets[value] = {key: new}
                continue
            if value in self._summaries:
                self._summaries[value].replace(bucket.get(key), new, large=large or was_large)
            bucket[key] = new

    def _values(self, obj: Object) -> tuple[str, ...]:
        try:
            return tuple(self.function(obj))
        except Exception:
            log.exception("indexing an object failed", index=self._name, object=obj["metadata"].get("name"))
            return ()

    def _mark(self, key: Key, value: str, *, large: bool) -> bool:
        """Note whether an object is large; return whether it was."""
        keys = self.large.setdefault(value, set())
        was_large = key in keys
        (keys.add if large else keys.discard)(key)
        if not keys:
            del self.large[value]
        return was_large

    def _remove(self, key: Key, value: str) -> None:
        bucket = self.buckets.get(value)
        if bucket is None or key not in bucket:
            return
        was_large = value in self.large and self._mark(key, value, large=False)
        if value in self._summaries:
            self._summaries[value].replace(bucket[key], None, large=was_large)
        del bucket[key]
        if not bucket:
            del self.buckets[value]
            self._summaries.pop(value, None)
