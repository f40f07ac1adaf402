"""Endpoints on loopback that answer with what they were asked."""

import asyncio
import ssl
from collections import Counter
from contextlib import asynccontextmanager

from aiohttp import web
from h2 import events
from h2.config import H2Configuration
from h2.connection import H2Connection


@asynccontextmanager
async def serving(handler, tls: ssl.SSLContext | None = None):
    """Yield the port of an HTTP server."""
    runner = web.ServerRunner(web.Server(handler, access_log=None, handler_cancellation=True), shutdown_timeout=0.1)
    await runner.setup()
    try:
        await web.TCPSite(runner, "127.0.0.1", 0, ssl_context=tls).start()
        yield runner.addresses[0][1]
    finally:
        await runner.cleanup()


def echo(name: str):
    """Return a handler. A request's X-Delay is seconds before the answer, its X-Status the answer's status."""

    async def handler(request):
        size = sum([len(piece) async for piece in request.content.iter_any()])
        await asyncio.sleep(float(request.headers.get("x-delay", 0)))
        headers = {key.lower(): ", ".join(request.headers.getall(key)) for key in request.headers}
        seen = {"name": name, "method": request.method, "path": request.raw_path, "headers": headers, "size": size, "tls": request.secure}
        return web.json_response(seen, status=int(request.headers.get("x-status", 200)))

    return handler


class H2c(asyncio.Protocol):
    """HTTP/2 in clear, with a trailer as gRPC has it. whole: gets the size of each body that has ended."""

    def __init__(self, whole: list[int]) -> None:
        self._whole, self._sizes, self._h2 = whole, Counter(), H2Connection(H2Configuration(client_side=False))

    def connection_made(self, transport) -> None:
        self._transport = transport
        self._h2.initiate_connection()

    def data_received(self, data: bytes) -> None:
        for event in self._h2.receive_data(data):
            if isinstance(event, events.DataReceived):
                self._sizes[event.stream_id] += len(event.data)
                self._h2.acknowledge_received_data(event.flow_controlled_length, event.stream_id)
            elif isinstance(event, events.StreamEnded):
                self._whole.append(self._sizes[event.stream_id])
                self._answer(event.stream_id)
        self._transport.write(self._h2.data_to_send())

    def _answer(self, stream: int) -> None:
        self._h2.send_headers(stream, [(":status", "200")])
        self._h2.send_data(stream, b'{"name": "h2c"}')
        self._h2.send_headers(stream, [("grpc-status", "0")], end_stream=True)
