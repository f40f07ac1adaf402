"""A network namespace that is wired like a pod, and exchanges UDP echoes and TCP handshakes with those of other nodes.

Its packets are forwarded like a pod's. ICMP echo, which the kernel answers, stands in where UDP does not pass.
Only descriptors keep the namespace alive, so a killed agent leaves nothing of it behind.
Source: RFC 792 and RFC 4443 (echo); raw(7); ip(7), IP_MTU_DISCOVER; connect(2), EINPROGRESS.
"""

import errno
import os
import selectors
import socket
import struct
import time
from collections.abc import Collection, Sequence
from contextlib import ExitStack, suppress
from functools import partial
from ipaddress import ip_address, ip_interface, ip_network
from typing import NamedTuple

from moorings_core.kernel import namespaces, rtnetlink, sysctl
from moorings_core.kernel.rtnetlink import Connection, Neighbour, Route
from moorings_core.kernel.rtnetlink.messages import VethEnd
from moorings_core.kernel.rtnetlink.monitor import POD_LINKS
from moorings_core.kernel.rtnetlink.objects import SCOPE_LINK
from moorings_core.ports.network import Peer

MAX_MTU = 65535
NEAR = VethEnd("moorings.probe", "ee:ee:ee:ee:ee:01", POD_LINKS, MAX_MTU)
"""The index makes it a pod's link to all rules; pods have the indexes above it"""
FAR = VethEnd("eth0", "ee:ee:ee:ee:ee:02", POD_LINKS + 1, MAX_MTU)
PMTUDISC_DONT = 0
PMTUDISC_PROBE = 3
ECHO_PORT = 10257
UDP_HEADER = 8
QUESTION = b"?"
ANSWER = b"!"
"""The first byte of a datagram. They differ so that two probe pods can't keep answering each other"""
TOKEN_BYTES = 16
RESET_ON_CLOSE = (socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
"""A connection that lingers would keep the namespace alive"""


class _Family(NamedTuple):
    domain: int
    protocol: int
    mtu_discover: tuple[int, int]
    header_bytes: int
    request: int
    reply: int
    gateway: str
    default: str


FAMILIES = {
    4: _Family(socket.AF_INET, socket.IPPROTO_ICMP, (socket.IPPROTO_IP, 10), 20, 8, 0, "169.254.1.1", "0.0.0.0/0"),
    6: _Family(socket.AF_INET6, socket.IPPROTO_ICMPV6, (socket.IPPROTO_IPV6, 23), 40, 128, 129, "fe80::1", "::/0"),
}


class Ping(NamedTuple):
    """size: of the IP packet, which may not be fragmented. allows_icmp: whether an ICMP echo may stand in for the UDP one.

    is_tcp: a handshake with `port` instead of an echo.
    """

    address: str
    size: int
    allows_icmp: bool = True
    is_tcp: bool = False
    port: int = ECHO_PORT


def probe_addresses(node: Peer) -> tuple[str, ...]:
    """Return the last address of a node's first pod range of each family."""
    return tuple(sorted({network.version: str(network[-1]) for network in map(ip_network, reversed(node.pod_cidrs))}.values()))


class ProbePod:
    """All methods block. The owner calls `echo` whenever one of `listeners` is readable."""

    def __init__(self, addresses: Sequence[str]) -> None:
        """Raises RtnetlinkError, OSError."""
        self.addresses = addresses
        self._sockets: dict[int, socket.socket] = {}
        self.listeners: list[socket.socket] = []
        self._descriptors = ExitStack()
        try:
            with rtnetlink.connect() as node:
                if (earlier := node.link(NEAR.name)) and earlier.mac == NEAR.mac:  # the kernel frees namespaces with a delay
                    node.apply([rtnetlink.delete_link(earlier.index)])
                namespaces.call_in_new(lambda: self._wire(node))
        except BaseException:
            self.close()
            raise

    def close(self) -> None:
        """Let the kernel remove the namespace, the link and its routes."""
        self._descriptors.close()

    def answered(self, pings: Collection[Ping], seconds: float) -> set[Ping]:
        """Send each ping once, and return those that are answered in time."""
        waiting = {os.urandom(TOKEN_BYTES): ping for ping in pings}
        with selectors.DefaultSelector() as selector, ExitStack() as stack:
            senders = {version: stack.enter_context(self._sender(FAMILIES[version])) for version in self._sockets}
            for version, sock in self._sockets.items():
                selector.register(senders[version], selectors.EVENT_READ, partial(_udp_replies, senders[version]))
                selector.register(sock, selectors.EVENT_READ, partial(self._replies, version))
                self._replies(version)  # other nodes' requests may have filled the buffer
            for token, ping in waiting.items():
                version = ip_address(ping.address).version
                if ping.is_tcp:
                    caller = stack.enter_context(self.tcp_socket(version))
                    if caller.connect_ex((ping.address, ping.port)) in (0, errno.EINPROGRESS):
                        selector.register(caller, selectors.EVENT_WRITE, partial(_handshake, selector, caller, token))
                    continue
                with suppress(OSError):  # counts as unanswered
                    senders[version].sendto(_question(FAMILIES[version], ping.size, token), (ping.address, ECHO_PORT))
                    if ping.allows_icmp:
                        self._sockets[version].sendto(_request(FAMILIES[version], ping.size, token), (ping.address, 0))
            deadline = time.monotonic() + seconds
            while waiting and (remaining := deadline - time.monotonic()) > 0:
                for token in (token for key, _ in selector.select(remaining) for token in key.data()):
                    waiting.pop(token, None)
        return set(pings) - set(waiting.values())

    def tcp_socket(self, version: int) -> socket.socket:
        """Return a new socket of the pod that does not block."""
        return namespaces.call_in(self._netns, partial(_tcp_socket, FAMILIES[version]))

    def _sender(self, family: _Family) -> socket.socket:
        """Return a socket with a new port, so that its packets meet no conntrack entry."""
        return namespaces.call_in(self._netns, partial(_udp_socket, family, PMTUDISC_PROBE))

    def _replies(self, version: int) -> list[bytes]:
        tokens = []
        with suppress(BlockingIOError):
            while True:
                packet = self._sockets[version].recv(MAX_MTU)
                if packet.startswith(bytes([FAMILIES[version].reply]), (packet[0] & 15) * 4 if version == 4 else 0):
                    tokens.append(packet[-TOKEN_BYTES:])
        return tokens

    def _wire(self, node: Connection) -> None:
        """Runs inside the new namespace."""
        self._netns = os.open(namespaces.own(), os.O_RDONLY)
        self._descriptors.callback(os.close, self._netns)
        node.apply([rtnetlink.add_veth(NEAR, FAR, self._netns), rtnetlink.set_link(NEAR.index, up=True)])
        with rtnetlink.connect() as pod:
            pod.apply([rtnetlink.set_link(1, up=True), rtnetlink.set_link(FAR.index, up=True)])
            for address in map(ip_address, self.addresses):
                family = FAMILIES[address.version]
                gateway = ip_address(family.gateway)
                if address.version == 6:
                    sysctl.ensure(f"net/ipv6/conf/{FAR.name}/disable_ipv6", 0)
                way_out = Route(ip_network(family.default), FAR.index, gateway, onlink=address.version == 4)
                way_in = Route(ip_network(address), NEAR.index, scope=SCOPE_LINK)
                pod.apply([rtnetlink.add_address(FAR.index, ip_interface(address))])
                pod.apply([rtnetlink.put_neighbour(Neighbour(FAR.index, gateway, NEAR.mac)), rtnetlink.put_route(way_out)])
                node.apply([rtnetlink.put_neighbour(Neighbour(NEAR.index, address, FAR.mac)), rtnetlink.put_route(way_in)])
                sock = self._sockets[address.version] = socket.socket(family.domain, socket.SOCK_RAW, family.protocol)
                self._descriptors.enter_context(sock)
                sock.setblocking(False)
                sock.setsockopt(*family.mtu_discover, PMTUDISC_PROBE)
                self._listen(family)

    def _listen(self, family: _Family) -> None:
        """An answer may be fragmented, like ICMP's: each node tests the size in its own direction."""
        for listener in (_udp_socket(family, PMTUDISC_DONT), _tcp_socket(family)):
            self._descriptors.enter_context(listener)
            if family.domain == socket.AF_INET6:
                listener.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 1)
            listener.bind(("", ECHO_PORT))
            if listener.type == socket.SOCK_STREAM:
                listener.listen()
            self.listeners.append(listener)


