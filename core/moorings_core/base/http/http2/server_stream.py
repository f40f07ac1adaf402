"""Writes one response as fast as its stream's window allows, so that a slow watch holds up no other. Source: RFC 9113 section 8.1."""

from __future__ import annotations

import asyncio
import socket
from collections.abc import AsyncIterator
from contextlib import suppress

from h2.errors import ErrorCodes

from moorings_core.base.http import response_writer
from moorings_core.base.http.message import Request, Response, Takeover
from moorings_core.base.log import get_logger

from .bounded import FRAME_SIZE
from .endpoint import Http2Endpoint
from .fields import fields_of
from .send_window import SendWindow

log = get_logger(__name__)
PIECE = 128 * 1024
"""Bytes of a body that are written before other streams have their turn"""


class ServerStream:
    """The stream of one request."""

    __slots__ = ("_connection", "_sending", "_window", "ended", "id", "task")

    def __init__(self, number: int, connection: Http2Endpoint, window: SendWindow) -> None:
        self.id, self._connection, self._window = number, connection, window
        self.ended = self._sending = False
        self.task: asyncio.Task[None] | None = None

    def cancel(self) -> None:
        """Write nothing more, and cancel the request."""
        self.ended = True
        if self.task is not None:
            self.task.cancel()

    def reset(self, code: int) -> None:
        """End the stream with an error code, unless it has ended."""
        if not self.ended:
            self.ended = True
            self._connection.send_reset(self.id, code)

    async def respond(self, request: Request, response: Response) -> None:
        """Write a response, or as much as there is of it: the caller resets a stream that has not ended."""
        try:
            await self._respond(request, response)
        except TimeoutError:
            log.warning("write timeout: slow client's stream reset")
        except (OSError, EOFError, ValueError) as error:  # a relayed response was cut off
            log.warning("response aborted", target=request.target.partition("?")[0], error=str(error) or type(error).__name__)
        except Exception:
            log.exception("sending a response failed", target=request.target.partition("?")[0])

    async def _respond(self, request: Request, response: Response) -> None:
        if response.takeover is not None:
            self.reset(ErrorCodes.HTTP_1_1_REQUIRED)
            await _end_takeover(response.takeover)
        elif not self.ended:
            self.ended = request.method == "HEAD" or not (response.body or response.stream)
            self._connection.send_headers(self.id, fields_of(response), end=self.ended)
            if not self.ended:
                await self._send_body(response)
            elif response.stream is not None:
                await _end_unsent(response.stream)

    async def _send_body(self, response: Response) -> None:
        await self._send(response.body)
        if response.stream is not None:
            if response.push is not None:
                response.push(self._push)
            async for chunk in response.stream:
                await self._send(chunk)
                if self.ended:
                    return
        if not self.ended:
            self.ended = True
            self._connection.h2.end_stream(self.id)
            self._connection.write()

    async def _send(self, data: bytes) -> None:
        """Raises TimeoutError if the client does not read."""
        rest, self._sending = memoryview(data), True
        while rest and not self.ended:
            if (size := min(self._window.room(self.id), PIECE)) <= 0:
                await self._wait_for_room()
                continue
            self._write(rest[:size])
            if rest := rest[size:]:
                await asyncio.sleep(0)
        self._sending = False

    async def _wait_for_room(self) -> None:
        async with asyncio.timeout(response_writer.WRITE_STALL_SECONDS):
            while self._window.room(self.id) <= 0:
                await self._window.changed(self.id)

    def _push(self, chunk: bytes) -> bool:
        """Write a chunk between those of the stream; return False if there is no room for all of it."""
        if self.ended or self._sending or self._window.room(self.id) < len(chunk):
            return False
        self._write(memoryview(chunk))
        return True

    def _write(self, data: memoryview) -> None:
        for start in range(0, len(data), FRAME_SIZE):
            payload = data[start : start + FRAME_SIZE]
            self._window.consume(len(payload))
            self._connection.h2.send_data(self.id, payload)
            self._connection.write()


async def _end_unsent(stream: AsyncIterator[bytes]) -> None:
    """A generator that was never started does not clean up, and the audit log would miss the request's end."""
    with suppress(TimeoutError):
        async with asyncio.timeout(0):
            await anext(stream, b"")


async def _end_takeover(takeover: Takeover) -> None:
    """A backend has switched protocols unasked. The takeover owns that connection, and closes it when it finds its client gone."""
    ours, theirs = socket.socketpair()
    loop = asyncio.get_running_loop()
    with theirs:
        transport, _ = await loop.connect_accepted_socket(asyncio.Protocol, ours)
        loop.call_soon(theirs.close)  # once the takeover has set its protocol
        await takeover(transport, b"")
