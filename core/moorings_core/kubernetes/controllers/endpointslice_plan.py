"""Which endpoints and hints the slices of a Service get. Only slices that may have to change are opened.

Consumers pay for each changed slice, so an endpoint stays in the slice it is in, new ones go to slices that change anyway, and a
full rewrite never happens. Source of behaviour: upstream staging/src/k8s.io/endpointslice.
"""

import heapq
from collections import Counter
from collections.abc import Hashable
from dataclasses import dataclass, field

from moorings_core.ports.objects import Object

from . import topology_hints
from .endpointslice_ledger import Group, SliceLedger, group_of
from .topology_hints import HintsNotPossible, Piece, ZoneCpus

SORTED_AT_ONCE = 2000
MAX_ENDPOINTS = 100


@dataclass
class Slice:
    """A slice as stored, if it exists, and its desired endpoints."""

    group: Group
    stored: Object | None
    endpoints: list[Object] = field(default_factory=list)

    @property
    def changed(self) -> bool:
        """Whether its endpoints have to be written."""
        return self.stored is None or (self.stored.get("endpoints") or []) != self.endpoints

    @property
    def moved(self) -> bool:
        """Whether it differs in more than hints, as long as its endpoints have none."""
        return self.stored is None or topology_hints.without_hints(self.stored.get("endpoints") or []) != self.endpoints

    @property
    def room(self) -> int:
        """How many more endpoints it takes."""
        return MAX_ENDPOINTS - len(self.endpoints)


class SlicePlan:
    """The opened slices and the new ones, which together with all others hold exactly the wanted endpoints."""

    def __init__(self, ledger: SliceLedger) -> None:
        self._ledger = ledger
        self._opened: dict[str, Slice] = {}
        self._new: list[Slice] = []
        for name in ledger.suspects:
            self._open(name)
        for group, uids in ledger.unplaced.items():
            self._place(group, _by_name([ledger.wanted[group][uid] for uid in uids]))
        self.placeholders = [self._placeholder(name) for name in ledger.families if all(name != group[0] for group in ledger.wanted)]
        """A family without endpoints keeps one empty slice"""

    def slices(self) -> list[Slice]:
        """Return the opened slices by name, then the new ones."""
        return [*(self._opened[name] for name in sorted(self._opened)), *self._new]

    def _open(self, name: str) -> Slice:
        if name not in self._opened:
            stored = self._ledger.stored[name]
            self._opened[name] = Slice(group_of(stored), stored, self._ledger.held(group_of(stored), stored))
        return self._opened[name]

    def _open_all(self, tag: Hashable) -> None:
        for _, name in self._ledger.slices.members(tag):
            self._open(name)

    def _placeholder(self, family: str) -> Slice:
        found = next((each for each in self.slices() if each.group == (family, ())), None)
        if found is None:
            self._new.append(found := Slice((family, ()), None))
        return found

    def _place(self, group: Group, rest: list[Object]) -> None:
        present = [each for each in self.slices() if each.group == group]
        for each in present:
            if rest and each.room > 0 and each.moved:
                each.endpoints, rest = each.endpoints + rest[: each.room], rest[each.room :]
        if not rest:
            return
        closed = (name for _, name in self._ledger.slices.members(group, (len(rest) - MAX_ENDPOINTS, "")) if name not in self._opened)
        if name := next(closed, None):
            self._open(name)
        if fitting := [each for each in self.slices() if each.group == group and each.room >= len(rest)]:
            min(fitting, key=lambda each: each.room).endpoints += rest
        else:
            self._new += [Slice(group, None, rest[start : start + MAX_ENDPOINTS]) for start in range(0, len(rest), MAX_ENDPOINTS)]

    def hint_by_cpus(self, family: str, cpus: ZoneCpus) -> str:
        """Set hints by zones' CPUs; return why that is not possible, or "": then no endpoint keeps one."""
        try:
            self._hint(family, cpus)
        except HintsNotPossible as reason:
            self._open_all((family, "hinted"))
            return str(reason)
        return ""

    def _hint(self, family: str, cpus: ZoneCpus) -> None:
        ready = self._ledger.ready
        wanted = topology_hints.allocations(topology_hints.shares(cpus), ready[family, True] + ready[family, False])
        if ready[family, False]:
            raise HintsNotPossible(topology_hints.NO_ZONE)
        self._open_all((family, "lacks hints"))
        if any(zone not in wanted or count > wanted[zone].maximum for zone, count in self._closed_hints(family).items()):
            self._open_all((family, "hinted"))
        slices = [each for each in self.slices() if each.group[0] == family]
        pieces = [Piece(s.endpoints, None if s.moved or s.stored is None else s.stored.get("endpoints") or []) for s in slices]
        topology_hints.distribute(pieces, wanted, self._closed_hints(family))
        for each, piece in zip(slices, pieces, strict=True):
            each.endpoints = piece.endpoints

    def _closed_hints(self, family: str) -> Counter[str]:
        opened = (each.stored or {} for each in self._opened.values() if each.group[0] == family)
        return self._ledger.hints[family] - topology_hints.hinted_zones(e for stored in opened for e in stored.get("endpoints") or ())


def _by_name(endpoints: list[Object]) -> list[Object]:
    """Sort in parts: during one sort no other thread runs."""
    parts = [sorted(endpoints[start : start + SORTED_AT_ONCE], key=_name) for start in range(0, len(endpoints), SORTED_AT_ONCE)]
    return parts[0] if len(parts) == 1 else list(heapq.merge(*parts, key=_name))


def _name(endpoint: Object) -> str:
    return str(endpoint["targetRef"]["name"])
