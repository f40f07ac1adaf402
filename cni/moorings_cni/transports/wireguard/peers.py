"""Nodes as WireGuard peers: their keys, what may come from them, and where they are. Pure."""

from collections.abc import Sequence
from dataclasses import dataclass
from ipaddress import ip_network

from moorings_cni import routes
from moorings_core.base.addresses import Network
from moorings_core.kernel.wireguard.settings import Endpoint
from moorings_core.network.announcements import listed
from moorings_core.ports.network import ACCEPTS, WIREGUARD_KEY, Peer

from . import keys
from .endpoints import contact, remote_mtu

NAME = "wireguard"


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
    is_remote: bool = False
    """It is in another site"""
    mtu: int = 0
    """What its link can carry, if it is in another site; 0: unknown"""
    is_expected: bool = False
    """It is in another site, is live and accepts this transport, so it should answer"""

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
        problem = _key_problem(peer, key_holders.setdefault(key, peer.name))
        way = contact(own, peer)
        addresses = tuple(address for address in node_addresses(peer) if address_holders.setdefault(address, peer.name) == peer.name)
        taken = [address for address in node_addresses(peer) if address not in addresses]
        conflict = f"node {peer.name} has the InternalIP {taken[0]} of node {address_holders[taken[0]]}" if taken else ""
        is_expected = peer.live and NAME in listed(peer.annotations.get(ACCEPTS))
        result.append(
            TunnelPeer(
                name=peer.name,
                public_key=None if problem else key,
                ranges=peer.pod_cidrs,
                addresses=addresses,
                endpoint=way.endpoint,
                roams=way.roams,
                keepalive=way.keepalive,
                problem=(problem or conflict or way.problem) if is_expected else "",
                is_remote=peer.site != own.site,
                mtu=remote_mtu(own, peer),
                is_expected=is_expected and peer.site != own.site,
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


def _key_problem(peer: Peer, key_holder: str) -> str:
    if public_key(peer) is None:
        return f"node {peer.name} has no valid key in its annotation {WIREGUARD_KEY}"
    if key_holder != peer.name:
        return f"node {peer.name} has the key of node {key_holder}"
    return ""
