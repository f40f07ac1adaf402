"""Transport `underlay`: the nodes' own network carries pods' packets with their own addresses, without tunnels or routes here.

Where nodes share a segment, each answers ARP for its own pod range, and all machines reach pods as if they were plugged into it,
including machines outside of the cluster. With parameter `outside: true` the outside has routes to the pod
ranges (a cloud's alias ranges or route tables, a router's own) and nodes leave everything to it.
IPv6 ranges of a segment are routed to the node's address: proxies of neighbour discovery are one an address, and a range has 2^64.
"""

import asyncio
import socket
import struct
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from ipaddress import IPv4Address, IPv4Network, ip_network
from typing import Any

from moorings_cni import routes, uplink
from moorings_cni.backend import Backend
from moorings_cni.routes import State
from moorings_cni.transports import routed
from moorings_cni.transports.unreachable import Problems
from moorings_cni.uplink import Uplink
from moorings_core.base.addresses import Address, Network
from moorings_core.base.log import get_logger
from moorings_core.kernel import rtnetlink, sysctl
from moorings_core.kernel.rtnetlink import Connection, Link, Request, Route
from moorings_core.kernel.rtnetlink.objects import BIRD, SCOPE_LINK
from moorings_core.ports.network import TRIAL_PROTOCOL, NetworkError, Peer, PeerChange, Transport, Unreachable
from moorings_core.ports.node import NodeContext

log = get_logger(__name__)
ETH_P_ARP = 0x0806
OUTSIDE_SETTLING_SECONDS = 45.0
"""For a cloud to create the routes to all nodes"""
MAX_RANGE = 4096
"""Addresses of a range that are answered for one by one."""


class Underlay(Transport):
    """The transport on one node."""

    name = "underlay"
    own_annotations = ()

    def __init__(self, parameters: Mapping[str, Any], cluster: Sequence[str] = ()) -> None:
        """cluster: the ranges of all pods."""
        self._pod_ranges = {ip_network(cidr, strict=False) for cidr in cluster}
        self._outside = bool(parameters.get("outside"))
        self._answers_arp = not self._outside
        self.settling_seconds = OUTSIDE_SETTLING_SECONDS if self._outside else 0.0
        self._under: Uplink | None = None
        self._problems = Problems()
        self._announced: tuple[str, frozenset[IPv4Address]] = "", frozenset()
        """The MAC and the pods' addresses of the last gratuitous ARP."""

    def overhead(self, addresses: Sequence[str]) -> int:
        """Nothing is added to a packet."""
        return 0

    def accept_also(self, parameters: Mapping[str, Any]) -> None:
        """Peers without `outside` need answers to ARP."""
        self._answers_arp |= not parameters.get("outside")

    async def route_probes(self, own: Peer, targets: Mapping[str, Peer]) -> None:
        """Send to single addresses on the link itself, or by the routes that the host has without ours."""
        await asyncio.to_thread(lambda: routes.put_trials(targets, self._routes_to(own, list(targets.values()))))

    async def accept(self, own: Peer, peers: Sequence[Peer]) -> None:
        """Answer for the own range, and take packets in whose answers may still leave by another device."""
        await asyncio.to_thread(self._accept, own, peers)

    async def carry(self, own: Peer, peers: Sequence[Peer]) -> None:
        """Send to the peers' ranges on the link itself, or leave them to the outside."""
        await asyncio.to_thread(self._carry, own, peers)

    async def change_peers(self, change: PeerChange, *, carries: bool) -> bool:
        """Change the routes of some peers. Raises Unreachable while any peer is off the segment."""
        if self._outside or self._under is None:
            return self._outside
        await asyncio.to_thread(routed.change_on_link, partial(desired_state, self._under), self._problems, change, carries)
        return True

    async def withdraw(self) -> None:
        """Stop answering ARP for pods."""
        await asyncio.to_thread(self._withdraw)

    def _routes_to(self, own: Peer, peers: Sequence[Peer]) -> Sequence[Route]:
        if self._outside:
            temporary = routes.PROTOCOL, TRIAL_PROTOCOL, BIRD
            with rtnetlink.connect() as connection:
                return [route for family in (2, 10) for route in connection.routes(family) if route.protocol not in temporary]
        state, problems = desired_state(uplink.find(own.addresses), peers)
        Problems(problems).check()
        return state.routes

    def _accept(self, own: Peer, peers: Sequence[Peer]) -> None:
        under = uplink.find(own.addresses)
        uplink.loosen_reverse_path_filter(under.link.name)
        if self._outside:
            with rtnetlink.connect() as connection:
                if not any(not r.destination.prefixlen and r.link for family in (2, 10) for r in connection.routes(family)):
                    raise NetworkError("underlay with outside: true needs a default route: traffic to other nodes' pods uses it")
        if not self._answers_arp:
            with rtnetlink.connect() as connection:
                stale = pod_proxies(connection, under.link.index, [ip_network(cidr) for cidr in own.pod_cidrs])
                connection.apply([rtnetlink.delete_proxy(under.link.index, address) for address in stale])
            return
        # Requests for a pod's address are answered at once: the kernel's delay is for segments with several proxies.
        sysctl.ensure(f"net/ipv4/neigh/{under.link.name}/proxy_delay", 0)
        with rtnetlink.connect() as connection:
            requests = self._answers(connection, under, own)
            connection.apply(requests)
        self._under = under
        if requests:
            log.info("answering ARP for pods", link=under.link.name, addresses=len(requests))
        now = under.link.mac, frozenset(_answered(own))
        if now != self._announced:
            send_gratuitous_arp(under.link, now[1])
            self._announced = now
        self._problems = Problems(() if self._outside else desired_state(under, peers)[1])
        self._problems.check()

    def _answers(self, connection: Connection, under: Uplink, own: Peer) -> list[Request]:
        self._pod_ranges.update(map(ip_network, own.pod_cidrs))
        wanted = _answered(own)
        have = pod_proxies(connection, under.link.index, self._pod_ranges)
        requests = [rtnetlink.put_proxy(under.link.index, address) for address in sorted(wanted - have)]
        return requests + [rtnetlink.delete_proxy(under.link.index, address) for address in sorted(have - wanted)]

    def _carry(self, own: Peer, peers: Sequence[Peer]) -> None:
        problem = None
        try:
            self._accept(own, peers)
        except Unreachable as error:
            problem = error
        desired = State() if self._outside else desired_state(uplink.find(own.addresses), peers)[0]
        with rtnetlink.connect() as connection:
            requests = routes.plan(desired, routes.actual(connection))
            connection.apply(requests)
        if requests:
            log.info("routes to peers changed", peers=len(peers), requests=len(requests))
        if problem:
            raise problem

    def _withdraw(self) -> None:
        with rtnetlink.connect() as connection:
            for link in connection.links():
                if self._under is None or self._under.link.index == link.index:
                    mine = pod_proxies(connection, link.index, self._pod_ranges)
                    connection.apply([rtnetlink.delete_proxy(link.index, address) for address in mine])


