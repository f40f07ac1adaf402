"""Listers: what the scheduler needs of a cache of objects. An Informer is one; a StaticLister is filled by its caller."""

from collections.abc import Callable, Mapping, Sequence
from typing import Protocol

from moorings_core.client.informer import Handler, IndexFunction
from moorings_core.ports.objects import Key, Object, Resource, key_of


class Lister(Protocol):
    """The objects of one resource; the methods are those of `Informer`."""

    @property
    def items(self) -> Mapping[Key, Object]:
        """Every object by key."""

    def get(self, name: str, namespace: str = "") -> Object | None:
        """Return one object, or None."""

    def on_change(self, handler: Handler) -> None:
        """Call handler(old, new) at every change, and at once for what is there."""

    def add_index(self, name: str, function: IndexFunction) -> None:
        """Index objects under every value that function returns for them."""

    def by_index(self, name: str, value: str) -> Sequence[Object]:
        """Return the objects that an index holds under a value."""


ListerOf = Callable[[Resource], Lister]
"""Returns the same lister for the same resource"""


class StaticLister:
    """A lister without a client. Errors of handlers reach the caller of `put` and `remove`."""

    def __init__(self) -> None:
        self.items: dict[Key, Object] = {}
        self._handlers: list[Handler] = []
        self._indexes: dict[str, tuple[IndexFunction, dict[str, dict[Key, Object]]]] = {}

    def get(self, name: str, namespace: str = "") -> Object | None:
        """Return one object, or None."""
        return self.items.get(Key(namespace, name))

    def on_change(self, handler: Handler) -> None:
        """Call handler(old, new) at every change, and at once for what is there."""
        self._handlers.append(handler)
        for each in list(self.items.values()):
            handler(None, each)

    def add_index(self, name: str, function: IndexFunction) -> None:
        """Index objects under every value that function returns for them."""
        self._indexes[name] = function, {}
        for key, each in self.items.items():
            self._index(name, key, None, each)

    def by_index(self, name: str, value: str) -> Sequence[Object]:
        """Return the objects that an index holds under a value."""
        return list(self._indexes[name][1].get(value, {}).values())

    def put(self, new: Object) -> None:
        """Add or replace an object."""
        key = key_of(new)
        old, self.items[key] = self.items.get(key), new
        self._changed(key, old, new)

    def remove(self, key: Key) -> None:
        """Remove an object, if it is there."""
        if key in self.items:
            self._changed(key, self.items.pop(key), None)

    def _changed(self, key: Key, old: Object | None, new: Object | None) -> None:
        for name in self._indexes:
            self._index(name, key, old, new)
        for handler in self._handlers:
            handler(old, new)

    def _index(self, name: str, key: Key, old: Object | None, new: Object | None) -> None:
        function, index = self._indexes[name]
        for value in function(old) if old is not None else ():
            index[value].pop(key, None)
        if new is not None:
            for value in function(new):
                index.setdefault(value, {})[key] = new
