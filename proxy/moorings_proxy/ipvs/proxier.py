"""The IPVS backend: nftables marks packets, virtual servers choose endpoints, local routes bring the packets in."""

import asyncio
from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from contextlib import suppress

from moorings_core.base.threads import run_to_completion
from moorings_core.kernel.ipvs import Ipvs, IpvsMissing
from moorings_core.kernel.nftables import Batch, Commands, Connection, wire
from moorings_core.kernel.nftables.element_diff import Element
from moorings_core.ports.objects import Key
from moorings_core.ports.proxy import Delta, ProxyError, ProxySettings, ServiceEntry, Table
from moorings_proxy.nftables.family_table import FamilyTable
from moorings_proxy.nftables.proxier import NftablesProxy
from moorings_proxy.nftables.service_elements import Rendered, VirtualServer

from . import routes
from .arp_filter import ArpFilter
from .ruleset import TABLE, IpvsRenderer, IpvsRuleset, Marks, is_own_mark, routed
from .virtual_servers import VirtualServers

DRAIN_EVERY = 30.0
"""Seconds between looks for real servers whose last connection has ended."""


class IpvsFamilyTable(FamilyTable):
    """One family: what Family does for nftables, with virtual servers made before what leads to them and removed after."""

    def __init__(self, layout: IpvsRuleset, settings: ProxySettings, connection: Connection, commands: Commands, ipvs: Ipvs) -> None:
        super().__init__(layout, settings, connection, commands)
        self.servers = VirtualServers(ipvs, layout, is_own_mark)
        self._marks = Marks()

    def _render(self, name: Key, entry: ServiceEntry, other: ServiceEntry | None = None) -> Rendered:
        return IpvsRenderer(self.layout, name, entry, other, self._marks, self._settings).run()

    def _changed(self, old: Mapping[int, VirtualServer], new: Mapping[int, VirtualServer]) -> None:
        self.servers.want(old, new)

    def _ground(self) -> Batch:
        self.servers.come()
        return super()._ground()

    def _settle(self) -> None:
        super()._settle()
        self._marks.forget(self.servers.go())

    def _compare(self, refused: Collection[Element], *, only_if_different: bool) -> int:
        self.servers.begin()
        return super()._compare(refused, only_if_different=only_if_different) + self.servers.changed


class IpvsProxy(NftablesProxy):
    """Serves the table by IP virtual servers. See `ruleset`."""

    table = TABLE

    def __init__(self, settings: ProxySettings) -> None:
        """Open the sockets. Raises ProxyError when this kernel lacks IP virtual servers."""
        try:
            self._ipvs = Ipvs(settings.netns)
        except IpvsMissing as error:
            raise ProxyError(f"the proxy backend ipvs can't work here: {error.strerror}") from error
        super().__init__(settings)
        self._sockets.callback(self._ipvs.close)
        self._arp = ArpFilter(self._connection, self._commands)
        self._routed: Counter[str] | None = None
        """How many Services have each address that is routed here; None before the first sync"""
        self._unused: set[str] = set()
        """Addresses that are still routed here, as connections may need them"""

    def _make_families(self) -> Sequence[FamilyTable]:
        self._ipvs_families = [
            IpvsFamilyTable(IpvsRuleset(f), self._settings, self._connection, self._commands, self._ipvs) for f in (wire.IPV4, wire.IPV6)
        ]
        return self._ipvs_families

    async def configure(self, settings: ProxySettings) -> None:
        """Take in other ranges: they are routed here, too."""
        await super().configure(settings)
        await self._lay_filter()
        await self._route(self._entries, whole=self._routed is not None)

    async def sync(self, table: Table) -> None:
        """Serve exactly this table."""
        await self._lay_filter()
        await self._route(table)
        await super().sync(table)
        await self._route(self._entries, whole=True)

    async def change(self, delta: Delta) -> None:
        """Take in changes."""
        async with self._turn:
            await run_to_completion(self._change, delta)

    def _change(self, delta: Delta) -> None:
        self._count(self._addresses(map(self._entries.get, delta)), self._addresses(delta.values()))
        for name, entry in delta.items():
            self._before.setdefault(name, self._entries.pop(name, None))
            if entry is not None:
                self._entries[name] = entry
        for family in self._families:
            family.change(delta)
        self._release()

    def _addresses(self, entries: Iterable[ServiceEntry | None]) -> Counter[str]:
        return Counter(address for entry in entries if entry for address in routed(entry, self._settings))

    def _count(self, old: Counter[str], new: Counter[str]) -> None:
        """Route the new addresses of changed Services here, and note those that have lost their last Service."""
        counts = self._routed = Counter() if self._routed is None else self._routed
        come = [address for address in new if address not in counts]
        self._arp.add(come)  # before the route that would make the kernel answer for them
        routes.change(come, (), self._settings)
        self._unused.difference_update(come)
        counts.update(new)
        counts.subtract(old)
        for address in (address for address in old if counts[address] <= 0):
            del counts[address]
            self._unused.add(address)

    def _release(self) -> None:
        if self._unused and not self._drains:
            routes.change((), self._unused, self._settings)
            self._arp.discard(self._unused)
            self._unused = set()

    async def verify(self) -> int:
        """Repair changes by other programs, and remove drained real servers."""
        await self._lay_filter()
        count = await self._route(self._entries, whole=True) + await super().verify()
        async with self._turn:
            await run_to_completion(self._release)
        return count

    async def watch(self) -> None:
        """Return when another program changed the tables, or it is time to check for drained real servers."""
        while True:
            with suppress(TimeoutError):
                async with asyncio.timeout(DRAIN_EVERY):
                    return await super().watch()
            if self._drains:
                return

    async def handover(self) -> bool:
        """Take no new flows; those that are there go on until they end."""
        await super().handover()
        async with self._turn:
            gone = await run_to_completion(lambda: [family.servers.leave() for family in self._ipvs_families])
            if all(gone):
                await run_to_completion(routes.apply, (), self._settings.netns)
                await run_to_completion(self._arp.remove)
        return all(gone)

    def installed(self) -> list[str]:
        """Return the tables, the virtual servers and the routes."""
        marks = sorted({virtual.mark for virtual in self._ipvs.virtuals() if is_own_mark(virtual.mark)})
        return [
            *super().installed(),
            *(f"IP virtual server with mark {mark:#x}" for mark in marks),
            *(f"local route {route.destination}" for route in routes.installed(self._settings.netns)),
        ]

    async def _lay_filter(self) -> None:
        async with self._turn:
            await run_to_completion(self._arp.lay, self._settings.service_cidrs)

    @property
    def _drains(self) -> bool:
        return any(family.servers.draining for family in self._ipvs_families)

    async def _route(self, table: Mapping[Key, ServiceEntry], *, whole: bool = False) -> int:
        """Route a table's addresses here; whole: it is all there is, so others go, but not while connections may need them.

        Return how many routes had to be changed.
        """
        async with self._turn:
            return await run_to_completion(self._bring, table, whole=whole)

    def _bring(self, table: Mapping[Key, ServiceEntry], *, whole: bool) -> int:
        addresses, only_add = self._addresses(table.values()), not whole or self._drains
        self._arp.add(addresses)  # before the route that would make the kernel answer for them
        count = routes.apply(routes.wanted(addresses, self._settings), self._settings.netns, only_add=only_add)
        if not only_add:
            self._arp.keep(addresses)
        if whole:
            self._unused = {*self._unused, *(self._routed or ())} - addresses.keys() if only_add else set()
            self._routed = addresses
        return count
