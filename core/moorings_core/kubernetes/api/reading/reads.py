"""Get and list from the watch cache: consistent by default, paged on a snapshot, at a resourceVersion if one is requested."""

import asyncio
import re
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass
from functools import partial

from moorings_core.base.scheme import selectors
from moorings_core.base.scheme.conversion import storage_group_resource
from moorings_core.base.time_slice import TimeSlice
from moorings_core.kubernetes.api.cache.cached_pages import StoredPage, cached_page
from moorings_core.kubernetes.api.cache.collection import Stored, bounds
from moorings_core.kubernetes.api.cache.watch_cache import EVENTS, WatchCache, store_key, stored
from moorings_core.kubernetes.api.requests import status_errors
from moorings_core.ports.errors import BadRequest, ServiceUnavailable
from moorings_core.ports.objects import Key, Object, Resource, key_of, labels_of
from moorings_core.ports.store import Compacted, Store, StoreUnavailable

from . import continue_token

NEWEST_WAIT = 3.0
READ_AT_ONCE = 4000
UNESCAPED = re.compile(r"[\w.:-]+", re.ASCII)
"""Text that stands in JSON as it is"""
LONG_SELECTOR = 4096
"""Characters of a selector that are parsed on the event loop: that takes some 5 ms"""


@dataclass(frozen=True, slots=True)
class ListOptions:
    """Options of a list; version "" is the newest, "0" whatever is cached."""

    namespace: str = ""
    labels: str = ""
    fields: str = ""
    limit: int = 0
    continue_: str = ""
    version: str = ""
    match: str = ""


@dataclass(frozen=True, slots=True)
class Listing:
    """A page of stored objects."""

    items: Sequence[Stored]
    version: str
    continue_: str = ""
    remaining: int | None = None

    def metadata(self) -> Object:
        """Return the list's metadata."""
        metadata: Object = {"resourceVersion": self.version}
        if self.continue_:
            metadata["continue"] = self.continue_
            if self.remaining is not None:
                metadata["remainingItemCount"] = self.remaining
        return metadata


class Selection:
    """Label and field selectors of a request, parsed and checked. Raises BadRequest."""

    def __init__(self, resource: Resource, labels: str, fields: str) -> None:
        try:
            self._labels, self._fields = selectors.parse_labels(labels), selectors.parse_fields(fields)
            selectors.check_fields(resource, self._fields)
        except ValueError as error:
            raise BadRequest(str(error)) from error
        self.name, self.node = self._fields.requires("metadata.name"), self._fields.requires("spec.nodeName")
        """The only name, and the only node, that can match; None if the selector does not fix them"""
        self._tests = [(selectors.field_reader(resource, name), value, equal) for name, value, equal in self._fields.terms]
        self.all = not self._labels and not self._fields
        is_event = storage_group_resource(resource.group, resource.plural) == EVENTS
        self._texts = [value.encode() for _, value, equal in self._fields.terms if is_event and equal and UNESCAPED.fullmatch(value)]
        """What the JSON of a selected Event contains: they are packed, and `kubectl describe` looks for a few among all"""

    def matches_stored(self, one: Stored) -> bool:
        """Whether a stored object is selected; it is decoded only if that takes it."""
        if self._texts and not all(text in one.value for text in self._texts):
            return False
        return self.all or self.matches(one.object)

    def matches(self, obj: Object) -> bool:
        """Whether an object is selected."""
        if self.all:
            return True
        if self._labels and not self._labels.matches(labels_of(obj)):
            return False
        return all((read(obj) == value) is equal for read, value, equal in self._tests)


async def selection_of(resource: Resource, labels: str, fields: str) -> Selection:
    """Return the selection; long selectors, which take longer than others may wait, are parsed in a thread. Raises BadRequest."""
    if len(labels) + len(fields) <= LONG_SELECTOR:
        return Selection(resource, labels, fields)
    return await asyncio.to_thread(Selection, resource, labels, fields)


