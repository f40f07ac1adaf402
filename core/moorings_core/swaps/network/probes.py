"""A node's probes during a network swap: whatever passes over the source (the baseline) has to pass over the target.

What the source loses is tried too, so that a swap which repairs a network is verified.
The trial sends only the probes over the target, before pod traffic moves. The verification uses the routes that pods use.
"""

import asyncio
import json
from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from dataclasses import replace
from ipaddress import ip_address
from typing import NamedTuple

from moorings_core.config.backend_calls import await_backend
from moorings_core.kernel import rtnetlink
from moorings_core.network.probe_pod import Ping, ProbePod, echo, probe_addresses
from moorings_core.network.transport_calls import CALL_SECONDS
from moorings_core.network.transport_keeper import TransportKeeper
from moorings_core.ports.backend import Unsupported
from moorings_core.ports.network import TRIAL_PROTOCOL, NetworkError, Peer, Transport
from moorings_core.ports.node import NodeContext
from moorings_core.ports.ranges import is_within, versions_of
from moorings_core.swaps.directives import runs_port

from .probe_results import ProbeResult
from .way_out import WayOut

MAX_PEERS = 8
SMALL_BYTES = 100
WAITS = (0.05, 0.15, 0.3, 0.6)
"""Seconds for the answer to each attempt"""
BY_UDP = "udp"
"""In a baseline, in place of True: ICMP won't do over the target, because a firewall may pass nothing else"""


class Probe(NamedTuple):
    """A kind of packet to a peer."""

    peer: str
    version: int
    is_full_size: bool
    is_tcp: bool = False


