"""The netlink wire format as far as rtnetlink needs it. Sans-I/O. Source: linux/netlink.h, linux/rtnetlink.h."""

import socket
import struct
from collections.abc import Iterator
from functools import lru_cache
from ipaddress import IPv4Address, IPv6Address
from typing import NamedTuple

from moorings_core.kernel.netlink import ATTRIBUTE, F_REQUEST, HEADER, TYPE_MASK, attribute

NEWLINK = 16
DELLINK = 17
GETLINK = 18
NEWADDR = 20
DELADDR = 21
GETADDR = 22
NEWROUTE = 24
DELROUTE = 25
GETROUTE = 26
NEWNEIGH = 28
DELNEIGH = 29
GETNEIGH = 30
NEWRULE = 32
DELRULE = 33
GETRULE = 34
AF_BRIDGE = 7

IFINFO = struct.Struct("=BxHiII")
IFADDR = struct.Struct("=BBBBI")
ROUTE = struct.Struct("=BBBBBBBBI")
RULE = struct.Struct("=BBBBBBBBI")
NEIGH = struct.Struct("=BxxxiHBB")

Ip = IPv4Address | IPv6Address


class Message(NamedTuple):
    """One received message; body is what follows the netlink header."""

    type: int
    flags: int
    sequence: int
    body: bytes


def u32(kind: int, value: int) -> bytes:
    """Return a 32-bit attribute in host order."""
    return attribute(kind, struct.pack("=I", value))


def message(kind: int, flags: int, sequence: int, body: bytes) -> bytes:
    """Return one message."""
    return HEADER.pack(HEADER.size + len(body), kind, flags | F_REQUEST, sequence, 0) + body


def messages(data: bytes) -> Iterator[Message]:
    """Split what one recv returned."""
    at = 0
    while at + HEADER.size <= len(data):
        length, kind, flags, sequence, _ = HEADER.unpack_from(data, at)
        if length < HEADER.size:
            return
        yield Message(kind, flags, sequence, data[at + HEADER.size : at + length])
        at += length + (-length % 4)


def attributes(data: bytes, at: int = 0) -> dict[int, bytes]:
    """Return attributes by kind; the last of a kind wins."""
    found: dict[int, bytes] = {}
    while at + 4 <= len(data):
        length, kind = ATTRIBUTE.unpack_from(data, at)
        if length < 4:
            break
        found[kind & TYPE_MASK] = data[at + 4 : at + length]
        at += length + (-length % 4)
    return found


def family_of(ip: Ip) -> int:
    """Return AF_INET or AF_INET6."""
    return socket.AF_INET if ip.version == 4 else socket.AF_INET6


@lru_cache(4096)
def ip_of(packed: bytes) -> Ip:
    """Return the address that an attribute holds."""
    return IPv4Address(packed) if len(packed) == 4 else IPv6Address(packed)


def mac_bytes(mac: str) -> bytes:
    """Return the six bytes of "aa:bb:cc:dd:ee:ff"."""
    return bytes.fromhex(mac.replace(":", ""))


def mac_text(packed: bytes) -> str:
    """Return "aa:bb:cc:dd:ee:ff"."""
    return packed.hex(":")


def string(payload: bytes) -> str:
    """Return what a string attribute holds."""
    return payload.rstrip(b"\0").decode(errors="replace")


def number(payload: bytes) -> int:
    """Return a host-order unsigned number of 1, 2, 4 or 8 bytes."""
    return int.from_bytes(payload, "little" if struct.pack("=H", 1) == b"\1\0" else "big")
