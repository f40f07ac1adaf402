"""The network component of a node, the same for every transport: serves CNI, keeps nftables rules, installs the plugin.

Data: the node's own Node object (pod ranges), all Nodes (addresses that are inside) and CNI calls in; links, addresses, routes
and nftables elements out. Which transport carries traffic to other nodes is decided by `swaps.network`.
"""

import asyncio
import time
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from ipaddress import ip_network
from itertools import islice
from pathlib import Path
from typing import Any

from moorings_core.base import problems
from moorings_core.base.log import get_logger
from moorings_core.client.resources import NODES
from moorings_core.client.shared_informer import SharedInformer
from moorings_core.config import backends
from moorings_core.kernel import nftables
from moorings_core.kernel.namespaces import identity, own
from moorings_core.kernel.rtnetlink import Monitor, RtnetlinkError
from moorings_core.kernel.rtnetlink.monitor import is_of_peer
from moorings_core.network.announcements import view_of
from moorings_core.network.peers import facts, read, spec_ranges
from moorings_core.ports.backend import require_base
from moorings_core.ports.cluster import NetworkConfig
from moorings_core.ports.errors import ApiError, MooringsError
from moorings_core.ports.network import Attachment, NetworkBackend, NetworkError, NotReady, ReconfigurableNetwork, Transport
from moorings_core.ports.node import NodeContext
from moorings_core.ports.objects import Object, key_of
from moorings_core.ports.ranges import fits, standby_ranges, versions_of
from moorings_core.ports.simulation import REAL_NODES

from . import firewall_watch, gateway_address, guest_agent_routes, install, nat_report, routes, tunnel_device, uplink, wireguard_links
from .cleartext_guard import Guard, further_pod_cidrs, guard_of, other_machines, with_vacant_ranges
from .egress_controller import TOPIC as EGRESS_TOPIC
from .egress_controller import EgressController
from .flows.flow_log import FlowLog
from .ipam import Ipam
from .journal import Journal
from .masquerade import Masquerade
from .nat_rules import METADATA, TABLE, Zones, zones_of
from .network_policy.nftables_enforcer import PolicyEnforcer
from .peer_addresses import PeerAddresses
from .pod_cidr_blocks import BlockPool, NodeBlocks, needs_block
from .pod_mtu import IPV6_MINIMUM, PodMtu
from .pod_network import PodNetwork
from .server import Server
from .site_mtus import SiteMtus

log = get_logger(__name__)
SHADOWED = "another plugin's list"
PERIOD = 2.0
CALM = 0.25
FIXED_PARAMETERS = ("confDir", "binDir", "blockSize")
ROUTING_TRANSPORTS = frozenset({"vxlan", "routed", "underlay", "wireguard"})
"""Known to give each peer a route. A transport of another package may rely on the default route"""


