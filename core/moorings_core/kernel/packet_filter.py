"""Filters of packet sockets: expressions of pcap-filter(7), compiled by libpcap to classic BPF.

Source: pcap_compile(3PCAP); Linux, Documentation/networking/filter.rst.
"""

import ctypes
import socket
import struct
from collections.abc import Collection, Iterable
from contextlib import suppress
from functools import cache

from . import rtnetlink
from .namespaces import call_in_new

LIBRARY_NAMES = ("libpcap.so.0.8", "libpcap.so.1")
"""Debian's and upstream's name of the same library"""
ETHERNET = 1
ERROR_BYTES = 256
SNAP_LENGTH = 262_144
NETMASK_UNKNOWN = 0xFFFFFFFF
SO_ATTACH_FILTER = 26
INSTRUCTION = struct.Struct("HBBI")
LOAD_WORD = 0x20
JUMP = 0x05
JUMP_IF_EQUAL = 0x15
RETURN = 0x06
SKF_AD_OFF = 0xFFFFF000
PACKET_TYPE = SKF_AD_OFF + 4
INTERFACE_INDEX = SKF_AD_OFF + 8
LOOPBACK_INDEX = 1
EVERYTHING = INSTRUCTION.pack(RETURN, 0, 0, SNAP_LENGTH)
NOTHING = INSTRUCTION.pack(RETURN, 0, 0, 0)


class _Program(ctypes.Structure):
    _fields_ = (("length", ctypes.c_uint), ("instructions", ctypes.c_void_p))


def is_available() -> bool:
    """Whether libpcap is installed."""
    return _library() is not None


def compile_expression(expression: str) -> bytes:
    """Return the program for Ethernet frames. Host names are not resolved. Raises ValueError with libpcap's words, OSError."""
    library = _library()
    if library is None:
        raise FileNotFoundError("libpcap is not installed")
    if "\0" in expression:
        raise ValueError("it contains a NUL")
    return call_in_new(lambda: _compile_on_loopback(library, expression))  # where `host web` can't ask the machine's DNS server


def _compile_on_loopback(library: ctypes.CDLL, expression: str) -> bytes:
    """The kernel keeps a received VLAN tag beside the frame, and libpcap looks for it there only with a live handle."""
    with rtnetlink.connect() as connection:
        connection.apply([rtnetlink.set_link(LOOPBACK_INDEX, up=True)])
    reason = ctypes.create_string_buffer(ERROR_BYTES)
    handle = ctypes.c_void_p(library.pcap_open_live(b"lo", SNAP_LENGTH, 0, 0, reason))
    if not handle.value:
        raise OSError(f"libpcap: {reason.value.decode(errors='replace')}")
    program = _Program()
    try:
        if library.pcap_compile(handle, ctypes.byref(program), expression.encode(), 1, ctypes.c_uint(NETMASK_UNKNOWN)):
            raise ValueError(library.pcap_geterr(handle).decode(errors="replace"))
        return ctypes.string_at(program.instructions, program.length * INSTRUCTION.size)
    finally:
        library.pcap_freecode(ctypes.byref(program))
        library.pcap_close(handle)


def on_interfaces(indexes: Collection[int], program: bytes) -> bytes:
    """Return a program that rejects the frames of all other interfaces first, and the outgoing copy of each frame on loopback."""
    instructions = [
        (LOAD_WORD, 0, 0, INTERFACE_INDEX),
        (JUMP_IF_EQUAL, 0, 3, LOOPBACK_INDEX),
        (LOAD_WORD, 0, 0, PACKET_TYPE),
        (JUMP_IF_EQUAL, 0, 1, socket.PACKET_OUTGOING),
        (RETURN, 0, 0, 0),
        (LOAD_WORD, 0, 0, INTERFACE_INDEX),
    ]
    for position, index in enumerate(indexes):
        instructions += [(JUMP_IF_EQUAL, 0, 1, index), (JUMP, 0, 0, 2 * (len(indexes) - position) - 1)]
    return assemble(instructions) + NOTHING + program


def assemble(instructions: Iterable[tuple[int, int, int, int]]) -> bytes:
    """Return the program of instructions: operation, jump if true, jump if false, operand."""
    return b"".join(INSTRUCTION.pack(*instruction) for instruction in instructions)


def attach(sock: socket.socket, program: bytes) -> None:
    """Replace a socket's filter. Raises OSError."""
    buffer = ctypes.create_string_buffer(program)
    sock.setsockopt(socket.SOL_SOCKET, SO_ATTACH_FILTER, struct.pack("HP", len(program) // INSTRUCTION.size, ctypes.addressof(buffer)))


@cache
def _library() -> ctypes.CDLL | None:
    for name in LIBRARY_NAMES:
        with suppress(OSError):
            library = ctypes.CDLL(name)
            library.pcap_open_live.restype = ctypes.c_void_p
            library.pcap_geterr.restype = ctypes.c_char_p
            return library
    return None
