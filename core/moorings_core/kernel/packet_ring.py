"""Records the headers of a few packets, with times that order them across namespaces.

A ring stamps every frame as it passes. SO_TIMESTAMP takes effect only some time after it is set, and stamps earlier frames when read.
Source: networking/packet_mmap.rst; net/packet/af_packet.c, tpacket_rcv; net/core/dev.c, net_enable_timestamp.
"""

import mmap
import socket
import struct
from collections.abc import Iterable
from contextlib import ExitStack
from typing import NamedTuple

from .namespaces import call_in
from .packet_filter import attach
from .packet_patterns import Pattern, as_bpf
from .packet_socket import ETH_P_ALL, SOL_PACKET

PACKET_RX_RING = 5
PACKET_VERSION = 10
TPACKET_V2 = 1
FRAME_BYTES = 512
FRAMES = 2048
_HEADER = struct.Struct("=I4xIHHII8x4xi2xB")
"""tpacket2_hdr, then sockaddr_ll up to the packet's type"""


class Frame(NamedTuple):
    """kind: socket.PACKET_OUTGOING and the like. data: from the IP header on."""

    nanoseconds: int
    interface: int
    kind: int
    destination_mac: str
    data: bytes


class PacketRing:
    """Holds the first FRAMES matching frames of a namespace, or of one of its interfaces. Raises OSError."""

    def __init__(self, netns: str, interface: str = "") -> None:
        with ExitStack() as held:
            protocol = 0 if interface else socket.htons(ETH_P_ALL)
            self._socket = held.enter_context(call_in(netns, lambda: socket.socket(socket.AF_PACKET, socket.SOCK_RAW, protocol)))
            self.listen(())
            size = FRAMES * FRAME_BYTES
            self._socket.setsockopt(SOL_PACKET, PACKET_VERSION, TPACKET_V2)
            self._socket.setsockopt(
                SOL_PACKET, PACKET_RX_RING, struct.pack("=4I", mmap.PAGESIZE, size // mmap.PAGESIZE, FRAME_BYTES, FRAMES)
            )
            self._ring = held.enter_context(mmap.mmap(self._socket.fileno(), size))
            if interface:
                self._socket.bind((interface, ETH_P_ALL))
            self._held = held.pop_all()

    def listen(self, patterns: Iterable[Pattern]) -> None:
        """Record the frames that match from now on."""
        attach(self._socket, as_bpf(patterns, FRAME_BYTES))

    def frames(self) -> list[Frame]:
        """Return all that was recorded."""
        frames = []
        for start in range(0, len(self._ring), FRAME_BYTES):
            status, length, mac, network, seconds, nanoseconds, interface, kind = _HEADER.unpack_from(self._ring, start)
            if status:
                slot = self._ring[start : start + mac + length]
                frames.append(Frame(seconds * 10**9 + nanoseconds, interface, kind, slot[mac:network][:6].hex(":"), slot[network:]))
        return frames

    def close(self) -> None:
        """Stop recording."""
        self._held.close()