def echo(listener: socket.socket) -> None:
    """Answer one waiting probe with a datagram of the same size, or end its connection. Does not block."""
    with suppress(OSError):  # the sender counts it as lost
        if listener.type == socket.SOCK_STREAM:
            connection, _ = listener.accept()
            connection.close()
            return
        packet, sender = listener.recvfrom(MAX_MTU)
        if packet.startswith(QUESTION):
            listener.sendto(ANSWER + packet.removeprefix(QUESTION), sender)


def _udp_socket(family: _Family, mtu_discovery: int) -> socket.socket:
    sock = socket.socket(family.domain, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK)
    sock.setsockopt(*family.mtu_discover, mtu_discovery)
    return sock


def _tcp_socket(family: _Family) -> socket.socket:
    sock = socket.socket(family.domain, socket.SOCK_STREAM | socket.SOCK_NONBLOCK)
    sock.setsockopt(*RESET_ON_CLOSE)
    return sock


def _handshake(selector: selectors.BaseSelector, caller: socket.socket, token: bytes) -> list[bytes]:
    """ECONNRESET means that the peer has accepted and closed already. A reset in place of the handshake is ECONNREFUSED."""
    selector.unregister(caller)
    return [token] if caller.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR) in (0, errno.ECONNRESET) else []


def _question(family: _Family, size: int, token: bytes) -> bytes:
    return QUESTION.ljust(size - family.header_bytes - UDP_HEADER - len(token), b"\0") + token


def _udp_replies(sender: socket.socket) -> list[bytes]:
    tokens = []
    with suppress(BlockingIOError):
        while True:
            tokens.append(sender.recv(MAX_MTU)[-TOKEN_BYTES:])
    return tokens


def _request(family: _Family, size: int, token: bytes) -> bytes:
    """Return an echo request with a random identifier, so that it meets no conntrack entry. The kernel corrects ICMPv6's checksum."""
    body = token[:4] + token.rjust(size - family.header_bytes - 8, b"\0")
    total = (family.request << 8) + int.from_bytes(body + bytes(len(body) % 2))
    return struct.pack(">BBH", family.request, 0, -total % 0xFFFF) + body
