"""Nodes as WireGuard peers: their keys, what may come from them, and where they are. Pure."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from ipaddress import ip_network

from moorings_cni import routes
from moorings_core.addresses import Network
from moorings_core.kernel.wireguard.settings import Endpoint
from moorings_core.pod_network.announcements import listed
from moorings_core.ports.network import ACCEPTS, WIREGUARD_KEY, WIREGUARD_PORT, Peer

from . import keys

NAME = "wireguard"
PORT = 51820


@dataclass(frozen=True, slots=True)
class TunnelPeer:
    """Another node. Without a key nothing is sent to its pods, and nothing of pods to its addresses."""

    name: str
    public_key: bytes | None
    ranges: tuple[str, ...]
    addresses: tuple[str, ...]
    """Those of the node itself that pods reach through the tunnel, and that it may send from"""
    endpoint: Endpoint | None = None
    """None: the device learns it from the peer's packets, and it is never overwritten"""
    roams: bool = False
    """The endpoint is only for the first contact: one that the device has learned is kept"""
    keepalive: int = 0
    problem: str = ""

    @property
    def allowed(self) -> frozenset[Network]:
        """The destinations that are sent to it, and the sources that are accepted from it."""
        return frozenset(map(ip_network, (*self.ranges, *self.addresses)))


def tunnel_peers(own: Peer, peers: Sequence[Peer]) -> list[TunnelPeer]:
    """Return the peers of a node. A key or an address that several Nodes name belongs to the first."""
    key_holders = {public_key(own): own.name}
    address_holders = dict.fromkeys(own.addresses, own.name)
    result = []
    for peer in peers:
        key = public_key(peer)
        problem = _problem(own, peer, key_holders.setdefault(key, peer.name))
        addresses = tuple(address for address in node_addresses(peer) if address_holders.setdefault(address, peer.name) == peer.name)
        is_expected = peer.live and NAME in listed(peer.annotations.get(ACCEPTS))
        result.append(
            TunnelPeer(
                name=peer.name,
                public_key=None if problem else key,
                ranges=peer.pod_cidrs,
                addresses=addresses,
                endpoint=_endpoint(own, peer),
                problem=problem if is_expected else "",
            )
        )
    return result


def public_key(node: Peer) -> bytes | None:
    """Return the key that a Node announces, if it is valid."""
    return keys.decode(node.annotations.get(WIREGUARD_KEY, ""))


def node_addresses(peer: Peer) -> tuple[str, ...]:
    """Return a node's first address of each family: the sources of its routes to pods. A node that runs no transport has none."""
    firsts = (routes.same_family(peer.addresses, family) for family in ("0.0.0.0", "::"))
    return () if peer.foreign else tuple(filter(None, firsts))


def _endpoint(own: Peer, peer: Peer) -> Endpoint | None:
    """The family is that of this node's first address, for which the MTU is chosen."""
    address = routes.same_family(peer.addresses, own.addresses[0]) if own.addresses else ""
    port = peer.annotations.get(WIREGUARD_PORT, "")
    is_valid = port.isascii() and port.isdigit() and len(port) <= 5 and 0 < int(port) < 1 << 16
    return Endpoint(address, int(port) if is_valid else PORT) if address else None


def _problem(own: Peer, peer: Peer, key_holder: str) -> str:
    if public_key(peer) is None:
        return f"node {peer.name} has no valid key in its annotation {WIREGUARD_KEY}"
    if key_holder != peer.name:
        return f"node {peer.name} has the key of node {key_holder}"
    return "" if _endpoint(own, peer) else f"node {peer.name} has no address in the family of this node's first one"
