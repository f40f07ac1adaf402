"""Informer: a local cache of one collection: list, then watch from there, until cancelled. Level-triggered and self-healing.

When the server was unavailable, the watch resumes from its last version, as in client-go (tools/cache/reflector.go). After any other
error, an expired version among them, it lists again and reports the difference as changes, so a handler may miss intermediate states
and never a final one.

Handlers run on the event loop, in order, and must not block. An object that a handler, an index or a transform fails on
is logged and costs only itself: all others are followed as before.
"""

from __future__ import annotations

import asyncio
import marshal
import math
import sys
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from types import MappingProxyType
from typing import TYPE_CHECKING, Any, Generic, TypeVar

from moorings_core.base.backoff import Backoff
from moorings_core.base.log import get_logger
from moorings_core.base.time_slice import TimeSlice
from moorings_core.ports.client import Client
from moorings_core.ports.errors import ApiError, Expired, Gone, NotFound, ServiceUnavailable
from moorings_core.ports.objects import AnyObject, Key, Object, Resource, key_of, resource_version_of

if TYPE_CHECKING:
    import typing_extensions

    ObjectT = typing_extensions.TypeVar("ObjectT", bound=AnyObject, default=Object)
else:
    ObjectT = TypeVar("ObjectT")  # defaults need Python 3.13

Handler = Callable[[ObjectT | None, ObjectT | None], None]
"""Called as handler(old, new): (None, new) for an addition, (old, new) for a change, (old, None) for a removal."""

SizedHandler = Callable[[Object | None, Object | None, int], None]
"""A Handler that is also given about how many bytes the new object has as JSON; 0: not known."""

IndexFunction = Callable[[ObjectT], Iterable[str]]
Transform = Callable[[ObjectT], ObjectT]
"""Returns what is kept of an object; name, namespace and resourceVersion have to stay where they are."""

log = get_logger(__name__)


def isolated(function: IndexFunction[ObjectT], where: str) -> IndexFunction[ObjectT]:
    """Return an index function that gives no values for an object on which `function` fails."""

    def values(obj: ObjectT) -> Iterable[str]:
        try:
            return tuple(function(obj))
        except Exception:
            log.exception("indexing an object failed", index=where, object=str(key_of(obj)))
            return ()

    return values


def notify(handlers: Iterable[Handler[Any]], old: Object | None, new: Object | None, resource: Resource) -> None:
    """Call every handler, also after one that fails."""
    for handler in handlers:
        try:
            handler(old, new)
        except Exception:
            log.exception("change handler failed", resource=resource.plural, object=str(key_of(new or old or {"metadata": {}})))


UNSERVED_SECONDS = 60.0
RETRY_FIRST = 0.1
RETRY_MOST = 5.0
STEADY_SECONDS = 1.0
"""After a watch that has lasted so long the back-off starts over"""


class _Decoded(Mapping[Key, Object]):
    """Objects that are kept as bytes: each is decoded when it is asked for."""

    def __init__(self, kept: Mapping[Key, bytes]) -> None:
        self._kept = kept

    def __getitem__(self, key: Key) -> Object:
        return _unpack(self._kept[key])

    def __iter__(self) -> Iterator[Key]:
        return iter(self._kept)

    def __len__(self) -> int:
        return len(self._kept)


