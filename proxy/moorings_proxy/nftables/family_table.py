"""The nftables table of one IP family: brings the kernel from its actual to the desired state in transactions. Blocking."""

import errno
import gc
from collections.abc import Collection, Iterable, Iterator, Mapping
from contextlib import contextmanager
from itertools import islice

from moorings_core.base.log import get_logger
from moorings_core.kernel.nftables import Batch, BatchError, Commands, Connection, NftablesError
from moorings_core.kernel.nftables.element_diff import Changes, Element, consume_difference, difference
from moorings_core.ports.objects import Key
from moorings_core.ports.proxy import ProxyError, ProxySettings, ServiceEntry
from moorings_proxy.packed_table import PackedTable

from .chains import COMPLETE, RAW_CHAINS
from .element_ownership import ElementOwnership
from .flush_guard import FlushGuard
from .inherited_sessions import inherited_sessions
from .optional_chains import OptionalChains
from .ruleset import Ruleset, affinity_chain, record_affinity_chain
from .service_elements import MapElements, Rendered, VirtualServer
from .slot_changes import SlotRenderer, differ_in_slots

log = get_logger(__name__)
CHUNK = 16_000
"""Elements in one transaction at most, unless they belong together: the kernel's commit lock is held for about 2 us each."""
PIECE = 400
"""Services whose elements are made together when all are: the kernel takes them while the next are made, and they are few in memory."""
TRIES = 5
ONE_BY_ONE = 32
"""Up to so many chains are read back singly; beyond, one dump of all rules is cheaper."""


@contextmanager
def _without_collector() -> Iterator[None]:
    """Hold off cyclic collection: it would walk the same 100,000 live objects again and again while they are made."""
    was = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if was:
            gc.enable()


