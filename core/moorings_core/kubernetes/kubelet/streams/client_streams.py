"""Client streams of exec and attach: the channels of a WebSocket or SPDY/3.1 connection.

A message is a channel's number and its bytes, as v5.channel.k8s.io has it: 0 stdin, 1 stdout, 2 stderr, 3 the final Status, 4 terminal
size, 255 "this channel is closed". Over SPDY/3.1 each channel is a stream that the client opens with its type.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, Collection
from typing import Protocol

import orjson

from moorings_core.base.http import websocket
from moorings_core.base.http.duplex import websocket_messages

from . import spdy

STDIN = 0
STDOUT = 1
STDERR = 2
ERROR = 3
RESIZE = 4
OTHER = 254
CLOSE = 255
TYPES = {"stdin": STDIN, "stdout": STDOUT, "stderr": STDERR, "error": ERROR, "resize": RESIZE}
CHUNK = 64 * 1024


class Client(Protocol):
    """The client of a session. plain: it only receives error texts, no Status, as in the first versions of the protocols."""

    def messages(self) -> AsyncGenerator[bytes, None]:
        """Yield what it sends, until it is gone."""

    def send(self, channel: int, data: bytes) -> None:
        """Send output."""

    async def drain(self) -> None:
        """Wait until it keeps up."""

    async def end(self, status: bytes) -> None:
        """Say how the session went, and that it is over."""


class WebSocketClient:
    """`Client` over a WebSocket."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, *, plain: bool = False) -> None:
        self._reader, self._writer, self._plain = reader, writer, plain

    def messages(self) -> AsyncGenerator[bytes, None]:
        """Yield what it sends."""
        return websocket_messages(self._reader, self._writer)

    def send(self, channel: int, data: bytes) -> None:
        """Send output."""
        self._writer.write(websocket.frame(bytes([channel]) + data))

    async def drain(self) -> None:
        """Wait until it keeps up."""
        await self._writer.drain()

    async def end(self, status: bytes) -> None:
        """Say how it went."""
        if final := _failure(status) if self._plain else status:
            self.send(ERROR, final)
        self._writer.write(websocket.frame(websocket.NORMAL, websocket.CLOSE))
        await self._writer.drain()


class SpdyClient:
    """`Client` over SPDY/3.1. wanted: the channels for which it opens streams; while it does the session is not over.

    Source: k8s.io/streaming, pkg/httpstream/spdy; client-go, tools/remotecommand/v4.go.
    """

    def __init__(
        self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, wanted: Collection[int] = (ERROR,), *, plain: bool = False
    ) -> None:
        self._wanted = frozenset(wanted)
        self._reader, self._writer, self._plain = reader, writer, plain
        self._session = spdy.Session()
        self._channels: dict[int, int] = {}
        self._early: dict[int, bytes] = {}
        self._opened = asyncio.Condition()

    async def messages(self) -> AsyncGenerator[bytes, None]:
        """Yield what it sends; streams are accepted as they are opened."""
        while data := await self._reader.read(CHUNK):
            for event in self._session.feed(data):
                match event:
                    case spdy.Opened(stream, headers):
                        self._channels[stream] = TYPES.get(headers.get("streamtype", ""), OTHER)
                        self._writer.write(self._session.reply(stream))
                        self.send(self._channels[stream], self._early.pop(self._channels[stream], b""))
                        async with self._opened:
                            self._opened.notify_all()
                    case spdy.Data(stream, payload, fin) if stream in self._channels:
                        channel = self._channels[stream]
                        if payload:
                            yield bytes([channel]) + payload
                        if fin:
                            yield bytes([CLOSE, channel])
                    case spdy.Pinged(reply):
                        self._writer.write(reply)
                    case _:
                        pass

    def send(self, channel: int, data: bytes) -> None:
        """Send output; what comes before the client has opened its stream is kept."""
        streams = self._streams(channel)
        if not streams:
            self._early[channel] = self._early.get(channel, b"") + data
        elif data:
            self._writer.write(self._session.data(streams[0], data))

    async def drain(self) -> None:
        """Wait until it keeps up, and has opened the streams for all that was sent."""
        async with self._opened:
            await self._opened.wait_for(lambda: not self._early)
        await self._writer.drain()

    async def end(self, status: bytes) -> None:
        """Say how it went, once there are all streams, and end all output."""
        async with self._opened:
            await self._opened.wait_for(lambda: self._wanted.issubset(self._channels.values()))
        if final := _failure(status) if self._plain else status:
            self.send(ERROR, final)
        for stream in (*self._streams(STDOUT), *self._streams(STDERR), *self._streams(ERROR)):
            self._writer.write(self._session.data(stream, b"", fin=True))
        await self._writer.drain()

    def _streams(self, channel: int) -> list[int]:
        return [stream for stream, its in self._channels.items() if its == channel]


def _failure(status: bytes) -> bytes:
    """Return the words of a Status that is no success, nothing for one that is."""
    try:
        parsed = orjson.loads(status)
    except ValueError:
        return status
    return b"" if parsed.get("status") == "Success" else str(parsed.get("message", "")).encode()
