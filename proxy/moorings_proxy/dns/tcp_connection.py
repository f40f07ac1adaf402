"""One DNS connection over TCP. Source: RFC 7766, 6.2.1.1 (each is answered when its answer is there) and 6.2.3 (idle connections)."""

import asyncio
import struct

from moorings_core.base.limits import MAX_DNS_PIPELINED_QUERIES

from . import admission, wire
from .resolver import Resolver
from .wire import Query, WireError

IDLE_SECONDS = 10.0
MAX_MESSAGE = 65535


class TcpConnection:
    """Serves one connection until its client has nothing more to ask."""

    def __init__(self, resolver: Resolver, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, client: str) -> None:
        self._resolver, self._reader, self._writer, self._client = resolver, reader, writer, client
        self._waiting: set[asyncio.Task[None]] = set()

    async def run(self) -> None:
        """Answer. A client that has closed its side still gets what it asked for."""
        try:
            try:
                while True:
                    await self._answer(await self._next())
            except (TimeoutError, asyncio.IncompleteReadError):
                await asyncio.gather(*self._waiting)
        except (TimeoutError, OSError, WireError):
            pass  # it sends what is not DNS, or does not read its answers
        finally:
            for task in self._waiting:
                task.cancel()
            self._writer.close()

    async def _next(self) -> bytes:
        async with asyncio.timeout(IDLE_SECONDS):
            length = struct.unpack(">H", await self._reader.readexactly(2))[0]
            return await self._reader.readexactly(length)

    async def _answer(self, data: bytes) -> None:
        found = self._resolver.answer(data, limit=MAX_MESSAGE)
        if isinstance(found, bytes):
            await self._send(found)
            return
        task = asyncio.create_task(self._forward(found))
        self._waiting.add(task)
        task.add_done_callback(self._waiting.discard)
        if len(self._waiting) >= MAX_DNS_PIPELINED_QUERIES:
            await asyncio.wait(self._waiting, return_when=asyncio.FIRST_COMPLETED)

    async def _forward(self, query: Query) -> None:
        try:
            answer = await self._resolver.forward(query, self._client, tcp=True)
        except WireError:
            answer = wire.reply(query, wire.SERVFAIL)
        try:
            await self._send(answer)
        except (TimeoutError, OSError):
            self._writer.close()

    async def _send(self, answer: bytes) -> None:
        await admission.admit(answer, self._client)
        self._writer.write(struct.pack(">H", len(answer)) + answer)
        async with asyncio.timeout(IDLE_SECONDS):
            await self._writer.drain()
