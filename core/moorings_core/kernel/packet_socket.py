"""Receives the Ethernet frames of a network namespace, with the kernel's time stamps and its count of drops.

One socket serves all interfaces: their frames stay in order, and a link that goes down is no error. Source: packet(7), socket(7).
"""

import socket
import struct
from typing import NamedTuple

from . import packet_filter
from .namespaces import call_in
from .socket_buffers import SO_RCVBUFFORCE, force_buffer

ETH_P_ALL = 3
SOL_PACKET = 263
PACKET_STATISTICS = 6
PACKET_AUXDATA = 8
SO_TIMESTAMPNS = 35
TP_STATUS_VLAN_VALID = 1 << 4
TIMESPEC = struct.Struct("ll")
STATISTICS = struct.Struct("II")
AUXDATA = struct.Struct("I12xHH")
"""status, VLAN tag, VLAN protocol"""
CONTROL_BYTES = socket.CMSG_SPACE(TIMESPEC.size) + socket.CMSG_SPACE(AUXDATA.size)
BUFFER_BYTES = 16 << 20


class Frame(NamedTuple):
    """nanoseconds: since the epoch."""

    nanoseconds: int
    interface: str
    is_outgoing: bool
    data: bytes


class PacketSocket:
    """Receives nothing until it has a filter."""

    def __init__(self, netns: str | None) -> None:
        """Raises OSError."""
        self._socket = call_in(netns, lambda: socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ETH_P_ALL)))
        self._buffer = memoryview(bytearray(packet_filter.SNAP_LENGTH))
        self._socket.setblocking(False)
        self.set_filter(packet_filter.NOTHING)
        self._socket.setsockopt(socket.SOL_SOCKET, SO_TIMESTAMPNS, 1)
        self._socket.setsockopt(SOL_PACKET, PACKET_AUXDATA, 1)
        enlarge_buffer(self._socket)
        while self.receive():  # what came before the filter
            pass
        self.take_drops()

    def fileno(self) -> int:
        """Return what to wait on for a frame."""
        return self._socket.fileno()

    def close(self) -> None:
        """Release the socket, and with it the namespace."""
        self._socket.close()

    def set_filter(self, program: bytes) -> None:
        """Choose the frames that are queued from now on. Raises OSError."""
        packet_filter.attach(self._socket, program)

    def receive(self) -> Frame | None:
        """Return the next frame, None if none is queued. Its interface is "" if that has been deleted since."""
        try:
            size, control, _, (interface, _, kind, _, _) = self._socket.recvmsg_into([self._buffer], CONTROL_BYTES)
        except BlockingIOError:
            return None
        by_level = {level: value for level, _, value in control}
        seconds, nanoseconds = TIMESPEC.unpack(by_level[socket.SOL_SOCKET])
        status, tag, protocol = AUXDATA.unpack(by_level[SOL_PACKET])
        data = bytes(self._buffer[:size])
        if status & TP_STATUS_VLAN_VALID:  # the kernel keeps the tag beside the frame
            data = data[:12] + struct.pack("!HH", protocol, tag) + data[12:]
        return Frame(seconds * 10**9 + nanoseconds, interface, kind == socket.PACKET_OUTGOING, data)

    def take_drops(self) -> int:
        """Return how many frames have passed the filter and found the queue full, since the last call."""
        return int(STATISTICS.unpack(self._socket.getsockopt(SOL_PACKET, PACKET_STATISTICS, STATISTICS.size))[1])


def enlarge_buffer(sock: socket.socket) -> None:
    """Give a socket room for a burst. In a user namespace net.core.rmem_max is the limit."""
    try:
        force_buffer(sock, SO_RCVBUFFORCE, BUFFER_BYTES)
    except PermissionError:
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, BUFFER_BYTES)
