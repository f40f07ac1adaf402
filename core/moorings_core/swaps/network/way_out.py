"""Probes from a pod's place to hosts outside the cluster: those that the node's pods talk to, and the node's routers.

Without masquerading, such a host needs a route back to the pods, which only traffic can show.
"""

import asyncio
import json
import socket
from collections import Counter
from collections.abc import Collection, Iterable, Sequence
from contextlib import closing, suppress
from ipaddress import IPv4Network, IPv6Network, ip_address, ip_network
from itertools import islice
from pathlib import Path
from typing import NamedTuple

from moorings_core.kernel import rtnetlink
from moorings_core.kernel.conntrack import Conntrack, Flow
from moorings_core.network.probe_pod import ECHO_PORT, Ping, ProbePod

MAX_FLOWS = 20_000
MAX_DESTINATIONS = 16
SMALL_BYTES = 100
BASELINE_SECONDS = 0.3
SECONDS = 1.5
"""Allows for one lost SYN"""
ECHO = 0


class Destination(NamedTuple):
    """port: of a TCP handshake, or ECHO."""

    address: str
    port: int

    def __str__(self) -> str:
        return f"{self.address} port {self.port}" if self.port else self.address


def destinations_of(flows: Iterable[Flow], pod_cidrs: Sequence[str], inside: Sequence[str]) -> list[Destination]:
    """Return where most flows of pods go, apart from some ranges and from what a Service translates. Pure."""
    pods = [ip_network(cidr, strict=False) for cidr in pod_cidrs]
    excluded = [ip_network(cidr, strict=False) for cidr in inside]
    counts = Counter[Destination]()
    for flow in flows:
        if any(ip_address(flow.original.source) in network for network in pods) and flow.reply.source == flow.original.destination:
            is_tcp = flow.original.protocol == socket.IPPROTO_TCP
            counts[Destination(flow.original.destination, flow.original.destination_port if is_tcp else ECHO)] += 1
    outside = (destination for destination, _ in counts.most_common() if _is_outside(destination.address, excluded))
    return list(islice(outside, MAX_DESTINATIONS))


class WayOut:
    """Whatever answers before a swap has to answer after its switch. Methods raise RtnetlinkError and OSError."""

    def __init__(self, run: Path) -> None:
        self._file = run / "way-out-baseline.json"

    async def take_baseline(self, swap: str, pod: ProbePod, pod_cidrs: Sequence[str], inside: Sequence[str]) -> None:
        """Record what answers now, in a file that a restarted agent finds. inside: the cluster's ranges and its nodes' addresses."""
        destinations = await asyncio.to_thread(_present_destinations, pod_cidrs, inside)
        versions = {ip_address(address).version for address in pod.addresses}
        tried = [destination for destination in destinations if ip_address(destination.address).version in versions]
        self._file.write_text(json.dumps({swap: sorted(await _answering(pod, tried, BASELINE_SECONDS))}))

    async def cut_off(self, swap: str, pod: ProbePod) -> list[str]:
        """Return the destinations of the baseline that do not answer."""
        try:
            baseline = [Destination(*entry) for entry in json.loads(self._file.read_text())[swap]]
        except (FileNotFoundError, KeyError, ValueError):
            return []
        answering = await _answering(pod, baseline, SECONDS)
        return [str(destination) for destination in baseline if destination not in answering]

    def forget_baseline(self) -> None:
        """A later swap may have the same name."""
        self._file.unlink(missing_ok=True)


def _present_destinations(pod_cidrs: Sequence[str], inside: Sequence[str]) -> list[Destination]:
    families = (socket.AF_INET, socket.AF_INET6)
    flows: list[Flow] = []
    with suppress(OSError), closing(Conntrack()) as conntrack:  # a kernel may lack ctnetlink
        flows = conntrack.sample(MAX_FLOWS)
    with rtnetlink.connect() as connection:
        routes = [route for family in families for route in connection.routes(family)]
    gateways = {str(route.gateway) for route in routes if route.gateway and not route.destination.prefixlen}
    routers = [Destination(address, ECHO) for address in sorted(gateways) if _is_outside(address, ())]
    return list(dict.fromkeys([*destinations_of(flows, pod_cidrs, inside), *routers]))


def _is_outside(text: str, excluded: Collection[IPv4Network | IPv6Network]) -> bool:
    """Link-local addresses include the clouds' metadata services, which the parameter cloudMetadata governs."""
    address = ip_address(text)
    return not (address.is_link_local or address.is_multicast or address.is_loopback or any(address in network for network in excluded))


async def _answering(pod: ProbePod, destinations: Collection[Destination], seconds: float) -> set[Destination]:
    pings = {
        Ping(destination.address, SMALL_BYTES, is_tcp=destination.port != ECHO, port=destination.port or ECHO_PORT): destination
        for destination in destinations
    }
    answered = await asyncio.to_thread(pod.answered, pings, seconds) if pings else set()
    return {pings[ping] for ping in answered}
