"""What reconcilers read, with dependency tracking, and what they return."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Collection, Hashable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any, NamedTuple, TypeVar

from moorings_core.client.informer import Informer
from moorings_core.client.resources import NODES
from moorings_core.ports.objects import Key, Object, Resource, namespace_of
from moorings_gateway.model import Fragment

from .host_ages import HostAges
from .node_ports import NodePorts
from .shards import Shards

T = TypeVar("T")
SHARD = re.compile(r"(0|[1-9][0-9]{0,5})$")
Count = tuple[Hashable, Hashable]
"""A topic and an item of it, such as a Gateway and one of its listeners"""


class Work(NamedTuple):
    """An item of the work queue: the kind of a reconciler and its key."""

    kind: str
    key: Key

    def __str__(self) -> str:
        return f"{self.kind}/{self.key.namespace}/{self.key.name}"

    @property
    def shard(self) -> int | None:
        """The shard of nodes that it is for: the number at the end of its kind."""
        return int(found[0]) if (found := SHARD.search(self.kind)) else None

    @property
    def reconciler(self) -> str:
        """Its kind, with "#" for the number of a shard."""
        return SHARD.sub("#", self.kind)


class Derived(NamedTuple):
    """A value that several reconcilers share."""

    function: Callable[[View, Key], Any]
    key: Key


@dataclass(slots=True)
class Outcome:
    """What a reconciler wants.

    objects: all that it owns; what it owned before and is not among them is deleted. statuses: the object as it was read, and the fields
    of its status. warnings: the object, reason and message of Events. counts: see `View.counts`. again: seconds.
    host_ages: see `HostAges.record`.
    """

    fragment: Fragment = field(default_factory=lambda: Fragment())
    objects: list[tuple[Resource, Object]] = field(default_factory=list)
    statuses: list[tuple[Resource, Object, Object]] = field(default_factory=list)
    warnings: list[tuple[Object, str, str]] = field(default_factory=list)
    counts: set[Count] = field(default_factory=set)
    again: float | None = None
    host_ages: str = ""


class Cache:
    """The informers, and which reader depends on what."""

    def __init__(self, informers: Mapping[Resource, Informer], parameters: Mapping[str, Any], enqueue: Callable[[Work], None]) -> None:
        self.informers, self.parameters, self._enqueue = informers, parameters, enqueue
        self.node_ports = NodePorts.of(parameters)
        self.host_ages = HostAges()
        self.shards = Shards()
        self.derived: dict[Derived, Any] = {}
        self.counters: dict[Hashable, Counter[Any]] = {}
        self._counts: dict[Work, Collection[Count]] = {}
        self._readers: dict[Hashable, set[Work | Derived]] = {}
        self._reads: dict[Work | Derived, set[Hashable]] = {}

    def view(self, reader: Work | Derived, now: datetime) -> View:
        """Return a new view for a reader, and forget what it has read before."""
        self._forget(reader)
        return View(self, reader, now)

    def note(self, reader: Work | Derived, read: Hashable) -> None:
        """Note that a reader depends on something."""
        self._readers.setdefault(read, set()).add(reader)
        self._reads.setdefault(reader, set()).add(read)

    def invalidate(self, read: Hashable) -> None:
        """Queue all that depends on something."""
        for reader in list(self._readers.get(read, ())):
            if isinstance(reader, Work):
                self._enqueue(reader)
            else:
                self.derived.pop(reader, None)
                self._forget(reader)
                self.invalidate(reader)

    def invalidate_index(self, resource: Resource, index: str, value: str, namespace: str) -> None:
        """Queue the readers of an index's value after a change of an object in a namespace."""
        self.invalidate((resource, index, value))
        for reader in self._readers.get(("shared", resource, index, value), ()):
            if isinstance(reader, Work) and reader.key.namespace != namespace:
                self._enqueue(reader)

    def count(self, work: Work, counts: Collection[Count]) -> set[Hashable]:
        """Replace what a reconciler adds to the counters; return the topics that have changed."""
        before = self._counts.pop(work, ())
        if counts:
            self._counts[work] = counts
        changed = set(before) ^ set(counts)
        for topic, item in changed:
            counter = self.counters.setdefault(topic, Counter())
            counter[item] += 1 if (topic, item) in counts else -1
            if not counter[item]:
                del counter[item]
            if not counter:
                del self.counters[topic]
            self.invalidate(topic)
        return {topic for topic, _ in changed}

    def _forget(self, reader: Work | Derived) -> None:
        for read in self._reads.pop(reader, ()):
            self._readers[read].discard(reader)
            if not self._readers[read]:
                del self._readers[read]

    def release(self, work: Work) -> None:
        """Forget a reconciler whose object is gone, and the derived values that only it has read."""
        reads = self._reads.get(work, ())
        self._forget(work)
        for derived in (each for each in reads if isinstance(each, Derived) and each not in self._readers):
            self.derived.pop(derived, None)
            self._forget(derived)


