"""A netfilter log group: the addresses and ports of packets that rules with `log group N` have matched.

Source: linux/netfilter/nfnetlink_log.h, net/netfilter/nfnetlink_log.c.
"""

import os
import socket
import struct
from typing import NamedTuple

from . import netlink
from .conntrack import NETLINK_NETFILTER, Tuple
from .namespaces import call_in
from .nftables import wire
from .socket_buffers import SO_RCVBUFFORCE, force_buffer

SOL_NETLINK = 270
NETLINK_NO_ENOBUFS = 5
MSG_PACKET = 0x400
MSG_CONFIG = 0x401
CFG_CMD = 1
CFG_MODE = 2
CFG_NLBUFSIZ = 3
CFG_TIMEOUT = 4
CFG_FLAGS = 6
CMD_BIND = 1
COPY_PACKET = 2
F_SEQ = 1
PAYLOAD = 9
PREFIX = 10
SEQ = 12
HEADER_BYTES = 128
BATCH_BYTES = 1 << 15
BATCH_CENTISECONDS = 10
BUFFER_BYTES = 4 << 20
IPV6_OPTIONS = (socket.IPPROTO_HOPOPTS, socket.IPPROTO_ROUTING, socket.IPPROTO_DSTOPTS)
WITH_PORTS = (socket.IPPROTO_TCP, socket.IPPROTO_UDP, socket.IPPROTO_SCTP)


class LoggedPacket(NamedTuple):
    """The prefix of the rule, and the packet's header at that rule."""

    prefix: str
    header: Tuple


class LogGroup:
    """One group of a network namespace, which only one socket can read."""

    def __init__(self, number: int, netns: str | None = None) -> None:
        """Bind the group. Raises OSError: EPERM if another socket has it."""
        self._lost = 0
        self._next_sequence = 0
        self._socket = call_in(netns, lambda: socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, NETLINK_NETFILTER))
        try:
            self._bind(number)
        except OSError:
            self.close()
            raise

    def _bind(self, number: int) -> None:
        force_buffer(self._socket, SO_RCVBUFFORCE, BUFFER_BYTES)
        self._socket.setsockopt(SOL_NETLINK, NETLINK_NO_ENOBUFS, 1)
        body = struct.pack("!BBH", 0, 0, number)
        body += netlink.attribute(CFG_CMD, bytes([CMD_BIND]))
        body += netlink.attribute(CFG_MODE, struct.pack("!IBx", HEADER_BYTES, COPY_PACKET))
        body += wire.number(CFG_NLBUFSIZ, BATCH_BYTES)
        body += wire.number(CFG_TIMEOUT, BATCH_CENTISECONDS)
        body += netlink.attribute(CFG_FLAGS, struct.pack("!H", F_SEQ))
        self._socket.send(struct.pack("=IHHII", 16 + len(body), MSG_CONFIG, netlink.F_REQUEST | netlink.F_ACK, 0, 0) + body)
        answer = next(wire.messages(self._socket.recv(BATCH_BYTES)))
        if answer.type == netlink.NLMSG_ERROR and (error := -struct.unpack_from("=i", answer.body)[0]):
            raise OSError(error, os.strerror(error), f"NFLOG group {number}")
        self._socket.setblocking(False)

    def receive(self) -> list[LoggedPacket]:
        """Return the next batch of at most 100 packets without waiting; an empty list if there is none."""
        try:
            data = self._socket.recv(2 * BATCH_BYTES)
        except BlockingIOError:
            return []
        packets = []
        for message in wire.messages(data):
            if message.type == MSG_PACKET:
                parts = wire.attribute_map(message.body)
                sequence = int.from_bytes(parts[SEQ])
                self._lost += (sequence - self._next_sequence) % (1 << 32)
                self._next_sequence = sequence + 1
                prefix = parts.get(PREFIX, b"").rstrip(b"\0").decode(errors="replace")
                if message.family in (socket.AF_INET, socket.AF_INET6):
                    packets.append(LoggedPacket(prefix, _header(parts[PAYLOAD], message.family)))
        return packets

    def take_lost(self) -> int:
        """Return how many packets did not fit into the socket's buffer since the last call."""
        lost = self._lost
        self._lost = 0
        return lost

    def close(self) -> None:
        """Unbind the group."""
        self._socket.close()


def _header(packet: bytes, family: int) -> Tuple:
    """Source: RFC 791 section 3.1, RFC 8200 sections 3 and 4."""
    if family == socket.AF_INET:
        source, destination, protocol, rest = packet[12:16], packet[16:20], packet[9], packet[4 * (packet[0] & 15) :]
    else:
        source, destination, protocol, rest = packet[8:24], packet[24:40], packet[6], packet[40:]
        while protocol in IPV6_OPTIONS and len(rest) >= 2:
            protocol, rest = rest[0], rest[8 * (rest[1] + 1) :]
    ports = struct.unpack_from("!HH", rest) if protocol in WITH_PORTS and len(rest) >= 4 else (0, 0)
    return Tuple(socket.inet_ntop(family, source), socket.inet_ntop(family, destination), protocol, *ports)
