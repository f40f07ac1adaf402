"""One index of a cache: the objects under each value of an index function, and their summaries."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from types import MappingProxyType

from moorings_core.client.informer import IndexFunction
from moorings_core.log import get_logger
from moorings_core.ports.objects import Key, Object

from .summaries import S, Summaries

log = get_logger(__name__)
NONE: Mapping[Key, Object] = MappingProxyType({})


class Index:
    """An object on which the function fails is under no value."""

    def __init__(self, function: IndexFunction, name: str) -> None:
        self.function, self._name = function, name
        self.buckets: dict[str, dict[Key, Object]] = {}
        self._summaries: dict[str, Summaries] = {}

    def objects(self, value: str) -> Mapping[Key, Object]:
        """Return the objects under a value, in the order of their arrival there."""
        return self.buckets.get(value, NONE)

    def summary(self, value: str, kind: Callable[..., S], parameters: tuple[object, ...]) -> S:
        """Return a summary of the objects under a value; it is kept as long as there are any."""
        if value not in self.buckets:
            return kind(*parameters)
        summaries = self._summaries.get(value) or self._summaries.setdefault(value, Summaries())
        return summaries.get(self.buckets[value].values(), kind, parameters)

    def replace(self, key: Key, old: Object | None, new: Object | None, *, large: bool = False) -> None:
        """Take a change in. large: summarizing the new object may hold up the event loop, so its summaries are dropped."""
        before, after = () if old is None else self._values(old), () if new is None else self._values(new)
        if before != after:
            for value in before:
                if value not in after:
                    self._remove(key, value)
        if new is not None:
            for value in after:
                self._put(key, value, new, large)

    def _values(self, obj: Object) -> tuple[str, ...]:
        try:
            return tuple(self.function(obj))
        except Exception:
            log.exception("indexing an object failed", index=self._name, object=obj["metadata"].get("name"))
            return ()

    def _put(self, key: Key, value: str, new: Object, large: bool) -> None:
        bucket = self.buckets.get(value)
        if bucket is None:
            self.buckets[value] = {key: new}
            return
        if value in self._summaries:
            if large:
                del self._summaries[value]
            else:
                self._summaries[value].replace(bucket.get(key), new)
        bucket[key] = new

    def _remove(self, key: Key, value: str) -> None:
        bucket = self.buckets.get(value)
        if bucket is None or (old := bucket.pop(key, None)) is None:
            return
        if not bucket:
            del self.buckets[value]
            self._summaries.pop(value, None)
        elif value in self._summaries:
            self._summaries[value].replace(old, None)
