"""Proxy component of a node: watches Services, EndpointSlices, ServiceCIDRs and Nodes, and passes changes to the proxy backend."""

import asyncio
import time
from collections.abc import Callable, Collection
from dataclasses import replace
from functools import partial
from typing import Protocol

from moorings_core.base import problems
from moorings_core.base.log import get_logger
from moorings_core.base.monitoring.metrics import register_source
from moorings_core.base.supervise import until
from moorings_core.client.events import EventRecorder
from moorings_core.client.informer import Informer
from moorings_core.client.resources import ENDPOINT_SLICES, NODES, SERVICE_CIDRS, SERVICES
from moorings_core.client.shared_informer import SharedInformer
from moorings_core.kernel import malloc_trim
from moorings_core.ports.backend import require_base
from moorings_core.ports.node import NodeContext
from moorings_core.ports.objects import Key, Object, key_of
from moorings_core.ports.proxy import Delta, Proxy, ProxyError, ProxySettings, ServiceEntry
from moorings_core.ports.simulation import REAL_NODES

from . import sync_metrics
from .endpoint_selection import ZONE, NodeTopology, trim_service, trim_slice
from .external_ips import API_SERVICE, ExternalIps
from .healthcheck import HealthServers, ProxyHealth, wildcards_for
from .node_addresses import NodeAddresses
from .node_health import NodeHealthServers, health
from .packed_table import PackedTable
from .service_entries import ServiceEntries
from .service_events import report_closed_ranges, report_refused_ips

log = get_logger(__name__)
COALESCE = 0.005
"""Seconds to wait for more after a first event: a rollout comes as a burst."""
VERIFY_EVERY = 300.0
HEAL_DELAY = 0.2
"""Seconds from a foreign change to the repair: a program that flushes tables may not have finished."""
RETRY = 1.0
PAGE = 500
"""Objects in one page of a list: what a page takes in memory is given back before the next one comes."""
LEAVE_EVERY = 10.0
"""Seconds between looks whether the last connection of a backend that is to go has ended."""


class ProxyObserver(Protocol):
    """Is notified of syncs, for metrics and health checks. Times are in seconds."""

    def queued(self, *, services: int, slices: int) -> None:
        """Objects have changed and wait for a sync."""

    def synced(self, took: float, *, full: bool, delta: Delta, changes: Collection[Object]) -> None:
        """The kernel serves what has changed, delta (full: all there is); changes: the EndpointSlices that brought this about."""

    def failed(self) -> None:
        """A sync has failed and will be retried."""


