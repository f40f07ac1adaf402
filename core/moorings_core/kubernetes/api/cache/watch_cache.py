"""Watch cache: the newest state of every object in memory, and the recent changes of every collection, fed by the store's watch.

Reads are served from here. A change is encoded once per output format, however many watchers there are. Objects are shared and immutable.
What is seldom read, older changes and Events, is packed: kept as JSON alone, which takes a fifth of the memory.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable

import orjson

from moorings_core.base.backoff import Backoff
from moorings_core.base.limits import LARGE_BYTES
from moorings_core.base.log import get_logger
from moorings_core.base.scheme.conversion import storage_group_resource
from moorings_core.base.time_slice import TimeSlice
from moorings_core.kubernetes.api.formats import json_body, json_encoding
from moorings_core.ports.errors import ServiceUnavailable
from moorings_core.ports.objects import Key, Object, Resource
from moorings_core.ports.store import Compacted, PutRecord, Record, Store, StoreEvent, StoreUnavailable

from .collection import Change, Collection, Stored
from .shared_parts import share_parts

log = get_logger(__name__)
EVENTS = ("", "events")
PODS = ("", "pods")
SERVICE_RECORDS = ("core/nodeports/", "networking.k8s.io/ipaddresses/")
"""Keys that follow a Service in its commit. No request may run in between: a deletion would leave them behind"""
MAX_SHARED_FIELDS = 20_000
# Seconds between attempts to follow the store
FIRST_RETRY_SECONDS = 0.1
MAX_RETRY_SECONDS = 5.0

_fields: dict[bytes, Object] = {}
_shared_ids: set[int] = set()
"""Of the values of `_fields`, which keeps them alive"""
_KIND = ("apiVersion", "kind")
_OUTER = frozenset(("metadata", *_KIND))


class WatchCache:
    """All collections, kept up to the store's newest revision."""

    def __init__(self, store: Store) -> None:
        self._store = store
        self._collections: dict[tuple[str, str], Collection] = {}
        self.revision = self._started = 0
        self.compacted = 0
        """The revision before which lists have expired"""
        self.problem = ""
        """Why watching the store fails at the moment; "" while it works"""
        self._waiting: list[tuple[int, asyncio.Future[None]]] = []
        self._asking: asyncio.Future[int] | None = None

    def collection(self, group: str, plural: str) -> Collection:
        """Return the collection of a resource; resources that are stored as one share it."""
        return self._collection(*storage_group_resource(group, plural))

    def existing_collection(self, group: str, plural: str) -> Collection | None:
        """Return a collection without creating it, for names from a request that has not been checked yet."""
        return self._collections.get(storage_group_resource(group, plural))

    def _collection(self, group: str, plural: str) -> Collection:
        found = self._collections.get((group, plural))
        if found is None:
            found = self._collections[group, plural] = Collection(packed=(group, plural) == EVENTS, by_node=(group, plural) == PODS)
            found.forgotten = self._started
        return found

    async def forget(self, revision: int, served: Callable[[], set[tuple[str, str]]]) -> None:
        """Drop the changes up to a revision, and collections without any content whose resource is not served, as that of a deleted
        CustomResourceDefinition; served: returns the group and plural of those that are.
        """
        self.compacted = max(self.compacted, revision)
        for collection in list(self._collections.values()):
            await collection.forget(revision)
        kept = {storage_group_resource(*resource) for resource in served()}
        for place, collection in list(self._collections.items()):
            if place not in kept and collection.is_unused():
                del self._collections[place]
                self._started = max(self._started, collection.forgotten)  # if it comes again, its history does not

    async def load(self) -> None:
        """Load everything that is stored.

        There is no history yet, but a watch that has missed nothing needs none: where the store knows its recent deletions, a
        collection can be watched from its last change on, and clients that lost the server need not list again.
        """
        page, deleted = await self._store.list(""), await self._store.recent_deletions()
        self.revision = page.revision
        self._started = page.revision if deleted is None else deleted.since
        for collection in self._collections.values():
            collection.forgotten = self._started
        for place, revision in deleted.revisions.items() if deleted is not None else ():
            collection = self._collection(*parse_key(place)[:2])
            collection.forgotten = max(collection.forgotten, revision)
        self._load_records(page.records)

    def _load_records(self, records: Iterable[Record]) -> None:
        """Records come in the order of their keys, so the pod before a replica is mostly one of the same workload."""
        last_pod: Object = {}
        for record in records:
            group, plural, key = parse_key(record.key)
            collection = self._collection(group, plural)
            if (group, plural) == PODS:
                loaded = _stored_beside(last_pod, record)
                last_pod = loaded.object
            else:
                loaded = stored(record.value, record.revision)
            collection.put(key, loaded)
            collection.forgotten = max(collection.forgotten, record.revision)
            if collection.packed:
                loaded.pack()

    async def follow(self) -> None:
        """Watch the store until it closes. After a failure it retries, and `problem` says why until that succeeds."""
        compacted, pause = False, FIRST_RETRY_SECONDS
        while True:
            before = self.revision
            try:
                if compacted:
                    await self._read_anew()
                    compacted = False
                await self._follow()
                return
            except Compacted:
                compacted = True
                log.warning("watch of the store expired (revision compacted), listing again", revision=self.revision)
            except Exception as error:  # whatever it is: without this task the server would show old objects from now on
                self.problem = f"{type(error).__name__}: {error}"
                pause = FIRST_RETRY_SECONDS if self.revision > before else Backoff(FIRST_RETRY_SECONDS, MAX_RETRY_SECONDS).after(pause)
                log.exception("watch of the store failed, retrying", revision=self.revision, retry=pause)
                await asyncio.sleep(pause)

    async def _follow(self) -> None:
        time_slice = TimeSlice()
        async for batch in self._store.watch("", self.revision):
            for position, event in enumerate(batch):
                if position and not event.key.startswith(SERVICE_RECORDS):
                    await time_slice.maybe_yield()
                if event.value is not None and event.content is None and len(event.value) > LARGE_BYTES:  # another server wrote it
                    event = event._replace(content=await asyncio.to_thread(json_body.loads, event.value))
                self._take_in(event)
            await time_slice.maybe_yield()
            self.problem = ""
            self._wake()

    async def _read_anew(self) -> None:
        """List the store again and apply the difference as changes; an object created and deleted in between leaves none.

        The cache's revision stays where it is until the whole difference is there: until then this is no state that the store had.
        """
        page, time_slice = await self._store.list(""), TimeSlice()
        for record in sorted(page.records, key=_service_records_first):
            group, plural, key = parse_key(record.key)
            known = self._collection(group, plural).get(key)
            if known is None or known.revision != record.revision:
                self._apply(StoreEvent(*record))
                await time_slice.maybe_yield()
        present = {record.key for record in page.records}
        for (group, plural), collection in list(self._collections.items()):
            for name in [store_key(group, plural, key) for key in collection.items]:
                if name not in present:
                    self._apply(StoreEvent(name, None, page.revision))
                    await time_slice.maybe_yield()
        for collection in self._collections.values():
            collection.forgotten = page.revision
        self.revision = page.revision
        self.problem = ""
        self._wake()

    async def catch_up(self) -> None:
        """Reach what any server has acknowledged up to now; at no cost where no other server writes. Raises ServiceUnavailable.

        Callers that come during a request to the store share the next one: its answer is new enough for all of them.
        """
        if not self._store.shared:
            return
        asked = self._asking
        if asked is not None and not asked.done():
            await asyncio.wait([asked])  # its answer may be older than this call
        if self._asking is None or self._asking is asked:
            self._asking = asyncio.ensure_future(self._store.latest())
        try:
            await self.wait_for(await asyncio.shield(self._asking))
        except (StoreUnavailable, TimeoutError) as error:
            raise ServiceUnavailable(f"the store cannot be read: {error}", details={"retryAfterSeconds": 1}) from error

    async def wait_for(self, revision: int, timeout: float = 10) -> None:
        """Return once the cache has reached a revision. Raises TimeoutError."""
        if self.revision >= revision:
            return
        future: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self._waiting.append((revision, future))
        async with asyncio.timeout(timeout):
            await future

    def _take_in(self, event: StoreEvent) -> None:
        if event.key:
            self._apply(event)
        self.revision = max(self.revision, event.revision)

    def _apply(self, event: StoreEvent) -> None:
        group, plural, key = parse_key(event.key)
        collection = self._collection(group, plural)
        old = collection.get(key)
        new = None if event.value is None else stored(event.value, event.revision, event.content)
        last = None
        if new is None:
            if old is None:
                return
            metadata = {**old.object["metadata"], "resourceVersion": str(event.revision)}
            last = {**old.object, "metadata": metadata}
        collection.apply(Change(key, event.revision, old, new, last))

    def _wake(self) -> None:
        due = [f for r, f in self._waiting if r <= self.revision]
        self._waiting = [(r, f) for r, f in self._waiting if r > self.revision]
        for future in due:
            if not future.done():
                future.set_result(None)


