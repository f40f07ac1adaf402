"""The endpoints of one port of a Service with several slices, kept as slices change. Pure."""

from collections import Counter, deque
from collections.abc import Collection, Iterable, Sequence
from itertools import islice
from typing import NamedTuple

from moorings_core.ports.objects import Object

Address = tuple[str, int]
STATES = ("ready", "terminating")


class Cursor(NamedTuple):
    """chosen: the endpoints in use, which go on changing. changes: how many there had been."""

    chosen: Collection[Address]
    changes: int


class EndpointCounts:
    """How many slices name each endpoint, by state and family: one that moves between slices is in two for a moment."""

    def __init__(self, port: str, families: Sequence[str], slices: Iterable[Object]) -> None:
        self._port = port
        self._groups = {(state, family): Counter[Address]() for state in STATES for family in families}
        self._latest, self._changes = deque[Address](), 0
        self._none: list[Address] = []
        """No endpoints, in an object of its own: a cursor of other counts must not pass for one of these"""
        for piece in slices:
            for group, address in self._entries(piece):
                self._groups[group][address] += 1

    def replace(self, old: Object | None, new: Object | None) -> None:
        """Take in the change of a trimmed slice."""
        before, now = self._entries(old), self._entries(new)
        for entry in before ^ now:
            self._count(self._groups[entry[0]], entry[1], 1 if entry in now else -1)
        for _ in range(len(self._latest) - len(self.cursor().chosen)):  # beyond that a comparison of all is no more work
            self._latest.popleft()

    def cursor(self) -> Cursor:
        """Return the present state."""
        return Cursor(next(filter(None, self._groups.values()), self._none), self._changes)

    def changed_since(self, cursor: Cursor | None) -> set[Address] | None:
        """Return the endpoints that may have come or gone; None: any."""
        if cursor is None or cursor.chosen is not self.cursor().chosen or self._changes - cursor.changes > len(self._latest):
            return None
        return set(islice(reversed(self._latest), self._changes - cursor.changes))

    def _count(self, counts: Counter[Address], address: Address, step: int) -> None:
        counts[address] += step
        if not counts[address]:
            del counts[address]
        self._latest.append(address)
        self._changes += 1

    def _entries(self, piece: Object | None) -> set[tuple[tuple[str, str], Address]]:
        if piece is None or self._port not in piece["ports"]:
            return set()
        port = piece["ports"][self._port]
        return {(group, (ip, port)) for group in self._groups if group[1] == piece["family"] for ip in piece[group[0]]}
