"""What both ends of a connection do alike: writing frames, settings, pings, and the limit on control frames. Source: RFC 9113."""

from __future__ import annotations

import asyncio
from abc import ABC, abstractmethod
from collections.abc import Iterable, Mapping

from moorings_core.limits import HTTP2_CONTROL_SECONDS, MAX_HTTP2_CONTROL_FRAMES

from . import frames, hpack
from .frames import Frame, FrameReader, ProtocolError

FLUSH_BYTES = 64 * 1024
VALID_SETTINGS = {
    frames.ENABLE_PUSH: range(2),
    frames.INITIAL_WINDOW_SIZE: range(frames.MAX_WINDOW + 1),
    frames.MAX_FRAME_SIZE: range(frames.FRAME_SIZE, 2**24),
}


class Http2Endpoint(asyncio.Protocol, ABC):
    """One end of a connection. preface: what the peer sends before its frames."""

    def __init__(self, transport: asyncio.Transport, preface: bytes = b"") -> None:
        self._transport, self._loop = transport, asyncio.get_running_loop()
        self._reader, self._decoder = FrameReader(preface), hpack.Decoder()
        self._output = bytearray()
        self._has_settings = False
        self._control_frames, self._control_since = 0, self._loop.time()
        self.peer_settings: dict[int, int] = {frames.INITIAL_WINDOW_SIZE: frames.DEFAULT_WINDOW}

    def send(self, kind: int, flags: int, stream: int, payload: bytes | memoryview = b"") -> None:
        """Write a frame. Those of one turn of the event loop share a TLS record and a system call."""
        if not self._output:
            self._loop.call_soon(self._flush)
        self._output += frames.head(kind, flags, stream, len(payload))
        self._output += payload
        if len(self._output) >= FLUSH_BYTES:
            self._flush()

    def send_headers(self, stream: int, fields: Iterable[hpack.Field], *, end: bool) -> None:
        """Write a field block. end: no body follows."""
        block, kind, flags = hpack.encode(fields), frames.HEADERS, frames.END_STREAM if end else 0
        while len(block) > frames.FRAME_SIZE:
            self.send(kind, flags, stream, block[: frames.FRAME_SIZE])
            block, kind, flags = block[frames.FRAME_SIZE :], frames.CONTINUATION, 0
        self.send(kind, flags | frames.END_HEADERS, stream, block)

    def send_reset(self, stream: int, code: int) -> None:
        """End a stream with an error code."""
        self.send(frames.RST_STREAM, 0, stream, code.to_bytes(4))

    def send_window_update(self, stream: int, size: int) -> None:
        """Allow the peer to send more bytes on a stream; 0: on the connection."""
        if size:
            self.send(frames.WINDOW_UPDATE, 0, stream, size.to_bytes(4))

    def _send_settings(self, settings: Mapping[int, int]) -> None:
        self.send(frames.SETTINGS, 0, 0, b"".join(frames.SETTING.pack(*setting) for setting in settings.items()))

    def _send_goaway(self, last_stream: int, code: int = frames.NO_ERROR, reason: str = "") -> None:
        self.send(frames.GOAWAY, 0, 0, last_stream.to_bytes(4) + code.to_bytes(4) + reason.encode())

    def _flush(self) -> None:
        output, self._output = self._output, bytearray()
        if output and not self._transport.is_closing():
            self._transport.write(output)

    def _handle(self, frame: Frame) -> None:
        """Act on a frame. Raises ProtocolError."""
        if frame.type == frames.SETTINGS and not frame.flags & frames.ACK:
            self._apply_settings(frame.payload)
        elif not self._has_settings:
            raise ProtocolError(frames.PROTOCOL_ERROR, "the first frame is not SETTINGS")
        elif frame.type == frames.PING and not frame.flags & frames.ACK:
            self.send(frames.PING, frames.ACK, 0, frame.payload)
        if not self._received(frame):
            self._count_control_frame()

    @abstractmethod
    def _received(self, frame: Frame) -> bool:
        """Do this end's part; return whether the frame has advanced a request. Raises ProtocolError."""

    def _apply_settings(self, payload: bytes) -> None:
        for name, value in frames.SETTING.iter_unpack(payload):
            if name in VALID_SETTINGS and value not in VALID_SETTINGS[name]:
                code = frames.FLOW_CONTROL_ERROR if name == frames.INITIAL_WINDOW_SIZE else frames.PROTOCOL_ERROR
                raise ProtocolError(code, f"setting {name} can't be {value}")
            if name <= frames.MAX_HEADER_LIST_SIZE:
                self.peer_settings[name] = value
        self._has_settings = True
        self.send(frames.SETTINGS, frames.ACK, 0)

    def _count_control_frame(self) -> None:
        if (now := self._loop.time()) - self._control_since > HTTP2_CONTROL_SECONDS:
            self._control_frames, self._control_since = 0, now
        self._control_frames += 1
        if self._control_frames > MAX_HTTP2_CONTROL_FRAMES:
            reason = f"more than {MAX_HTTP2_CONTROL_FRAMES} control frames in {HTTP2_CONTROL_SECONDS:g} s"
            raise ProtocolError(frames.ENHANCE_YOUR_CALM, reason)
