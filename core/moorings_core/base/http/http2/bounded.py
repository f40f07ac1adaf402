"""Bounds on the memory and time that a peer can make `h2` use. Source: h2 4.4, connection.py, frame_buffer.py and settings.py."""

from __future__ import annotations

import logging
import struct
from typing import Any, NamedTuple

import hpack
from h2.config import H2Configuration
from h2.connection import H2Connection
from h2.exceptions import DenialOfServiceError, FrameTooLargeError, ProtocolError
from h2.settings import SettingCodes, Settings
from hyperframe.frame import ContinuationFrame, HeadersFrame, PushPromiseFrame

from moorings_core.base.limits import MAX_HTTP2_CONTINUATIONS, MAX_HTTP2_HEADER_BYTES, MAX_HTTP2_STREAMS

PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
FRAME_SIZE = 16 * 1024
HEAD = struct.Struct(">IBI")
"""A frame's length and type, flags, stream (RFC 9113 section 4.1)"""

logging.getLogger("hpack").setLevel(logging.INFO)  # at DEBUG it logs headers, and so bearer tokens


class Protocol(H2Connection):
    """The state of one connection. Fields are validated in `fields`, because h2 ends the connection for one malformed request."""

    MAX_CLOSED_STREAMS = 2 * MAX_HTTP2_STREAMS
    DEFAULT_MAX_HEADER_LIST_SIZE = MAX_HTTP2_HEADER_BYTES

    def __init__(self, settings: dict[SettingCodes, int], *, client: bool) -> None:
        configuration = H2Configuration(
            client_side=client,
            validate_inbound_headers=False,
            normalize_inbound_headers=False,
            validate_outbound_headers=False,
            normalize_outbound_headers=False,
        )
        super().__init__(configuration)
        self.encoder = _Encoder()
        self.local_settings = Settings(client, {**settings, SettingCodes.MAX_HEADER_LIST_SIZE: MAX_HTTP2_HEADER_BYTES})
        self.initiate_connection()
        # The server refuses a stream beyond the announced limit; h2 would end the connection.
        self.local_settings.pop(SettingCodes.MAX_CONCURRENT_STREAMS, None)

    def release(self) -> None:
        """Free the state. It holds its own bound methods, and a server makes no full garbage collection."""
        vars(self).clear()


class _Encoder(hpack.Encoder):
    """Has no dynamic table, whose size the peer would choose, and no Huffman code, which is slow in Python."""

    def __init__(self) -> None:
        super().__init__()
        self.header_table.maxsize = 0
        self.table_size_changes.append(0)

    @property
    def header_table_size(self) -> int:
        return 0

    @header_table_size.setter
    def header_table_size(self, value: int) -> None:
        """The peer's setting is only an upper limit (RFC 7541 section 4.2)."""

    def encode(self, headers: Any, huffman: bool = False) -> bytes:
        return super().encode(headers, huffman)


class RawFrame(NamedTuple):
    """size: of the payload. data: the whole frame."""

    type: int
    stream: int
    size: int
    data: bytes


class FrameSplitter:
    """Cuts input into frames, so that each can be counted and refused by its head. preface: what has to come before them.

    h2 buffers up to 16 MiB before it checks a frame's size, and 1 MiB of a field block, and has no event for frames that it ignores.
    """

    def __init__(self, preface: bytes) -> None:
        self._buffer = bytearray()
        self._preface = preface
        self._block_bytes = 0
        self._continuations = 0

    def feed(self, data: bytes) -> None:
        """Add received bytes."""
        self._buffer += data

    def next(self) -> RawFrame | None:
        """Return the next frame, None if it is not whole yet. Raises ProtocolError."""
        if self._preface:
            self._skip_preface()
        if len(self._buffer) < HEAD.size:
            return None
        first, _, stream = HEAD.unpack_from(self._buffer)
        size, kind = divmod(first, 256)
        if size > FRAME_SIZE:
            raise FrameTooLargeError(f"a frame is larger than {FRAME_SIZE} bytes")
        if len(self._buffer) < (end := HEAD.size + size):
            return None
        self._count_field_block(kind, size)
        data = bytes(self._buffer[:end])
        del self._buffer[:end]
        return RawFrame(kind, stream & Protocol.HIGHEST_ALLOWED_STREAM_ID, size, data)

    def _skip_preface(self) -> None:
        start = self._buffer[: len(self._preface)]
        if not self._preface.startswith(start):
            raise ProtocolError("the connection does not begin with the preface of HTTP/2")
        self._preface = self._preface[len(start) :]
        del self._buffer[: len(start)]

    def _count_field_block(self, kind: int, size: int) -> None:
        if kind == PushPromiseFrame.type:
            raise ProtocolError("PUSH_PROMISE is not allowed")
        if kind == HeadersFrame.type:
            self._block_bytes = size
            self._continuations = 0
        elif kind == ContinuationFrame.type:
            self._block_bytes += size
            self._continuations += 1
        if self._continuations > MAX_HTTP2_CONTINUATIONS:
            raise DenialOfServiceError(f"a field block has more than {MAX_HTTP2_CONTINUATIONS} CONTINUATION frames")
        if self._block_bytes > MAX_HTTP2_HEADER_BYTES:
            raise DenialOfServiceError(f"the headers are larger than {MAX_HTTP2_HEADER_BYTES} bytes")
