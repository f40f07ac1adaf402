"""Bidirectional streams: both directions run until one ends; messages of a client's WebSocket."""

import asyncio
from collections.abc import AsyncGenerator, Coroutine
from typing import Any

from moorings_core.base.tasks import all_in_background

from . import websocket

CHUNK = 64 * 1024
TURN_SECONDS = 0.002
"""How long messages that have arrived together are processed before other tasks run"""


async def run_until_first_ends(*directions: Coroutine[Any, Any, None]) -> None:
    """Run the directions of a stream until one of them ends, however it ends; then end the others."""
    async with all_in_background(directions) as tasks:
        await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)


async def websocket_messages(
    reader: asyncio.StreamReader, writer: asyncio.StreamWriter, *, masked: bool = True
) -> AsyncGenerator[bytes, None]:
    """Yield the data of a WebSocket's messages until the peer closes it; pings and the close are answered.

    masked: the peer is the client. Raises WebSocketError where it breaks the protocol; it is sent the status that says so.
    """
    frames, loop = websocket.Reader(masked=masked), asyncio.get_running_loop()
    answer = websocket.frame if masked else websocket.masked_frame
    while data := await reader.read(CHUNK):
        begun = loop.time()
        try:
            for message in frames.steps(data):
                if message is None:
                    pass
                elif message.kind == websocket.CLOSE:
                    writer.write(answer(websocket.NORMAL, websocket.CLOSE))
                    return
                elif message.kind == websocket.PING:
                    writer.write(answer(message.data, websocket.PONG))
                elif message.kind in (websocket.BINARY, websocket.TEXT) and message.data:
                    yield message.data
                if loop.time() - begun > TURN_SECONDS:
                    await writer.drain()
                    await asyncio.sleep(0)
                    begun = loop.time()
        except websocket.WebSocketError as error:
            writer.write(answer(error.code.to_bytes(2, "big") + str(error).encode()[:100], websocket.CLOSE))
            raise
