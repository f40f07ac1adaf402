"""Byte pipes between the runtime's server and clients that speak SPDY/3.1 themselves, plain or tunnelled in WebSocket messages."""

import asyncio
from collections.abc import AsyncIterator, Callable, Coroutine
from typing import Any

from moorings_core.base.http import websocket
from moorings_core.base.http.duplex import run_until_first_ends, websocket_messages

CHUNK = 64 * 1024
Copy = Callable[[asyncio.StreamReader, asyncio.StreamWriter], Coroutine[Any, Any, None]]


async def join(
    client: tuple[asyncio.StreamReader, asyncio.StreamWriter],
    runtime: tuple[asyncio.StreamReader, asyncio.StreamWriter],
    *,
    tunnelled: bool,
) -> None:
    """Pass bytes both ways until either side ends; tunnelled: the client's bytes are in WebSocket messages."""
    up = _unwrap(client, runtime[1]) if tunnelled else _copy(client[0], runtime[1])
    down = _wrap if tunnelled else _copy
    try:
        await run_until_first_ends(up, down(runtime[0], client[1]))
    finally:
        runtime[1].close()


async def send(stream: AsyncIterator[bytes], reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    """Send a stream as binary WebSocket messages until it ends or the client is gone."""
    await run_until_first_ends(_send(stream, writer), _until_closed(reader, writer))


async def _send(stream: AsyncIterator[bytes], writer: asyncio.StreamWriter) -> None:
    async for data in stream:
        writer.write(websocket.frame(data))
        await writer.drain()
    writer.write(websocket.frame(websocket.NORMAL, websocket.CLOSE))
    await writer.drain()


async def _until_closed(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    async for _ in websocket_messages(reader, writer):
        pass


async def _copy(source: asyncio.StreamReader, sink: asyncio.StreamWriter) -> None:
    while data := await source.read(CHUNK):
        sink.write(data)
        await sink.drain()


async def _wrap(source: asyncio.StreamReader, sink: asyncio.StreamWriter) -> None:
    while data := await source.read(CHUNK):
        sink.write(websocket.frame(data))
        await sink.drain()


async def _unwrap(client: tuple[asyncio.StreamReader, asyncio.StreamWriter], sink: asyncio.StreamWriter) -> None:
    async for data in websocket_messages(*client):
        sink.write(data)
        await sink.drain()