class Reader:
    """Reads of one cache and its store."""

    def __init__(self, cache: WatchCache, store: Store) -> None:
        self._cache, self._store = cache, store

    def get(self, resource: Resource, key: Key) -> Stored:
        """Return an object. Raises NotFound."""
        found = self._cache.collection(resource.group, resource.plural).get(key)
        if found is None:
            raise status_errors.not_found(resource, key.name)
        return found

    async def list(self, resource: Resource, options: ListOptions) -> Listing:
        """Return a page. Raises BadRequest, Expired, ServerTimeout."""
        selection = await selection_of(resource, options.labels, options.fields)
        if options.continue_:
            return await self._continue(resource, options, selection)
        if options.match == "Exact":
            return await self._page(resource, options, selection, number(options.version), "")
        await self.wait_for_version(options.version)
        collection = self._cache.collection(resource.group, resource.plural)
        items, at = collection.few(options.namespace, selection.name, selection.node), self._cache.revision
        if items is None and options.limit > 0:
            return await self._page(resource, options, selection, at, "")
        if items is None:
            items = list(collection.select(options.namespace))
        return self._cut(resource, await _selected(items, selection), options, selection, at)

    async def wait_for_version(self, version: str) -> None:
        """Wait up to 3 s for a version that another server has returned. Raises ServerTimeout, BadRequest."""
        if version in ("", "0"):
            return
        asked = number(version)
        try:
            await self._cache.wait_for(asked, NEWEST_WAIT)
        except TimeoutError:
            raise status_errors.too_new(asked, self._cache.revision) from None

    async def _continue(self, resource: Resource, options: ListOptions, selection: Selection) -> Listing:
        at, after = continue_token.decode(options.continue_)
        return await self._page(resource, options, selection, at or self._cache.revision, after)

    async def _page(self, resource: Resource, options: ListOptions, selection: Selection, at: int, after: str) -> Listing:
        """after: the store's key of the last object that the client has."""
        read = partial(self._read, resource, options.namespace, at, after)
        limit, last = max(options.limit, 0), after.split("/", 2)[-1]
        if not selection.all:
            return self._cut(resource, await _matches(read, selection, last, limit), options, selection, at)
        page = await read(last, limit)
        if page.more:
            return Listing(page.items, str(at), continue_token.encode(at, _root(resource) + page.last), page.remaining)
        return Listing(page.items, str(at))

    async def _read(self, resource: Resource, namespace: str, at: int, delivered: str, after: str, limit: int) -> StoredPage:
        """delivered: the last key that the client has, from which it may go on when the version is compacted."""
        collection, root = self._cache.collection(resource.group, resource.plural), _root(resource)
        if max(collection.forgotten, self._cache.compacted) <= at <= self._cache.revision:
            return cached_page(collection, namespace, at, after, limit)
        try:
            page = await self._store.list(root + bounds(namespace)[0], at=at, after=after and root + after, limit=limit)
        except Compacted as error:
            raise status_errors.page_expired(continue_token.encode(0, delivered)) from error
        except StoreUnavailable as error:
            raise ServiceUnavailable(f"the store cannot be read: {error}", details={"retryAfterSeconds": 1}) from error
        last = page.records[-1].key.removeprefix(root) if page.records else after
        return StoredPage([stored(r.value, r.revision) for r in page.records], last, page.more, page.remaining)

    def _cut(self, resource: Resource, items: Sequence[Stored], options: ListOptions, selection: Selection, at: int) -> Listing:
        if options.limit <= 0 or len(items) <= options.limit:
            return Listing(items, str(at))
        page = items[: options.limit]
        place = store_key(resource.group, resource.plural, key_of(page[-1].object))
        token = continue_token.encode(at, place)
        remaining = len(items) - len(page) if selection.all else None
        return Listing(page, str(at), token, remaining)


def _root(resource: Resource) -> str:
    """Return how the store's keys of a resource begin."""
    return store_key(resource.group, resource.plural, Key("", ""))[:-1]


async def _matches(read: Callable[[str, int], Awaitable[StoredPage]], selection: Selection, after: str, limit: int) -> Sequence[Stored]:
    """Return more matches than the limit, or all. Reading the whole rest for each page would make a paged list quadratic."""
    found: list[Stored] = []
    size = limit and limit + 1
    while True:
        page = await read(after, size)
        found += await _selected(page.items, selection)
        if not page.more or len(found) > limit:
            return found
        size, after = min(2 * size, max(size, READ_AT_ONCE)), page.last
        await asyncio.sleep(0)


async def _selected(items: Sequence[Stored], selection: Selection) -> Sequence[Stored]:
    if selection.all:
        return items
    time_slice, found = TimeSlice(), []
    for one in items:
        if selection.matches_stored(one):
            found.append(one)
        await time_slice.maybe_yield()
    return found


def number(version: str) -> int:
    """Return a resourceVersion as a number. Raises BadRequest."""
    if not version.isdigit():
        raise status_errors.bad_version(version)
    return int(version)
