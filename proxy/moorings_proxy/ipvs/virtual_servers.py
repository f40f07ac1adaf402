"""IP virtual servers: the steps from the actual to the desired state. A real server that is no longer wanted gets no new
connections and goes when it has none left; one that does not serve any more goes at once if its flows are UDP's or SCTP's, which are
to go elsewhere.

The kernel tells a real server's connections only in a dump of all of its virtual server's. So at a large Service's change nothing is
read: what would have to wait is drained, and deleted by the next comparison of everything. Source: linux/ip_vs.h, IPVS_CMD_GET_DEST.
"""

import socket
from collections.abc import Callable, Iterator, Mapping
from collections.abc import Set as AbstractSet
from typing import Literal, NamedTuple

from moorings_core.kernel.ipvs import Ipvs, Real, State, Virtual
from moorings_proxy.nftables.ruleset import Ruleset
from moorings_proxy.nftables.service_elements import VirtualServer

from .ruleset import protocol_of

Kind = Literal["add virtual", "add real", "drain", "delete real", "delete virtual"]
Desired = Mapping[Virtual, AbstractSet[Real]]
Actual = dict[Virtual, dict[Real, State]]


class Step(NamedTuple):
    """One thing to do."""

    kind: Kind
    virtual: Virtual
    real: Real = Real("", 0)


def _coming(desired: Desired, actual: Actual) -> Iterator[Step]:
    for virtual, reals in desired.items():
        if virtual not in actual:
            yield Step("add virtual", virtual)
        known = actual.get(virtual, {})
        for real in sorted(reals):
            if real not in known or not known[real].weight:
                yield Step("add real", virtual, real)


def _going(desired: Desired, actual: Actual, serving: Desired, *, patient: bool = False) -> Iterator[Step]:
    for virtual, known in actual.items():
        reals, lasting = desired.get(virtual, frozenset[Real]()), patient or protocol_of(virtual.mark) == "TCP"
        still = serving.get(virtual, frozenset[Real]())
        left = 0
        for real, state in known.items():
            if real in reals:
                left += 1
            elif not (lasting or real in still) or not state.connections:
                yield Step("delete real", virtual, real)
            else:
                left += 1
                if state.weight:
                    yield Step("drain", virtual, real)
        if not left and virtual not in desired:
            yield Step("delete virtual", virtual)


