"""SPDY/3.1 framing for streaming connections. Sans-I/O: bytes in, events out.

No window is ever given back: the runtimes' servers have no flow control, and one that has closed already would answer with a reset.

Source: SPDY protocol draft 3.1, with the header compression dictionary of its section 2.6.10.1.
"""

import struct
import zlib
from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from moorings_core.base.limits import MAX_STREAM_HEADER_BYTES

SYN_STREAM = 1
SYN_REPLY = 2
RST_STREAM = 3
SETTINGS = 4
PING = 6
GOAWAY = 7
HEADERS = 8
FIN = 1
_WORDS = """
options head post put delete trace accept accept-charset accept-encoding accept-language accept-ranges age allow
authorization cache-control connection content-base content-encoding content-language content-length content-location
content-md5 content-range content-type date etag expect expires from host if-match if-modified-since if-none-match
if-range if-unmodified-since last-modified location max-forwards pragma proxy-authenticate proxy-authorization range
referer retry-after server te trailer transfer-encoding upgrade user-agent vary via warning www-authenticate method get
status 200_OK version HTTP/1.1 url public set-cookie keep-alive origin
"""
_TEXT = (
    "100101201202205206300302303304305306307402405406407408409410411412413414415416417502504505203 Non-Authoritativ"
    "e Information204 No Content301 Moved Permanently400 Bad Request401 Unauthorized403 Forbidden404 Not Found500 I"
    "nternal Server Error501 Not Implemented503 Service UnavailableJan Feb Mar Apr May Jun Jul Aug Sept Oct Nov Dec"
    " 00:00:00 Mon, Tue, Wed, Thu, Fri, Sat, Sun, GMTchunked,text/html,image/png,image/jpg,image/gif,application/xm"
    "l,application/xhtml+xml,text/plain,text/javascript,publicprivatemax-age=gzip,deflate,sdchcharset=utf-8charset="
    "iso-8859-1,utf-,*,enq=0."
)
DICTIONARY = b"".join(len(w).to_bytes(4, "big") + w.replace("_", " ").encode() for w in _WORDS.split()) + _TEXT.encode()
"""The dictionary of SPDY/3 header compression: a constant of the protocol (draft 3, section 2.6.10.1)."""


@dataclass(frozen=True, slots=True)
class Data:
    """Bytes of a stream; fin: its last."""

    stream: int
    data: bytes
    fin: bool


@dataclass(frozen=True, slots=True)
class Reset:
    """A stream was cut off."""

    stream: int


@dataclass(frozen=True, slots=True)
class Pinged:
    """The peer wants its ping back."""

    reply: bytes


@dataclass(frozen=True, slots=True)
class GoneAway:
    """The peer opens nothing more."""


@dataclass(frozen=True, slots=True)
class Opened:
    """The peer has opened a stream: it waits for the reply."""

    stream: int
    headers: Mapping[str, str]


@dataclass(frozen=True, slots=True)
class Replied:
    """The peer has accepted a stream."""

    stream: int


Event = Data | Reset | Pinged | GoneAway | Opened | Replied


class Session:
    """One connection."""

    def __init__(self) -> None:
        self._compress = zlib.compressobj(9, zlib.DEFLATED, 15, 8, zlib.Z_DEFAULT_STRATEGY, DICTIONARY)
        self._inflate = zlib.decompressobj(zdict=DICTIONARY)
        self._next = 1
        self._buffer = bytearray()

    def open(self, headers: Mapping[str, str]) -> tuple[int, bytes]:
        """Return a new stream's number and the frame that opens it."""
        number, self._next = self._next, self._next + 2
        return number, _control(SYN_STREAM, 0, struct.pack(">IIH", number, 0, 0) + self._packed(headers))

    def reply(self, stream: int) -> bytes:
        """Return the frame that accepts a stream which the peer has opened."""
        return _control(SYN_REPLY, 0, struct.pack(">I", stream) + self._packed({}))

    def _packed(self, headers: Mapping[str, str]) -> bytes:
        block = struct.pack(">I", len(headers))
        for name, value in headers.items():
            key, text = name.lower().encode(), value.encode()
            block += struct.pack(">I", len(key)) + key + struct.pack(">I", len(text)) + text
        return self._compress.compress(block) + self._compress.flush(zlib.Z_SYNC_FLUSH)

    def _unpacked(self, packed: bytes) -> dict[str, str]:
        """Return the headers of a block; one that is too large or broken has none."""
        try:
            block = self._inflate.decompress(packed, MAX_STREAM_HEADER_BYTES)
            words, at = list[str](), 4
            while at < len(block):
                (size,) = struct.unpack_from(">I", block, at)
                words.append(block[at + 4 : at + 4 + size].decode())
                at += 4 + size
        except (zlib.error, struct.error, UnicodeDecodeError):
            return {}
        return dict(zip(words[::2], words[1::2], strict=False))

    def data(self, stream: int, data: bytes, *, fin: bool = False) -> bytes:
        """Return a frame with bytes of a stream."""
        return struct.pack(">II", stream, (FIN if fin else 0) << 24 | len(data)) + data

    def feed(self, data: bytes) -> Iterator[Event]:
        """Take bytes; yield what they say."""
        self._buffer += data
        while len(self._buffer) >= 8:
            first, second = struct.unpack(">II", self._buffer[:8])
            size, flags = second & 0xFFFFFF, second >> 24
            if len(self._buffer) < 8 + size:
                return
            body = bytes(self._buffer[8 : 8 + size])
            del self._buffer[: 8 + size]
            event = self._control(first & 0xFFFF, body, flags) if first >> 31 else Data(first, body, bool(flags & FIN))
            if event is not None:
                yield event

    def _control(self, kind: int, body: bytes, flags: int) -> Event | None:
        if kind == SYN_STREAM:
            return Opened(struct.unpack(">I", body[:4])[0] & 0x7FFFFFFF, self._unpacked(body[10:]))
        if kind == PING:
            return Pinged(_control(PING, 0, body))
        if kind == GOAWAY:
            return GoneAway()
        if kind == RST_STREAM:
            return Reset(struct.unpack(">I", body[:4])[0])
        if kind in (SYN_REPLY, HEADERS) and flags & FIN:
            return Data(struct.unpack(">I", body[:4])[0] & 0x7FFFFFFF, b"", True)
        if kind == SYN_REPLY:
            return Replied(struct.unpack(">I", body[:4])[0] & 0x7FFFFFFF)
        return None


def _control(kind: int, flags: int, body: bytes) -> bytes:
    return struct.pack(">HHI", 0x8003, kind, flags << 24 | len(body)) + body
