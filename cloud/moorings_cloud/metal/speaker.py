"""Speaker, the node component: announces the addresses of Services that this node may serve, on its links and to routers."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Mapping, Sequence
from itertools import islice
from typing import TYPE_CHECKING

from moorings_core.base.addresses import parse_address
from moorings_core.base.component_helpers.node_addresses import valid_internal_ips
from moorings_core.base.log import get_logger
from moorings_core.base.polling import is_set_within
from moorings_core.client.informer import Informer
from moorings_core.client.resources import CONFIG_MAPS, ENDPOINT_SLICES, NODES, SERVICES
from moorings_core.config import cluster_map
from moorings_core.ports.cloud import Reach
from moorings_core.ports.conditions import is_ready
from moorings_core.ports.errors import ApiError, NotFound
from moorings_core.ports.node import NodeContext
from moorings_core.ports.objects import Key, Object, key_of, labels_of, name_of, uid_of
from moorings_core.ports.simulation import REAL_NODES

from .allocate import age, ingress, wants_address
from .bgp import Announcement, BgpAnnouncer
from .egress import EgressAddresses, EgressSettings
from .eligibility import Nodes, slim
from .layer2 import Layer2
from .lease_cleaner import lease_name
from .lease_records import LeaseRecords
from .links import BY_SUBNET, Links

if TYPE_CHECKING:
    from .metallb.configuration import Advertisement
    from .metallb.objects import MetalLbObjects

log = get_logger(__name__)
RETRY = 1.0
COALESCE = 0.01
NEIGHBOURS = 8
READY_SECONDS = 15.0
"""How long a new speaker leaves bird as it is while the Node is not Ready"""


class Speaker:
    """Follows Services, endpoints and nodes, and decides for each address whether this node may announce it."""

    def __init__(
        self,
        context: NodeContext,
        announcement: Announcement | None = None,
        *,
        layer2: bool = True,
        netns: str | None = None,
        metallb: MetalLbObjects | None = None,
        egress: EgressSettings | None = None,
    ) -> None:
        """announcement: to routers by BGP; layer2: whether neighbours on the link are answered; metallb: its objects, if served."""
        self._context, self._node, self._with_layer2 = context, context.name, layer2
        self._services = Informer(context.client, SERVICES)
        self._slices = Informer(context.client, ENDPOINT_SLICES)
        self._node_objects = Informer(context.client, NODES, labels=REAL_NODES, transform=slim)
        self._nodes = Nodes()
        self._at: dict[str, dict[Key, None]] = {}
        """The Services at each address: those that share one are announced together, from where the oldest may be"""
        self._leases = LeaseRecords(context.client, context.name, self._held, self._claimed)
        self._layer2 = Layer2(context.name, context.addresses, self._took, self._neighbours, netns, self._predecessor, left=self._left)
        self._links = Links(self._layer2, context.name, context.addresses, self._took, netns, self._left)
        egress = egress or EgressSettings()
        self._egress = EgressAddresses(context.client, context.name, egress, self._links, self._leases.leases, self._node_objects)
        self._has_egress_ranges = bool(egress.ranges)
        self._metallb = metallb
        if metallb:
            metallb.on_change = self._configuration_changed
        self._bgp = BgpAnnouncer(announcement, context.addresses, context.run / "bgp", netns)
        self._has_been_ready = asyncio.Event()
        self._rechecking = self._all_due = False
        self._due: set[Key] = set()
        """The Services with endpoints on nodes that have changed"""
        self._node_objects.on_change(self._node_changed)
        self._services.on_change(self._service_changed)
        self._slices.on_change(self._slice_changed)

    async def run(self) -> None:
        """Serve until cancelled. Raises OSError when the link goes away."""
        informers = [self._services, self._slices, self._node_objects, self._leases.leases]
        informers += self._metallb.informers.values() if self._metallb else ()
        informers += [self._egress.namespaces] if self._has_egress_ranges else []
        async with asyncio.TaskGroup() as group:
            for informer in informers:
                group.create_task(informer.run())
            for informer in informers:
                await informer.synced(timeout=3600)
            self._recheck()
            group.create_task(self._leases.run())
            group.create_task(self._run_bgp())
            group.create_task(self._egress.run())
            if self._with_layer2:
                await self._links.run(await self._key())

    async def announced(self, addresses: Sequence[str]) -> Mapping[str, Reach]:
        """See `ports.cloud.AnnouncingNode`."""
        held = [address for address in addresses if self._with_layer2 and self._links.holds(address)]
        return _widest(await self._links.reach_of(held), await self._bgp.learnt())

    async def announceable(self, addresses: Sequence[str]) -> Mapping[str, Reach]:
        """See `ports.cloud.AnnouncingNode`. MetalLB's objects may name routers, which only the verification tries."""
        self._bgp.select_by(labels_of(await self._context.client.get(NODES, self._node)))
        valid = [address for address in addresses if parse_address(address)]
        on_links = await self._links.reach_of(valid if self._with_layer2 else ())
        return _widest(on_links, valid if self._bgp.routers or self._metallb else ())

    async def _run_bgp(self) -> None:
        """After a slow restart the Node is not Ready until the agent has reported, although its traffic has flowed all the time."""
        await is_set_within(self._has_been_ready, READY_SECONDS)
        self._recheck()  # bird's first configuration must not lack routes that it already has
        await self._bgp.run()

    async def _key(self) -> bytes:
        """Return what heartbeats are signed with: the cluster's own, which nodes and administrators read."""
        while True:
            try:
                return uid_of(await self._context.client.get(CONFIG_MAPS, cluster_map.NAME, cluster_map.NAMESPACE)).encode()
            except NotFound:
                return b""
            except (ApiError, OSError, TimeoutError) as error:
                log.warning("reading the cluster's identity failed, retrying", error=str(error), retry=RETRY)
                await asyncio.sleep(RETRY)

    def _node_changed(self, old: Object | None, new: Object | None) -> None:
        self._saw(new)
        if new and name_of(new) == self._node:
            self._bgp.select_by(labels_of(new))
            if is_ready(new):
                self._has_been_ready.set()
        before = self._nodes.may_announce_any(self._node)
        counts = self._nodes.changed(old, new)
        if self._metallb and (counts or not (old and new) or old["metadata"].get("labels") != new["metadata"].get("labels")):
            self._configuration_changed()
        if not counts:
            return
        self._all_due |= before != self._nodes.may_announce_any(self._node)
        self._due |= self._nodes.services_on(key_of(new or old or {}).name)
        self._recheck_soon()

    def _configuration_changed(self) -> None:
        self._all_due = True
        self._recheck_soon()

    def _recheck_soon(self) -> None:
        if not self._rechecking:
            self._rechecking = True
            asyncio.get_running_loop().call_later(COALESCE, self._recheck)

    def _recheck(self) -> None:
        """Decide on the addresses that changes of nodes concern, once for many changes."""
        addresses, services = tuple(self._at) if self._all_due else (), self._due
        self._rechecking, self._all_due, self._due = False, False, set()
        for address in addresses:
            self._decide(address)
        self._decide_local(services)
        if self._metallb and (node := self._node_objects.get(self._node)):
            peers = self._metallb.configuration.peers.items()
            self._bgp.peer_with({name: peer.neighbor for name, peer in peers if peer.is_for(node, self._context.addresses)})

    def _service_changed(self, old: Object | None, new: Object | None) -> None:
        self._saw(new)
        key = key_of(new or old or {})
        before, now = (_announced(each) if each is not None else () for each in (old, new))
        for address in before:
            if address not in now and key in self._at.get(address, {}):
                del self._at[address][key]
        for address in now:
            self._at.setdefault(address, {})[key] = None
        for address in dict.fromkeys((*before, *now)):
            self._decide(address)

    def _slice_changed(self, old: Object | None, new: Object | None) -> None:
        self._saw(new)
        self._decide_local(self._nodes.slice_changed(old, new))

    def _decide_local(self, services: Iterable[Key]) -> None:
        """Decide on the addresses of those Services for which endpoints count."""
        for key in services:
            service = self._services.get(key.name, key.namespace)
            if service is not None and service["spec"].get("externalTrafficPolicy") == "Local":
                for address in _announced(service):
                    self._decide(address)

    def _saw(self, new: Object | None) -> None:
        """Note how new what this node knows is: others take over from one that falls behind."""
        if new is not None:
            self._links.saw(int(new["metadata"].get("resourceVersion") or 0))

    def _decide(self, address: str) -> None:
        """Announce an address, or no longer."""
        leader = self._leader(address)
        if leader is None:
            self._at.pop(address, None)
        if address in self._egress:
            return
        if self._advertise(address, leader):
            self._bgp.withdraw(address)
        elif leader is not None and self._nodes.may_announce(self._node, leader):
            self._links.want(address, lease_name(leader))
            self._bgp.announce(address)
        else:
            self._links.unwant(address)
            self._bgp.withdraw(address)

    def _advertise(self, address: str, leader: Object | None) -> bool:
        """Announce an address as MetalLB's advertisements say; return False if they don't govern it."""
        if self._metallb is None:
            return False
        configuration = self._metallb.configuration
        services = (self._services.items.get(key) for key in self._at.get(address, ()))
        permits = configuration.permits(address, list(filter(None, services)))
        if leader is None or permits is None:
            self._bgp.advertise(address, frozenset())
            return False
        self._bgp.advertise(address, frozenset(configuration.route(address, permit) for permit in self._own(permits.bgp, leader)))
        if interfaces := {name for permit in self._own(permits.layer2, leader) for name in permit.interfaces or (BY_SUBNET,)}:
            self._links.want(address, lease_name(leader), interfaces)
        else:
            self._links.unwant(address)
        return True

    def _own(self, advertisements: Sequence[Advertisement], service: Object) -> list[Advertisement]:
        """Return the advertisements by which this node announces a Service: it has to be among the best of the nodes that one selects."""

        def is_best(advertisement: Advertisement) -> bool:
            if not advertisement.nodes.selectors:
                return self._nodes.may_announce(self._node, service)
            selected = (key.name for key, node in self._node_objects.items.items() if advertisement.nodes.match(node))
            return self._node in self._nodes.best_of(selected, service)

        return list(filter(is_best, advertisements))

    def _leader(self, address: str) -> Object | None:
        """Return the oldest Service at an address."""
        found = (self._services.get(key.name, key.namespace) for key in self._at.get(address, ()))
        return min(filter(None, found), key=age, default=None)

    def _neighbours(self) -> list[str]:
        """Return addresses of some other nodes."""
        others = (node for node in self._node_objects.items.values() if name_of(node) != self._node)
        return [address for node in islice(others, NEIGHBOURS) for address in valid_internal_ips(node)]

    def _predecessor(self, address: str, node: str) -> list[str]:
        """Return the addresses of the node that had an address. A new agent has no heartbeats yet, and reads the Lease."""
        if address in self._egress:  # its connections can't be handed over: pods send to the new holder
            return []
        if not node and (leader := self._leader(address)) is not None:
            node = self._leases.holder(leader)
        return valid_internal_ips(self._node_objects.get(node) or {}) if node != self._node else []

    def _took(self, address: str) -> None:
        if address in self._egress:
            self._egress.took(address)
        leader = self._leader(address)
        if leader is not None:
            self._leases.took(key_of(leader))

    def _left(self, address: str) -> None:
        leader = self._leader(address)
        if leader is not None:
            self._leases.left(key_of(leader))

    def _held(self, key: Key) -> Object | None:
        service = self._services.get(key.name, key.namespace)
        return service if service is not None and any(map(self._links.holds, _announced(service))) else None

    def _claimed(self, key: Key) -> Object | None:
        service = self._services.get(key.name, key.namespace)
        return service if service is not None and any(map(self._links.is_claimed, _announced(service))) else None


def _widest(on_links: Mapping[str, Reach], by_bgp: Iterable[str]) -> dict[str, Reach]:
    return {**on_links, **{address: max(Reach.BGP, on_links.get(address, Reach.NONE)) for address in by_bgp}}


def _announced(service: Object) -> tuple[str, ...]:
    """Return the addresses of a Service that nodes announce."""
    return ingress(service) if wants_address(service) else ()