class VirtualServers:
    """The virtual servers of one family in the kernel. Blocking."""

    def __init__(self, ipvs: Ipvs, layout: Ruleset, mine: Callable[[int], bool]) -> None:
        """mine says which marks are this backend's."""
        self._ipvs, self._layout, self._mine = ipvs, layout, mine
        self._family = socket.AF_INET if layout.length == 4 else socket.AF_INET6
        self._desired: dict[Virtual, set[Real]] = {}
        self._serving: dict[Virtual, set[Real]] = {}
        self._touched: set[Virtual] = set()
        self._coming: set[Virtual] = set()
        self._added: list[tuple[Virtual, Real]] = []
        self._removed: list[tuple[Virtual, Real]] = []
        """Real servers of large Services that are written without a look at the kernel"""
        self.changed = 0
        """How much was missing, or not to be there, since `begin`; what only waits for its last connection does not count."""
        self.draining: set[Virtual] = set()
        """Those that have real servers which wait for their last connection."""

    def begin(self) -> None:
        """Clear the desired state: all of it is set again, and compared with the kernel as a whole."""
        self._touched = self._all() | self._touched | self.draining | self._desired.keys()
        self._desired, self._serving, self._coming, self._added, self._removed, self.changed = {}, {}, set(), [], [], 0

    def want(self, old: Mapping[int, VirtualServer], new: Mapping[int, VirtualServer]) -> None:
        """Note how the servers of one Service change."""
        for mark in old.keys() - new.keys():
            for known in (self._desired, self._serving):
                known.pop(Virtual(self._family, mark), None)
            self._touched.add(Virtual(self._family, mark))
        for mark, server in new.items():
            if server != old.get(mark):
                self._change(Virtual(self._family, mark), old.get(mark, VirtualServer(server.protocol, frozenset())), server)

    def _change(self, virtual: Virtual, old: VirtualServer, new: VirtualServer) -> None:
        unread = new.partial and virtual in self._desired
        gone, come = self._move(self._desired.setdefault(virtual, set()), old.endpoints, new.endpoints)
        ended, _ = self._move(self._serving.setdefault(virtual, set()), old.serving, new.serving)
        if unread:
            self._added += [(virtual, real) for real in sorted(come)]
            self._removed += [(virtual, real) for real in sorted(gone | ended)]
        else:
            self._touched.add(virtual)
            self._coming.add(virtual)

    def _move(self, reals: set[Real], old: frozenset[bytes], new: frozenset[bytes]) -> tuple[set[Real], set[Real]]:
        """Update a set; return what went and what came."""
        gone, come = set(map(self._real, old - new)), set(map(self._real, new - old))
        reals -= gone
        reals.update(map(self._real, new))  # a virtual server that began with a partial version has not seen all that serve
        return gone, come

    def come(self) -> None:
        """Make what is to be there of what changed: before anything leads to it."""
        some, added, self._coming, self._added = self._coming, self._added, set(), []
        steps = [*_coming(self._some(some), self._read(some)), *(Step("add real", *each) for each in added)]
        self._do(steps)
        self.changed += len(steps)

    def go(self) -> set[int]:
        """Take away what is not to be there any more of what changed: after nothing leads to it. Return the marks that became free."""
        some, removed, self._touched, self._removed = self._touched, self._removed, set(), []
        self._do([self._retire(*each) for each in removed])
        self._leave(some, self._read(some))
        return {virtual.mark for virtual in some if virtual not in self._desired and virtual not in self.draining}

    def _retire(self, virtual: Virtual, real: Real) -> Step:
        if protocol_of(virtual.mark) != "TCP" and real not in self._serving[virtual]:
            return Step("delete real", virtual, real)
        self.draining.add(virtual)
        return Step("drain", virtual, real)

    def leave(self) -> bool:
        """Take no new flows any more, of no protocol; return whether nothing is left.

        UDP flows are waited for as well: an answer that is under way would not find its way back without them.
        """
        self._desired = {}
        everything = self._all()
        self._leave(everything, self._read(everything), patient=True)
        return not self.draining

    def _leave(self, some: set[Virtual], actual: Actual, *, patient: bool = False) -> None:
        steps = list(_going(self._some(some), actual, self._serving, patient=patient))
        self._do(steps)
        waited = self.draining & some
        self.draining -= some
        for virtual, reals in self._read(some).items():
            wanted = self._desired.get(virtual, set())
            if reals.keys() - wanted or virtual not in self._desired:
                self.draining.add(virtual)
        self.changed += len([step for step in steps if step.virtual not in self.draining and step.virtual not in waited])

    def _all(self) -> set[Virtual]:
        """Return every virtual server of this backend in the kernel."""
        return {v for v in self._ipvs.virtuals() if v.family == self._family and self._mine(v.mark)}

    def _some(self, some: set[Virtual]) -> Desired:
        return {virtual: self._desired[virtual] for virtual in some if virtual in self._desired}

    def _read(self, some: set[Virtual]) -> Actual:
        found: Actual = {}
        for virtual in some:
            reals = self._ipvs.reals(virtual)
            if reals is not None:
                found[virtual] = reals
        return found

    def _real(self, data: bytes) -> Real:
        length = self._layout.length
        return Real(socket.inet_ntop(self._family, data[:length]), int.from_bytes(data[length : length + 2], "big"))

    def _do(self, steps: list[Step]) -> None:
        for kind, virtual, real in steps:
            match kind:
                case "add virtual":
                    self._ipvs.add_virtual(virtual)
                case "add real":
                    self._ipvs.add_real(virtual, real)
                case "drain":
                    self._ipvs.drain(virtual, real)
                case "delete real":
                    self._ipvs.delete_real(virtual, real)
                case "delete virtual":
                    self._ipvs.delete_virtual(virtual)
