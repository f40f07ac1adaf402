"""The socket of heartbeats: broadcast on the node's link, as ARP is, so that whoever hears a node's ARP frames hears its heartbeats.

It takes only what was broadcast on that link: a packet that was routed, from a pod for one, has another destination or comes by another
link. Source: ip(7), ipv6(7), socket(7).
"""

import asyncio
import socket
import struct
from collections.abc import Callable, Iterable

from moorings_core.base.log import RepeatFilter, get_logger
from moorings_core.kernel.namespaces import call_in
from moorings_core.kernel.rtnetlink import Link

from .heartbeat import PORT

log = get_logger(__name__)
BURST = 256
LARGEST = 2048
ALL_HOSTS = "255.255.255.255"
ALL_NODES = "ff02::1"
NETWORK_CONTROL = 0xC0
"""Precedence of what keeps a network going, above users' traffic (RFC 4594)"""


class HeartbeatSocket:
    """Sends and receives datagrams."""

    def __init__(self, link: Link, netns: str | None, receive: Callable[[bytes], None], *, six: bool, port: int = PORT) -> None:
        """six: by IPv6, on links whose nodes have no IPv4 address. Raises OSError."""
        self._receive, self._denied = receive, RepeatFilter(log.error)
        self._to: tuple[str, int] | tuple[str, int, int, int] = (ALL_NODES, port, 0, link.index) if six else (ALL_HOSTS, port)
        self._socket = call_in(netns, lambda: socket.socket(socket.AF_INET6 if six else socket.AF_INET, socket.SOCK_DGRAM))
        self._socket.setblocking(False)
        self._socket.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, link.name.encode())
        if six:
            self._socket.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_IF, link.index)
            self._socket.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_TCLASS, NETWORK_CONTROL)
            membership = socket.inet_pton(socket.AF_INET6, ALL_NODES) + struct.pack("=i", link.index)
            self._socket.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_JOIN_GROUP, membership)
        else:
            self._socket.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)
            self._socket.setsockopt(socket.IPPROTO_IP, socket.IP_TOS, NETWORK_CONTROL)
        self._socket.bind(self._to)

    def start(self) -> None:
        """Receive from now on."""
        asyncio.get_running_loop().add_reader(self._socket.fileno(), self._readable)

    def send(self, datagrams: Iterable[bytes]) -> bool:
        """Send to all nodes on the link; return whether the link has taken it. A firewall that does not is reported and changes nothing."""
        try:
            for datagram in datagrams:
                self._socket.sendto(datagram, self._to)
        except PermissionError as error:
            self._denied(f"a firewall blocks heartbeats from other nodes: allow UDP port {self._to[1]}", error=str(error))
        except OSError as error:
            log.warning("sending a heartbeat failed", error=str(error))
            return False
        return True

    def close(self) -> None:
        """Stop."""
        asyncio.get_running_loop().remove_reader(self._socket.fileno())
        self._socket.close()

    def _readable(self) -> None:
        try:
            for _ in range(BURST):
                self._receive(self._socket.recv(LARGEST))
        except OSError:  # nothing more for now, or the link is down, which the responders report
            return
