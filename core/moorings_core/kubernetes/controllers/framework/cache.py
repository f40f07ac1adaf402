"""Informer caches with read-your-writes: our own acknowledged writes are laid over the informer's state.

Watches lag behind writes. A controller that looked at the informer alone would act twice on what it has just done, so each answer
to a write is taken in at once ("assumed") and the informer's older news about that object is passed over until it has caught up.
An assumption that the informer does not confirm within ASSUME_SECONDS gives way to it: wrong for a bounded time at worst.
resourceVersions are compared as numbers (one counter for the whole API; KEP-5504 makes that official).
"""

import threading
from collections import OrderedDict
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field

from moorings_core.base.bounded_cache import BoundedCache
from moorings_core.base.limits import LARGE_CACHED_BYTES
from moorings_core.client.informer import Handler, IndexFunction, Informer, notify
from moorings_core.client.large_objects import is_large
from moorings_core.ports.client import ObjectList
from moorings_core.ports.errors import ApiError
from moorings_core.ports.objects import Key, Object, Resource, is_deleting, key_of, namespace_of

from .index import Index
from .offload import Locks, ReadsLargeObject, expect_work
from .reads import Read
from .summaries import S, summarize

ASSUME_SECONDS = 300.0  # as long as upstream's expectations live
MAX_TOMBSTONES = 8192
Answer = Object | ObjectList | ApiError