def _service_records_first(record: Record) -> tuple[bool, int]:
    return not record.key.startswith(SERVICE_RECORDS), record.revision


def store_key(group: str, plural: str, key: Key) -> str:
    """Return where an object is stored."""
    group, plural = storage_group_resource(group, plural)
    return f"{group or 'core'}/{plural}/{key.namespace}/{key.name}"


def parse_key(text: str) -> tuple[str, str, Key]:
    """Return group, plural and key of a stored object."""
    group, plural, namespace, name = text.split("/", 3)
    return "" if group == "core" else group, plural, Key(namespace, name)


def put_record(place: str, obj: Object, expect: int | None) -> PutRecord:
    """Return how an object is stored: everything but its resourceVersion, which is the store's own revision.

    The metadata comes first, so that the version can be put in without decoding the rest, and the kind last, so that a list can leave
    it out in the same way.
    """
    metadata = obj["metadata"].copy()
    metadata.pop("resourceVersion", None)
    content: Object = {"metadata": metadata}
    for name, value in obj.items():
        if name not in _OUTER:
            content[name] = value
    for name in _KIND:
        if name in obj:
            content[name] = obj[name]
    return PutRecord(place, right_sized(json_encoding.dumps(content)), expect, content)


def right_sized(data: bytes) -> bytes:
    """Return bytes in memory of their own size, for what is kept: orjson's answers hold several times as much until they are freed."""
    return b"%b" % data