class Informer(Generic[ObjectT]):
    """A cache with the newest known state of a collection. Objects are shared: never change one.

    `Informer[kinds.Service](client, SERVICES)` has typed objects. Without a type, they are `Object`s.
    """

    def __init__(
        self,
        client: Client,
        resource: Resource,
        namespace: str = "",
        *,
        labels: str = "",
        fields: str = "",
        transform: Transform[ObjectT] | None = None,
        page: int = 0,
        packed: bool = False,
        probe: bool = False,
        optional: bool = False,
    ) -> None:
        """page: objects that are listed at once; 0: all. With a transform a page is transformed before the next one comes.

        packed: keep objects as bytes, for callers that have many and read few: a small object takes a third of the memory so.
        probe: list one object before a watch resumes, for callers that read `problem`: otherwise that lasts until the next event.
        optional: a server that does not serve the kind, as an older one may not, has none of it. It is asked again from time to time.
        """
        self.resource = resource
        self._page, self._probe = page, probe
        self._is_optional = optional
        self._version = ""
        """From where the watch resumes; "": a list has to come first"""
        self._transform: Transform[Any] = transform or _as_it_is
        self._client, self._namespace, self._labels, self._fields = client, namespace, labels, fields
        self._pack: Callable[[Object], Any] = _pack if packed else _as_it_is
        self._read: Callable[[Any], Object] = _unpack if packed else _as_it_is
        self._kept: dict[Key, Any] = {}
        self._items: Mapping[Key, Any] = _Decoded(self._kept) if packed else MappingProxyType(self._kept)
        self._handlers: list[Handler[Any]] = []
        self._sized_handlers: list[SizedHandler] = []
        self._index_functions: dict[str, IndexFunction[Any]] = {}
        self._indexes: dict[str, dict[str, Key | dict[Key, None]]] = {}
        self._synced = asyncio.Event()
        self.problem = ""
        """Why the cache may be stale: the watch has failed; "" while it works."""

    @property
    def items(self) -> Mapping[Key, ObjectT]:
        """Every object by key."""
        return self._items

    def get(self, name: str, namespace: str = "") -> ObjectT | None:
        """Return one object, or None."""
        return self._items.get(Key(namespace, name))

    def on_change(self, handler: Handler[ObjectT], *, known: bool = True) -> None:
        """Call handler at every change from now on, and (known) at once for what is there."""
        self._handlers.append(handler)
        for obj in list(self._items.values()) if known else ():
            notify((handler,), None, obj, self.resource)

    def on_sized_change(self, handler: SizedHandler) -> None:
        """Do as `on_change`, for a handler that takes the size, too."""
        self._sized_handlers.append(handler)
        for obj in list(self._items.values()):
            self._notify_sized(handler, None, obj, 0)

    def add_index(self, name: str, function: IndexFunction[ObjectT]) -> None:
        """Index objects under every value that function returns for them."""
        self._index_functions[name] = isolated(function, f"{self.resource.plural} by {name}")
        self._indexes[name] = {}
        for key, obj in self._items.items():
            self._index_one(name, key, None, obj)

    def by_index(self, name: str, value: str) -> Sequence[ObjectT]:
        """Return the objects that index `name` holds under value."""
        bucket = self._indexes[name].get(value, {})
        return [self._items[key] for key in ((bucket,) if isinstance(bucket, Key) else bucket)]

    async def synced(self, timeout: float = 60) -> None:
        """Wait until the first list of this run has been taken in. Raises TimeoutError after `timeout` seconds."""
        async with asyncio.timeout(timeout):
            await self._synced.wait()

    @property
    def has_synced(self) -> bool:
        """Whether the first list has been taken in."""
        return self._synced.is_set()

    async def run(self) -> None:
        """Follow the collection until cancelled. It may be run again after that; until then what it has grows old."""
        try:
            await self._run()
        finally:
            self._synced.clear()

    async def _run(self) -> None:
        delay, self._version, clock = RETRY_FIRST, "", asyncio.get_running_loop().time
        while True:
            opened = math.inf
            try:
                if not self._version:
                    self._version = await self._relist()
                    self.problem, delay = "", RETRY_FIRST
                elif self._probe:
                    await self._client.list(self.resource, self._namespace, labels=self._labels, fields=self._fields, limit=1)
                    self.problem = ""
                opened = clock()
                await self._follow()
            except (Expired, Gone):
                self._version = ""
                await asyncio.sleep(RETRY_FIRST)  # a server whose history is shorter than a list takes is not asked without a pause
            except (ApiError, OSError, TimeoutError) as error:
                if not isinstance(error, ServiceUnavailable):
                    self._version = ""
                if self._is_optional and isinstance(error, NotFound):
                    self.problem = ""
                    self._synced.set()
                    await asyncio.sleep(UNSERVED_SECONDS)
                    continue
                if clock() - opened > STEADY_SECONDS:
                    delay = RETRY_FIRST
                self.problem = str(error) or type(error).__name__
                log.warning("informer failed, retrying", resource=self.resource.plural, error=str(error), retry=delay)
                await asyncio.sleep(delay)
                delay = Backoff(RETRY_FIRST, RETRY_MOST).after(delay)

    async def _relist(self) -> str:
        fresh, version = await self._list()
        time_slice = TimeSlice()
        for _ in self._changes_to(fresh):
            await time_slice.maybe_yield()
        self._synced.set()
        return version

    def _changes_to(self, fresh: Mapping[Key, Any]) -> Iterator[None]:
        """Apply the difference, one object for each step."""
        for key in [key for key in self._kept if key not in fresh]:
            self._apply(key, None)
            yield
        for key, obj in fresh.items():
            known = self._items.get(key)
            if known is None or resource_version_of(known) != resource_version_of(self._read(obj)):
                self._apply(key, obj)
            yield

    async def _list(self) -> tuple[dict[Key, Any], str]:
        """Return the whole collection, what is kept of it, as of one version. Raises Expired when it became too old on the way."""
        fresh: dict[Key, Any] = {}
        rest: Any = {"limit": self._page} if self._page else {}
        while True:
            page = await self._client.list(self.resource, self._namespace, labels=self._labels, fields=self._fields, **rest)
            time_slice = TimeSlice()
            for obj in page.items:
                await time_slice.maybe_yield()
                namespace, name = key_of(obj)
                kept = self._transformed(obj)
                if kept is not None:
                    fresh[Key(sys.intern(namespace), name)] = self._pack(kept)
            if not page.continue_:
                return fresh, page.version
            rest["continue_"] = page.continue_

    async def _follow(self) -> None:
        clock = asyncio.get_running_loop().time
        while True:
            opened = clock()
            events = self._client.watch(self.resource, self._namespace, since=self._version, labels=self._labels, fields=self._fields)
            async for event in events:
                self._version, self.problem = resource_version_of(event.object), ""
                if event.type == "BOOKMARK":
                    continue
                kept = None if event.type == "DELETED" else self._transformed(event.object)
                self._apply(key_of(event.object), None if kept is None else self._pack(kept), event.size)
            await asyncio.sleep(
                0 if clock() - opened > RETRY_FIRST else RETRY_FIRST
            )  # one that closes at once is not asked without a pause

    def _transformed(self, obj: Object) -> Object | None:
        """Return the transformed object, None where the transform fails: it counts as absent."""
        try:
            kept: Object = self._transform(obj)
        except Exception:
            log.exception("caching an object failed", resource=self.resource.plural, object=str(key_of(obj)))
            return None
        return kept

    def _apply(self, key: Key, kept: Any, size: int = 0) -> None:
        """Take in what is kept of an object now, None: it is gone."""
        before = self._kept.pop(key, None) if kept is None else self._kept.get(key)
        if kept is not None:
            self._kept[key] = kept
        elif before is None:
            return
        old, new = None if before is None else self._read(before), None if kept is None else self._read(kept)
        for name in self._indexes:
            self._index_one(name, key, old, new)
        notify(self._handlers, old, new, self.resource)
        for handler in self._sized_handlers:
            self._notify_sized(handler, old, new, size)

    def _notify_sized(self, handler: SizedHandler, old: Object | None, new: Object | None, size: int) -> None:
        notify((lambda old, new: handler(old, new, size),), old, new, self.resource)

    def _index_one(self, name: str, key: Key, old: Object | None, new: Object | None) -> None:
        """Keep an index: a value that one object has, as most have in some, takes no dict of its own."""
        function, index = self._index_functions[name], self._indexes[name]
        for value in function(old) if old is not None else ():
            bucket = index.get(value)
            if isinstance(bucket, dict):
                bucket.pop(key, None)
            if not bucket or bucket == key:
                index.pop(value, None)
        for value in function(new) if new is not None else ():
            bucket = index.setdefault(value, key)
            if isinstance(bucket, Key) and bucket != key:
                index[value] = {bucket: None, key: None}
            elif isinstance(bucket, dict):
                bucket[key] = None


def _pack(obj: Object) -> bytes:
    """Encode, and copy: what an encoder returns lies in a buffer that was cut short, and the rest is lost to others."""
    return bytes(memoryview(marshal.dumps(obj)))


def _unpack(kept: bytes) -> Object:
    obj: Object = marshal.loads(kept)
    return obj


def _as_it_is(obj: Any) -> Any:
    return obj
