"""Turns what the kernel logs into records, for as long as the node has readers."""

import asyncio
import socket
import time
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import contextmanager

from moorings_cni.ipam import Ipam
from moorings_cni.network_policy.local_pods import pod_key
from moorings_cni.network_policy.model import EGRESS, INGRESS, PROTOCOLS
from moorings_cni.network_policy.nftables_enforcer import PolicyEnforcer
from moorings_cni.network_policy.trace_verdict import Endpoint
from moorings_core.base.bounded_cache import BoundedCache
from moorings_core.base.dns_answers import DnsAnswer
from moorings_core.base.time_slice import TimeSlice
from moorings_core.client.flows.dns_observers import observers
from moorings_core.client.flows.reader import timestamp
from moorings_core.kernel.nflog import LoggedPacket
from moorings_core.ports.flows import Flow, LeftOut, Peer, Verdict
from moorings_core.ports.node import NodeContext
from moorings_core.ports.objects import Key

from .directory import Directory
from .judge import Decision, Judge, Question
from .kernel_tap import KernelTap, Translations
from .peer_names import NamedFlow

READ_SECONDS = 0.2
COUNT_SECONDS = 1.0
SYNC_SECONDS = 20.0
DETACHED_SECONDS = 3.0
"""For how long an address stays a deleted pod's, so that its last packets and counts are attributed"""
DIRECTIONS = {"in": INGRESS, "out": EGRESS}
PREFIXES: dict[str, tuple[Verdict, str, bool]] = {
    "allowed in": ("allowed", INGRESS, False),
    "allowed out": ("allowed", EGRESS, False),
    "allowed in node": ("allowed", INGRESS, True),
    "allowed out node": ("allowed", EGRESS, True),
    "dropped in": ("dropped", INGRESS, False),
    "dropped out": ("dropped", EGRESS, False),
}
"""The verdict, the direction, and whether the other end is this node"""
PROTOCOL_NAMES = {number: name for name, number in PROTOCOLS.items()} | {socket.IPPROTO_ICMP: "ICMP", socket.IPPROTO_ICMPV6: "ICMPv6"}
Publish = Callable[[Sequence[Flow | LeftOut]], None]
MAX_ADDRESSES = 256
"""For each pod, so that one pod's queries don't displace another's"""


class ResolvedNames:
    """Remembers by which name each pod of this node has learnt an address.

    TTLs are ignored, because clients use an address long after its TTL. A pod may ask in one IP family and connect in the other.
    """

    def __init__(self, pod_at: Callable[[str], Key | None]) -> None:
        self._pod_at = pod_at
        self._names: dict[Key, BoundedCache[str, str]] = {}

    @contextmanager
    def observing(self) -> Iterator[None]:
        """Take in the answers of this node's DNS server."""
        observers.add(self._note)
        try:
            yield
        finally:
            observers.discard(self._note)

    def name(self, pod: Key, address: str) -> str:
        """Return the last name that gave a pod an address, or ""."""
        return self._names[pod].get(address, "") if pod in self._names else ""

    def keep(self, pods: Collection[Key]) -> None:
        """Forget all other pods."""
        self._names = {pod: names for pod, names in self._names.items() if pod in pods}

    def _note(self, answer: DnsAnswer) -> None:
        if pod := self._pod_at(answer.client):
            if pod not in self._names:
                self._names[pod] = BoundedCache(MAX_ADDRESSES)
            self._names[pod].update(dict.fromkeys(answer.addresses, answer.name.lower().removesuffix(".")))


