"""The blocks of a capture file. Pure. scapy's writer has neither names nor statistics, and would cost the recorder 65 MB.

Source: draft-ietf-opsawg-pcapng, section 4.
"""

import struct
from collections.abc import Iterator, Mapping, Sequence
from ipaddress import ip_address

from moorings_core.kernel.packet_filter import ETHERNET, SNAP_LENGTH
from moorings_core.kernel.packet_socket import Frame

SECTION = 0x0A0D0D0A
INTERFACE = 1
NAMES = 4
STATISTICS = 5
PACKET = 6
BYTE_ORDER = 0x1A2B3C4D
OPT_COMMENT = 1
IF_NAME = 2
IF_TSRESOL = 9
EPB_FLAGS = 2
ISB_IFDROP = 5
"""Where dumpcap puts the kernel's drops, and what Wireshark shows as dropped"""
NAME_RECORDS = {4: 1, 6: 2}
NANOSECONDS = b"\x09"
INBOUND = 1
OUTBOUND = 2
END = bytes(4)
BLOCK_HEAD = struct.Struct("<II")
PACKET_HEAD = struct.Struct("<IIIII")
FLAGS_FROM_END = 12
"""A packet's flags are followed by END and the block's length"""


def header(comment: str, interfaces: Sequence[str]) -> bytes:
    """Return the start of a file."""
    blocks = [_block(SECTION, struct.pack("<IHHq", BYTE_ORDER, 1, 0, -1) + _option(OPT_COMMENT, comment.encode()) + END)]
    for name in interfaces:
        options = _option(IF_NAME, name.encode()) + _option(IF_TSRESOL, NANOSECONDS) + END
        blocks.append(_block(INTERFACE, struct.pack("<H2xI", ETHERNET, SNAP_LENGTH) + options))
    return b"".join(blocks)


def names(name_by_address: Mapping[str, str]) -> bytes:
    """Return the block that names addresses in the packets after it."""
    entries = ((ip_address(address), name) for address, name in name_by_address.items())
    records = (_option(NAME_RECORDS[address.version], address.packed + name.encode() + b"\0") for address, name in entries)
    return _block(NAMES, b"".join(records) + END)


def packet(interface: int, frame: Frame) -> bytes:
    """Return a frame's block. interface: its position in the header."""
    head = PACKET_HEAD.pack(interface, *divmod(frame.nanoseconds, 1 << 32), len(frame.data), len(frame.data))
    flags = _option(EPB_FLAGS, struct.pack("<I", OUTBOUND if frame.is_outgoing else INBOUND))
    return _block(PACKET, head + _padded(frame.data) + flags + END)


def statistics(nanoseconds: int, dropped: int) -> bytes:
    """Return the block with the number of missing packets. The kernel counts for all interfaces together; the first gets them."""
    return _block(STATISTICS, struct.pack("<III", 0, *divmod(nanoseconds, 1 << 32)) + _option(ISB_IFDROP, struct.pack("<Q", dropped)) + END)


def frames(blocks: bytes, interfaces: Sequence[str]) -> Iterator[Frame]:
    """Yield the frames in whole blocks that this module has made."""
    offset = 0
    while offset < len(blocks):
        kind, length = BLOCK_HEAD.unpack_from(blocks, offset)
        if kind == PACKET:
            interface, high, low, size, _ = PACKET_HEAD.unpack_from(blocks, offset + BLOCK_HEAD.size)
            start = offset + BLOCK_HEAD.size + PACKET_HEAD.size
            is_outgoing = blocks[offset + length - FLAGS_FROM_END] == OUTBOUND
            yield Frame(high << 32 | low, interfaces[interface], is_outgoing, blocks[start : start + size])
        offset += length


def _block(kind: int, body: bytes) -> bytes:
    length = BLOCK_HEAD.size + len(body) + 4
    return BLOCK_HEAD.pack(kind, length) + body + struct.pack("<I", length)


def _option(code: int, value: bytes) -> bytes:
    return struct.pack("<HH", code, len(value)) + _padded(value)


def _padded(data: bytes) -> bytes:
    return data + bytes(-len(data) % 4)
