"""The transport `wireguard` on one node. Parameters: listenPort (default 51820), implementation (auto, kernel or userspace)."""

import asyncio
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from typing import Any
from urllib.parse import urlsplit

from moorings_cni import routes, uplink, wireguard_links
from moorings_cni.backend import Backend
from moorings_cni.pod_mtu import IPV6_MINIMUM
from moorings_cni.transports import tunnels
from moorings_cni.transports.unreachable import Problems
from moorings_core.kernel import rtnetlink
from moorings_core.kernel.rtnetlink import Link
from moorings_core.kernel.rtnetlink.objects import BLACKHOLE
from moorings_core.ports.network import WIREGUARD_KEY, WIREGUARD_PORT, WIREGUARD_ROTATION, NetworkError, Peer, PeerChange, Transport
from moorings_core.ports.node import NodeContext
from moorings_core.ports.sites import WIREGUARD_ENDPOINT, WIREGUARD_MTU

from . import keys, routing
from .device import Device
from .other_sites import OtherSites
from .peers import NAME, TunnelPeer, node_addresses, public_key, tunnel_peers

# IP and UDP headers, 16 bytes of WireGuard's and its tag of 16. Padding never exceeds the device's MTU
OVERHEAD4 = 60
OVERHEAD6 = 80


class Wireguard(Transport):
    """Carries pod traffic through a WireGuard device, and announces its public key on the Node."""

    name = NAME
    encrypts = True
    own_annotations = (WIREGUARD_KEY, WIREGUARD_ROTATION, WIREGUARD_ENDPOINT)
    settling_seconds = 12.0
    """Only a node behind a NAT can start its session, and it repeats a lost handshake after 5 s (WireGuard whitepaper, section 6.1)"""

    def __init__(self, context: NodeContext, parameters: Mapping[str, Any]) -> None:
        self._context = context
        self._port = wireguard_links.port_of(parameters)
        self._implementation = _implementation_of(parameters)
        self._device = Device()
        self._other_sites = OtherSites(urlsplit(getattr(context.client, "configured_server", "")).hostname or "")
        self._problems = Problems()
        self._accepted: tuple[Link, Peer, Sequence[str]] | None = None
        """The link, the own node and its local addresses at the last `accept`"""
        self._claims = Counter[bytes | str]()
        self.announcements: Mapping[str, str | None] = {}

    def overhead(self, addresses: Sequence[str]) -> int:
        """Return the bytes that the tunnel adds."""
        return OVERHEAD6 if addresses and ":" in addresses[0] else OVERHEAD4

    def tunnelled(self, own: Peer, peers: Sequence[Peer]) -> frozenset[str]:
        """Return the nodes' own addresses that pods reach through the tunnel, or not at all."""
        return frozenset(address for peer in peers for address in node_addresses(peer))

    def accept_also(self, parameters: Mapping[str, Any]) -> None:
        """Nothing to do: each node announces the port that it listens on, and the implementations understand each other."""

    async def route_probes(self, own: Peer, targets: Mapping[str, Peer]) -> None:
        """Route single addresses into the device."""
        await asyncio.to_thread(self._route_probes, own, targets)

    async def accept(self, own: Peer, peers: Sequence[Peer]) -> None:
        """Create the key and the device, and give it the peers that have a key."""
        await asyncio.to_thread(self._accept, own, peers)

    async def carry(self, own: Peer, peers: Sequence[Peer]) -> None:
        """Route the peers' ranges into the device. Without a device or a peer's key, their packets are dropped."""
        await asyncio.to_thread(self._carry, own, peers)

    async def change_peers(self, change: PeerChange, *, carries: bool) -> bool:
        """Change some peers, unless they share a key or an address with others."""
        return await asyncio.to_thread(self._change, change, carries)

    async def withdraw(self) -> None:
        """Delete the device, which ends wireguard-go. The key stays for the next time."""
        await asyncio.to_thread(self._withdraw)

    def _accept(self, own: Peer, peers: Sequence[Peer]) -> None:
        self._accepted = None
        under = uplink.find(own.addresses)
        carriers = uplink.links_to(under, (address for peer in peers for address in peer.addresses))
        others = tunnel_peers(own, peers)
        own_mtu = uplink.smallest_mtu(carriers) - self.overhead(under.local)
        mtu = min([own_mtu, *(peer.mtu for peer in others if peer.mtu)])
        if limit := self._context.config.network.mtu:  # the device pads packets up to its MTU, which a narrower path would not carry
            mtu = min(mtu, max(limit, IPV6_MINIMUM))
        key = keys.ensure(self._context.root / keys.FILE, own.name, own.annotations.get(WIREGUARD_ROTATION, ""))
        with rtnetlink.connect() as connection:
            link = wireguard_links.ensure(connection, self._implementation)
            connection.apply([rtnetlink.set_link(link.index, mtu=mtu)] if link.mtu != mtu else [])
            connection.apply(tunnels.address_requests(connection, link, own))
        for receiver in (link, *carriers):
            uplink.loosen_reverse_path_filter(receiver.name)
        self._device.ensure(link, key, self._port, others)
        self._other_sites.watch(link, others)
        announced_mtu = str(own_mtu) if any(peer.is_remote for peer in others) else None
        self.announcements = {WIREGUARD_KEY: keys.encode(key.public), WIREGUARD_PORT: str(self._port), WIREGUARD_MTU: announced_mtu}
        self._claims = Counter(_claims([own, *peers]))
        self._accepted = link, own, under.local

    def _carry(self, own: Peer, peers: Sequence[Peer]) -> None:
        others = tunnel_peers(own, peers)
        under = uplink.find(own.addresses)
        with rtnetlink.connect() as connection:
            link = wireguard_links.find(connection)
            index = link.index if link and link.up else 0
            outside = [entry.address for entry in connection.addresses() if entry.link != index]
            rules = tunnels.pod_rules(own, self._context.config.network.pod_cidrs, outside)
            desired = (*routing.desired_state(index, under.local, others).routes, *self._other_sites.routes(index, own, under, others))
            connection.apply(routes.plan(routes.State(desired, rules=rules), routes.actual(connection)))
        self._problems = Problems(_problems(others))
        if index:  # else `accept` has raised the reason, which must not be hidden
            self._problems.check()

    def _change(self, change: PeerChange, carries: bool) -> bool:
        if self._accepted is None:
            return False
        link, own, local = self._accepted
        old = Counter(_claims(change.before))
        new = Counter(_claims(change.after))
        if any(self._claims[claim] != old[claim] for claim in old | new):
            return False
        before = tunnel_peers(own, change.before)
        after = tunnel_peers(own, change.after)
        if any(peer.endpoint is None or peer.roams for peer in before) and before != after:
            return False  # only the device knows the endpoint that a new key inherits
        if any(peer.is_remote for peer in (*before, *after)) and before != after:
            return False  # the routes to their addresses depend on their sessions
        self._device.change(link, before, after)
        for claim in old:
            del self._claims[claim]
        self._claims.update(new)
        if carries:
            routes.change(routing.desired_state(link.index, local, before), routing.desired_state(link.index, local, after))
            self._problems.replace(_problems(before), _problems(after))
            self._problems.check()
        return True

    def _route_probes(self, own: Peer, targets: Mapping[str, Peer]) -> None:
        with rtnetlink.connect() as connection:
            link = wireguard_links.find(connection)
        if link is None:
            raise NetworkError("this node has no WireGuard device")
        state = routing.desired_state(link.index, uplink.find(own.addresses).local, tunnel_peers(own, list(targets.values())))
        routes.put_trials(targets, state.routes)

    def _withdraw(self) -> None:
        with rtnetlink.connect() as connection:
            connection.apply([rtnetlink.delete_link(link.index) for link in connection.links() if wireguard_links.is_ours(link)])
            connection.apply([rtnetlink.delete_route(route) for route in routes.actual(connection).routes if route.type == BLACKHOLE])
            tunnels.delete_unused_rules(connection)
        self._accepted = None
        self._other_sites.forget()
        self.announcements = {WIREGUARD_KEY: None, WIREGUARD_PORT: None, WIREGUARD_MTU: None}


def _claims(nodes: Sequence[Peer]) -> Iterator[bytes | str]:
    """Yield what only one node can have."""
    for node in nodes:
        yield from filter(None, (public_key(node), *node.addresses))


def _problems(peers: Sequence[TunnelPeer]) -> list[str]:
    return [peer.problem for peer in peers if peer.problem]


def _implementation_of(parameters: Mapping[str, Any]) -> str:
    implementation = str(parameters.get("implementation", "auto"))
    if implementation not in wireguard_links.KINDS:
        raise NetworkError(f"network.parameters.implementation: expected one of {', '.join(wireguard_links.KINDS)}, got {implementation!r}")
    return implementation


backend = Backend(Wireguard, lambda parameters: wireguard_links.require_implementation(_implementation_of(parameters)))
