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

    def replace(self, key: Key, old: Object | None, new: Object | None, large: bool = False) -> None:
        """Take a change in. large: summarizing the new object may hold up the event loop, so its summaries are dropped."""
        after = () if new is None else self._values(new)
        if old is not None and self.buckets and (before := self._values(old)) != after:
            for value in before:
                if value not in after:
                    self._remove(key, value)
        if new is None:
            return
        for value in after:
            bucket = self.buckets.get(value)
            if bucket is None:
                self.buckets[value] = {key: new}
                continue
            if value in self._summaries:
                self._summarize(value, bucket.get(key), new, large)
            bucket[key] = new

    def _values(self, obj: Object) -> tuple[str, ...]:
        try:
            return tuple(self.function(obj))
        except Exception:
            log.exception("indexing an object failed", index=self._name, object=obj["metadata"].get("name"))
            return ()

    def _summarize(self, value: str, old: Object | None, new: Object, large: bool) -> None:
        if large:
            del self._summaries[value]
        else:
            self._summaries[value].replace(old, new)

    def _remove(self, key: Key, value: str) -> None:
        bucket = self.buckets.get(value)
        if bucket is None or (old := bucket.pop(key, None)) is None:
            return
        if not bucket:
            del self.buckets[value]
            self._summaries.pop(value, None)
        elif value in self._summaries:
            self._summaries[value].replace(old, None)
