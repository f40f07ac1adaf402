"""`moorings` with a prototype of HTTP/2 in the place of its HTTP/1.1 server, to measure what that would bring: GETs only, and no limits."""

from __future__ import annotations

import asyncio
from contextlib import aclosing

from jh2 import events
from jh2.config import H2Configuration
from jh2.connection import H2Connection

from moorings_core import cli
from moorings_core.http.message import Request, subject_of
from moorings_core.http.server import HttpServer


class Http2(asyncio.Protocol):
    def __init__(self, handler, fast_path) -> None:
        self._handler, self._fast_path, self._tasks, self._room = handler, fast_path, set(), asyncio.Event()
        checks = ("validate_outbound_headers", "normalize_outbound_headers", "validate_inbound_headers", "normalize_inbound_headers")
        self._h2 = H2Connection(H2Configuration(client_side=False, header_encoding="latin-1", **dict.fromkeys(checks, False)))

    def connection_made(self, transport) -> None:
        self._transport, self._peer = transport, subject_of(transport.get_extra_info("peercert"))
        self._h2.initiate_connection()
        self._flush()

    def connection_lost(self, error) -> None:
        for task in self._tasks:
            task.cancel()

    def data_received(self, data: bytes) -> None:
        for event in self._h2.receive_data(data):
            if isinstance(event, events.RequestReceived):
                task = asyncio.create_task(self._answer(event.stream_id, dict(event.headers)))
                self._tasks.add(task)
                task.add_done_callback(self._tasks.discard)
            elif isinstance(event, events.WindowUpdated):
                self._room.set()
        self._flush()

    async def _answer(self, stream: int, headers: dict[str, str]) -> None:
        request = Request(headers[":method"], headers[":path"], headers, b"", self._peer)
        response = self._fast_path(request) or await self._handler(request)
        self._h2.send_headers(stream, [(":status", str(response.status)), *((k.lower(), v) for k, v in response.headers.items())])
        await self._send(stream, response.body)
        if response.stream is not None:
            async with aclosing(response.stream) as chunks:
                async for chunk in chunks:
                    await self._send(stream, chunk)
        self._h2.end_stream(stream)
        self._flush()

    async def _send(self, stream: int, data: bytes) -> None:
        sent = 0
        while sent < len(data):
            if size := min(self._h2.local_flow_control_window(stream), self._h2.max_outbound_frame_size):
                self._h2.send_data(stream, data[sent : sent + size])
                sent += size
            else:
                self._flush()
                self._room.clear()
                await self._room.wait()
        self._flush()

    def _flush(self) -> None:
        if data := self._h2.data_to_send():
            self._transport.write(data)


async def start(self: HttpServer, host, port, tls) -> int:
    tls.set_alpn_protocols(["h2"])
    self.prototype = await asyncio.get_running_loop().create_server(
        lambda: Http2(self._handler, self._fast_path), host, port, ssl=tls, backlog=4096
    )
    return port


if __name__ == "__main__":
    HttpServer.start = start
    cli.main()