class Recorder:
    """One period of recording."""

    def __init__(self, context: NodeContext, ipam: Ipam, enforcer: PolicyEnforcer) -> None:
        self._node = context.name
        self._ipam = ipam
        self._directory = Directory(context.client)
        self._judge = Judge(enforcer, self._directory)
        self._decisions: dict[tuple[str, str, str, str, int], Decision] = {}
        self._local: dict[str, Key] = {}
        self._last_attached: dict[str, float] = {}
        self._enforcer = enforcer
        self._names = ResolvedNames(self._client_at)

    async def run(self, started: Callable[[], None], publish: Publish) -> None:
        """Record until cancelled. Raises a group with OSError or NftablesError."""
        async with asyncio.TaskGroup() as tasks:
            for informer in self._directory.informers:
                tasks.create_task(informer.run())
            await self._wait_for_directory()
            tap = await asyncio.to_thread(KernelTap)
            try:
                await asyncio.to_thread(tap.report_connections, self._ipam.cidrs)
                with self._names.observing():
                    started()
                    await self._record(tap, publish)
            finally:
                await asyncio.to_thread(tap.close)

    async def _wait_for_directory(self) -> None:
        for informer in self._directory.informers:
            try:
                await informer.synced(SYNC_SECONDS)
            except TimeoutError:
                raise ConnectionError(f"listing {informer.resource.plural} failed: {informer.problem or 'timeout'}") from None

    async def _record(self, tap: KernelTap, publish: Publish) -> None:
        next_count = 0.0
        while True:
            packets = tap.receive()
            self._refresh()
            if packets:
                now = timestamp()
                translations = await asyncio.to_thread(tap.translations)
                time_slice = TimeSlice()
                for packet in packets:
                    if flow := self._flow(packet, translations, now):
                        publish([flow])
                    await time_slice.maybe_yield()
            if time.monotonic() >= next_count:
                next_count = time.monotonic() + COUNT_SECONDS
                await asyncio.to_thread(tap.report_connections, self._ipam.cidrs)
                publish(await self._left_out(tap))
            await asyncio.sleep(READ_SECONDS)

    def _refresh(self) -> None:
        self._judge.refresh()
        self._decisions = {}
        self._read_attachments()
        self._names.keep(set(self._local.values()))

    def _client_at(self, address: str) -> Key | None:
        """A new pod may ask before the next refresh."""
        if address not in self._local and address not in self._directory.hosts:
            self._read_attachments()
        return self._local.get(address)

    def _read_attachments(self) -> None:
        now = time.monotonic()
        for attachment in list(self._ipam.attachments.values()):
            for address in attachment.addresses:
                if key := pod_key(attachment):
                    self._local[address] = key
                    self._last_attached[address] = now
        for address in [address for address, seen in self._last_attached.items() if now - seen > DETACHED_SECONDS]:
            del self._local[address], self._last_attached[address]

    def _flow(self, packet: LoggedPacket, translations: Translations, now: str) -> Flow | None:
        """Return None for another program's packet, and for the node's own addresses in the pod range."""
        if packet.prefix not in PREFIXES:
            return None
        verdict, direction, is_with_node = PREFIXES[packet.prefix]
        header = packet.header
        if (header.source if direction == EGRESS else header.destination) not in self._local:
            return None
        protocol = PROTOCOL_NAMES.get(header.protocol, str(header.protocol))
        source, source_peer = self._end(header.source, header.source_port)
        target, target_peer = self._end(header.destination, header.destination_port, is_listening=True)
        peer = target if direction == EGRESS else source
        is_with_node = is_with_node and peer.pod is None  # the node's gateway is not exempt
        conversation = (packet.prefix, header.source, header.destination, protocol, header.destination_port)
        if conversation not in self._decisions:
            self._decisions[conversation] = self._judge.decide(
                verdict, Question(direction, source, target, protocol, header.destination_port, is_with_node)
            )
        decision = self._decisions[conversation]
        if target.pod and (services := self._directory.services_of(target.pod, protocol, header.destination_port)):
            target_peer["services"] = services
        flow = NamedFlow(
            kind="Flow",
            time=now,
            node=self._node,
            direction=direction,
            verdict=decision.verdict,
            protocol=protocol,
            source=source_peer,
            destination=target_peer,
            policies=decision.policies,
            reason=decision.reason,
        )
        original = translations.get((header.source, header.destination, header.source_port))
        if original and (service := self._directory.service_at(original[0], protocol, original[1])):
            flow["service"] = service
        self._name_peer(flow, peer, is_with_node)
        if direction == EGRESS and (name := self._domain_name(header.source, original[0] if original else header.destination)):
            flow["domainName"] = name
        return flow

    def _name_peer(self, flow: NamedFlow, peer: Endpoint, is_with_node: bool) -> None:
        host = self._directory.hosts.get(peer.address)
        if peer.pod and not peer.pod.node_addresses:
            flow["peerKind"] = "pod"
        elif host or is_with_node:
            flow["peerKind"] = "gateway" if peer.pod else "node"
            flow["peerNode"] = host.name if host else self._node
        else:
            flow["peerKind"] = "pod" if self._directory.is_pod_address(peer.address) else "outside"

    def _domain_name(self, source: str, address: str) -> str:
        """The enforcer also knows the names of its rules that were resolved before recording began."""
        return self._names.name(self._local[source], address) or min(self._enforcer.names_of(source, address), default="").removesuffix(".")

    def _end(self, address: str, port: int, *, is_listening: bool = False) -> tuple[Endpoint, Peer]:
        """The node knows its own pods before the API has their addresses."""
        key = self._local.get(address)
        pod = self._directory.pod(key) if key else self._directory.pod_at(address)
        peer = Peer(address=address, port=port)
        if key := key or (pod.key if pod else None):
            peer["namespace"] = key.namespace
            peer["pod"] = key.name
        elif host := self._directory.hosts.get(address):
            pod = host.gateway_at(address, port if is_listening else None)
        return Endpoint(address, pod), peer

    async def _left_out(self, tap: KernelTap) -> list[LeftOut]:
        gaps = []
        for counter, count in (await asyncio.to_thread(tap.take_left_out)).items():
            gap = LeftOut(kind="LeftOut", time=timestamp(), node=self._node, count=count, cause="rate limit")
            if key := self._local.get(counter.address):
                gap.update({"namespace": key.namespace, "pod": key.name, "direction": DIRECTIONS[counter.side], "verdict": counter.verdict})
                gaps.append(gap)
        if lost := tap.group.take_lost():
            gaps.append(LeftOut(kind="LeftOut", time=timestamp(), node=self._node, count=lost, cause="the node was too busy"))
        return gaps