def partners(own: str, others: Collection[str]) -> set[str]:
    """Return the peers that a node probes: its neighbours in the ring of names, and some far ones. They probe it in turn. Pure."""
    if len(others) <= MAX_PEERS:
        return set(others)
    ring = sorted([own, *others])
    place = ring.index(own)
    distances = (1 + step * len(ring) // MAX_PEERS for step in range(MAX_PEERS // 2))
    return {ring[(place + side * distance) % len(ring)] for distance in distances for side in (1, -1)}


class Probes:
    """Methods are called one at a time. They raise RtnetlinkError and OSError."""

    def __init__(self, context: NodeContext, keeper: TransportKeeper) -> None:
        self._keeper = keeper
        self._baseline_file = context.run / "network-baseline.json"
        self._context = context
        self.tried: Sequence[str] = ()
        """Probes use a node's ranges within these, where it has any"""
        self._way_out = WayOut(context.run)
        self._pod: ProbePod | None = None
        self._may_have_routes = True

    async def open(self) -> ProbePod:
        """Answer other nodes' probes from now on."""
        addresses = self._addresses((await self._keeper.peers())[0])
        if self._pod is None or self._pod.addresses != addresses:
            self.close()
            self._pod = await asyncio.to_thread(ProbePod, addresses)
            for listener in self._pod.listeners:
                asyncio.get_running_loop().add_reader(listener, echo, listener)
        return self._pod

    def close(self) -> None:
        """Undo `open`."""
        if self._pod:
            for listener in self._pod.listeners:
                asyncio.get_running_loop().remove_reader(listener)
            self._pod.close()
            self._pod = None

    async def take_baseline(self, swap: str, mtu: Callable[[], Awaitable[int]]) -> None:
        """Record which probes pass now, once per swap. It is a file because a restarted agent could not measure it again."""
        if self._baseline(swap) is None:
            pings = await self._planned(swap, await mtu())
            without_udp = await self._lost({probe: ping._replace(allows_icmp=False) for probe, ping in pings.items()})
            lost = await self._lost({probe: pings[probe] for probe in without_udp})
            outcomes = dict.fromkeys(pings, BY_UDP) | {probe: probe not in lost for probe in without_udp}
            own, peers = await self._keeper.peers()
            nodes = [address for node in (own, *peers) for address in node.addresses]
            inside = [*self._context.pod_cidrs, *self._context.service_cidrs, *nodes]
            await self._way_out.take_baseline(swap, await self.open(), own.pod_cidrs, inside)
            self._baseline_file.write_text(json.dumps({swap: list(outcomes.items())}))

    def forget_baseline(self) -> None:
        """A later swap may have the same name."""
        self._baseline_file.unlink(missing_ok=True)
        self._way_out.forget_baseline()

    async def trial(self, swap: str, mtu: int, transport: Transport) -> ProbeResult:
        """Probe over a transport that stands by. Where it can't be tried yet, the baseline shows whether probes can verify it later."""
        answering = {probe.peer for probe, has_passed in (self._baseline(swap) or {}).items() if has_passed and probe.is_full_size}
        await self.open()
        own, peers = await self._keeper.peers()
        pings = {probe: ping for probe, ping in (await self._planned(swap, mtu)).items() if self._has_probe_pod(probe.peer)}
        by_name = {peer.name: peer for peer in peers}
        targets = {ping.address: by_name[probe.peer] for probe, ping in pings.items() if probe.peer in by_name}
        self._may_have_routes = True
        try:
            await await_backend(transport.name, transport.route_probes(own, targets), CALL_SECONDS)
        except Unsupported:
            return ProbeResult(reached=tuple(sorted(answering)))
        except NetworkError as error:
            await asyncio.sleep(sum(WAITS))  # as long as any failing round
            return ProbeResult(failed={probe.peer: str(error) for probe in pings}, settling=transport.settling_seconds)
        result = await self._result(swap, pings)
        untried = sorted(answering - {probe.peer for probe in pings})
        return replace(result, reached=(*result.reached, *untried), settling=transport.settling_seconds)

    async def end_trial(self) -> None:
        """Delete the routes of a trial, including those of a killed agent."""
        if self._may_have_routes:
            await asyncio.to_thread(_delete_trial_routes)
            self._may_have_routes = False

    async def verify(self, swap: str, mtu: int, transport: Transport) -> ProbeResult:
        """Probe over the active transport, and towards the outside."""
        result = await self._result(swap, await self._planned(swap, mtu))
        # A session with new parameters starts only at the switch.
        own, _ = await self._keeper.peers()
        try:
            await await_backend(transport.name, transport.require_routers(own), CALL_SECONDS)
        except NetworkError as error:
            await asyncio.sleep(sum(WAITS))  # as long as any failing round
            failed = dict.fromkeys(result.reached or (own.name,), str(error)) | dict(result.failed)
            return replace(result, failed=failed, settling=transport.settling_seconds)
        return replace(result, cut_off=tuple(await self._way_out.cut_off(swap, await self.open())))

    def _baseline(self, swap: str) -> dict[Probe, bool | str] | None:
        try:
            baseline = {Probe(*probe): has_passed for probe, has_passed in json.loads(self._baseline_file.read_text())[swap]}
        except (FileNotFoundError, KeyError, ValueError):
            return None
        # A new family has to pass wherever the present one does.
        expected = {probe._replace(version=version): passed for probe, passed in baseline.items() for version in versions_of(self.tried)}
        return expected | baseline

    def _addresses(self, node: Peer) -> tuple[str, ...]:
        return probe_addresses(replace(node, pod_cidrs=tuple(sorted(node.pod_cidrs, key=lambda cidr: not is_within(cidr, self.tried)))))

    async def _planned(self, swap: str, mtu: int) -> dict[Probe, Ping]:
        baseline = self._baseline(swap) or {}
        own, peers = await self._keeper.peers()
        names = partners(own.name, [peer.name for peer in peers if peer.live and not peer.foreign]) | {probe.peer for probe in baseline}
        pings = self._pings(own, [peer for peer in peers if peer.live and peer.name in names], mtu)
        handshakes = {
            probe._replace(is_tcp=True): ping._replace(is_tcp=True)
            for probe, ping in pings.items()
            if not probe.is_full_size and self._has_probe_pod(probe.peer)
        }
        pings |= {probe: ping for probe, ping in handshakes.items() if baseline.get(probe, True)}  # a firewall may pass no TCP
        return {probe: ping._replace(allows_icmp=baseline.get(probe) != BY_UDP) for probe, ping in pings.items()}

    def _has_probe_pod(self, name: str) -> bool:
        return runs_port(self._keeper.nodes.get(name) or {}, "network")

    def _pings(self, own: Peer, peers: Sequence[Peer], mtu: int) -> dict[Probe, Ping]:
        """A node without a probe pod answers at its own address, which still takes a pod address across in both directions."""
        versions = {ip_address(address).version for address in self._addresses(own)}
        return {
            Probe(peer.name, version, is_full_size): Ping(address, mtu if is_full_size else SMALL_BYTES)
            for peer in peers
            for address in (self._addresses(peer) if self._has_probe_pod(peer.name) else peer.addresses[:1])
            if (version := ip_address(address).version) in versions
            for is_full_size in (False, True)
        }

    async def _lost(self, pings: Mapping[Probe, Ping]) -> list[Probe]:
        pod = await self.open()
        waiting = set(pings.values())
        for seconds in WAITS:
            if waiting:
                waiting -= await asyncio.to_thread(pod.answered, waiting, seconds)
        return [probe for probe, ping in pings.items() if ping in waiting]

    async def _result(self, swap: str, pings: Mapping[Probe, Ping]) -> ProbeResult:
        baseline = self._baseline(swap) or {}
        lost = await self._lost(pings)
        failed: dict[str, str] = {}
        for probe in filter(baseline.get, lost):
            failed.setdefault(probe.peer, _loss(probe, pings[probe]))
        excused = {probe.peer for probe in lost} - failed.keys()
        reached = {probe.peer for probe in pings if probe.is_full_size and probe not in lost} - failed.keys()
        return ProbeResult(len(reached), failed, tuple(sorted(excused)), reached=tuple(sorted(reached)), uses_udp=True)


def _loss(probe: Probe, ping: Ping) -> str:
    if probe.is_tcp:
        return f"no TCP connection to {ping.address}"
    return f"{ping.address} answers small packets but not {ping.size} bytes" if probe.is_full_size else f"no answer from {ping.address}"


def _delete_trial_routes() -> None:
    with rtnetlink.connect() as connection:
        connection.apply([rtnetlink.delete_route(route) for family in (2, 10) for route in connection.routes(family, TRIAL_PROTOCOL)])
