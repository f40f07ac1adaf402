"""Frames: their types, flags and error codes, and a reader that checks each frame's form. Source: RFC 9113 sections 4, 6 and 7."""

from __future__ import annotations

import struct
from typing import NamedTuple

from moorings_core.limits import MAX_HTTP2_CONTINUATIONS, MAX_HTTP2_HEADER_BYTES

PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
DATA, HEADERS, PRIORITY, RST_STREAM, SETTINGS, PUSH_PROMISE, PING, GOAWAY, WINDOW_UPDATE, CONTINUATION = range(10)
END_STREAM, ACK, END_HEADERS, PADDED, HAS_PRIORITY = 0x1, 0x1, 0x4, 0x8, 0x20
ENABLE_PUSH, MAX_CONCURRENT_STREAMS, INITIAL_WINDOW_SIZE, MAX_FRAME_SIZE, MAX_HEADER_LIST_SIZE = range(2, 7)
NO_ERROR, PROTOCOL_ERROR, INTERNAL_ERROR, FLOW_CONTROL_ERROR = range(4)
STREAM_CLOSED, FRAME_SIZE_ERROR, REFUSED_STREAM, CANCEL, COMPRESSION_ERROR = range(5, 10)
ENHANCE_YOUR_CALM, HTTP_1_1_REQUIRED = 11, 13
FRAME_SIZE, DEFAULT_WINDOW, MAX_WINDOW, MAX_STREAM_ID = 16 * 1024, 65_535, 2**31 - 1, 2**31 - 1
HEAD, SETTING = struct.Struct(">IBI"), struct.Struct(">HI")
"""A frame's length and type, flags, stream; a setting's identifier and value"""
FIXED_SIZES = {PRIORITY: 5, RST_STREAM: 4, PING: 8, WINDOW_UPDATE: 4}
OF_STREAMS, OF_CONNECTION = (DATA, HEADERS, PRIORITY, RST_STREAM), (SETTINGS, PING, GOAWAY)


class ProtocolError(Exception):
    """A connection error: the peer gets the code and the reason in a GOAWAY frame."""

    def __init__(self, code: int, reason: str) -> None:
        super().__init__(reason)
        self.code = code


class Frame(NamedTuple):
    """payload: without padding and priority; of HEADERS the whole field block. size: as sent, which flow control counts."""

    type: int
    flags: int
    stream: int
    payload: bytes
    size: int

    @property
    def number(self) -> int:
        """The first 31 bits: a window's increment, the last stream of a GOAWAY, an error code."""
        return int.from_bytes(self.payload[:4]) & MAX_WINDOW


def head(kind: int, flags: int, stream: int, size: int) -> bytes:
    """Return the nine bytes before a payload."""
    return HEAD.pack(size << 8 | kind, flags, stream)


class FrameReader:
    """Splits what a peer sends into frames. preface: what has to come before them."""

    def __init__(self, preface: bytes = b"") -> None:
        self._buffer, self._preface = bytearray(), preface
        self._block: list[Frame] = []

    def feed(self, data: bytes) -> None:
        """Add received bytes."""
        self._buffer += data

    def next(self) -> Frame | None:
        """Return the next frame, None if it is not whole yet. Raises ProtocolError."""
        while (frame := self._split()) is not None:
            _check(frame)
            if not self._block and frame.type not in (HEADERS, CONTINUATION):
                return _unpadded(frame) if frame.type == DATA else frame
            self._continue_block(frame)
            if frame.flags & END_HEADERS:
                block, self._block = self._block, []
                return block[0]._replace(payload=b"".join(part.payload for part in block), size=sum(part.size for part in block))
        return None

    def _split(self) -> Frame | None:
        if self._preface:
            self._skip_preface()
        if len(self._buffer) < HEAD.size:
            return None
        first, flags, stream = HEAD.unpack_from(self._buffer)
        if (size := first >> 8) > FRAME_SIZE:
            raise ProtocolError(FRAME_SIZE_ERROR, f"a frame is larger than {FRAME_SIZE} bytes")
        if len(self._buffer) < (end := HEAD.size + size):
            return None
        payload = bytes(self._buffer[HEAD.size : end])
        del self._buffer[:end]
        return Frame(first & 0xFF, flags, stream & MAX_STREAM_ID, payload, size)

    def _skip_preface(self) -> None:
        found = self._buffer[: len(self._preface)]
        if not self._preface.startswith(found):
            raise ProtocolError(PROTOCOL_ERROR, "the connection does not begin with the preface of HTTP/2")
        self._preface = self._preface[len(found) :]
        del self._buffer[: len(found)]

    def _continue_block(self, frame: Frame) -> None:
        expected = (CONTINUATION, self._block[0].stream) if self._block else (HEADERS, frame.stream)
        if (frame.type, frame.stream) != expected:
            raise ProtocolError(PROTOCOL_ERROR, "a field block is interrupted, or has no HEADERS frame")
        self._block.append(frame if self._block else _unpadded(frame))
        if len(self._block) > 1 + MAX_HTTP2_CONTINUATIONS:
            raise ProtocolError(ENHANCE_YOUR_CALM, f"a field block has more than {MAX_HTTP2_CONTINUATIONS} CONTINUATION frames")
        if sum(len(part.payload) for part in self._block) > MAX_HTTP2_HEADER_BYTES:
            raise headers_too_large()


def headers_too_large() -> ProtocolError:
    """Return the error for a field block over the limit: it is not decoded, and so no later one can be."""
    return ProtocolError(ENHANCE_YOUR_CALM, f"the headers are larger than {MAX_HTTP2_HEADER_BYTES} bytes")


def _check(frame: Frame) -> None:
    if frame.type in (OF_CONNECTION if frame.stream else OF_STREAMS) or frame.type == PUSH_PROMISE:
        raise ProtocolError(PROTOCOL_ERROR, f"a frame of type {frame.type} is not allowed on stream {frame.stream}")
    if frame.type == SETTINGS:
        valid = not (frame.size if frame.flags & ACK else frame.size % SETTING.size)
    else:
        valid = frame.size >= 8 if frame.type == GOAWAY else frame.size == FIXED_SIZES.get(frame.type, frame.size)
    if not valid:
        raise ProtocolError(FRAME_SIZE_ERROR, f"a frame of type {frame.type} can't have {frame.size} bytes")


def _unpadded(frame: Frame) -> Frame:
    start = bool(frame.flags & PADDED) + 5 * bool(frame.type == HEADERS and frame.flags & HAS_PRIORITY)
    if not start:
        return frame
    end = frame.size - (int.from_bytes(frame.payload[:1]) if frame.flags & PADDED else 0)
    if end < start:
        raise ProtocolError(PROTOCOL_ERROR, "a frame is shorter than its padding")
    return frame._replace(payload=frame.payload[start:end])
