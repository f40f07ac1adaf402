"""Connection tracking: lists and deletes flows by raw ctnetlink (pyroute2 would cost an agent 17 MB for this).

Source: linux/netfilter/nfnetlink_conntrack.h.
"""

from __future__ import annotations

import contextlib
import os
import socket
import struct
from collections.abc import Iterable, Iterator, Mapping
from itertools import islice
from pathlib import Path
from typing import NamedTuple

from moorings_core.kernel.netlink_socket import open_netlink

from . import netlink, sysctl
from .namespaces import call_in
from .nftables import wire
from .socket_buffers import SO_RCVBUFFORCE, force_buffer

NETLINK_NETFILTER = 12
SUBSYSTEM = 1 << 8
GET = 1
DELETE = 2
TUPLE_ORIGINAL = 1
TUPLE_REPLY = 2
PROTOINFO = 4
FILTER = 25
CLOSED = (b"\7", b"\10")
"""TCP_CONNTRACK_TIME_WAIT and TCP_CONNTRACK_CLOSE. Source: linux/netfilter/nf_conntrack_tcp.h"""
STATUS = 3
STATUS_MASK = 26
SEEN_REPLY = 1 << 1
"""Source: linux/netfilter/nf_conntrack_common.h"""
LIMIT = "net/netfilter/nf_conntrack_max"
BUCKETS = Path("/sys/module/nf_conntrack/parameters/hashsize")
FILTER_SOURCE_IP = 1 << 0
FILTER_DESTINATION_IP = 1 << 1
FILTER_PROTOCOL = 1 << 3
FILTER_DESTINATION_PORT = 1 << 5


class Tuple(NamedTuple):
    """One direction of a flow. protocol is the IP protocol number; ports are 0 where there are none."""

    source: str
    destination: str
    protocol: int
    source_port: int
    destination_port: int


class Flow(NamedTuple):
    """A tracked flow: as it was sent, and as answers come. They differ by address translation. closed: a TCP connection has ended."""

    original: Tuple
    reply: Tuple
    raw: bytes
    family: int
    closed: bool = False


class Conntrack:
    """A socket to connection tracking in one network namespace. Calls block shortly: from a thread when flows are many."""

    def __init__(self, netns: str | None = None) -> None:
        self._socket = open_netlink(netns, NETLINK_NETFILTER)
        force_buffer(self._socket, SO_RCVBUFFORCE, 8 << 20)
        self._sequence = 0

    def close(self) -> None:
        """Close the socket."""
        self._socket.close()

    def flows(self, family: int, protocol: int, destination: str = "", port: int = 0) -> list[Flow]:
        """Return the flows of a protocol, if wanted only those sent to an address or port; the kernel does the filtering.

        family is socket.AF_INET or AF_INET6. Raises OSError. Kernel 5.8 and later filter; an older one returns all.
        """
        flags, ip, proto = FILTER_PROTOCOL, b"", netlink.attribute(1, bytes([protocol]))
        if destination and family == socket.AF_INET:  # many kernels invert the match of IPv6 addresses (ctnetlink_filter_match_tuple)
            flags |= FILTER_DESTINATION_IP
            ip = netlink.attribute(2, socket.inet_pton(family, destination))
        if port:
            flags |= FILTER_DESTINATION_PORT
            proto += netlink.attribute(3, struct.pack(">H", port))
        tuple_ = netlink.nested(TUPLE_ORIGINAL, netlink.nested(1, ip) if ip else b"", netlink.nested(2, proto))
        body = tuple_ + netlink.nested(FILTER, netlink.attribute(1, struct.pack("=I", flags)))
        found = (_flow(m.body, m.family) for m in self._ask(GET, netlink.F_DUMP, family, body))
        return [
            flow
            for flow in found
            if flow.original.protocol == protocol
            and destination in ("", flow.original.destination)
            and port in (0, flow.original.destination_port)
        ]

    def sample(self, count: int) -> list[Flow]:
        """Return some flows of any family and protocol, in the order of the kernel's hash table. Close the socket next. Raises OSError."""
        return [_flow(message.body, message.family) for message in islice(self._ask(GET, netlink.F_DUMP, socket.AF_UNSPEC, b""), count)]

    def flows_of(self, address: str) -> list[Flow]:
        """Return the flows of any protocol that an address has started or answers. Raises OSError.

        IPv6 addresses are compared here, because the kernel's filter (ctnetlink_filter_match_tuple) does not match them reliably.
        """
        family = socket.AF_INET6 if ":" in address else socket.AF_INET
        packed = socket.inet_pton(family, address)
        source = netlink.nested(1, netlink.attribute(1, packed))
        filters = [
            netlink.nested(direction, source) + netlink.nested(FILTER, netlink.attribute(direction, struct.pack("=I", FILTER_SOURCE_IP)))
            for direction in (TUPLE_ORIGINAL, TUPLE_REPLY)
        ]
        dumps = (self._ask(GET, netlink.F_DUMP, family, body) for body in (filters if family == socket.AF_INET else [b""]))
        flows = (_flow(message.body, family) for dump in dumps for message in dump if packed in message.body)
        return [flow for flow in flows if socket.inet_ntop(family, packed) in (flow.original.source, flow.reply.source)]

    def marked(self, bits: int) -> list[Flow]:
        """Return the flows whose mark has these bits set (CTA_MARK, CTA_MARK_MASK). Raises OSError."""
        body = netlink.attribute(8, struct.pack(">I", bits)) + netlink.attribute(21, struct.pack(">I", bits))
        families = (socket.AF_INET, socket.AF_INET6)
        return [_flow(message.body, family) for family in families for message in self._ask(GET, netlink.F_DUMP, family, body)]

    def unanswered(self) -> list[Flow]:
        """Return the TCP flows that have had no reply. Raises OSError.

        Kernels before 5.15 ignore the filter by status.
        """
        body = netlink.nested(TUPLE_ORIGINAL, netlink.nested(2, netlink.attribute(1, bytes([socket.IPPROTO_TCP]))))
        body += netlink.nested(FILTER, netlink.attribute(1, struct.pack("=I", FILTER_PROTOCOL)))
        body += netlink.attribute(STATUS, struct.pack(">I", 0)) + netlink.attribute(STATUS_MASK, struct.pack(">I", SEEN_REPLY))
        flows = []
        for family in (socket.AF_INET, socket.AF_INET6):
            for message in self._ask(GET, netlink.F_DUMP, family, body):
                if not int.from_bytes(wire.attribute_map(message.body)[STATUS], "big") & SEEN_REPLY:
                    flows.append(_flow(message.body, family))
        return [flow for flow in flows if flow.original.protocol == socket.IPPROTO_TCP]

    def is_closed(self, flow: Flow) -> bool:
        """Read the flow with this original tuple again; return whether it exists in state TIME_WAIT or CLOSE. Raises OSError."""
        try:
            answers = self._ask_about(GET, flow)
        except FileNotFoundError:
            return False
        return any(_flow(answer.body, flow.family).closed for answer in answers)

    def delete(self, flows: Iterable[Flow]) -> int:
        """Delete flows; one that has gone meanwhile is as good as deleted. Return how many were there."""
        count = 0
        for flow in flows:
            try:
                self._ask_about(DELETE, flow)
                count += 1
            except FileNotFoundError:
                continue
        return count

    def _ask_about(self, kind: int, flow: Flow) -> list[wire.Message]:
        return list(self._ask(kind, netlink.F_ACK, flow.family, netlink.attribute(TUPLE_ORIGINAL | netlink.NESTED, flow.raw)))

    def _ask(self, kind: int, flags: int, family: int, body: bytes) -> Iterator[wire.Message]:
        self._sequence += 1
        head = struct.pack("=IHHII", wire.HEADER_LENGTH + len(body), SUBSYSTEM | kind, flags | netlink.F_REQUEST, self._sequence, 0)
        self._socket.send(head + struct.pack(">BBH", family, 0, 0) + body)
        while True:
            for answer in wire.messages(self._socket.recv(1 << 17)):
                if answer.sequence != self._sequence:
                    continue
                if answer.type == netlink.NLMSG_DONE:
                    return
                if answer.type == netlink.NLMSG_ERROR:
                    number = -int(struct.unpack_from("=i", answer.body)[0])
                    if number:
                        raise OSError(number, os.strerror(number))
                    return
                yield answer


