"""The nftables proxier: serves Services by maps, and keeps them so."""

import asyncio
import socket
from collections.abc import Iterable, Sequence
from contextlib import ExitStack, closing
from itertools import product

from moorings_core.base.log import get_logger
from moorings_core.base.threads import run_to_completion
from moorings_core.kernel import rtnetlink
from moorings_core.kernel.conntrack import Conntrack
from moorings_core.kernel.nftables import Commands, Monitor, connect, wire
from moorings_core.ports.objects import Key
from moorings_core.ports.proxy import Delta, Proxy, ProxySettings, ServiceEntry, Table
from moorings_proxy import conntrack_limit
from moorings_proxy.conntrack_cleanup import PROTOCOLS, Wanted, has_node_ports, stale, stale_attempts, suspects
from moorings_proxy.packed_table import PackedTable

from .family_table import FamilyTable
from .ruleset import TABLE, Ruleset

log = get_logger(__name__)
INLINE = 8
"""A change of so few services is committed on the event loop: it takes less time than a thread's wake-up."""
ONE_BY_ONE = 32
"""Up to so many frontends the kernel filters flows by address and port; beyond, one pass over all flows is cheaper."""
SWEEP_SECONDS = 1.0
"""Between a change and the search for stale TCP attempts. Live endpoints have replied by then, and many changes share one pass."""


class NftablesProxy(Proxy):
    """Serves the table by maps in `ip moorings_proxy` and `ip6 moorings_proxy`. See `ruleset`."""

    def __init__(self, settings: ProxySettings) -> None:
        """Open the sockets; nothing in the kernel is touched yet."""
        self._settings = settings
        with ExitStack() as opened:
            self._connection = opened.enter_context(closing(connect(settings.netns)))
            self._commands = opened.enter_context(closing(Commands(settings.netns)))
            self._monitor = opened.enter_context(closing(Monitor(self._connection.port, settings.netns, listen=False)))
            self._conntrack = opened.enter_context(closing(Conntrack(settings.netns)))
            self._sockets = opened.pop_all()
        self._families: Sequence[FamilyTable] = self._make_families()
        self._entries = PackedTable()
        self._before: dict[Key, ServiceEntry | None] = {}
        self._unswept: set[Key] = set()
        self._sweeper: asyncio.Task[None] | None = None
        self._nodes = frozenset[str]()
        self._turn = asyncio.Lock()
        self._foreign: int | None = None
        """The number of foreign transactions at the start of the first sync, until `watch` is called"""

    table = TABLE

    def _make_families(self) -> Sequence[FamilyTable]:
        return [FamilyTable(Ruleset(f), self._settings, self._connection, self._commands) for f in (wire.IPV4, wire.IPV6)]

    async def configure(self, settings: ProxySettings) -> None:
        """Take in other ranges."""
        async with self._turn:
            self._settings = settings
            for family in self._families:
                await run_to_completion(family.configure, settings)

    async def set_nodes(self, addresses: frozenset[str]) -> None:
        """Serve the NodePorts at these addresses to this node's pods."""
        async with self._turn:
            self._nodes = addresses
            for family in self._families:
                await run_to_completion(family.set_nodes, addresses)

    async def sync(self, table: Table) -> None:
        """Serve exactly this table: what the kernel holds already stays untouched."""
        async with self._turn:
            self._entries, self._foreign = PackedTable(table), self._count_foreign()
            for family in self._families:
                await run_to_completion(family.sync, self._entries)
            await asyncio.to_thread(conntrack_limit.ensure, self._settings.netns)

    async def change(self, delta: Delta) -> None:
        """Take in changes as one transaction for each family."""
        async with self._turn:
            for name, entry in delta.items():
                self._before.setdefault(name, self._entries.pop(name, None))
                if entry is not None:
                    self._entries[name] = entry
            for family in self._families:
                if len(delta) <= INLINE:
                    family.change(delta)
                else:
                    await run_to_completion(family.change, delta)

    async def flush_conntrack(self, delta: Delta) -> int:
        """Delete UDP and SCTP flows that the services in delta, as they were before, no longer lead anywhere; TCP attempts follow."""
        self._unswept.update(delta)
        if self._sweeper is None or self._sweeper.done():
            self._sweeper = asyncio.create_task(self._sweep())
        before = {name: self._before.pop(name, None) for name in delta}
        wanted = suspects(before, delta)
        return await asyncio.to_thread(flush, self._conntrack, wanted, self._settings.netns, self._nodes) if wanted else 0

    async def _sweep(self) -> None:
        while self._unswept:
            await asyncio.sleep(SWEEP_SECONDS)
            entries = map(self._entries.get, self._unswept)
            self._unswept = set()
            try:
                await asyncio.to_thread(_delete_stale_attempts, entries, self._settings.netns, self._nodes)
            except OSError as error:
                log.warning("deleting stale TCP attempts failed", error=str(error))

    async def verify(self) -> int:
        """Repair changes by other programs."""
        async with self._turn:
            return sum([await run_to_completion(family.verify) for family in self._families])

    async def watch(self) -> None:
        """Return when another program changed one of the tables, or may have during the first sync."""
        if self._foreign is not None:
            known, self._foreign = self._foreign, None
            self._monitor.listen()
            if self._count_foreign() != known:
                return
        while not any(change.table in (self.table, "") for change in await self._monitor.changes()):
            pass

    def _count_foreign(self) -> int:
        """Return how many transactions of others the ruleset has seen: each raises its generation by one."""
        return self._connection.generation() - self._connection.transactions - self._commands.transactions

    async def handover(self) -> bool:
        """Delete the tables: nothing is left."""
        async with self._turn:
            for family in self._families:
                await run_to_completion(family.remove)
        return True

    def installed(self) -> list[str]:
        """Return the tables of this backend that the kernel has."""
        families = {"ip": wire.IPV4, "ip6": wire.IPV6, "arp": wire.ARP}
        return [f"nftables table {name} {self.table}" for name, family in families.items() if self.table in self._connection.tables(family)]

    async def close(self) -> None:
        """Close the sockets, when the thread of a change that was cancelled is done with them."""
        if self._sweeper:
            self._sweeper.cancel()
        await run_to_completion(self._sockets.close)


def flush(conntrack: Conntrack, wanted: Wanted, netns: str | None, nodes: frozenset[str]) -> int:
    """Delete what is stale among the flows to some frontends; return how many. Blocking."""
    flows = []
    local = _local_addresses(netns) | nodes if has_node_ports(wanted) else frozenset[str]()
    for family, protocol in product((socket.AF_INET, socket.AF_INET6), PROTOCOLS.values()):
        other = "." if family == socket.AF_INET6 else ":"
        mine = [f for f in wanted if other not in f.address and f.protocol == protocol]
        if len(mine) > ONE_BY_ONE:
            flows += conntrack.flows(family, protocol)
        else:
            for frontend in mine:
                flows += conntrack.flows(family, protocol, frontend.address, frontend.port)
    return conntrack.delete(stale(flows, wanted, local))


def _delete_stale_attempts(entries: Iterable[ServiceEntry | None], netns: str | None, nodes: frozenset[str]) -> None:
    """It has a socket of its own, because it runs beside `flush`. The entries are read only if there is an attempt."""
    with closing(Conntrack(netns)) as conntrack:
        if unanswered := conntrack.unanswered():
            conntrack.delete(stale_attempts(unanswered, entries, _local_addresses(netns), nodes))


def _local_addresses(netns: str | None) -> frozenset[str]:
    with rtnetlink.connect(netns) as connection:
        return frozenset(str(address.address.ip) for address in connection.addresses())
