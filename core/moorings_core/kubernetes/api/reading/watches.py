"""Watches: changes of a collection as events, filtered by namespace and selectors, without gaps or duplicates.

An object that starts to match is ADDED, one that no longer matches is DELETED. A watcher that does not read is closed when its
backlog passes a bound: the client lists again.
"""

import asyncio
import itertools
from collections import deque
from collections.abc import AsyncGenerator, Callable, Iterable
from typing import NamedTuple

from moorings_core.base.time_slice import TimeSlice
from moorings_core.kubernetes.api.cache.collection import Change, Scope, Stored
from moorings_core.kubernetes.api.cache.watch_cache import WatchCache
from moorings_core.kubernetes.api.requests import status_errors
from moorings_core.ports.objects import Object, Resource

from .reads import Reader, Selection, number

MAX_BACKLOG = 20_000
CATCH_UP_TURNS = 50
"""A watcher that is behind takes at least this share of its backlog in a turn of the event loop, which slows the writers down"""
BOOKMARK_SECONDS = 60.0
INITIAL_END = "k8s.io/initial-events-end"


class Event(NamedTuple):
    """A watch event; change is None for events that are not a committed change (initial state, bookmarks)."""

    type: str
    object: Object
    change: Change | None


PushEvent = Callable[[Event], bool]


class WatchOptions(NamedTuple):
    """Options of a watch."""

    namespace: str = ""
    labels: str = ""
    fields: str = ""
    version: str = ""
    bookmarks: bool = False
    initial_events: bool = False


class Watcher:
    """One watch of one collection."""

    def __init__(self, cache: WatchCache, resource: Resource, options: WatchOptions, selection: Selection | None = None) -> None:
        """selection: what the options select, if that is parsed already."""
        self._cache, self._resource, self._options = cache, resource, options
        self._selection = selection or Selection(resource, options.labels, options.fields)
        self._collection = cache.collection(resource.group, resource.plural)
        self._backlog: deque[Change] = deque()
        self._ready = asyncio.Event()
        self._overflown = self._idle = False
        self.push: PushEvent | None = None
        """Sends an event at once and returns whether that worked; used while no earlier event is waiting"""

    async def events(self, reader: Reader) -> AsyncGenerator[Event]:
        """Yield events until closed; ends when the backlog overflows. Raises Expired, BadRequest, ServerTimeout."""
        version = self._options.version
        if version not in ("", "0"):
            await reader.wait_for_version(version)
        self._collection = self._cache.collection(self._resource.group, self._resource.plural)  # an unused one may have been dropped
        self._collection.listen(self._offer, self._scope())
        try:
            time_slice = TimeSlice()
            for event in self._initial(version):
                if event is not None:
                    yield event
                await time_slice.maybe_yield()
            last = self._cache.revision
            while not self._overflown:
                time_slice, taken = TimeSlice(), 0
                while self._backlog:
                    change = self._backlog.popleft()
                    last, taken = change.revision, taken + 1
                    found = self._event(change)
                    if found is not None:
                        yield found
                    if taken > len(self._backlog) // CATCH_UP_TURNS and await time_slice.maybe_yield():
                        taken = 0
                self._ready.clear()
                if not self._backlog and not self._overflown and not await self._changed() and not self._backlog:
                    last = max(last, self._cache.revision)  # clients resume from here, so no change may be waiting
                    yield self.bookmark(last)
        finally:
            self._collection.stop_listening(self._offer, self._scope())

    def bookmark(self, revision: int, *, initial_end: bool = False) -> Event:
        """Return a bookmark at a revision."""
        metadata: Object = {"resourceVersion": str(revision), "creationTimestamp": None}
        if initial_end:
            metadata["annotations"] = {INITIAL_END: "true"}
        body = {"kind": self._resource.kind, "apiVersion": self._resource.api_version, "metadata": metadata}
        return Event("BOOKMARK", body, None)

    def _initial(self, version: str) -> Iterable[Event | None]:
        """Return the events up to now, None for what does not match; each is computed, and so decoded, only when it is taken."""
        options = self._options
        if options.initial_events or version in ("", "0"):
            few = self._collection.few(options.namespace, self._selection.name, self._selection.node)
            items = list(self._collection.select(options.namespace)) if few is None else few
            end = [self.bookmark(self._cache.revision, initial_end=True)] if options.initial_events and options.bookmarks else []
            return itertools.chain((Event("ADDED", s.object, None) if self._matches(s) else None for s in items), end)
        since = number(version)
        if since < self._collection.forgotten:
            raise status_errors.expired(since, self._collection.forgotten)
        return map(self._event, self._collection.since(since))

    def _scope(self) -> Scope | None:
        if self._selection.node and (self._resource.group, self._resource.plural) == ("", "pods"):
            return "node", self._selection.node
        if self._selection.name is not None:
            return "name", self._selection.name
        return ("namespace", self._options.namespace) if self._options.namespace else None

    def _offer(self, change: Change) -> None:
        if not self._concerns(change) or (self._idle and self.push is not None and self._pushed(change, self.push)):
            return
        self._idle = False
        if len(self._backlog) >= MAX_BACKLOG:
            self._overflown = True
        else:
            self._backlog.append(change)
        self._ready.set()

    def _pushed(self, change: Change, push: PushEvent) -> bool:
        """Send a change at once if it matches. The event is computed once for all watchers with the same selection."""
        alike = self._options[:3]
        try:
            if alike not in change.selected_events:
                change.selected_events[alike] = self._event(change)
            found: Event | None = change.selected_events[alike]
            return found is None or push(found)
        except Exception:  # other watchers must get the change: the stream will raise it again, and end this watch only
            return False

    def _concerns(self, change: Change) -> bool:
        """Whether a change can match, by a cheap check: a change for one of a thousand watchers must not wake the others."""
        if self._options.namespace and change.key.namespace != self._options.namespace:
            return False
        chosen = self._selection
        if chosen.name is not None and change.key.name != chosen.name:
            return False
        return chosen.node is None or chosen.node in change.nodes

    async def _changed(self) -> bool:
        """Wait for a change; return False when it is time for a bookmark."""
        self._idle = True
        try:
            async with asyncio.timeout(BOOKMARK_SECONDS if self._options.bookmarks else None):  # wait_for would make a task for each event
                await self._ready.wait()
        except TimeoutError:
            return False
        finally:
            self._idle = False
        return True

    def _event(self, change: Change) -> Event | None:
        """Return the event that a change is to this watcher, None if it does not match."""
        if not self._concerns(change):
            return None
        was, now = self._matches(change.old), self._matches(change.new)
        if now and change.new is not None:
            return Event("MODIFIED" if was else "ADDED", change.new.object, change)
        if not was or change.old is None:
            return None
        if change.last is not None:
            return Event("DELETED", change.last, change)
        old = change.old.object
        return Event("DELETED", {**old, "metadata": {**old["metadata"], "resourceVersion": str(change.revision)}}, change)

    def _matches(self, stored: Stored | None) -> bool:
        return stored is not None and self._selection.matches_stored(stored)
