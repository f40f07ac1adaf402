"""Closed connections are freed at once: a server never makes the full garbage collection that would find them."""

import asyncio
import gc
import ssl
from collections.abc import AsyncIterator
from pathlib import Path

import pytest
import uvloop

from moorings_core.base import patience
from moorings_core.base.http import connection
from moorings_core.base.http.message import Request, Response
from moorings_core.base.http.server import HttpServer
from moorings_core.base.pki.authority import Authority
from moorings_core.client import transport

CLIENTS = 5


async def answer(request: Request) -> Response:
    async def events() -> AsyncIterator[bytes]:
        yield b"{}"
        await asyncio.Event().wait()

    return Response(200, b"", stream=events()) if request.path == "/watch" else Response(200, b"{}")


async def request(pool: transport.Pool, path: str) -> None:
    response = await pool.send("GET", path, {"Host": "127.0.0.1"}, b"")
    assert response.status == 200
    if path != "/watch":
        assert await response.read() == b"{}"
        pool.give(response)


def alive(kind: type) -> int:
    return sum(type(found) is kind for found in gc.get_objects())


async def come_and_go(path: str, directory: Path, kind: type) -> None:
    """Open connections, close them, and wait until none of them is left."""
    authority = Authority.create("test")
    authority.issue("server", hosts=["127.0.0.1"]).write(directory, "server")
    (directory / "ca.crt").write_bytes(authority.cert_pem)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(directory / "server.crt", directory / "server.key")
    trusted = ssl.create_default_context(cafile=str(directory / "ca.crt"))
    server = HttpServer(answer)
    port = await server.start("127.0.0.1", 0, tls)
    gc.collect()
    gc.disable()
    try:
        before = alive(kind)
        pools = [transport.Pool(transport.Endpoint("127.0.0.1", port, lambda: trusted)) for _ in range(CLIENTS)]
        for pool in pools:
            await request(pool, path)
        assert alive(kind) == before + CLIENTS
        for pool in pools:
            await pool.close()
        async with patience.timeout(10):
            while alive(kind) > before:
                await asyncio.sleep(0.05)
    finally:
        gc.enable()
        await server.close()


@pytest.mark.parametrize("path", ["/object", "/watch"])
@pytest.mark.slow
def test_closed_connections_of_a_server_are_freed_without_a_garbage_collection(path: str, tmp_path: Path) -> None:
    uvloop.run(come_and_go(path, tmp_path, connection.Connection))


@pytest.mark.parametrize("path", ["/object", "/watch"])
@pytest.mark.slow
def test_closed_connections_of_a_client_are_freed_without_a_garbage_collection(path: str, tmp_path: Path) -> None:
    uvloop.run(come_and_go(path, tmp_path, transport.Connection))
