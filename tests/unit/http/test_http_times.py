"""HTTP timeouts: an unfinished request, or none, closes the connection in time; a request in progress does not."""

import asyncio

import pytest

from moorings_core.base import patience
from moorings_core.base.http import connection, server
from moorings_core.base.http.message import Response

REQUEST = b"GET / HTTP/1.1\r\nHost: x\r\n\r\n"


@pytest.fixture
async def listening(monkeypatch):
    """A server that has little patience; what it answers waits for an event."""
    monkeypatch.setattr(server, "SWEEP_SECONDS", 0.01)
    go = asyncio.Event()

    async def answer(request):
        await go.wait()
        return Response(200, b"ok", {})

    made = server.HttpServer(answer)
    port = await made.start("127.0.0.1", 0, None)
    yield port, go
    await made.close()


async def connect(port, data):
    reader, writer = await asyncio.open_connection("127.0.0.1", port)
    writer.write(data)
    return reader, writer


@pytest.mark.parametrize("data", [REQUEST[:-4], b""])
async def test_a_client_that_sends_too_slowly_is_disconnected(listening, monkeypatch, data):
    monkeypatch.setattr(connection, "MAX_UNAUTHENTICATED_SECONDS", 0.05)
    reader, writer = await connect(listening[0], data)
    assert await patience.wait_for(reader.read(), 10) == b""
    writer.close()


async def test_a_request_in_progress_has_no_receive_timeout(listening, monkeypatch):
    monkeypatch.setattr(connection, "MAX_UNAUTHENTICATED_SECONDS", 0.05)
    port, go = listening
    reader, writer = await connect(port, REQUEST)
    late, other = await connect(port, REQUEST[:-4])
    assert await patience.wait_for(late.read(), 10) == b""  # so the limit has passed for both
    go.set()
    assert b"200 OK" in await patience.wait_for(reader.readuntil(b"ok"), 10)
    writer.close()
    other.close()