class FamilyTable:
    """The state of one family; calls come one at a time."""

    def __init__(self, layout: Ruleset, settings: ProxySettings, connection: Connection, commands: Commands) -> None:
        self.layout, self._settings, self._connection, self._commands = layout, settings, connection, commands
        self._entries = PackedTable()
        """The services that have anything in this family."""
        self._shadow = ElementOwnership(lambda name: self._render(name, self._entries[name]).items)
        self._optional = OptionalChains(layout, connection, commands)
        self._guard = FlushGuard(layout, commands)
        self._nodes: dict[bytes, bytes] = {}
        self._made: set[str] = set()
        self._missing: set[str] = set()
        """Chains that elements lead to, and that are not made yet"""
        self._affinity: dict[str, tuple[int, set[bytes]]] = {}
        self._made_affinity: dict[str, int] = {}
        self._begun: set[str] = set()
        self._ended: set[str] = set()
        """Ports whose affinity may have begun or changed, and ended, since the kernel was last written"""
        self._forgetful: set[str] = set()
        """Ports with affinity whose clients may remember endpoints that are gone: until a look has shown that none does."""
        self._inherited: dict[str, dict[bytes, bytes]] = {}
        """During a sync, the sessions of the proxy that this one replaces"""
        self._rules: dict[str, tuple[bytes, ...]] = {}
        self._unread: set[str] = set()
        """Chains that were written since their rules were read"""

    def configure(self, settings: ProxySettings) -> None:
        """Take in other settings; before the first sync there is nothing to be done for it."""
        self._settings = settings
        if self._rules:
            self._repair()

    def sync(self, table: Mapping[Key, ServiceEntry]) -> None:
        """Serve exactly this table, whatever the kernel holds."""
        with _without_collector():
            self._entries = PackedTable(table).having("." if self.layout.length == 4 else ":")
            self._inherited = inherited_sessions(self._connection, self.layout)
            try:
                self._repair()
            finally:
                self._inherited = {}

    def change(self, delta: Mapping[Key, ServiceEntry | None]) -> None:
        """Take in changes; small ones are one transaction."""
        for name, entry in delta.items():
            self._forgetful |= self._replace(name, entry)
        self._apply(self._shadow.take())
        self._prune()

    def set_nodes(self, addresses: Iterable[str]) -> None:
        """Take in the addresses of all Nodes; before the first sync they are only kept."""
        before = self._nodes
        self._nodes = {self.layout.address(address): b"" for address in addresses if self.layout.mine(address)}
        if self._rules and before != self._nodes:
            self._apply(difference({"nodes": self._nodes}, {"nodes": before}))

    def _apply(self, changes: Changes) -> None:
        try:
            self._commit(changes)
        except (BatchError, NftablesError, OSError) as error:
            log.warning(
                "updating Service rules failed, resyncing with the kernel",
                table=self.layout.table,
                family=self.layout.family,
                error=str(error),
            )
            self._repair()

    def verify(self) -> int:
        """Repair what differs from the table; return how many differences there were."""
        return self._repair(only_if_different=True)

    def remove(self) -> None:
        """Delete the whole table."""
        self._guard.remove()
        batch = Batch()
        batch.delete_table(self.layout.family, self.layout.table)
        if self.layout.table in self._connection.tables(self.layout.family):
            self._connection.commit(batch)

    def _replace(self, name: Key, entry: ServiceEntry | None) -> set[str]:
        """Note what a service is now; return the affinity identities that lost an endpoint."""
        old, new = self._render_change(name, self._entries.get(name), entry)
        self._shadow.replace(name, old.items, new.items)
        dropped = self._note(old, new)
        if entry and new.items:
            self._entries[name] = entry
        else:
            self._entries.pop(name, None)
        return dropped

    def _note(self, old: Rendered, new: Rendered) -> set[str]:
        """Note what a service needs besides elements; return the affinity identities that lost an endpoint."""
        self._changed(old.servers, new.servers)
        self._optional.note(old.optional_chains, new.optional_chains)
        self._guard.exposed += new.is_exposed - old.is_exposed
        self._missing |= new.chains - self._made
        for identity in old.affinity.keys() - new.affinity.keys():
            self._affinity.pop(identity, None)
            self._ended.add(identity)
        dropped = set()
        for identity, (seconds, come) in new.affinity.items():
            endpoints = self._affinity[identity][1] if identity in self._affinity else set()
            if identity in old.affinity and (gone := old.affinity[identity][1] - come):
                endpoints -= gone
                dropped.add(identity)
            endpoints |= come
            self._affinity[identity] = seconds, endpoints
            self._begun.add(identity)
        return dropped

    def _render_change(self, name: Key, old: ServiceEntry | None, new: ServiceEntry | None) -> tuple[Rendered, Rendered]:
        """Return a service before and after a change; slots that are the same in both may be left out."""
        if old and new and differ_in_slots(old, new):
            return self._render(name, old, new), self._render(name, new, old)
        return self._render(name, old) if old else Rendered(), self._render(name, new) if new else Rendered()

    def _desired(self) -> Iterator[dict[str, dict[bytes, bytes]]]:
        """Render everything again; yield the elements by map, for some Services at a time."""
        self._shadow.clear()
        self._affinity, self._ended = {}, set(self._made_affinity)
        self._optional.forget_services()
        self._guard.exposed = 0
        names = iter(sorted(self._entries))
        while piece := list(islice(names, PIECE)):
            yield self._shadow.load(self._render_all(piece))
        yield {"nodes": self._nodes}

    def _render_all(self, names: Iterable[Key]) -> Iterator[tuple[Key, MapElements]]:
        for name in names:
            rendered = self._render(name, self._entries[name])
            if not rendered.items:
                del self._entries[name]
                continue
            self._note(Rendered(), rendered)
            yield name, rendered.items

    def _changed(self, old: Mapping[int, VirtualServer], new: Mapping[int, VirtualServer]) -> None:
        """Servers of a service have become others: for what is not in tables."""

    def _render(self, name: Key, entry: ServiceEntry, other: ServiceEntry | None = None) -> Rendered:
        return SlotRenderer(self.layout, name, entry, other).run()

    def _commit(self, changes: Changes) -> None:
        for batch in self._batches(changes, self._ground()):
            self._connection.commit(batch)
        self._settle()

    def _ground(self) -> Batch:
        """Return a transaction with what elements are going to lead to, as far as it is not there yet."""
        self._unread |= self._optional.add_needed()
        batch = Batch()
        for name in sorted(self._missing):
            self.layout.fill_chain(batch, name, self.layout.rules(name))
        for identity in sorted(self._begun):
            if identity in self._affinity and self._made_affinity.get(identity) != (seconds := self._affinity[identity][0]):
                self.layout.add_affinity(batch, identity, seconds)
                self._made_affinity[identity] = seconds
                self._unread |= {affinity_chain(identity), record_affinity_chain(identity)}
        self._made |= self._missing
        self._unread |= self._missing
        self._missing, self._begun = set(), set()
        return batch

    def _settle(self) -> None:
        """Remove what no element leads to any more, and know the rules again."""
        self._collect_affinity()
        self._unread |= self._optional.delete_unneeded()
        if self._guard.update(self._settings.pod_cidrs):
            self._unread.add(COMPLETE)
        if not self._rules or len(self._unread) > ONE_BY_ONE:
            self._rules, self._unread = self._connection.rules(self.layout.family, self.layout.table), set()
        for chain in self._unread:
            self._rules.pop(chain, None)
            self._rules |= self._connection.rules(self.layout.family, self.layout.table, chain)
        self._unread = set()

    def _batches(self, changes: Changes, batch: Batch) -> Iterator[Batch]:
        """Yield transactions: slots before the verdicts that lead to them, and the other way round for what goes.

        What goes has a transaction of its own: a packet may have looked its verdict up before one is committed, and its slot after.
        """
        replaced = {name: set(keys) & changes.add.get(name, {}).keys() for name, keys in changes.delete.items()}
        for name, spec in self.layout.sets.items():
            if spec.interval:  # a range may not overlap one that is still there: first those that go, in the same transaction
                batch.delete_elements(spec, changes.delete.get(name, ()))
                batch.add_elements(spec, changes.add.get(name, {}).items())
                continue
            items = iter(changes.add.get(name, {}).items())
            while piece := list(islice(items, max(CHUNK - batch.elements, 1))):
                if other := replaced.get(name):
                    batch.delete_elements(spec, [key for key, _ in piece if key in other])
                batch.add_elements(spec, piece)
                if batch.elements >= CHUNK:
                    yield batch
                    batch = Batch()
        if batch.elements and any(set(keys) - replaced[name] for name, keys in changes.delete.items()):
            yield batch
            batch = Batch()
        for name, spec in reversed(self.layout.sets.items()):
            if spec.interval:
                continue
            gone = (key for key in changes.delete.get(name, ()) if key not in replaced.get(name, ()))
            while keys := list(islice(gone, max(CHUNK - batch.elements, 1))):
                batch.delete_elements(spec, keys)
                if batch.elements >= CHUNK:
                    yield batch
                    batch = Batch()
        yield batch

    def _collect_affinity(self) -> None:
        """Delete the chains and maps of ports whose affinity ended: after the transaction, as older kernels count late."""
        ended, self._ended = self._ended, set()
        for identity in (each for each in ended if each in self._made_affinity and each not in self._affinity):
            batch = Batch()
            self.layout.delete_affinity(batch, identity)
            self._unread |= {affinity_chain(identity), record_affinity_chain(identity)}
            try:
                self._connection.commit(batch)
            except BatchError as error:
                if error.has(errno.EBUSY):
                    self._ended.add(identity)
                    continue
            del self._made_affinity[identity]

    def _prune(self) -> None:
        """Make clients forget endpoints that no longer serve. What raises here is done again by the next change or repair."""
        self._forgetful = {identity for identity in self._forgetful if identity in self._affinity}
        for identity in sorted(self._forgetful):
            for _ in range(TRIES):
                if not self._forget(identity):
                    self._forgetful.discard(identity)
                    break

    def _forget(self, identity: str) -> int:
        """Delete the stale memories of one port; return how many there were. A packet under way may bring one back: look again."""
        spec, endpoints = self.layout.affinity(identity), self._affinity[identity][1]
        stale = [key for key, data in self._connection.dump(spec).items() if data not in endpoints]
        for key in stale:
            batch = Batch()
            batch.delete_elements(spec, [key])
            try:
                self._connection.commit(batch)
            except BatchError as error:
                if not error.has(errno.ENOENT):  # it may just have expired
                    raise
        return len(stale)

    def _repair(self, *, only_if_different: bool = False) -> int:
        """Compare everything, repair it, return the number of differences. Raises ProxyError."""
        last: Exception | None = None
        refused: set[Element] = set()
        for _ in range(TRIES):
            try:
                return self._compare(refused, only_if_different=only_if_different)
            except BatchError as error:
                # What the kernel refuses after a comparison is wrong in itself: the others must not wait for it.
                log.error("repairing Service rules failed", family=self.layout.family, error=str(error))
                last = error
                refused |= {(wrong.operation.rsplit(" ", 1)[1], wrong.key) for wrong in error.errors if wrong.key}
            except NftablesError as error:  # another program may have deleted the table meanwhile
                last = error
            except OSError as error:
                if error.errno not in (errno.ENOENT, errno.EINTR):
                    raise
                last = error
            self._rules = {}
        raise ProxyError(f"family {self.layout.family}: {last}") from last

    def _compare(self, refused: Collection[Element], *, only_if_different: bool) -> int:
        laid = not (only_if_different and self._rules == self._connection.rules(self.layout.family, self.layout.table))
        if laid:
            self._lay()
        count = self._connection.commit_each(self._repairs(self._dump(), refused))
        self._settle()
        self._forgetful |= set(self._affinity)
        self._prune()
        return laid + count

    def _repairs(self, actual: dict[str, dict[bytes, bytes]], refused: Collection[Element]) -> Iterator[Batch]:
        """Yield transactions that make the actual elements the desired ones: what goes is last, with it the ranges that it may overlap."""
        ranges: dict[bytes, bytes] = {}
        for desired in self._desired():
            changes = consume_difference(desired, actual)
            changes.skip(refused)
            ranges |= changes.add.pop("fw", {})
            yield from self._session_batches()
            yield from self._batches(changes, self._ground())
        rest = Changes({"fw": ranges}, {name: list(elements) for name, elements in actual.items()})
        rest.skip(refused)
        yield from self._batches(rest, Batch())

    def _session_batches(self) -> Iterator[Batch]:
        """Yield transactions that fill new affinity maps with the inherited sessions, before any element leads a packet there."""
        identities = sorted((self._begun & self._inherited.keys()) - self._made_affinity.keys())
        if identities:
            yield self._ground()
        for identity in identities:
            sessions = iter(self._inherited.pop(identity).items())
            while piece := list(islice(sessions, CHUNK)):
                batch = Batch()
                batch.add_elements(self.layout.affinity(identity), piece, self._affinity[identity][0] * 1000)
                yield batch

    def _dump(self) -> dict[str, dict[bytes, bytes]]:
        return {name: self._connection.dump(spec) for name, spec in self.layout.sets.items()}

    def _lay(self) -> None:
        """Make the constant part and the chains be as they should; elements stay."""
        text = self.layout.text(self._settings)
        try:
            self._commands.run(text)
        except NftablesError as error:
            # An older layout of the same name, or something else's table: it can't be changed in place.
            log.warning("Service table is incompatible, recreating it", family=self.layout.family, error=str(error))
            family = "ip6" if self.layout.length == 16 else "ip"
            self._commands.run(f"add table {family} {self.layout.table}\ndelete table {family} {self.layout.table}\n{text}")
        batch = Batch()
        for name in RAW_CHAINS:
            self.layout.fill_chain(batch, name, self.layout.rules(name))
        self._connection.commit(batch)
        self._missing, self._made, self._rules = self._missing | self._made, set(), {}
        chains = self._connection.chains(self.layout.family, self.layout.table)  # an earlier process may have left some
        self._optional.adopt(chains)
        self._guard.outdate()
        self._made_affinity = {name.removeprefix("sticky-"): 0 for name in chains if name.startswith("sticky-")}