class ProxyComponent:
    """Keeps the proxy backend of one node in sync with the API."""

    def __init__(
        self,
        context: NodeContext,
        make: Callable[[ProxySettings], Proxy],
        observer: ProxyObserver | None = None,
        health_port: int = 0,
        mode: str = "",
    ) -> None:
        """health_port: where the node's own health is served; 0: nowhere. mode: what /proxyMode says."""
        self._context, self._make = context, make
        self._observer = observer or sync_metrics.LatencyObserver()
        self.serving = asyncio.Event()
        """Set once the kernel serves everything that the API knew of at the start."""
        self.withdrawn = asyncio.Event()
        """Set once a backend that leaves serves only its established connections."""
        self._leaving = asyncio.Event()
        trim = partial(trim_service, backend=context.config.services.backend if health_port else "")
        self._services = Informer(context.client, SERVICES, transform=trim, page=PAGE, packed=True)
        self._slices = Informer(
            context.client, ENDPOINT_SLICES, transform=lambda piece: trim_slice(piece, context.name), page=PAGE, packed=True
        )
        self._nodes = SharedInformer(context.client, NODES, labels=REAL_NODES)
        self._node_addresses = NodeAddresses()
        self._has_new_addresses = False
        self._located: set[Key] = set()
        """The Services whose entries hold addresses of Nodes"""
        self._nodes.on_change(self._note_addresses)
        self._cidrs = Informer(context.client, SERVICE_CIDRS, optional=True)  # from Kubernetes 1.33 on
        self._slices.add_index("service", _service_of)
        self._has_ranges = asyncio.Event()
        self._settings = ProxySettings(context.pod_cidrs, context.service_cidrs, context.addresses, cgroup=context.cgroup)
        self._place = NodeTopology(context.name, "", context.addresses)
        self._entries = ServiceEntries(self._services, self._slices)
        self._external_ips = ExternalIps(self._services, self._slices, self._settings)
        self._events = EventRecorder(context.client, "moorings-proxy", context.name)
        self._served = PackedTable()
        self._dirty: set[Key] = set()
        self._changes: list[Object] = []
        self._woken = asyncio.Event()
        self._listening = False
        """Whether changes are noted: from the first start on, also when it runs again after a failure"""
        self._keeping_up = ProxyHealth()
        wildcards = wildcards_for(context.addresses)
        self._health = HealthServers(wildcards, self._keeping_up)
        self._node_health = NodeHealthServers(wildcards if health_port else (), health_port, self._health_of_node, mode)

    async def run(self) -> None:
        """Serve until cancelled. Raises what the backend raises when it cannot work at all."""
        proxy = require_base(self._make(self._settings), Proxy)
        try:
            if self._leaving.is_set():  # only what an earlier start has left in the kernel is to go
                await self._hand_over(proxy)
                return
            with register_source(sync_metrics.samples):
                await until(self._leaving, self._work(proxy))
            await self._hand_over(proxy)
        finally:
            problems.clear("proxy", "sync")
            problems.clear("proxy", "repair")
            try:
                await self._stop_health()
            finally:
                await proxy.close()

    def observe(self, observer: ProxyObserver) -> None:
        """Notify another observer from now on."""
        self._observer = observer

    def leave(self) -> None:
        """Let another backend serve: `run` removes this one from the kernel, once its connections have ended, and returns."""
        self._leaving.set()

    async def _work(self, proxy: Proxy) -> None:
        async with asyncio.TaskGroup() as group:
            for informer in (self._services, self._slices, self._nodes, self._cidrs):
                group.create_task(informer.run())
            await self._start(proxy)
            group.create_task(self._events.run())
            group.create_task(self._follow(proxy))
            group.create_task(self._heal(proxy))
            group.create_task(self._context.ranges.follow("proxy", self._await_ranges))
            group.create_task(self._take_health_ports())

    async def _take_health_ports(self) -> None:
        """After a swap from kube-proxy, its ports become free only when it is stopped."""
        while self._node_health.has_unbound or self._health.has_unbound:
            await asyncio.sleep(RETRY)
            await self._node_health.start()
            await self._health.serve({})

    async def _hand_over(self, proxy: Proxy) -> None:
        await self._stop_health()
        while True:
            try:
                if await proxy.handover():
                    return
                self.withdrawn.set()
            except (ProxyError, OSError) as error:
                log.warning("removing the previous proxy backend failed, retrying", error=str(error), retry=LEAVE_EVERY)
            await asyncio.sleep(LEAVE_EVERY)

    async def _start(self, proxy: Proxy) -> None:
        for informer in (self._services, self._slices, self._nodes, self._cidrs):
            await informer.synced(timeout=3600)
        await proxy.prepare()
        await self._take_ranges(proxy)
        await self._pass_nodes(proxy)
        self._look_around()
        self._listen()  # from here on nothing is missed, and up to the next `await` nothing changes
        table = PackedTable()
        for name in self._services.items:
            if (entry := self._entry(name)) is not None:
                table[name] = entry
        self._observer.queued(services=len(self._services.items), slices=len(self._slices.items))
        started = time.monotonic()
        await proxy.sync(table)
        self._served = table
        if self._dirty:  # in a swap, the other proxy has already dropped these endpoints, so their pods are free to end
            await self._sync_changes(proxy)
        flushed = await proxy.flush_conntrack(table)
        await self._health.serve(table)
        self._keeping_up.synced()
        await self._node_health.start()
        self._observer.synced(time.monotonic() - started, full=True, delta=table, changes=())
        self.serving.set()
        malloc_trim.release()
        log.info("serving", services=len(table), flows_deleted=flushed)

    async def _stop_health(self) -> None:
        await self._node_health.close()
        await self._health.close()

    def _health_of_node(self, live: bool) -> tuple[int, bytes]:
        return health(self._keeping_up, self._nodes.get(self._context.name), live=live)

    def _listen(self) -> None:
        if self._listening:
            return
        self._listening = True
        self._cidrs.on_change(lambda old, new: self._recheck(self._external_ips.users()), known=False)
        self._services.on_change(self._service_changed, known=False)
        self._slices.on_change(self._slice_changed, known=False)
        self._nodes.on_change(lambda old, new: self._look_around(), known=False)

    async def _follow(self, proxy: Proxy) -> None:
        while True:
            await self._woken.wait()
            await asyncio.sleep(COALESCE)
            await self._sync_changes(proxy)

    async def _sync_changes(self, proxy: Proxy) -> None:
        self._woken.clear()
        dirty, self._dirty = self._dirty, set()
        changes, self._changes = self._changes, []
        started = time.monotonic()
        try:
            await self._take_ranges(proxy)
            if self._has_new_addresses:
                await self._pass_nodes(proxy)
            delta = self._delta(dirty)
            if not delta:
                problems.clear("proxy", "sync")
                self._keeping_up.synced()
                self._observer.synced(0, full=False, delta={}, changes=())
                return
            await proxy.change(delta)
            self._took(delta)
            await proxy.flush_conntrack(delta)
            await self._health.serve(delta)
            problems.clear("proxy", "sync")
            self._keeping_up.synced()
            self._observer.synced(time.monotonic() - started, full=False, delta=delta, changes=changes)
        except (ProxyError, OSError) as error:
            log.error("syncing Services failed, retrying", services=len(dirty), error=str(error), retry=RETRY)
            problems.report("proxy", f"changes of Services are not applied: {error}", topic="sync")
            self._observer.failed()
            self._dirty |= dirty
            self._has_new_addresses = True
            self._changes[:0] = changes
            await asyncio.sleep(RETRY)
            self._woken.set()

    async def _heal(self, proxy: Proxy) -> None:
        while True:
            try:
                async with asyncio.timeout(VERIFY_EVERY):
                    await proxy.watch()
                await asyncio.sleep(HEAL_DELAY)
            except TimeoutError:
                pass
            try:
                if count := await proxy.verify():
                    log.warning("Service rules were changed by another program, repaired", differences=count)
                    await proxy.flush_conntrack(self._served)  # flows that began without the rules would stay untranslated
                problems.clear("proxy", "repair")
                await asyncio.to_thread(malloc_trim.release)
            except (ProxyError, OSError) as error:
                problems.report("proxy", f"Service rules can't be repaired: {error}", topic="repair")
                log.error("repairing Service rules failed, retrying", error=str(error), retry=RETRY)
                await asyncio.sleep(RETRY)

    async def _take_ranges(self, proxy: Proxy) -> None:
        """Pass changes of the cluster's ranges to the backend."""
        added = (cidr for obj in self._cidrs.items.values() for cidr in obj["spec"].get("cidrs") or ())
        service_cidrs = tuple(dict.fromkeys((*self._context.service_cidrs, *added)))
        wanted = replace(self._settings, pod_cidrs=self._context.pod_cidrs, service_cidrs=service_cidrs)
        if wanted != self._settings:
            await proxy.configure(wanted)
            self._settings = wanted
        self._has_ranges.set()

    async def _await_ranges(self) -> None:
        while True:
            self._has_ranges.clear()
            self._recheck(self._external_ips.users())
            await self._has_ranges.wait()
            if self._settings.pod_cidrs == self._context.pod_cidrs:  # else a sync with the earlier ones has just ended
                return

    def _note_addresses(self, old: Object | None, new: Object | None) -> None:
        if self._node_addresses.note(old, new):
            self._has_new_addresses = True
            self._recheck(self._located)

    async def _pass_nodes(self, proxy: Proxy) -> None:
        self._has_new_addresses = False
        await proxy.set_nodes(self._node_addresses.all())

    def _entry(self, name: Key) -> ServiceEntry | None:
        entry = self._entries.get(name, self._place)
        self._located.discard(name)
        if entry is None:
            return None
        if entry.external_local:
            self._located.add(name)
            entry = self._node_addresses.locate(entry, self._context.name)
        permitted = self._external_ips.restrict(name, entry, self._settings)
        if permitted.external_ips != entry.external_ips:
            report_refused_ips(self._events, self._services.items[name], set(entry.external_ips) - set(permitted.external_ips))
        if entry.source_ranges:
            report_closed_ranges(self._events, self._services.items[name], entry)
        return permitted

    def _delta(self, names: set[Key]) -> Delta:
        found = {name: self._entry(name) for name in names}
        return {name: entry for name, entry in found.items() if entry != self._served.get(name)}

    def _took(self, delta: Delta) -> None:
        for name, entry in delta.items():
            if entry is None:
                self._served.pop(name, None)
            else:
                self._served[name] = entry

    def _touch(self, name: Key, *, slices: int = 0) -> None:
        self._keeping_up.queued()
        self._observer.queued(services=1 - slices, slices=slices)
        self._dirty.add(name)
        self._woken.set()

    def _recheck(self, names: set[Key]) -> None:
        self._dirty |= names
        self._woken.set()

    def _service_changed(self, old: Object | None, new: Object | None) -> None:
        self._touch(key_of(new or old or {}))
        self._recheck(self._external_ips.affected_by(old, new))

    def _slice_changed(self, old: Object | None, new: Object | None) -> None:
        if new is not None:
            self._changes.append(new)
        names = {text for obj in (old, new) if obj for text in _service_of(obj)}
        for text in names:
            name = Key(*text.split("/", 1))
            self._entries.note(name, key_of(new or old or {}).name)
            self._touch(name, slices=1)
            if name == API_SERVICE:
                self._recheck(self._external_ips.users())

    def _look_around(self) -> None:
        """Take in the node's zone: hints depend on it."""
        labels = ((self._nodes.get(self._context.name) or {}).get("metadata") or {}).get("labels") or {}
        place = NodeTopology(self._context.name, str(labels.get(ZONE, "")), self._context.addresses)
        if place != self._place:
            self._place = place
            for name in self._services.items:
                self._touch(name)


def _service_of(piece: Object) -> list[str]:
    return [piece["service"]] if piece["service"] else []
