"""A tally: members sorted under tags, and the times at which a member has to be looked at again."""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Iterator
from datetime import datetime
from typing import Any, Generic, TypeVar

from sortedcontainers import SortedList

M = TypeVar("M", bound=Hashable)


class Tally(Generic[M]):
    """Members can be ordered; a change costs the logarithm of their number."""

    def __init__(self) -> None:
        self._tags: dict[M, tuple[Hashable, ...]] = {}
        self._members: dict[Hashable, Any] = {}
        self._due: dict[M, float] = {}
        self._timers: Any = SortedList()

    def put(self, member: M, tags: Iterable[Hashable]) -> None:
        """Replace the tags of a member, and stop its timer; without tags it is forgotten."""
        before, after = self._tags.pop(member, ()), tuple(tags)
        if after:
            self._tags[member] = after
        for tag in (tag for tag in before if tag not in after):
            self._members[tag].remove(member)
            if not self._members[tag]:
                del self._members[tag]
        for tag in (tag for tag in after if tag not in before):
            (self._members.get(tag) or self._members.setdefault(tag, SortedList())).add(member)
        if member in self._due:
            self._timers.remove((self._due.pop(member), member))

    def count(self, tag: Hashable) -> int:
        """Return how many members have a tag."""
        return len(self._members.get(tag, ()))

    def members(self, tag: Hashable, least: M | None = None, *, reverse: bool = False) -> Iterator[M]:
        """Iterate over the members with a tag, from `least` on, in order; the tally must not change meanwhile."""
        return iter(self._members[tag].irange(least, reverse=reverse) if tag in self._members else ())

    def remind(self, member: M, now: datetime, seconds: float | None) -> None:
        """Start the timer of a member that was just put; None: there is nothing to wait for."""
        if seconds is not None:
            self._due[member] = now.timestamp() + seconds
            self._timers.add((self._due[member], member))

    def due(self, now: datetime) -> list[M]:
        """Return the members whose time has come."""
        found = []
        for when, member in self._timers:
            if when > now.timestamp():
                break
            found.append(member)
        return found

    def until_due(self, now: datetime) -> float | None:
        """Return the seconds until the next timer ends, None without one."""
        return self._timers[0][0] - now.timestamp() if self._timers else None
