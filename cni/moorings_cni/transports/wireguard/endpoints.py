"""Where a node sends the packets for a peer: to its InternalIP within a site, else to a public address if it has one. Pure."""

from dataclasses import dataclass
from ipaddress import ip_address

from moorings_cni import routes
from moorings_cni.wireguard_annotations import announced_mtu, uint16
from moorings_cni.wireguard_links import PORT
from moorings_core.base.addresses import parse_address
from moorings_core.kernel.wireguard.settings import Endpoint
from moorings_core.ports.network import WIREGUARD_PORT, Peer
from moorings_core.ports.sites import BEHIND_NAT, WIREGUARD_ENDPOINT

KEEPALIVE = 25
"""Seconds; shorter than the UDP timeout of common NATs. Source: wg(8), PersistentKeepalive"""


@dataclass(frozen=True, slots=True)
class Contact:
    """The fields are those of `TunnelPeer`."""

    endpoint: Endpoint | None = None
    roams: bool = False
    keepalive: int = 0
    problem: str = ""


def contact(own: Peer, peer: Peer) -> Contact:
    """Return how to reach a peer. The family is that of this node's first address, for which the MTU is chosen."""
    family = own.addresses[0] if own.addresses else ""
    port = uint16(peer.annotations.get(WIREGUARD_PORT, "")) or PORT
    internal = routes.same_family(peer.addresses, family) if family else ""
    if peer.site != own.site:
        if WIREGUARD_ENDPOINT in peer.annotations:
            endpoint = _forwarded(peer)
            invalid = f"node {peer.name}: its annotation {WIREGUARD_ENDPOINT} must be IP:PORT, or :PORT on a node behind NAT"
            return Contact(endpoint, keepalive=KEEPALIVE) if endpoint else Contact(problem=invalid)
        if external := routes.same_family(peer.external_addresses, family):
            return Contact(Endpoint(external, port), roams=peer.behind_nat and not _is_hidden(own), keepalive=KEEPALIVE)
        if peer.behind_nat:
            return Contact(problem=_both_hidden(peer) if _is_hidden(own) else "")
    if not internal:
        return Contact(problem=f"node {peer.name} has no address in the family of this node's first one")
    if peer.site == own.site:
        return Contact(Endpoint(internal, port))
    # A private address may lead nowhere from here. Then the peer makes the contact, and its endpoint must not be overwritten.
    # No peer makes the contact with a hidden node, which therefore has to follow the Node when its address changes.
    return Contact(Endpoint(internal, port), roams=not (ip_address(internal).is_global or _is_hidden(own)), keepalive=KEEPALIVE)


def remote_mtu(own: Peer, peer: Peer) -> int:
    """Return the MTU that a node of another site announces, 0 without one."""
    return announced_mtu(peer.annotations) if peer.site != own.site else 0


def _is_hidden(node: Peer) -> bool:
    return node.behind_nat and not node.external_addresses and WIREGUARD_ENDPOINT not in node.annotations


def _both_hidden(peer: Peer) -> str:
    return (
        f"this node and node {peer.name} are behind different NATs: forward a UDP port to one of them, "
        f"and annotate that Node with {WIREGUARD_ENDPOINT}=:PORT"
    )


def _forwarded(peer: Peer) -> Endpoint | None:
    host, separator, digits = peer.annotations[WIREGUARD_ENDPOINT].strip().rpartition(":")
    if not separator or (":" in host and not host.startswith("[")):
        return None
    address = parse_address(host.strip("[]") or peer.annotations.get(BEHIND_NAT, ""))
    port = uint16(digits)
    return Endpoint(str(address), port) if address and port else None
