"""SCTP packets of our own making: not every kernel has the protocol, but all track it. Source: RFC 9260, section 3."""

import struct

PROTOCOL = 132
INIT = 1
INIT_ACK = 2


def packet(source: int, destination: int, chunk: int) -> bytes:
    """Return a packet with one chunk: INIT or INIT_ACK."""
    body = struct.pack(">BBHIIHHI", chunk, 0, 20, 1, 65535, 1, 1, 1)
    head = struct.pack(">HHI", source, destination, 0 if chunk == INIT else 1)
    checksum = 0xFFFFFFFF
    for byte in head + bytes(4) + body:
        checksum ^= byte
        for _ in range(8):
            checksum = checksum >> 1 ^ (0x82F63B78 if checksum & 1 else 0)
    return head + struct.pack("<I", checksum ^ 0xFFFFFFFF) + body


def ports_of(data: bytes) -> tuple[int, int]:
    """Return source and destination port of a packet with its IPv4 header."""
    source, destination = struct.unpack_from(">HH", data, (data[0] & 15) * 4)
    return source, destination
