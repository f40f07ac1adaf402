"""A netfilter queue: the kernel holds packets until this process accepts or drops them. Only their IDs and lengths are read.

Source: linux/netfilter/nfnetlink_queue.h, net/netfilter/nfnetlink_queue.c.
"""

import fcntl
import os
import socket
import struct

from . import netlink
from .namespaces import call_in
from .rtnetlink import wire
from .socket_buffers import SO_RCVBUFFORCE, force_buffer

NETLINK_NETFILTER = 12
SOL_NETLINK = 270
NETLINK_NO_ENOBUFS = 5
SIOCGIFNAME = 0x8910
MSG_PACKET = 768
MSG_VERDICT = 769
MSG_CONFIG = 770
MSG_VERDICT_BATCH = 771
CFG_CMD = 1
CFG_PARAMS = 2
CFG_QUEUE_MAXLEN = 3
CMD_BIND = 1
COPY_PACKET = 2
VERDICT_HDR = 2
NF_DROP = 0
NF_ACCEPT = 1
CAPACITY = 1 << 17
BUFFER_BYTES = 32 << 20
_PACKET = struct.Struct("=4xH18x4s")
"""The message's type, and the packet's ID in the first attribute"""
_IP_HEADER = struct.Struct("!BxHH2x")
"""The start of the packet, which is the last attribute: version, IPv4's total length, IPv6's payload length"""
IPV6_HEADER_BYTES = 40


class Queue:
    """One queue of a network namespace. It keeps the namespace alive; closing it drops the packets that wait."""

    def __init__(self, netns: str | None, number: int) -> None:
        """Bind the queue. Raises OSError."""
        self._header = struct.pack("!BBH", 0, 0, number)
        self._socket = call_in(netns, lambda: socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, NETLINK_NETFILTER))
        try:
            self._bind()
        except OSError:
            self.close()
            raise

    def _bind(self) -> None:
        force_buffer(self._socket, SO_RCVBUFFORCE, BUFFER_BYTES)
        self._socket.setsockopt(SOL_NETLINK, NETLINK_NO_ENOBUFS, 1)
        settings = netlink.attribute(CFG_CMD, struct.pack("!BxH", CMD_BIND, 0))
        settings += netlink.attribute(CFG_PARAMS, struct.pack("!IB", _IP_HEADER.size, COPY_PACKET))
        settings += netlink.attribute(CFG_QUEUE_MAXLEN, struct.pack("!I", CAPACITY))
        self._socket.send(wire.message(MSG_CONFIG, netlink.F_ACK, 0, self._header + settings))
        answer = next(wire.messages(self._socket.recv(4096)))
        if answer.type == netlink.NLMSG_ERROR and (number := -struct.unpack_from("=i", answer.body)[0]):
            raise OSError(number, os.strerror(number), "NFQUEUE")
        self._socket.setblocking(False)

    def fileno(self) -> int:
        """Return the descriptor that is readable while packets are unread."""
        return self._socket.fileno()

    def receive(self, limit: int) -> list[tuple[bytes, int]]:
        """Return ID and length of new IP packets, without waiting."""
        packets = []
        for _ in range(limit):
            try:
                message = self._socket.recv(512)
            except BlockingIOError:
                break
            kind, packet_id = _PACKET.unpack_from(message)
            if kind == MSG_PACKET:  # the others refuse verdicts on packets that the kernel has dropped with their link
                version, total, payload = _IP_HEADER.unpack_from(message, -_IP_HEADER.size)
                packets.append((packet_id, total if version >> 4 == 4 else payload + IPV6_HEADER_BYTES))
        return packets

    def accept_through(self, packet_id: bytes) -> None:
        """Let a packet go on, and all that came before it."""
        self._decide(MSG_VERDICT_BATCH, NF_ACCEPT, packet_id)

    def drop(self, packet_id: bytes) -> None:
        """Drop one packet."""
        self._decide(MSG_VERDICT, NF_DROP, packet_id)

    def _decide(self, kind: int, verdict: int, packet_id: bytes) -> None:
        self._socket.send(wire.message(kind, 0, 0, self._header + netlink.attribute(VERDICT_HDR, verdict.to_bytes(4) + packet_id)))

    def has_interface(self, index: int) -> bool:
        """Whether the queue's namespace has an interface. Source: netdevice(7), whose calls work on any socket."""
        try:
            fcntl.ioctl(self._socket, SIOCGIFNAME, struct.pack("16xi20x", index))
        except OSError:
            return False
        return True

    def close(self) -> None:
        """Unbind the queue."""
        self._socket.close()
