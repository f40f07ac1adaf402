"""Frames as scapy's packets."""

from __future__ import annotations

from collections.abc import Collection

import scapy.layers.dns  # noqa: F401  binds its ports
from scapy.layers.inet import UDP
from scapy.layers.l2 import Ether
from scapy.layers.vxlan import VXLAN
from scapy.packet import Packet

from moorings_core.kernel.packet_socket import Frame

VXLAN_HEADER_BYTES = 8
INBOUND = 1
OUTBOUND = 2
"""Values of `Packet.direction`, as scapy reads them from pcapng"""


def decode(frame: Frame, vxlan_ports: Collection[int] = ()) -> Packet:
    """Return a frame's packet. The ports are not bound in scapy, where they would hold for all labs of the process."""
    packet: Packet = Ether(frame.data)
    udp = packet.getlayer(UDP)
    if udp and udp.dport in vxlan_ports and not isinstance(udp.payload, VXLAN) and len(udp.payload) >= VXLAN_HEADER_BYTES:
        udp.decode_payload_as(VXLAN)
    packet.time = frame.nanoseconds / 1e9
    packet.sniffed_on = frame.interface
    packet.direction = OUTBOUND if frame.is_outgoing else INBOUND
    return packet
