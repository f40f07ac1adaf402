"""Queueing disciplines (qdiscs): a token bucket filter (tbf) at the root of a link, which limits its bandwidth.

Source: tc-tbf(8), linux/pkt_sched.h.
"""

import struct
from dataclasses import dataclass

from moorings_core.kernel import netlink
from moorings_core.kernel.netlink import attribute, nested, text

from .messages import Request
from .wire import attributes, string, u32

NEWQDISC = 36
DELQDISC = 37
GETQDISC = 38
ROOT = 0xFFFFFFFF
HANDLE = 0x10000
TCMSG = struct.Struct("=BxxxiIII")
ETHERNET = 1


@dataclass(frozen=True, slots=True)
class TokenBucket:
    """Bytes a second that a link sends, and bytes that it may send at once after a pause."""

    rate: int
    burst: int


def put_bucket(index: int, bucket: TokenBucket, queue: int, handle: int = HANDLE) -> Request:
    """Add or replace the token bucket of a link; queue: bytes that wait before more is dropped."""
    rate = struct.pack("=BBHhHI", 0, ETHERNET, 0, 0, 0, min(bucket.rate, 0xFFFFFFFF))
    options = attribute(1, rate + bytes(12) + struct.pack("=III", queue, 0, 0)) + u32(6, bucket.burst)
    options += attribute(4, struct.pack("=Q", bucket.rate)) if bucket.rate > 0xFFFFFFFF else b""
    body = TCMSG.pack(0, index, handle, ROOT, 0) + text(1, "tbf") + nested(2, options)
    return Request(f"put token bucket on {index}", NEWQDISC, netlink.F_CREATE | netlink.F_REPLACE, body)


def bucket(body: bytes) -> tuple[int, int] | None:
    """Parse RTM_NEWQDISC: (link, bytes a second) of a token bucket at a root; None for any other."""
    _, index, _, parent, _ = TCMSG.unpack_from(body)
    parts = attributes(body, TCMSG.size)
    if string(parts.get(1, b"")) != "tbf" or parent != ROOT:
        return None
    options = attributes(parts.get(2, b""))
    rate: int = struct.unpack("=Q", options[4])[0] if 4 in options else struct.unpack_from("=I", options[1], 8)[0]
    return index, rate