def raise_limit(flows: int, netns: str | None = None) -> bool:
    """Raise nf_conntrack_max to at least so many flows, with a matching hash table; return whether it was lower.

    The limit is the machine's: it can be changed in the initial network namespace only, and elsewhere stays as it is.
    Source: Documentation/networking/nf_conntrack-sysctl.rst.
    """

    def change() -> bool:
        try:
            if int(sysctl.read(LIMIT)) >= flows:
                return False
            sysctl.ensure(LIMIT, flows)
            if int(BUCKETS.read_text()) < flows // 4:
                BUCKETS.write_text(str(flows // 4))
        except (PermissionError, FileNotFoundError):
            return False
        return True

    return call_in(netns, change)


def set_tcp_timeouts(seconds: Mapping[str, int], netns: str | None = None) -> None:
    """Set for how long a network namespace tracks TCP flows, by their state ("established", "close_wait").

    Nothing is set where the kernel's settings can't be written to. Source: Documentation/networking/nf_conntrack-sysctl.rst.
    """

    def change() -> None:
        with contextlib.suppress(PermissionError, FileNotFoundError):
            for state, value in seconds.items():
                sysctl.ensure(f"net/netfilter/nf_conntrack_tcp_timeout_{state}", value)

    call_in(netns, change)


def _flow(body: bytes, family: int) -> Flow:
    parts = wire.attribute_map(body)
    raw = parts[TUPLE_ORIGINAL]
    tcp = wire.attribute_map(wire.attribute_map(parts.get(PROTOINFO, b"")).get(1, b""))
    return Flow(_tuple(raw, family), _tuple(parts[TUPLE_REPLY], family), raw, family, tcp.get(1) in CLOSED)


def _tuple(payload: bytes, family: int) -> Tuple:
    parts = wire.attribute_map(payload)
    ip, proto = wire.attribute_map(parts[1]), wire.attribute_map(parts[2])
    first = 1 if family == socket.AF_INET else 3
    ports = [int.from_bytes(proto.get(kind, b"\0\0"), "big") for kind in (2, 3)]
    source, destination = (socket.inet_ntop(family, ip[kind]) for kind in (first, first + 1))
    return Tuple(source, destination, proto[1][0], ports[0], ports[1])