class CniComponent(ReconfigurableNetwork):
    """Serves CNI on one node.

    Parameters confDir and binDir: the runtime's CNI directories, where it does not report them; default: below the agent's directory;
    stickyAddresses: a pod gets the address that a pod of the same name had on this node before, as StatefulSets have use for;
    noMasquerade: ranges outside of the cluster that pods reach with their own source addresses; cloudMetadata: pods reach the cloud's
    metadata service; blockSize: a node without spec.podCIDRs claims blocks of the pod CIDRs with this prefix length, see `pod_cidr_blocks`.
    """

    def __init__(self, context: NodeContext, parameters: Mapping[str, Any]) -> None:
        self._context, self._parameters = context, parameters
        self._configs = [replace(context.config.network, parameters=parameters)]
        """The active configuration, then those on standby"""
        self._is_configured = False
        self._turn = asyncio.Lock()
        self._recovered = asyncio.Event()
        self._addresses = context.addresses
        self._sampled_peers: Sequence[str] = ()
        self._site_mtus = SiteMtus()
        self._conf, self._bin = install.directories(context, parameters)
        self._is_shared = False
        self._wires_pods = True
        self._is_serving = False
        self._enforces_policies = False
        self._socket, self._spool = context.run / "cni.sock", context.root / "cni/spool"
        self._nodes = SharedInformer(context.client, NODES, labels=REAL_NODES)
        self._wake = asyncio.Event()
        self._masquerade = Masquerade()
        self._peers = PeerAddresses(context, self._nodes, self._masquerade, self._transport)
        self.policies = PolicyEnforcer(context.client, self._attachments, context.run / "resolved-names.jsonl", context.name)
        self._egress = EgressController(context, self._nodes, self._masquerade, lambda: self.network.mtu if self.network else 0)
        self.network: PodNetwork | None = None
        self._pool: BlockPool | None = None
        self._nodes.on_change(self._on_node)

    async def run(self) -> None:
        """Recover, then serve and repair until cancelled. Raises OSError when the socket or the journal cannot be opened.

        Raises NetworkError for an invalid blockSize.
        """
        blocks = self._blocks()
        ipam = await asyncio.to_thread(self._ipam)
        # After a reboot the runtime must not think that pods can be wired already, nor fall back on a plugin that we have replaced.
        if ipam.fresh and not (install.is_first(self._conf) and install.foreign_configuration(self._conf)):
            install.remove_configuration(self._conf)
        self.network = network = PodNetwork(ipam, self._masquerade, self.policies, self._egress)
        network.on_reserve = self._wake_if_low
        server = Server(network, self._socket, self._spool)
        monitor, rules = Monitor(ignore=partial(is_of_peer, routes.PROTOCOL)), nftables.Monitor(elements=False)
        firewall = firewall_watch.FirewallWatch(self._needed_traffic)
        try:
            await network.recover()
            async with asyncio.TaskGroup() as tasks:
                tasks.create_task(self._nodes.run())
                tasks.create_task(self._egress.run())
                tasks.create_task(self.policies.run())
                tasks.create_task(self._await_policies())
                tasks.create_task(FlowLog(self._context, ipam, self.policies).run())
                tasks.create_task(self._peers.run())
                tasks.create_task(network.neighbours.run())
                tasks.create_task(firewall.run(firewall_watch.PERIOD * self._context.config.timing.polling))
                tasks.create_task(self._listen(monitor))
                tasks.create_task(listen_to_rules(rules, self._wake))
                await self._egress.recover(self._attachments())
                if (ranges := self._context.ranges.current) and ranges.standby_pods:  # only the Node has its standby ranges
                    await self._nodes.synced()
                self._recovered.set()
                await self._until_ready(network, blocks)
                install.executables(self._bin, self._socket, self._spool)
                await server.start()
                self._is_serving = True
                self._install_configuration()
                log.info("pod network is ready", ranges=",".join(ipam.cidrs), mtu=network.mtu)
                await self._keep(network, server, blocks)
        finally:
            problems.clear("network")
            problems.clear("network", SHADOWED)
            problems.clear("network", nat_report.TOPIC)
            problems.clear("network", EGRESS_TOPIC)
            problems.clear("network", gateway_address.TOPIC)
            await server.close()
            monitor.close()
            rules.close()
            self._masquerade.close()
            if not self._wires_pods:  # the other plugin may give the address to a pod
                gateway_address.remove(ipam.gateway_source)

    @property
    def is_serving(self) -> bool:
        """Whether it answers the runtime's calls."""
        return self._is_serving

    def check_sharing(self) -> None:
        """Raise NetworkError unless this node alone routes fixed pod ranges, which a swap with another plugin relies on."""
        for name in ("bgp", "outside", "blockSize"):
            if _is_in_effect(self._configs[0], name):
                raise NetworkError(f"a network with the parameter {name} can't be swapped to or from external")
        self._require_chained(self._parameters)
        self._require_tunnel(self._configs[0])

    def share_node(self, *, wires_pods: bool) -> None:
        """Keep out of another plugin's way, and have the runtime call either this one or that one. Raises OSError."""
        self._is_shared = True
        self._wires_pods = wires_pods
        self._install_configuration()
        self._wake.set()

    def _install_configuration(self) -> None:
        if not self._wires_pods:
            install.remove_configuration(self._conf)
        elif self._is_serving or self._is_shared:
            install.configuration(self._conf, self._parameters.get("chained") or (), first=self._is_shared)

    def _require_chained(self, parameters: Mapping[str, Any]) -> None:
        if absent := install.absent_plugins(self._bin, [plugin["type"] for plugin in parameters.get("chained") or ()]):
            raise NetworkError(f"network.parameters.chained: install {', '.join(absent)} in {self._bin} first")

    def _require_tunnel(self, config: NetworkConfig) -> None:
        if config.backend == "vxlan":
            tunnel_device.require_name(str(config.parameters.get("device", tunnel_device.DEVICE)))
            over_ipv6 = ":" in uplink.find(self._addresses).local[0]
            tunnel_device.require_free(tunnel_device.configured(config.parameters), over_ipv6=over_ipv6)
        if config.backend == "wireguard":
            wireguard_links.require_free(wireguard_links.port_of(config.parameters))

    def check_change(self, source: NetworkConfig, target: NetworkConfig) -> None:
        """Raise NetworkError if running pods can't follow a change."""
        for name in FIXED_PARAMETERS:
            if (source.parameters.get(name) or None) != (target.parameters.get(name) or None):
                raise NetworkError(f"network.parameters.{name} can't be changed under running pods")
        self._require_chained(target.parameters)
        self._require_tunnel(target)
        mtu = self.pod_mtu(target)
        if target.mtu and (target.mtu, target.backend) != (source.mtu, source.backend):
            self._require_room_on_link(target)
        if mtu < IPV6_MINIMUM and any(":" in cidr for cidr in target.pod_cidrs):
            raise NetworkError(f"pods would get an MTU of {mtu}, and IPv6 needs at least {IPV6_MINIMUM}")

    def check_ranges(self, pod_cidrs: Sequence[str], *, moves_pods: bool) -> None:
        """Raise NetworkError if this node can't follow a change of the cluster's ranges."""
        if self._pool:
            BlockPool(pod_cidrs, int(self._parameters["blockSize"]))
        if moves_pods and self.network and self.network.ipam.lends:
            raise NetworkError("another CNI plugin takes addresses from this node's range, and its bridge would keep the old ones")
        if 6 in versions_of(pod_cidrs) and (mtu := self.pod_mtu(self._configs[0])) < IPV6_MINIMUM:
            raise NetworkError(f"pods have an MTU of {mtu}, and IPv6 needs at least {IPV6_MINIMUM}")

    def outdated_pods(self) -> list[str]:
        """Return the UIDs of the pods whose addresses are not one of each of the node's present ranges."""
        cidrs = self.network.ipam.cidrs if self.network else ()
        return [each.pod_uid for each in self._attachments() if not each.foreign and not fits(each.addresses, cidrs)]

    def _require_room_on_link(self, config: NetworkConfig) -> None:
        """With directRouting there may be no tunnel to any peer, so only the probes of the real swap can tell."""
        largest = self.pod_mtu(replace(config, mtu=0, swap_to=()))
        if config.mtu > largest and self._sampled_peers and not config.parameters.get("directRouting"):
            raise NetworkError(f"network.mtu: the link carries at most {largest} bytes with {config.backend}, not {config.mtu}")

    async def configure(self, active: NetworkConfig, standby: Sequence[NetworkConfig]) -> None:
        """Apply parameters and MTU to the node and its running pods. Raises NetworkError, RtnetlinkError, OSError."""
        async with self._turn:
            self._configs = [active, *standby]
            self._parameters = active.parameters
            self._is_configured = True
            self._install_configuration()
        await self._recovered.wait()
        assert self.network is not None
        self.network.ipam.sticky = bool(active.parameters.get("stickyAddresses"))
        await self._reconcile(self.network, None)

    def pod_mtu(self, config: NetworkConfig) -> int:
        """Return the configured MTU, else the largest that the backend and those of `swapTo` can carry."""
        if config.mtu:
            return config.mtu
        transports = [self._transport(name, config.parameters) for name in sorted({config.backend, *config.swap_to})]
        overhead = max((transport.overhead(self._addresses) for transport in transports if transport), default=0)
        mtu = uplink.smallest_mtu(uplink.links_to(uplink.find(self._addresses), self._sampled_peers)) - overhead
        return min(mtu, self._site_mtus.smallest) if config.backend == "wireguard" else mtu

    def _blocks(self) -> NodeBlocks | None:
        size = self._parameters.get("blockSize")
        if not size:
            return None
        if not str(size).isdigit():
            raise NetworkError(f"blockSize: expected a prefix length such as 26, got {size!r}")
        self._pool = BlockPool(self._context.config.network.pod_cidrs, int(size))
        nodes = self._nodes.items
        return NodeBlocks(self._context.client, self._context.name, self._pool, lambda: {k.name: spec_ranges(n) for k, n in nodes.items()})

    def _wake_if_low(self) -> None:
        if self._pool and self.network and needs_block(self.network.ipam, self._pool.size)[0]:
            self._wake.set()

    def _ipam(self) -> Ipam:
        journal = Journal(self._context.root / "cni/attachments.journal", self._context.run / "attachments.journal")
        return Ipam(journal, boot_id(), sticky=bool(self._parameters.get("stickyAddresses")))

    def _attachments(self) -> Iterable[Attachment]:
        return self.network.ipam.attachments.values() if self.network else ()

    async def _until_ready(self, network: PodNetwork, blocks: NodeBlocks | None) -> None:
        said = ""
        while True:
            self._wake.clear()
            try:
                await self._reconcile(network, blocks)
                problems.clear("network")
                if network.ipam.cidrs:
                    return
                raise NotReady("this node has no pod range yet")
            except (NetworkError, RtnetlinkError, OSError) as error:
                if network.ipam.cidrs:
                    problems.report("network", f"pods can't be connected: {error}")
                if str(error) != said:
                    log.info("pod network is waiting", reason=error)
                    said = str(error)
            await self._next()

    async def _keep(self, network: PodNetwork, server: Server, blocks: NodeBlocks | None) -> None:
        has_failed = False
        while True:
            problems.report("network", "" if self._is_shared else install.shadowing_problem(self._conf), SHADOWED)
            mine = self._nodes.get(self._context.name)
            problems.report("network", nat_report.problem(self._configs[0].backend, mine, self._nodes.items.values()), nat_report.TOPIC)
            if mine and self._enforces_policies:
                await gateway_address.keep(self._context, mine, network.ipam, wires_pods=self._wires_pods, standby=network.standby_ranges)
            await self._next()
            try:
                await self._reconcile(network, blocks)
                await network.sweep()
                await server.repair()
                problems.clear("network")
                has_failed = False
            except (NetworkError, RtnetlinkError, OSError) as error:
                log.warning("repairing the pod network failed", error=error)
                if has_failed:  # a single failure is usually a pod that was deleted during the repair
                    problems.report("network", f"repairing the pod network failed: {error}")
                has_failed = True

    async def _await_policies(self) -> None:
        await self.policies.started()
        self._enforces_policies = True
        self._wake.set()

    async def _next(self) -> None:
        """Wait for a change or the period; what comes right after a change is handled with it."""
        with suppress(TimeoutError):
            async with asyncio.timeout(PERIOD * self._context.config.timing.polling):
                await self._wake.wait()
                await asyncio.sleep(CALM)
        self._wake.clear()

    async def _listen(self, monitor: Monitor) -> None:
        while True:
            await monitor.changed()
            self._wake.set()
            await asyncio.sleep(CALM)

    async def _take_ranges(self, mine: Object | None, network: PodNetwork, blocks: NodeBlocks | None) -> None:
        assigned = spec_ranges(mine)
        if assigned or blocks is None or mine is None:
            network.standby_ranges = standby_ranges(mine) if mine else network.standby_ranges
            network.ipam.use(assigned)  # last: on a full disk it takes the ranges and then raises
            return
        if self._pool and (ranges := self._context.ranges.current):
            self._pool.use(ranges.pods)
        try:
            await blocks.keep(mine, network.ipam)
        except (ApiError, NetworkError, OSError) as error:
            if not network.ipam.cidrs:
                raise NotReady(str(error)) from error
            log.warning("claiming or releasing pod CIDR blocks failed", error=error, free=network.ipam.free)

    async def _reconcile(self, network: PodNetwork, blocks: NodeBlocks | None) -> None:
        mine = self._nodes.get(self._context.name)
        await self._take_ranges(mine, network, blocks)
        if self._is_shared or install.is_first(self._conf):
            network.share_node()
        async with self._turn:
            if cidrs := network.routed_ranges:
                self._addresses = read(mine, self._context.addresses).peer.addresses if mine else self._context.addresses
                await self._peers.update()
                zones = self._zones(cidrs, self._addresses)
                self._sampled_peers = list(islice(self._peers.of_nodes, uplink.SAMPLED_PEERS))
                guard = self._guard(mine, cidrs)
                closed = self._closed_ranges(guard)
                mtu = await asyncio.to_thread(self._prepare_node, network, zones, guard)
                if self._is_configured:
                    await network.resize(mtu)
                    network.cluster_ranges = [*self._cluster_ranges(cidrs), *closed] if mine and not self._is_shared else ()
                else:  # a swap may be under way, so running pods stay as they are
                    network.mtu = mtu.link
            self._egress.wake()
            await network.repair()

    def _cluster_ranges(self, cidrs: Sequence[str]) -> list[str]:
        """Return the pod CIDRs in which the default route leads to nothing."""
        if any(_is_in_effect(config, "outside") or config.backend not in ROUTING_TRANSPORTS for config in self._configs):
            return []
        others = [*self._context.addresses, *self._parameters.get("noMasquerade", ())]
        return self._peers.of_nodes.ranges_of_pods_only(self._known_ranges(cidrs), others)

    def _known_ranges(self, cidrs: Sequence[str]) -> Sequence[str]:
        """Return ranges that pods are sure to have. A standalone server's pod CIDR may be only the default, but a swap's is not."""
        return self._context.pod_cidrs if self._context.ranges.current else cidrs

    def _guard(self, mine: Object | None, cidrs: Sequence[str]) -> Guard | None:
        """Return the guard while wireguard is the only transport in use. Until `configure` is called, the Node decides."""
        sends = view_of(mine).sends if mine else frozenset()
        configured = {config.backend for config in self._configs}
        in_use = (sends | configured) if self._is_configured else (sends or configured)
        if in_use != {"wireguard"} or self._is_shared:
            return None
        unmasqueraded = self._parameters.get("noMasquerade", ())
        exempt = other_machines(self._configs[0].pod_cidrs, unmasqueraded)
        exclusive = self._peers.of_nodes.ranges_of_pods_only(self._known_ranges(cidrs), [*self._context.addresses, *exempt])
        guard = guard_of(cidrs, self._configs[0].pod_cidrs, exclusive, exempt)
        vacant = self._vacant_ranges(cidrs)
        if not vacant:
            return guard
        return with_vacant_ranges(guard, vacant, [*self._peers.of_nodes, *self._context.addresses], unmasqueraded)

    def _vacant_ranges(self, cidrs: Sequence[str]) -> Sequence[str]:
        """Return the further ranges in which pods of other nodes may be, or have been recently."""
        if ranges := self._context.ranges.current:
            return *ranges.standby_pods, *(each.cidr for each in ranges.retired_at(time.time()))
        return further_pod_cidrs(cidrs, self._context.pod_cidrs, self._parameters.get("noMasquerade", ()))

    def _closed_ranges(self, guard: Guard | None) -> list[str]:
        """Return the vacant ranges that also get an unreachable route, which outlasts a flush of the rules."""
        return [cidr for cidr in self._vacant_ranges(guard.own) if cidr in guard.exclusive] if guard else []

    def _zones(self, cidrs: Sequence[str], addresses: Sequence[str]) -> Zones:
        barred = () if self._parameters.get("cloudMetadata") else METADATA
        inside = [*self._context.addresses, *addresses, *self._parameters.get("noMasquerade", ())]
        return zones_of(cidrs, self._context.pod_cidrs, inside, barred=barred)

    def _prepare_node(self, network: PodNetwork, zones: Zones, guard: Guard | None) -> PodMtu:
        """Enable forwarding and write the rules; return the MTU for pods. Raises NetworkError, OSError."""
        guest_agent_routes.check(zones.own if any(_is_in_effect(config, "outside") for config in self._configs) else ())
        uplink.enable_forwarding({ip_network(cidr).version for cidr in zones.own})
        tunnels = tunnel_device.to_guard(config.parameters for config in self._configs if config.backend == "vxlan")
        self._masquerade.ensure(replace(zones, tunnels=tunnels, relays=self._relays(), guard=guard), network.ipam.attachments.values())
        sizes = {self.pod_mtu(config) for config in self._configs}
        if min(sizes) < IPV6_MINIMUM and max(sizes) != network.mtu:
            log.warning("MTU for pods is below 1280 bytes, the minimum of IPv6", mtu=min(sizes))
        return PodMtu(max(sizes), min(sizes) if len(sizes) > 1 else 0)

    def _needed_traffic(self) -> tuple[firewall_watch.Traffic, ...]:
        tunnels = tunnel_device.to_guard(config.parameters for config in self._configs if config.backend == "vxlan")
        own = self.network.routed_ranges if self.network else ()
        ports = {wireguard_links.port_of(config.parameters) for config in self._configs if config.backend == "wireguard"}
        return firewall_watch.needed_traffic(own, self._configs[0].pod_cidrs, ports | {tunnel.port for tunnel in tunnels})

    def _relays(self) -> tuple[tuple[str, str], ...]:
        """Another package's transport may carry only the source addresses of its own interface."""
        if any(config.backend not in ROUTING_TRANSPORTS for config in self._configs):
            return ()
        return tuple((cidr, node) for cidr in self._configs[0].pod_cidrs if (node := routes.same_family(self._addresses, cidr)))

    def _on_node(self, old: Object | None, new: Object | None) -> None:
        name = key_of(new or old or {}).name
        has_new_mtu = self._site_mtus.update(name, new)
        if has_new_mtu or (name == self._context.name and facts(old) != facts(new)):
            self._wake.set()

    def _transport(self, name: str, parameters: Mapping[str, Any] | None = None) -> Transport | None:
        try:
            backend = backends.load("network", name)
        except MooringsError:
            return None
        parameters = self._parameters if parameters is None else parameters
        return require_base(backend.transport(self._context, parameters), Transport) if isinstance(backend, NetworkBackend) else None


async def listen_to_rules(monitor: nftables.Monitor, changed: asyncio.Event) -> None:
    """Set an event whenever the pod network's table may have changed."""
    while True:
        if any(change.table in ("", TABLE) for change in await monitor.changes()):
            changed.set()
        await asyncio.sleep(CALM)


def _is_in_effect(config: NetworkConfig, parameter: str) -> bool:
    """A swap keeps the parameters of the transport before, which our other transports ignore."""
    owner = {"bgp": "routed", "outside": "underlay"}.get(parameter, config.backend)
    return bool(config.parameters.get(parameter)) and (owner == config.backend or config.backend not in ROUTING_TRANSPORTS)


def boot_id() -> str:
    """Return an identifier of this boot of the node: the kernel's boot id and the node's network namespace."""
    boot = Path("/proc/sys/kernel/random/boot_id").read_text().strip()
    return f"{boot}/{identity(own())[1]}"
