"""What peers in other sites need beyond an endpoint: routes to their own addresses, a quick recovery, and a report when they are silent."""

import socket
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from ipaddress import ip_address, ip_network

from moorings_cni import routes, wireguard_links
from moorings_cni.transports.unreachable import MAX_NAMED
from moorings_cni.uplink import Uplink
from moorings_core.base import problems
from moorings_core.kernel.rtnetlink import Link, Route
from moorings_core.kernel.rtnetlink.objects import MAIN
from moorings_core.kernel.wireguard.settings import PeerSettings
from moorings_core.ports.network import Peer

from . import routing
from .peers import TunnelPeer

TOPIC = "other sites"
READ_SECONDS = 60.0
"""Between reads of the device while all peers answer: with the kernel's module, each starts a process"""
SESSION_SECONDS = 180.0
"""A session that is in use is renewed before it is this old. Source: the WireGuard paper, section 6.1, Reject-After-Time"""
GRACE_SECONDS = 30.0
DISCARD_PORT = 9


class OtherSites:
    """api_host: the address at which this node has joined. Methods block."""

    def __init__(self, api_host: str) -> None:
        self._api_host = api_host
        self._sessions: Mapping[bytes | None, PeerSettings] = {}
        self._read_at = 0.0
        self._silent_since: dict[str, float] = {}

    def watch(self, link: Link, peers: Sequence[TunnelPeer]) -> None:
        """Note which peers have a session, and report those that have none. Call it every few seconds. Raises OSError."""
        remote = [peer for peer in peers if peer.is_remote and peer.public_key]
        for peer in remote:
            if peer.endpoint:
                _provoke_answer(link, peer)
        expected = [peer for peer in remote if peer.is_expected and not peer.problem]
        now = time.monotonic()
        if remote and (now > self._read_at + READ_SECONDS or any(peer.public_key not in self._sessions for peer in expected)):
            with wireguard_links.control(link) as control:
                actual = control.read().peers
            self._sessions = {peer.public_key: peer for peer in actual if peer.last_handshake > time.time() - SESSION_SECONDS}
            self._read_at = now
        silent = [peer for peer in expected if peer.public_key not in self._sessions]
        self._silent_since = {peer.name: self._silent_since.get(peer.name, now) for peer in silent}
        problems.report("network", _silence([peer for peer in silent if now > self._silent_since[peer.name] + GRACE_SECONDS]), TOPIC)

    def forget(self) -> None:
        """Withdraw the report."""
        problems.clear("network", TOPIC)

    def routes(self, link: int, own: Peer, under: Uplink, peers: Sequence[TunnelPeer]) -> Iterator[Route]:
        """Yield the routes by which this node's own processes reach nodes whose InternalIPs lead nowhere from here.

        Their source is the device's address, to which every peer answers through the tunnel; only IPv4 has one.
        The API server is left out: a node must be able to announce a new key without the tunnel.
        So are public addresses: a node could name any, and would get what all hosts send there.
        """
        first = next((str(ip_network(cidr).network_address) for cidr in own.pod_cidrs if ":" not in cidr), "")
        for peer in peers:
            if not (link and peer.is_remote and peer.public_key) or self._is_direct(peer):
                continue
            for address in peer.addresses:
                if address != self._api_host and not under.on_link(address) and not ip_address(address).is_global:
                    source = routes.same_family([first, *under.local] if first else under.local, address)
                    yield routing.device_route(address, link, source, MAIN)

    def _is_direct(self, peer: TunnelPeer) -> bool:
        """Whether the tunnel's own packets go to a peer's InternalIP, which a route would lead into the tunnel again."""
        session = self._sessions.get(peer.public_key)
        learned = session.endpoint if session else None
        endpoints = [learned or peer.endpoint] if peer.roams else [learned, peer.endpoint]
        return any(endpoint and endpoint.address in peer.addresses for endpoint in endpoints)


def _provoke_answer(link: Link, peer: TunnelPeer) -> None:
    """Send a datagram through the tunnel, since a keepalive expects no answer.

    A peer that has restarted has forgotten this node's endpoint. Unanswered data starts a handshake after 15 s, instead of after two
    minutes. Source: the WireGuard paper, section 6.5.
    """
    for cidr in peer.ranges[:1]:
        address = ip_network(cidr).network_address
        with suppress(OSError), socket.socket(socket.AF_INET6 if ":" in cidr else socket.AF_INET, socket.SOCK_DGRAM) as sock:
            sock.setblocking(False)
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, link.name.encode())
            sock.sendto(b"", (str(address), DISCARD_PORT))


def _silence(peers: Sequence[TunnelPeer]) -> str:
    names = [f"{peer.name} (UDP {peer.endpoint})" if peer.endpoint else f"{peer.name} (behind NAT)" for peer in peers[:MAX_NAMED]]
    advice = "check that the firewalls between the sites pass WireGuard's UDP port"
    return f"no WireGuard handshake with nodes of other sites: {', '.join(names)}; {advice}" if peers else ""
