"""When each node's heartbeat was last seen, by the local clock, and how many nodes of a zone are down or about to be."""

from collections import Counter, OrderedDict
from dataclasses import dataclass
from datetime import datetime


@dataclass(slots=True)
class _Heartbeat:
    sign: object
    at: datetime
    zone: str
    ready: bool


class Heartbeats:
    """A node is overdue after half of `grace` seconds of silence."""

    def __init__(self, grace: float) -> None:
        self._grace = grace
        self._recent: OrderedDict[str, _Heartbeat] = OrderedDict()
        self._overdue: dict[str, _Heartbeat] = {}
        self._down: Counter[str] = Counter()
        self._heard: datetime | None = None
        self._heard_again: datetime | None = None
        """The last heartbeat of any node, and the first one after a silence of all"""

    def observe(self, name: str, sign: object, now: datetime, *, zone: str, ready: bool) -> float:
        """Return the seconds since a node's sign last changed."""
        known = self._recent.get(name) or self._overdue.get(name)
        if known is None or known.sign != sign:
            self._heard, self._heard_again = now, now if self._all_are_silent(now) else self._heard_again
            self.forget(name)
            known = self._recent[name] = _Heartbeat(sign, now, zone, ready)
        else:
            self._down[known.zone] -= name in self._overdue or not known.ready
            known.zone, known.ready = zone, ready
        self._down[zone] += name in self._overdue or not ready
        return (now - known.at).total_seconds()

    def forget(self, name: str) -> None:
        """Drop what is known of a node."""
        if (known := self._recent.pop(name, None)) is not None:
            self._down[known.zone] -= not known.ready
        elif (known := self._overdue.pop(name, None)) is not None:
            self._down[known.zone] -= 1

    def down(self, zone: str, now: datetime) -> int:
        """Return how many of the observed nodes of a zone are overdue or not ready."""
        while self._recent and (now - next(iter(self._recent.values())).at).total_seconds() > self._grace / 2:
            name, known = self._recent.popitem(last=False)
            self._overdue[name] = known
            self._down[known.zone] += known.ready
        return self._down[zone]

    def is_disrupted(self, now: datetime) -> bool:
        """Whether the silence of a node says nothing about it: all are silent, or were within the last grace period."""
        return self._all_are_silent(now) or (self._heard_again is not None and (now - self._heard_again).total_seconds() < self._grace)

    def _all_are_silent(self, now: datetime) -> bool:
        several = len(self._recent) + len(self._overdue) > 1
        return several and self._heard is not None and (now - self._heard).total_seconds() > self._grace / 2