class Cache:
    """One collection. Objects are shared: never change one."""

    def __init__(self, resource: Resource, clock: Callable[[], float]) -> None:
        self.resource, self._clock = resource, clock
        self._items: dict[Key, Object] = {}
        self._told: dict[Key, Object] = {}
        self._assumed: OrderedDict[Key, float] = OrderedDict()
        self._condemned: dict[Key, tuple[str, str]] = {}
        self._graves = BoundedCache[str, None](MAX_TOMBSTONES, long_keys=True)
        self._indexes: dict[str, Index] = {}
        self._mutex = threading.Lock()
        """Keeps the worker thread from seeing half a change of the indexes"""
        self._handlers: list[Handler] = []
        self.large: set[Key] = set()
        """The keys of the objects on which work may hold up an event loop"""
        self.add_index("namespace", lambda obj: (namespace_of(obj),))
        self.add_index("uid", lambda obj: (obj["metadata"].get("uid", ""),))

    def __iter__(self) -> Iterator[Object]:
        return iter(list(self._items.values()))

    def __len__(self) -> int:
        return len(self._items)

    def get(self, name: str, namespace: str = "") -> Object | None:
        """Return one object, or None."""
        return self._items.get((namespace, name))  # type: ignore[call-overload,no-any-return]  # equal to a Key, and quicker made

    def by_index(self, index: str, value: str) -> Sequence[Object]:
        """Return the objects that an index holds under value."""
        return list(self._indexes[index].objects(value).values())

    def count(self, index: str, value: str) -> int:
        """Return how many objects an index holds under value."""
        return len(self._indexes[index].objects(value))

    def values(self, index: str, value: str) -> Iterator[Object]:
        """Iterate over the objects under value, in the order of their arrival there; the cache must not change meanwhile."""
        return iter(self._indexes[index].objects(value).values())

    def index(self, name: str) -> Index:
        """Return an index."""
        return self._indexes[name]

    def has_seen_removal(self, uid: str) -> bool:
        """Whether an object is among the last MAX_TOMBSTONES that were removed."""
        return uid in self._graves

    def has_index(self, name: str) -> bool:
        """Whether an index was added."""
        return name in self._indexes

    def is_large(self, obj: Object | None) -> bool:
        """Whether work on an object, of which handlers are being notified or that is in the cache, may hold up an event loop."""
        return bool(self.large) and obj is not None and key_of(obj) in self.large

    def any_large(self, index: str = "", value: str = "") -> bool:
        """Whether there are large objects in the cache, or among those that an index holds under value."""
        return bool(self.large) and (not index or value in self._indexes[index].large)

    def add_index(self, name: str, function: IndexFunction) -> None:
        """Keep objects findable under every value that function returns; adding the same index again is no change.

        Raises ValueError where the name stands for another function: one of the two readers would get the other's objects.
        """
        if name in self._indexes:
            if self._indexes[name].function is not function:
                raise ValueError(f"two functions for the index {name!r} of {self.resource.plural}")
            return
        index = self._indexes[name] = Index(function, f"{self.resource.plural} by {name}", self._mutex)
        with self._mutex:
            for key, obj in self._items.items():
                index.replace(key, None, obj, key in self.large)

    def on_change(self, handler: Handler, *, known: bool = True) -> None:
        """Call handler(old, new) at every change from now on; known: and at once for what is there."""
        self._handlers.append(handler)
        for obj in self if known else ():
            notify((handler,), None, obj, self.resource)

    def latest(self) -> Iterator[Object]:
        """Iterate while the cache changes: over the objects that are there now, each as it is when its turn comes."""
        return filter(None, map(self._items.get, list(self._items)))

    def follow(self, informer: Informer) -> None:
        """Take an informer's changes in."""
        informer.on_sized_change(self.observe)

    def observe(self, old: Object | None, new: Object | None, size: int = 0) -> None:
        """Take the informer's news in. size: the bytes of the new object, if known, which saves measuring it."""
        if self._assumed:
            self.expire()
        if new is None:
            if old is not None:
                self._observe_removal(old)
            return
        key = key_of(new)
        self._told[key] = new
        known = self._items.get(key)
        if known is not None and key in self._assumed and _version(known) > _version(new) and _same(known, new):
            return
        if (doomed := self._doomed(key, new)) is not new:
            self._set(key, doomed)  # news from before our delete: it stays assumed
            return
        self._assumed.pop(key, None)
        self._set(key, new, small=0 < size <= LARGE_CACHED_BYTES)

    def assume(self, obj: Object) -> None:
        """Take in the answer to our own write, unless the informer is further already."""
        key = key_of(obj)
        known = self._items.get(key)
        if obj["metadata"].get("uid") in self._graves or (known is not None and _version(known) >= _version(obj)):
            return
        self._hold(key, self._doomed(key, obj))

    def assume_deleted(self, key: Key, uid: str, when: str) -> None:
        """A delete of ours was accepted: until the informer tells more, the object counts as being deleted since `when`."""
        known = self._items.get(key)
        if known is None or (uid and known["metadata"].get("uid") != uid) or is_deleting(known):
            return
        self._condemned[key] = (known["metadata"].get("uid", ""), when)
        self._hold(key, self._doomed(key, known))

    def expire(self) -> None:
        """Let the informer be right about what it has not confirmed in time."""
        while self._assumed and next(iter(self._assumed.values())) <= self._clock():
            key, _ = self._assumed.popitem(last=False)
            self._condemned.pop(key, None)
            informed = self._told.get(key)
            if informed is not self._items.get(key):
                self._set(key, informed)

    def _observe_removal(self, old: Object) -> None:
        key, uid = key_of(old), old["metadata"].get("uid", "")
        self._told.pop(key, None)
        self._condemned.pop(key, None)
        self._graves[uid] = None
        known = self._items.get(key)
        if known is not None and known["metadata"].get("uid", "") == uid:
            self._assumed.pop(key, None)
            self._set(key, None)

    def _doomed(self, key: Key, obj: Object) -> Object:
        """Return obj as it looks once our delete of it is seen, if there is one."""
        if key not in self._condemned:
            return obj
        uid, when = self._condemned[key]
        if uid != obj["metadata"].get("uid", "") or is_deleting(obj):
            self._condemned.pop(key, None)
            return obj
        return {**obj, "metadata": {**obj["metadata"], "deletionTimestamp": when}}

    def _hold(self, key: Key, obj: Object) -> None:
        self._assumed.pop(key, None)
        self._assumed[key] = self._clock() + ASSUME_SECONDS
        self._set(key, obj)

    def _set(self, key: Key, new: Object | None, *, small: bool = False) -> None:
        old = self._items.get(key)
        if old is new:
            return
        if old and new and _is_copy(old["metadata"], new["metadata"]):
            self._items[key] = new
            self._reindex(key, None, new, large=key in self.large)  # one version has the same index values
            return
        large = new is not None and not small and is_large(new)
        if new is None:
            del self._items[key]
        else:
            self._items[key] = new
        if large:
            self.large.add(key)
        self._reindex(key, old, new, large=large)
        notify(self._handlers, old, new, self.resource)
        if not large:
            self.large.discard(key)  # after the handlers, who are given the old object

    def _reindex(self, key: Key, old: Object | None, new: Object | None, *, large: bool) -> None:
        with self._mutex:
            for index in self._indexes.values():
                index.replace(key, old, new, large)


