"""Endpoints on loopback that answer with what they were asked."""

import asyncio
import ssl
from contextlib import asynccontextmanager

from aiohttp import web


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