def tail(resource: Resource) -> bytes:
    """Return how `encode` ends the objects of a resource."""
    return b',"apiVersion":"%b","kind":"%b"}' % (resource.api_version.encode(), resource.kind.encode())


def stored(value: bytes, revision: int, content: Object | None = None) -> Stored:
    """Return an object from its stored record; content: the decoded record, if it is known. It becomes the object."""
    obj = orjson.loads(value) if content is None else content
    metadata = obj["metadata"]
    metadata["resourceVersion"] = str(revision)
    if len(value) > LARGE_BYTES:
        return Stored(obj, revision, value)  # few objects are so large, and to compare their fields takes long
    for entry in metadata.get("managedFields", ()):
        if "fieldsV1" in entry and id(entry["fieldsV1"]) not in _shared_ids:
            entry["fieldsV1"] = _shared(entry["fieldsV1"])
    return Stored(obj, revision, value)


def _stored_beside(similar: Object, record: Record) -> Stored:
    obj = orjson.loads(record.value)
    obj["metadata"]["resourceVersion"] = str(record.revision)
    share_parts(obj, similar)
    return Stored(obj, record.revision, record.value)


def _shared(fields: Object) -> Object:
    """Return an equal FieldsV1 that is in memory already: many objects of one manager have equal ones, and they are large."""
    text = orjson.dumps(fields)
    if len(_fields) >= MAX_SHARED_FIELDS:
        _fields.clear()
        _shared_ids.clear()
    shared = _fields.setdefault(text, fields)
    _shared_ids.add(id(shared))
    return shared