@dataclass(frozen=True, slots=True)
class View:
    """What a reconcile may look at: caches by resource, the answers to its questions, how its last intents were refused."""

    caches: Mapping[Resource, Cache]
    answers: Mapping[Read, Answer] = field(default_factory=dict)
    errors: Sequence[ApiError] = ()
    on_loop: bool = False
    """Whether to raise ReadsLargeObject instead of returning large objects"""
    locks: Locks | None = None
    """For the kept summaries; without them each read of a summary is a full count"""

    def get(self, resource: Resource, name: str, namespace: str = "") -> Object | None:
        """Return one object, or None."""
        cache = self.caches[resource]
        found = cache.get(name, namespace)
        if cache.large:
            self._pass(cache.is_large(found))
        return found

    def all(self, resource: Resource) -> Sequence[Object]:
        """Return a whole collection."""
        self._pass(self.caches[resource].any_large())
        return list(self.caches[resource])

    def within(self, resource: Resource, namespace: str) -> Sequence[Object]:
        """Return the objects of a namespace."""
        return self.by_index(resource, "namespace", namespace)

    def by_index(self, resource: Resource, index: str, value: str) -> Sequence[Object]:
        """Return the objects that an index declared in a Watch holds under value."""
        self._pass(self.caches[resource].any_large(index, value))
        return self.caches[resource].by_index(index, value)

    def count(self, resource: Resource, index: str, value: str) -> int:
        """Return how many objects an index holds under value, in constant time."""
        return self.caches[resource].count(index, value)

    def values(self, resource: Resource, index: str, value: str) -> Iterator[Object]:
        """Iterate over the objects under value, oldest entry first; to take the first few costs nothing for the others."""
        if not self.on_loop:  # the event loop changes the cache while a worker thread reads
            return self.caches[resource].index(index).copies(value)
        self._pass(self.caches[resource].any_large(index, value))
        return self.caches[resource].values(index, value)

    def summary(self, resource: Resource, index: str, value: str, kind: Callable[..., S], *parameters: object) -> S:
        """Return `kind(*parameters)` with the objects under value added; see `summaries`. Never change it, and don't keep it."""
        if self.locks is None:
            return summarize(self.by_index(resource, index, value), kind, *parameters)
        self._pass(self.caches[resource].any_large(index, value))
        return self.caches[resource].index(index).summary(value, kind, parameters, self.locks, on_loop=self.on_loop)

    def expect_work(self, objects: float) -> None:
        """Announce work on so many objects; with too many the reconcile starts again in the worker thread."""
        expect_work(objects, on_loop=self.on_loop)

    def _pass(self, large: bool) -> None:
        if large and self.on_loop:
            raise ReadsLargeObject


def _version(obj: Object) -> int:
    try:
        return int(obj["metadata"].get("resourceVersion") or 0)
    except ValueError:
        return 0


def _is_copy(one: Object, other: Object) -> bool:
    """Whether two metadata are of one state of one object."""
    if one.get("resourceVersion") != other.get("resourceVersion") or one.get("uid") != other.get("uid"):
        return False
    return bool(one.get("deletionTimestamp")) == bool(other.get("deletionTimestamp"))


def _same(one: Object, other: Object) -> bool:
    return bool(one["metadata"].get("uid") == other["metadata"].get("uid"))
