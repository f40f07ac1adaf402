"""Sends finished packets from the calling thread's network namespace, and matches answers by scapy's rules.

scapy's own `sr` has one routing table for the process, and would bypass a node's NAT in both directions.
IP packets go through raw sockets, which see answers after NAT and reassembly; frames go through a packet socket. Source: raw(7), ipv6(7).
"""

from __future__ import annotations

import errno
import select
import socket
import sys
import time
from collections.abc import Sequence
from contextlib import ExitStack, closing
from dataclasses import dataclass

from scapy.layers.inet import IP
from scapy.layers.inet6 import IPv6
from scapy.layers.l2 import Ether
from scapy.packet import Packet

from moorings_core.kernel import packet_filter
from moorings_core.kernel.packet_socket import SO_TIMESTAMPNS, TIMESPEC, PacketSocket, enlarge_buffer
from moorings_labs.instruments.errors import InstrumentError

from .decoding import OUTBOUND, decode

TRANSPORTS = (socket.IPPROTO_TCP, socket.IPPROTO_UDP)
MAX_BYTES = 1 << 16
CONTROL_BYTES = 256
SEND_SECONDS = 10.0
CAUSES = {errno.EMSGSIZE: "it exceeds the MTU; scapy's fragment() splits it", errno.EPERM: "a firewall rule of the source drops it"}


@dataclass(slots=True)
class Probe:
    """A packet as it is sent, and its first answer. interface: where it leaves; "" lets the routes decide."""

    data: bytes
    packet: Packet
    interface: str = ""
    answer: Packet | None = None


def run(probes: Sequence[Probe], timeout: float) -> None:
    """Send each probe once, and fill in answers until all have one or the time is up. Raises InstrumentError, OSError."""
    with ExitStack() as sockets:
        receivers = _receivers(probes, sockets)
        senders = {key: sockets.enter_context(_sender(*key)) for key in {(type(probe.packet), probe.interface) for probe in probes}}
        waiting: dict[bytes, list[Probe]] = {}
        for probe in probes:
            waiting.setdefault(probe.packet.hashret(), []).append(probe)
        for probe in probes:
            _send(senders[type(probe.packet), probe.interface], probe)
        _collect(receivers, waiting, timeout)


def _receivers(probes: Sequence[Probe], sockets: ExitStack) -> list[socket.socket | PacketSocket]:
    receivers: list[socket.socket | PacketSocket] = []
    protocols: set[tuple[int, int]] = set()
    for packet in (probe.packet for probe in probes):
        if isinstance(packet, IP):
            protocols |= {(socket.AF_INET, packet.proto), (socket.AF_INET, socket.IPPROTO_ICMP)}
        elif isinstance(packet, IPv6):  # its next header may be an extension
            protocols |= {(socket.AF_INET6, number) for number in (packet.nh, socket.IPPROTO_ICMPV6, *TRANSPORTS)}
    for family, protocol in protocols:
        if protocol:
            sock = sockets.enter_context(socket.socket(family, socket.SOCK_RAW | socket.SOCK_NONBLOCK, protocol))
            enlarge_buffer(sock)
            sock.setsockopt(socket.SOL_SOCKET, SO_TIMESTAMPNS, 1)
            for option in (socket.IPV6_RECVPKTINFO, socket.IPV6_RECVHOPLIMIT) if family == socket.AF_INET6 else ():
                sock.setsockopt(socket.IPPROTO_IPV6, option, 1)
            receivers.append(sock)
    if indexes := {socket.if_nametoindex(probe.interface) for probe in probes if isinstance(probe.packet, Ether)}:
        frames = sockets.enter_context(closing(PacketSocket(None)))
        frames.set_filter(packet_filter.on_interfaces(indexes, packet_filter.EVERYTHING))
        receivers.append(frames)
    return receivers


def _sender(layer: type[Packet], interface: str) -> socket.socket:
    if layer is Ether:
        sock = socket.socket(socket.AF_PACKET, socket.SOCK_RAW)
        sock.bind((interface, 0))
    else:
        sock = socket.socket(socket.AF_INET if layer is IP else socket.AF_INET6, socket.SOCK_RAW, socket.IPPROTO_RAW)
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, interface.encode())
    sock.settimeout(SEND_SECONDS)
    return sock


def _send(sock: socket.socket, probe: Probe) -> None:
    probe.packet.time = time.time()
    try:
        if sock.family == socket.AF_PACKET:
            sock.send(probe.data)
        else:
            sock.sendto(probe.data, (probe.packet.dst, 0))
    except OSError as error:
        cause = CAUSES.get(error.errno or 0, error.strerror or "timed out")
        raise InstrumentError(f"cannot send {probe.packet.summary()} ({len(probe.data)} bytes): {cause}") from None


def _collect(receivers: list[socket.socket | PacketSocket], waiting: dict[bytes, list[Probe]], timeout: float) -> None:
    """What has arrived in time counts, however long scapy takes to decode it."""
    by_descriptor = {receiver.fileno(): receiver for receiver in receivers}
    poll = select.poll()
    for descriptor in by_descriptor:
        poll.register(descriptor, select.POLLIN)
    deadline = time.time() + timeout
    while waiting and (events := poll.poll(max(deadline - time.time(), 0) * 1000)):
        for descriptor, _ in events:
            answer = _receive(by_descriptor[descriptor])
            if answer is not None and answer.time > deadline:
                poll.unregister(descriptor)
            elif answer is not None and answer.direction != OUTBOUND:
                _match(answer, waiting)


def _match(answer: Packet, waiting: dict[bytes, list[Probe]]) -> None:
    key = answer.hashret()
    for position, probe in enumerate(waiting.get(key, ())):
        if answer.answers(probe.packet):
            waiting[key].pop(position).answer = answer
            if not waiting[key]:
                del waiting[key]
            return


def _receive(receiver: socket.socket | PacketSocket) -> Packet | None:
    if isinstance(receiver, PacketSocket):
        frame = receiver.receive()
        return decode(frame) if frame else None
    try:
        data, control, _, sender = receiver.recvmsg(MAX_BYTES, CONTROL_BYTES)
    except BlockingIOError:  # its checksum was wrong
        return None
    values = {kind: value for _, kind, value in control}
    if receiver.family == socket.AF_INET6:  # these sockets keep the header to themselves (RFC 3542, 3)
        destination = socket.inet_ntop(socket.AF_INET6, values[socket.IPV6_PKTINFO][:16])
        hops = int.from_bytes(values[socket.IPV6_HOPLIMIT], sys.byteorder)
        data = bytes(IPv6(src=sender[0].partition("%")[0], dst=destination, hlim=hops, nh=receiver.proto, plen=len(data))) + data
    packet: Packet = IP(data) if receiver.family == socket.AF_INET else IPv6(data)
    seconds, nanoseconds = TIMESPEC.unpack(values[SO_TIMESTAMPNS])
    packet.time = seconds + nanoseconds / 1e9
    return packet
