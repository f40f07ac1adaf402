"""A byte stream over a WebSocket, for tunnels. Unlike in `duplex`, the connection's reader may change between messages."""

import asyncio
import base64
import os
import socket
from collections import deque
from contextlib import closing, suppress

from . import websocket
from .duplex import CHUNK, run_until_first_ends

CLOSE_SECONDS = 60.0


def upgrade_headers(protocol: str) -> dict[str, str]:
    """Return the headers of a client's handshake. Source: RFC 6455, section 4.1."""
    return {
        "Connection": "Upgrade",
        "Upgrade": "websocket",
        "Sec-WebSocket-Version": "13",
        "Sec-WebSocket-Key": base64.b64encode(os.urandom(16)).decode(),
        "Sec-WebSocket-Protocol": protocol,
    }


class WebSocketStream:
    """One end of a WebSocket after its handshake."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, *, is_client: bool) -> None:
        self._reader = reader
        self._writer = writer
        self._frame = websocket.masked_frame if is_client else websocket.frame
        self._frames = websocket.Reader(masked=not is_client)
        self._messages = deque[websocket.Message]()
        self._has_sent_close = False
        self._has_received_close = False

    def send(self, data: bytes, kind: int = websocket.BINARY) -> None:
        """Queue a message."""
        if not (self._has_sent_close or self._writer.is_closing()):
            self._writer.write(self._frame(data, kind))

    async def receive(self) -> websocket.Message:
        """Return the next message; a ping has been answered. Cancelling it loses nothing. Raises OSError when the connection ends."""
        while not self._messages:
            data = await self._reader.read(CHUNK)
            if not data:
                raise ConnectionResetError("the tunnel was closed")
            try:
                self._messages.extend(self._frames.feed(data))
            except websocket.WebSocketError as error:
                raise ConnectionAbortedError(str(error)) from error
        message = self._messages.popleft()
        if message.kind == websocket.CLOSE:
            self._has_received_close = True
            raise ConnectionResetError("the tunnel was closed")
        if message.kind == websocket.PING:
            self.send(message.data, websocket.PONG)
            await self._writer.drain()
        return message

    async def join(self, sock: socket.socket) -> None:
        """Carry binary messages to and from a socket until either side ends, then close both."""
        try:
            reader, writer = await asyncio.open_connection(sock=sock, limit=CHUNK)
            with closing(writer):
                await run_until_first_ends(self._send_from(reader), self._receive_into(writer))
            await self._finish()
        finally:
            self.close()

    def close(self) -> None:
        """Close the connection."""
        self._send_close()
        self._writer.close()

    def _send_close(self) -> None:
        self.send(websocket.NORMAL, websocket.CLOSE)
        self._has_sent_close = True

    async def _finish(self) -> None:
        """Wait for the peer's close, which shows that it has read everything: closing TLS earlier may discard the last data."""
        self._send_close()
        with suppress(OSError):
            async with asyncio.timeout(CLOSE_SECONDS):
                while not self._has_received_close:
                    await self.receive()

    async def _send_from(self, reader: asyncio.StreamReader) -> None:
        while data := await reader.read(CHUNK):
            self.send(data)
            await self._writer.drain()

    async def _receive_into(self, writer: asyncio.StreamWriter) -> None:
        while True:
            message = await self.receive()
            if message.kind == websocket.BINARY:
                writer.write(message.data)
                await writer.drain()
