"""Writes responses as fast as the client reads them: bodies in pieces, streams in chunks (RFC 9112 section 7.1)."""

import asyncio

from .message import Response, head

WRITE_HIGH = 4 * 1024 * 1024
PIECE = 256 * 1024
"""Bytes of a body that are written at once: the client reads them while the next are encrypted"""
WRITE_STALL_SECONDS = 60.0
GATHERED_BYTES = 64 * 1024
"""Chunks of a stream are written together, at this size or in the event loop's next turn: a write costs more than a watch event"""


class ResponseWriter:
    """The responses of one connection."""

    __slots__ = ("_chunks", "_loop", "_stopped", "_transport", "writable")

    def __init__(self, transport: asyncio.Transport) -> None:
        transport.set_write_buffer_limits(high=WRITE_HIGH)
        self._transport, self._stopped = transport, False
        self._loop = asyncio.get_running_loop()
        self._chunks = bytearray()
        self.writable = asyncio.Event()
        """Set while the write buffer has room"""
        self.writable.set()

    def stop(self) -> None:
        """Write nothing more: the client has disconnected."""
        self._stopped = True
        self.writable.set()

    async def send(self, response: Response, body: bytes, keep: bool) -> None:
        """Write a response. keep: the connection stays open after it. Raises TimeoutError if the client stalls."""
        begin = head(response, close=not keep)
        if len(body) <= PIECE:
            self._transport.write(begin + body)
            if not self.writable.is_set():
                await self._give_way()
        else:
            self._transport.write(begin)
            view = memoryview(body)
            for start in range(0, len(body), PIECE):
                self._transport.write(view[start : start + PIECE])
                await self._give_way()
        if response.stream is not None:
            await self._stream(response)

    async def _give_way(self) -> None:
        """Wait while the write buffer is full (back-pressure). Raises TimeoutError."""
        await asyncio.sleep(0)
        if not self.writable.is_set():
            async with asyncio.timeout(WRITE_STALL_SECONDS):
                await self.writable.wait()

    async def _stream(self, response: Response) -> None:
        """Send chunks as they come. Raises TimeoutError if the client does not read them."""
        assert response.stream is not None
        if response.push is not None:
            response.push(self._push)
        try:
            async for chunk in response.stream:
                if chunk:
                    self._write_chunk(chunk)
                if not self.writable.is_set():
                    await self._give_way()
                if self._stopped:
                    return
        finally:
            self._flush()
        self._transport.write(b"0\r\n\r\n")

    def _push(self, chunk: bytes) -> bool:
        """Write a chunk between those of the stream; return False if the write buffer is full."""
        if self._stopped or self._transport.is_closing() or not self.writable.is_set():
            return False
        self._write_chunk(chunk)
        return True

    def _write_chunk(self, chunk: bytes) -> None:
        if not self._chunks:
            self._loop.call_soon(self._flush)
        self._chunks += b"%x\r\n%b\r\n" % (len(chunk), chunk)
        if len(self._chunks) >= GATHERED_BYTES:
            self._flush()

    def _flush(self) -> None:
        chunks = self._chunks
        self._chunks = bytearray()
        if chunks and not (self._stopped or self._transport.is_closing()):
            self._transport.write(chunks)
