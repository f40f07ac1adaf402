"""HTTP connection: pipelined responses in order, fast path and handler, long responses complete."""

import asyncio
import random
from collections import Counter

import pytest
import uvloop

from moorings_core.base import patience
from moorings_core.base.http import connection
from moorings_core.base.http.message import Response
from moorings_core.base.http.server import HttpServer

LONG = 5 << 20


def request(path, close=False):
    return f"GET /{path} HTTP/1.1\r\nHost: x\r\n{'Connection: close' if close else 'X: y'}\r\n\r\n".encode()


@pytest.fixture
async def port():
    """A server that answers with the path: /q... in place, /long with much more."""

    async def handler(asked):
        await asyncio.sleep(0)
        return Response(200, b"l" * LONG if asked.path == "/long" else asked.path.encode())

    server = HttpServer(handler, lambda asked: Response(200, asked.path.encode()) if asked.path.startswith("/q") else None)
    yield await server.start("127.0.0.1", 0, None)
    await server.close()


async def answers(reader):
    """Return all bodies until the server closes the connection."""
    found = []
    while head := await reader.readline():
        assert head == b"HTTP/1.1 200 OK\r\n"
        lines = (await reader.readuntil(b"\r\n\r\n")).decode().lower()
        found.append(await reader.readexactly(int(lines.partition("content-length: ")[2].split("\r\n")[0])))
    return found


@pytest.mark.parametrize("seed", range(20))
async def test_pipelined_requests_are_answered_in_order_in_any_chunking(port, seed):
    chance = random.Random(seed)
    paths = [f"{chance.choice('qs')}{number}" for number in range(12)]
    data = b"".join(request(path, close=path == paths[-1]) for path in paths)
    reader, writer = await asyncio.open_connection("127.0.0.1", port)
    while data:
        size = chance.randint(1, len(data))
        writer.write(data[:size])
        data = data[size:]
        await asyncio.sleep(0.001 * chance.randint(0, 1))
    assert await patience.wait_for(answers(reader), 10) == [f"/{path}".encode() for path in paths]
    writer.close()


async def test_a_slow_client_gets_a_long_response_and_the_next_one(port):
    reader, writer = await asyncio.open_connection("127.0.0.1", port, limit=1 << 14)
    writer.write(request("long") + request("q1", close=True))
    await asyncio.sleep(0.05)
    assert await patience.wait_for(answers(reader), 30) == [b"l" * LONG, b"/q1"]
    writer.close()


def test_a_large_body_is_received_over_several_event_loop_iterations(monkeypatch):
    turn, received, receive = 0, Counter(), connection.Connection.data_received

    def data_received(self, data):
        received[turn] += len(data)
        receive(self, data)

    async def count():
        nonlocal turn
        while True:
            turn += 1
            await asyncio.sleep(0)

    async def send():
        async def handler(request):
            return Response(200, str(len(request.body)).encode())

        server = HttpServer(handler)
        port = await server.start("127.0.0.1", 0, None)
        counting = asyncio.create_task(count())
        reader, writer = await asyncio.open_connection("127.0.0.1", port)
        writer.write(b"POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 3000000\r\n\r\n" + b"x" * 3_000_000)
        assert (await reader.readuntil(b"3000000")).startswith(b"HTTP/1.1 200")
        counting.cancel()
        writer.close()
        await server.close()

    monkeypatch.setattr(connection.Connection, "data_received", data_received)
    uvloop.run(send())
    assert received.total() > 3_000_000
    assert max(received.values()) <= 512 * 1024
