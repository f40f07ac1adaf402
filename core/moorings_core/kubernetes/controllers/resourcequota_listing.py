"""Joins a list with the summary of a cache that may be behind it or ahead of it, object by object."""

from collections.abc import Callable

from moorings_core.base.component_helpers.resource_lists import ResourceList, add_resources
from moorings_core.ports.client import ObjectList
from moorings_core.ports.objects import Key, Object, key_of, resource_version_of

from .resourcequota_usage import Usage, less, uid_of


class Listing:
    """A summary as corrected by a list, for one scope. is_gone: whether the cache has seen the removal of a uid."""

    def __init__(self, usage: Usage, scope: Object, listed: ObjectList, is_gone: Callable[[str], bool]) -> None:
        self.usage, self._position, self._revision = usage, usage.scopes.index(scope), int(listed.version)
        self.pending: dict[Key, Object | None] = {}
        """What the list has, or lacks, and the cache has yet to see"""
        self.ahead: ResourceList = {}
        """The charges after the list that the cache had seen already"""
        self._late: ResourceList = {}
        self._compare({key_of(obj): obj for obj in listed.items}, is_gone)
        usage.observers.add(self)

    def used(self) -> ResourceList:
        """Return what the objects use, by the newer of list and cache."""
        found = self.usage.used[self._position]
        for key, obj in self.pending.items():
            found = add_resources(found, less(self.usage.of(obj)[self._position], self.usage.counted(key)[self._position]))
        return found

    def charged(self) -> ResourceList:
        """Return a total that grows by the charges after the list, as the cache sees them."""
        return less(self.usage.charged[self._position], self._late)

    def charge(self, obj: Object, position: int, amounts: ResourceList) -> None:
        """Leave out a charge that was made before the list."""
        if position == self._position and (_version(obj) <= self._revision or uid_of(self.pending.get(key_of(obj))) == uid_of(obj)):
            self._late = add_resources(self._late, amounts)

    def observe(self, key: Key, old: Object | None, new: Object | None) -> None:
        """Note where the cache has reached the list."""
        if key not in self.pending:
            return
        listed = self.pending[key]
        if new is None:
            is_reached = listed is None or uid_of(listed) == uid_of(old)
        else:
            is_reached = _version(new) > self._revision or (listed is not None and _version(new) >= _version(listed))
        if is_reached:
            del self.pending[key]
            self.pending = self.pending or {}  # iterating over a dict takes as long as when it was largest

    def _compare(self, listed: dict[Key, Object], is_gone: Callable[[str], bool]) -> None:
        for key, cached in self.usage.objects.items():
            obj = listed.get(key)
            if _version(cached) > self._revision and uid_of(obj) != uid_of(cached):
                self.ahead = add_resources(self.ahead, self.usage.counted(key)[self._position])
            elif _version(cached) <= self._revision and (obj is None or _version(cached) < _version(obj)):
                self.pending[key] = obj
        self.pending |= {key: obj for key, obj in listed.items() if key not in self.usage.objects and not is_gone(uid_of(obj))}


def _version(obj: Object) -> int:
    return int(resource_version_of(obj))