def pod_proxies(connection: Connection, link: int, pod_ranges: Collection[Network]) -> set[Address]:
    """Return a link's proxy ARP entries for pods. Any others are the administrator's."""
    return {address for address in connection.proxies(2, link) if any(address in network for network in pod_ranges)}


def desired_state(under: Uplink, peers: Sequence[Peer]) -> tuple[State, list[str]]:
    """Return the routes, and in words which peers are not on the segment. Pure."""
    state, problems = routed.desired_state(under, peers)
    found = [r if r.destination.version == 6 else replace(r, gateway=None, scope=SCOPE_LINK) for r in state.routes]
    return State(tuple(found)), [problem.replace(routed.OFF_LINK_ADVICE, "underlay needs one L2, or outside: true") for problem in problems]


def send_gratuitous_arp(link: Link, addresses: Iterable[IPv4Address]) -> None:
    """Send gratuitous ARP for addresses on a link: neighbours with another MAC in their cache would use it for half a minute.

    Source: RFC 5227, section 3. Raises OSError.
    """
    mac = bytes.fromhex(link.mac.replace(":", ""))
    head = b"\xff" * 6 + mac + struct.pack(">HHHBBH", ETH_P_ARP, 1, 0x0800, 6, 4, 1) + mac
    with socket.socket(socket.AF_PACKET, socket.SOCK_RAW | socket.SOCK_CLOEXEC) as segment:
        segment.bind((link.name, 0))
        for address in addresses:
            segment.send(head + address.packed + bytes(6) + address.packed)


def _answered(own: Peer) -> set[IPv4Address]:
    """Return the addresses that a node answers for."""
    return {address for cidr in own.pod_cidrs if ":" not in cidr for address in _hosts(cidr)}


def _hosts(cidr: str) -> set[IPv4Address]:
    network = ip_network(cidr)
    assert isinstance(network, IPv4Network)
    if network.num_addresses > MAX_RANGE:
        raise NetworkError(f"{cidr} is too large for proxy ARP: underlay takes at most {MAX_RANGE} addresses per node")
    return {*network.hosts(), network.broadcast_address}  # the last one is for the probes of swaps


def _transport(context: NodeContext, parameters: Mapping[str, Any]) -> Underlay:
    return Underlay(parameters, context.config.network.pod_cidrs)


backend = Backend(_transport)
