"""One collection of the watch cache: its objects in the store's order, its recent changes, and the listeners to them."""

from __future__ import annotations

import itertools
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any, Literal

import orjson
from sortedcontainers import SortedDict

from moorings_core.base.limits import LARGE_BYTES
from moorings_core.base.log import get_logger
from moorings_core.base.time_slice import TimeSlice
from moorings_core.kubernetes.api.offload import is_worker, on_loop
from moorings_core.ports.objects import Key, Object, spec_of

log = get_logger(__name__)
Pieces = tuple[bytes | memoryview, ...]
Scope = tuple[Literal["namespace", "name", "node"], str]
"""What all objects have in common whose changes a listener wants"""
HISTORY = 10_000
"""How many changes of a collection a watch can go back to at most; older than the store's history they go earlier (`forget`)"""
# The JSON of replaced objects that the history of a collection may hold, and the changes that it keeps whatever their size
HISTORY_BYTES = 32 << 20
MIN_HISTORY = 100

UNPACKED = 256
"""The newest changes of a collection, which watchers may still be reading"""
_HEAD = b'{"metadata":{'


class Stored:
    """An object as stored; `body` is its JSON: what the store keeps, with the version put in."""

    __slots__ = ("_object", "revision", "value")

    def __init__(self, obj: Object, revision: int, value: bytes) -> None:
        self._object: Object | None = obj
        self.revision, self.value = revision, value

    @property
    def object(self) -> Object:
        """The object; a packed one is decoded each time."""
        obj = self._object
        if obj is None:
            obj = orjson.loads(self.value)
            obj["metadata"]["resourceVersion"] = str(self.revision)
        return obj

    def pack(self) -> None:
        """Keep only the JSON, unless it is too large to be decoded on the event loop."""
        if 0 < len(self.value) <= LARGE_BYTES:
            self._object = None

    @property
    def body(self) -> bytes:
        """The object as JSON."""
        if self.value.startswith(_HEAD):
            return b'%b"resourceVersion":"%d",%b' % (_HEAD, self.revision, self.value[len(_HEAD) :])
        return orjson.dumps(self.object)

    def item(self, tail: bytes) -> Pieces:
        """The object as JSON without its kind, as it stands in a list; tail is what `encode` ends its kind's objects with.

        It comes in pieces: a list of thousands is put together in one go, without a copy of each.
        """
        if self.value.startswith(_HEAD) and self.value.endswith(tail):
            return b'%b"resourceVersion":"%d",' % (_HEAD, self.revision), memoryview(self.value)[len(_HEAD) : -len(tail)], b"}"
        return (orjson.dumps({k: v for k, v in self.object.items() if k not in ("apiVersion", "kind")}),)


@dataclass(slots=True)
class Change:
    """One committed change: old None is a creation, new None a removal (then `last` carries the removal's revision)."""

    key: Key
    revision: int
    old: Stored | None
    new: Stored | None
    last: Object | None = None
    encoded: dict[str, bytes] | None = field(default_factory=dict)
    """Encoded events by output format, filled in by watchers; None once the change is packed"""
    selected_events: dict[tuple[str, str, str], Any] = field(default_factory=dict)
    """The event that the change is for each selection: filled in by watchers as they are notified"""
    _nodes: tuple[Any, ...] | None = None

    @property
    def nodes(self) -> tuple[Any, ...]:
        """spec.nodeName before and after: every agent watches the pods of one node, and most changes are not its own."""
        if self._nodes is None:
            self._nodes = tuple(spec_of(s.object).get("nodeName", "") for s in (self.old, self.new) if s is not None)
        return self._nodes

    @property
    def size(self) -> int:
        """The bytes of JSON that are kept for this change alone."""
        return 0 if self.old is None else len(self.old.value)

    def pack(self) -> None:
        """Drop what can be computed again. The new state is still in use, or is packed with the change that replaces it."""
        self.last = self.encoded = None
        if self.old is not None:
            self.old.pack()


Listener = Callable[[Change], None]


