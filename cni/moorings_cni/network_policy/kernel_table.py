"""The nftables table of NetworkPolicies in the kernel: filled, compared, repaired. Blocks for milliseconds; not for concurrent calls."""

import errno
from collections import Counter
from collections.abc import Iterable, Mapping
from collections.abc import Set as AbstractSet

from moorings_core.base.log import get_logger
from moorings_core.kernel import nftables
from moorings_core.kernel.nftables import Batch, BatchError, Connection
from moorings_core.kernel.nftables.element_diff import Changes, difference
from moorings_core.ports.network import NetworkError

from . import flush_guard, stamps, static_rules
from .static_rules import INET, TABLE

log = get_logger(__name__)
Desired = Mapping[str, Mapping[bytes, bytes]]
TRIES = 5


class ElementsRefused(NetworkError):
    """The kernel has the rules, but refuses the elements."""


class Table:
    """`inet moorings_policy` of the network namespace in which the first call is made.

    The rules for a set are written before its first element, and `tidy` removes them some time after its last.
    """

    def __init__(self) -> None:
        self._sets = static_rules.sets()
        self._open: Connection | None = None
        self._rules: dict[str, tuple[bytes, ...]] = {}
        self._foreign: int | None = None
        self._sizes = Counter[str]()
        self._searched: AbstractSet[str] = frozenset()
        """The sets for which there are rules"""
        self._guard = flush_guard.FlushGuard()
        self._guarded: flush_guard.Keys = {}
        self._unused_stamps: list[int] = []
        self._has_stamp = False
        self._forwards = False
        """Whether there are rules for forwarded packets"""
        self.repairs = 0
        """How often the table was not as expected, so that connections may have been given any stamp"""

    def close(self) -> None:
        """Close the connection; the table stays, so that policies are enforced while the agent is down."""
        self._guard.close()
        if self._open:
            self._open.close()
            self._open = None

    @property
    def _connection(self) -> Connection:
        if self._open is None:
            self._open = nftables.connect()
        return self._open

    @property
    def port(self) -> int:
        """Return whose notices of changes are of one's own: see `nftables.Monitor`."""
        return self._connection.port

    @property
    def laid(self) -> bool:
        """Whether the rules were there when they were last looked at."""
        return bool(self._rules)

    @property
    def is_out_of_stamps(self) -> bool:
        """Whether every packet is judged until `stamps.erase` and `reuse_stamps` have run. No connection gets a stamp meanwhile."""
        return self._forwards and not self._has_stamp and not self._unused_stamps

    def reuse_stamps(self, repairs: int) -> None:
        """Take in that `stamps.erase` has succeeded. repairs: that attribute when it began. Raises OSError."""
        if repairs == self.repairs:
            self._unused_stamps = sorted(stamps.every())
            self.issue_stamp()

    @property
    def is_stamp_due(self) -> bool:
        """Whether a change has ended the stamp, and there is another."""
        return self._forwards and not self._has_stamp and bool(self._unused_stamps)

    def issue_stamp(self) -> None:
        """Begin the next stamp if one is due. The policies hold without it, so a refusal is only logged. Raises OSError.

        It is never quick: for a new rule, the kernel validates every element of the table's verdict maps (nft_table_validate).
        """
        if not self.is_stamp_due:
            return
        try:
            self._connection.commit(stamps.issue(self._unused_stamps.pop()))
        except BatchError as error:
            log.warning("stamping connections failed, so policies judge every packet", error=str(error))
            self._unused_stamps.clear()
            return
        self._has_stamp = True
        for chain in stamps.CHAINS:
            self._rules |= self._connection.rules(INET, TABLE, chain.name)

    def exists(self) -> bool:
        """Whether the table is there."""
        return TABLE in self._connection.tables(INET)

    def adopt(self) -> Desired:
        """Guard the table that an earlier process has left, if there is one, and return its elements. Raises NetworkError, OSError."""
        elements = self._dump()
        if elements:
            self.sync(elements)
        return elements

    def _dump(self) -> Desired:
        present = self._connection.sets(INET, TABLE)
        return {name: self._connection.dump(spec) for name, spec in self._sets.items() if name in present}

    def sync(self, desired: Desired) -> int:
        """Make the table hold exactly this, whatever it holds; return how much was different. Raises NetworkError."""
        count = 0
        last: Exception | None = None
        for _ in range(TRIES):
            try:
                foreign = self._count_foreign()
                actual = self._dump()
                filled = {name for elements in (actual, desired) for name in elements if elements[name]}
                is_damaged = not self._rules or self._rules != self._connection.rules(INET, TABLE)
                if is_damaged or not filled <= self._searched:
                    count += 1
                    self._lay(filled)
                    foreign = self._count_foreign()
                    actual = self._dump()
                changes = difference(desired, actual)
                for name in {name for name in (*changes.add, *changes.delete) if static_rules.is_whole(name)}:
                    static_rules.rewrite(changes, name, desired.get(name, {}), actual.get(name, {}))
                count += changes.count
                if count:
                    self.repairs += 1
                    self._unused_stamps.clear()
                self._commit(changes, {name: frozenset(desired.get(name, ())) for name in flush_guard.TYPES})
                self._sizes = Counter({name: len(elements) for name, elements in desired.items()})
                self._foreign = foreign
                return count
            except (BatchError, OSError) as error:
                if isinstance(error, OSError) and error.errno in (errno.EMSGSIZE, errno.ENOMEM, errno.ENOBUFS):
                    raise ElementsRefused(f"nftables refuses the network policies: {error}") from error
                if isinstance(error, OSError) and error.errno not in (errno.ENOENT, errno.EINTR):
                    raise
                last, self._rules = error, {}
        kind = ElementsRefused if isinstance(last, BatchError) else NetworkError
        raise kind(f"nftables refuses the network policies: {str(last)[:200]}") from last

    def change(self, changes: Changes) -> None:
        """Take in changes: one transaction. Raises BatchError (nothing of it took effect), NetworkError, OSError."""
        if not changes.add.keys() <= self._searched:
            self._search(changes.add.keys() | self._searched)
        guarded = dict(self._guarded)
        for name in flush_guard.TYPES.keys() & {*changes.add, *changes.delete}:
            guarded[name] = (guarded[name] - set(changes.delete.get(name, ()))) | set(changes.add.get(name, ()))
        self._commit(changes, None if guarded == self._guarded else guarded)
        self._sizes.update({name: len(elements) for name, elements in changes.add.items()})
        self._sizes.subtract({name: len(keys) for name, keys in changes.delete.items()})

    def is_quick(self, changes: Changes) -> bool:
        """Whether `change` needs no nft text, which takes milliseconds."""
        return changes.add.keys() <= self._searched and flush_guard.TYPES.keys().isdisjoint((*changes.add, *changes.delete))

    def tidy(self) -> None:
        """Remove the rules for empty sets, and renew the guard. Raises NetworkError, OSError."""
        filled = (+self._sizes).keys()
        if filled != self._searched:
            self._search(filled)
        self._guard.hold(self._guarded)
        self.issue_stamp()

    def _search(self, filled: Iterable[str]) -> None:
        """Change the rules. The first command fails if the table was deleted: with only some elements it could allow too much."""
        filled = frozenset(filled)
        try:
            _load_rules(f"flush chain inet {TABLE} done\n", filled)
        except nftables.NftablesError as error:
            raise NetworkError(f"nftables refuses the policy rules: {error}") from error
        self._note_rules(filled)

    def _note_rules(self, filled: AbstractSet[str]) -> None:
        self._searched = filled
        self._has_stamp = False
        self._forwards = bool(static_rules.entry_rules("forward", filled))
        self._rules = self._connection.rules(INET, TABLE)

    def changed(self) -> bool:
        """Whether another connection has changed any table since the last `sync`."""
        return self._count_foreign() != self._foreign

    def _count_foreign(self) -> int:
        """Return how many transactions of others the ruleset has seen: each raises its generation by one."""
        return self._connection.generation() - self._connection.transactions - self._guard.transactions

    def counters(self) -> dict[str, dict[bytes, tuple[int, int]]]:
        """Return set -> key -> (packets, bytes) of all that counts; nothing while there is no table."""
        if not self.exists():
            return {}
        counting = (name for name in self._sets if "_" in name and not name.startswith(static_rules.CLUSTER))
        return {name: self._connection.counters(self._sets[name]) for name in counting}

    def _lay(self, filled: AbstractSet[str]) -> None:
        """Make the constant part be as it should; elements stay, and so does what they deny."""
        try:
            _load_rules("", filled)
        except nftables.NftablesError as error:
            log.warning("policy table is incompatible, recreating it", error=str(error).replace("\n", " "))
            try:
                _load_rules(f"add table inet {TABLE}\ndelete table inet {TABLE}\n", filled)
            except nftables.NftablesError as again:
                raise NetworkError(f"nftables refuses the policy rules: {again}") from again
        self._note_rules(filled)

    def _commit(self, changes: Changes, guarded: flush_guard.Keys | None) -> None:
        """Commit all in one transaction: between the parts of a change something could be allowed that never was."""
        batch = Batch()
        for name, keys in changes.delete.items():
            if static_rules.is_whole(name):
                batch.flush_elements(self._sets[name])
            else:
                batch.delete_elements(self._sets[name], keys)
        for name, items in changes.add.items():
            batch.add_elements(self._sets[name], items.items())
        if guarded is not None:
            self._guard.narrow(guarded)
        if batch:
            self._commit_without_stamp(batch)
        if guarded is not None:
            self._guarded = guarded
            self._guard.hold(guarded)

    def _commit_without_stamp(self, batch: Batch) -> None:
        stamps.withdraw(batch)
        self._connection.commit(batch)
        self._has_stamp = False
        for chain in stamps.CHAINS:
            self._rules.pop(chain.name, None)


def _load_rules(preamble: str, filled: AbstractSet[str]) -> None:
    """Policies are enforced even where the kernel lacks the modules for logging and rate limits. Raises NftablesError."""
    try:
        nftables.run_sync(preamble + static_rules.text(filled=filled))
    except nftables.NftablesError as error:
        nftables.run_sync(preamble + static_rules.text(report=False, filled=filled))
        log.warning("this kernel can't log dropped packets", error=str(error).replace("\n", " "))
