"""WebSocket frames: bytes in, messages out; no socket here. Source: RFC 6455."""

from __future__ import annotations

import base64
import hashlib
import os
from collections.abc import Iterator
from typing import NamedTuple

from moorings_core.base.limits import MAX_WEBSOCKET_MESSAGE_BYTES
from moorings_core.ports.errors import MooringsError

GUID = b"258EAFA5-E914-47DA-95CA-C5AB0DC85B11"
CONTINUATION = 0
TEXT = 1
BINARY = 2
CLOSE = 8
PING = 9
PONG = 10
NORMAL = b"\x03\xe8"
"""The payload of a close frame: status 1000, normal closure."""


PROTOCOL_ERROR = 1002
TOO_BIG = 1009


class WebSocketError(MooringsError):
    """The peer broke the protocol. code: the status to close the connection with (RFC 6455 section 7.4.1)."""

    def __init__(self, text: str, code: int = PROTOCOL_ERROR) -> None:
        super().__init__(text)
        self.code = code


class Message(NamedTuple):
    """A whole message; kind is TEXT, BINARY, CLOSE, PING or PONG. The data of a CLOSE is its status."""

    kind: int
    data: bytes


def accept_key(key: str) -> str:
    """Return the Sec-WebSocket-Accept for a handshake's Sec-WebSocket-Key."""
    return base64.b64encode(hashlib.sha1(key.encode() + GUID).digest()).decode()


def frame(data: bytes, kind: int = BINARY) -> bytes:
    """Return an unfragmented frame as a server sends it: unmasked."""
    return _head(len(data), kind, masked=0) + data


def masked_frame(data: bytes, kind: int = BINARY) -> bytes:
    """Return an unfragmented frame as a client has to send it: with an unpredictable mask."""
    mask = os.urandom(4)
    return _head(len(data), kind, masked=0x80) + mask + _unmasked(data, mask)


def _head(size: int, kind: int, masked: int) -> bytes:
    if size < 126:
        return bytes([0x80 | kind, masked | size])
    if size < 1 << 16:
        return bytes([0x80 | kind, masked | 126]) + size.to_bytes(2, "big")
    return bytes([0x80 | kind, masked | 127]) + size.to_bytes(8, "big")


class Reader:
    """Collects frames into messages. masked: the frames are a client's, which have to be masked; a server's must not be."""

    def __init__(self, *, masked: bool) -> None:
        from wsproto.frame_protocol import FrameProtocol, ParseFailed  # 2.5 MB, which an agent without streams does without

        self._frames, self._failure = FrameProtocol(client=not masked, extensions=[]), ParseFailed
        self._parts: list[bytes] = []
        self._size, self._kind = 0, CONTINUATION

    def feed(self, received: bytes) -> Iterator[Message]:
        """Take bytes; yield the messages that are now complete, a close as the last one. Raises WebSocketError."""
        return filter(None, self.steps(received))

    def steps(self, received: bytes) -> Iterator[Message | None]:
        """Do the same, with None after a frame that completes nothing: some kilobytes can hold ten thousand frames."""
        self._frames.receive_bytes(received)
        try:
            for frame_ in self._frames.received_frames():
                kind, payload = int(frame_.opcode), frame_.payload
                if isinstance(payload, tuple):
                    yield Message(CLOSE, payload[0].to_bytes(2, "big"))
                    return
                data = payload.encode() if isinstance(payload, str) else payload
                if kind > CLOSE:
                    yield Message(kind, data)
                    continue
                self._add(kind, data)
                if not (frame_.frame_finished and frame_.message_finished):
                    yield None
                else:
                    parts, self._parts, self._size = self._parts, [], 0
                    yield Message(self._kind, b"".join(parts))
                    self._kind = CONTINUATION
        except self._failure as error:
            raise WebSocketError(str(error), int(error.code)) from error

    def _add(self, kind: int, payload: bytes) -> None:
        self._kind = self._kind or kind
        self._size += len(payload)
        if self._size > MAX_WEBSOCKET_MESSAGE_BYTES:
            raise WebSocketError(f"a message is longer than {MAX_WEBSOCKET_MESSAGE_BYTES} bytes", TOO_BIG)
        if payload:
            self._parts.append(payload)


def _unmasked(data: bytes, mask: bytes) -> bytes:
    size = len(data)
    key = (mask * (size // 4 + 1))[:size]
    return (int.from_bytes(data, "big") ^ int.from_bytes(key, "big")).to_bytes(size, "big")