class Collection:
    """The objects of one resource. packed: so are its objects, soon after they were written. by_node: they are indexed by spec.nodeName."""

    def __init__(self, *, packed: bool = False, by_node: bool = False) -> None:
        self.packed = packed
        self.items: Any = SortedDict(position)
        self._on_node: dict[str, set[Key]] | None = {} if by_node else None
        self._scoped: dict[Scope, dict[Listener, None]] = {}
        self.history: deque[Change] = deque()
        self._history_bytes = 0
        self.listeners: dict[Listener, None] = {}
        self.forgotten = 0
        """The revision up to which changes are no longer in `history`"""

    def get(self, key: Key) -> Stored | None:
        """Return an object, or None."""
        return self.items.get(key)  # type: ignore[no-any-return]

    def select(self, namespace: str = "") -> Iterator[Stored]:
        """Return the objects of a namespace, or all, by key."""
        return iter(on_loop(lambda: list(self._select(namespace)))) if is_worker() else self._select(namespace)

    def _select(self, namespace: str) -> Iterator[Stored]:
        keys = self.items.irange_key(*bounds(namespace)) if namespace else self.items
        return map(self.items.__getitem__, keys)

    def few(self, namespace: str, name: str | None, node: str | None) -> Sequence[Stored] | None:
        """Return the objects that can have a name, or be on a node, without a look at the others; None where that takes one."""
        if name is not None and (namespace or not next(iter(self.items), Key("", "")).namespace):
            return [found] if (found := self.get(Key(namespace, name))) else []
        if not node or self._on_node is None:
            return None
        return [self.items[key] for key in sorted(self._on_node.get(node, ()), key=position) if namespace in ("", key.namespace)]

    def is_unused(self) -> bool:
        """Whether it has neither objects, changes nor listeners."""
        return not (self.items or self.history or self.listeners or self._scoped)

    def listen(self, listener: Listener, scope: Scope | None) -> None:
        """Notify a listener of the changes within a scope, or of all: a change for one of 5,000 agents must not cost the others."""
        (self.listeners if scope is None else self._scoped.setdefault(scope, {}))[listener] = None

    def stop_listening(self, listener: Listener, scope: Scope | None) -> None:
        """Take back `listen`."""
        listeners = self.listeners if scope is None else self._scoped[scope]
        del listeners[listener]
        if scope is not None and not listeners:
            del self._scoped[scope]

    def put(self, key: Key, new: Stored | None) -> None:
        """Set or remove an object, without history and notification."""
        if self._on_node is not None and (before := _node_of(self.items.get(key))) != (after := _node_of(new)):
            if before:
                self._on_node[before].discard(key)
                if not self._on_node[before]:
                    del self._on_node[before]
            if after:
                self._on_node.setdefault(after, set()).add(key)
        if new is None:
            self.items.pop(key, None)
        else:
            self.items[key] = new

    def since(self, revision: int) -> Sequence[Change]:
        """Return the changes after a revision, oldest first."""
        return list(itertools.takewhile(lambda change: change.revision > revision, reversed(self.history)))[::-1]

    async def forget(self, revision: int) -> None:
        """Drop the changes up to a revision: each holds an object before and after it, and its events."""
        time_slice = TimeSlice()
        while self.history and self.history[0].revision <= revision:
            self._forget_oldest()
            await time_slice.maybe_yield()

    def _forget_oldest(self) -> None:
        change = self.history.popleft()
        self.forgotten = max(self.forgotten, change.revision)
        self._history_bytes -= change.size
        self._pack(change)

    def _remember(self, change: Change) -> None:
        self.history.append(change)
        self._history_bytes += change.size
        if len(self.history) > UNPACKED:
            self._pack(self.history[-UNPACKED - 1])
        while len(self.history) > HISTORY or (self._history_bytes > HISTORY_BYTES and len(self.history) > MIN_HISTORY):
            self._forget_oldest()

    def _pack(self, change: Change) -> None:
        change.pack()
        if self.packed and change.new is not None:
            change.new.pack()

    def apply(self, change: Change) -> None:
        """Apply a change and notify the listeners; if one raises, the others are still notified."""
        self.put(change.key, change.new)
        self._remember(change)
        for listener in self._listeners_of(change):
            try:
                listener(change)
            except Exception:
                log.exception("cache listener failed", key=change.key, revision=change.revision)
        change.selected_events.clear()

    def _listeners_of(self, change: Change) -> list[Listener]:
        found = list(self.listeners)
        if self._scoped:
            scopes: list[Scope] = [("namespace", change.key.namespace), ("name", change.key.name)]
            if self._on_node is not None:
                scopes += [("node", node) for node in set(change.nodes)]
            for scope in scopes:
                found += self._scoped.get(scope, ())
        return found


def position(key: Key) -> str:
    """Return what objects are sorted by: the end of their keys in the store, so that a list can go on there. "a-b/x" is before "a/x"."""
    return f"{key.namespace}/{key.name}"


def bounds(namespace: str) -> tuple[str, str]:
    """Return the positions between which the objects of a namespace are; "": all."""
    return (f"{namespace}/", f"{namespace}0") if namespace else ("", "\U0010ffff")


def _node_of(stored: Stored | None) -> str:
    return "" if stored is None else str(spec_of(stored.object).get("nodeName") or "")
