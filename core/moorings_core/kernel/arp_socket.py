"""A packet socket for ARP on a range of interfaces. Source: packet(7); linux/filter.h."""

import ctypes
import socket
import struct

ETH_P_ARP = 0x0806
SO_ATTACH_FILTER = 26
LOAD_WORD = 0x20
JUMP_IF_AT_LEAST = 0x35
RETURN = 0x06
INTERFACE_INDEX = 0xFFFFF008
"""SKF_AD_OFF + SKF_AD_IFINDEX"""


def open_arp_socket(first_index: int) -> socket.socket:
    """Return a non-blocking socket for ARP packets, without Ethernet header, of interfaces with at least this index. Raises OSError."""
    program = [(LOAD_WORD, 0, 0, INTERFACE_INDEX), (JUMP_IF_AT_LEAST, 0, 1, first_index), (RETURN, 0, 0, 0xFFFF), (RETURN, 0, 0, 0)]
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *instruction) for instruction in program))
    sock = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK, socket.htons(ETH_P_ARP))
    try:
        sock.setsockopt(socket.SOL_SOCKET, SO_ATTACH_FILTER, struct.pack("HP", len(program), ctypes.addressof(code)))
    except OSError:
        sock.close()
        raise
    return sock