class View:
    """The cluster as one reconciler sees it."""

    def __init__(self, cache: Cache, reader: Work | Derived, now: datetime) -> None:
        self._cache, self._reader, self.now = cache, reader, now
        self.parameters, self.node_ports = cache.parameters, cache.node_ports
        self.host_ages = cache.host_ages

    def get(self, resource: Resource, key: Key) -> Object | None:
        """Return an object, or None."""
        self._cache.note(self._reader, (resource, key))
        return self._cache.informers[resource].items.get(key)

    def select(self, resource: Resource, index: str, value: str) -> Sequence[Object]:
        """Return the objects with a value in an index (see `informers.INDEXES`), the oldest first."""
        self._cache.note(self._reader, (resource, index, value))
        return sorted(self._cache.informers[resource].by_index(index, value), key=age)

    def shared(self, resource: Resource, index: str, value: str, namespace: str) -> Sequence[Object]:
        """Like `select`, but empty while all the objects are in the given namespace: then they don't depend on each other."""
        self._cache.note(self._reader, ("shared", resource, index, value))
        is_shared = any(namespace_of(obj) != namespace for obj in self._cache.informers[resource].by_index(index, value))
        return self.select(resource, index, value) if is_shared else ()

    def listed(self, resource: Resource, key: Key) -> Collection[str]:
        """Return the names of the nodes in an EndpointSlice or a RoleBinding."""
        found = self.get(resource, key)
        return found["nodes"] if found else ()

    def is_in_place(self, name: str, resource: Resource, key_of_shard: Callable[[int], Key]) -> bool:
        """Whether a node is listed in the object of its own shard, or has no shard."""
        self._cache.note(self._reader, (NODES, Key("", name)))
        shard = self._cache.shards.of.get(name)
        return shard is None or name in self.listed(resource, key_of_shard(shard))

    def shard(self, shard: int, resource: Resource, key_of_shard: Callable[[int], Key]) -> Sequence[Object]:
        """Return the nodes for a shard's object, by name. One that moves to another shard stays until it is listed there."""
        self._cache.note(self._reader, ("shard", shard))
        own = self._cache.shards.nodes.get(shard, set())
        others = set(self.listed(resource, key_of_shard(shard))) - own
        moving = {name for name in others if not self.is_in_place(name, resource, key_of_shard)}
        return [node for name in sorted(own | moving) if (node := self._cache.informers[NODES].get(name))]

    def counts(self, topic: Hashable) -> Counter[Any]:
        """Return how many reconcilers have each item of a topic in their outcome."""
        self._cache.note(self._reader, topic)
        return self._cache.counters.get(topic) or Counter()

    def derived(self, function: Callable[[View, Key], T], key: Key) -> T:
        """Return `function(view, key)`, which is computed again only when something that it has read changes."""
        derived = Derived(function, key)
        self._cache.note(self._reader, derived)
        if derived not in self._cache.derived:
            self._cache.derived[derived] = function(self._cache.view(derived, self.now), key)
        value: T = self._cache.derived[derived]
        return value


def age(obj: Object) -> list[int | str]:
    """Return the order of objects in conflicts: the oldest first, then by namespace and name. Source: the Gateway API's guidelines"""
    metadata = obj["metadata"]
    return [metadata.get("creationTimestamp", ""), f"{metadata.get('namespace', '')}/{metadata['name']}"]
