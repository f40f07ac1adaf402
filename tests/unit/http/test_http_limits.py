"""Connection limits: connections and bodies without credentials are closed first."""

import asyncio
import json
import ssl
import subprocess
import sys

import pytest

from moorings_core.base import patience
from moorings_core.base.http import connection_limits, server
from moorings_core.base.http.message import Response
from moorings_core.base.pki.authority import Authority

HEAD = b"POST /%b HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n"
GET = b"GET /%b HTTP/1.1\r\nHost: x\r\n\r\n"


@pytest.fixture
async def port():
    """A server that takes the user from the path, and receives bodies of all users but /nobody."""

    async def handler(request):
        request.user = request.path.strip("/")
        return Response(200, str(len(request.body)).encode())

    async def takes(head):
        return head.path != "/nobody"

    made = server.HttpServer(handler, takes_body=takes)
    yield await made.start("127.0.0.1", 0, None)
    await made.close()


async def connect(port, data=b""):
    reader, writer = await asyncio.open_connection("127.0.0.1", port)
    writer.write(data)
    return reader, writer


async def begun(port, user, size):
    """Return a connection whose server waits for a body."""
    reader, writer = await connect(port, (HEAD % (user, size)).replace(b"\r\n\r\n", b"\r\nExpect: 100-continue\r\n\r\n"))
    assert await reader.readuntil(b"\r\n\r\n") == b"HTTP/1.1 100 Continue\r\n\r\n"
    return reader, writer


async def answer(reader):
    """Return (code, body) of an answer."""
    async with patience.timeout(10):
        head = (await reader.readuntil(b"\r\n\r\n")).decode()
        return int(head.split()[1]), await reader.readexactly(int(head.partition("Content-Length: ")[2].split()[0]))


@pytest.mark.security(15)
async def test_the_slowest_unfinished_body_is_refused_when_memory_is_full(port, monkeypatch):
    monkeypatch.setattr(connection_limits, "MAX_UNFINISHED_BODY_BYTES", 250_000)
    slow, first = await begun(port, b"slow", 200_000)
    quick, second = await begun(port, b"quick", 200_000)
    first.write(b"x" * 100_000)
    second.write(b"x" * 199_000)
    code, text = await answer(slow)
    assert (code, json.loads(text)["reason"]) == (429, "TooManyRequests")
    second.write(b"x" * 1_000)
    assert await answer(quick) == (200, b"200000")
    first.close()
    second.close()


async def test_a_refused_body_is_answered_without_receiving_it(port):
    reader, writer = await connect(port, HEAD % (b"nobody", 1 << 20) + b"x" * 9000)
    assert await answer(reader) == (200, b"0")
    writer.close()


@pytest.mark.security(15)
async def test_connections_are_limited_per_user(port, monkeypatch):
    monkeypatch.setattr(connection_limits, "descriptor_limit", lambda: 8)
    made = [await connect(port, GET % b"busy") for _ in range(5)]
    assert [(await answer(reader))[0] for reader, _ in made] == [200] * 5
    for _, writer in made:
        writer.write(GET % b"busy")
    assert sorted([(await answer(reader))[0] for reader, _ in made]) == [200] * 4 + [429]
    other, writer = await connect(port, GET % b"other" * 2)
    assert [(await answer(other))[0] for _ in range(2)] == [200, 200]
    for _, open_ in (*made, (None, writer)):
        open_.close()


async def test_the_oldest_unauthenticated_connection_is_closed_for_a_new_one(port, monkeypatch):
    monkeypatch.setattr(connection_limits, "MAX_UNAUTHENTICATED_CONNECTIONS", 3)
    monkeypatch.setattr(connection_limits, "SPARED_SECONDS", 0.0)
    known, one = await connect(port, GET % b"known")
    await answer(known)
    silent = [await connect(port) for _ in range(3)]
    new, two = await connect(port, GET % b"new")
    assert (await answer(new))[0] == 200
    async with patience.timeout(10):
        assert await silent[0][0].read() == b""
    one.write(GET % b"known")
    assert (await answer(known))[0] == 200
    for _, writer in (*silent, (None, one), (None, two)):
        writer.close()


async def test_a_connection_stuck_in_its_tls_handshake_is_closed(monkeypatch, tmp_path):
    monkeypatch.setattr(connection_limits, "MAX_HANDSHAKES", 2)
    monkeypatch.setattr(connection_limits, "HANDSHAKE_SECONDS", 0.0)
    authority = Authority.create("test")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(*authority.issue("server", hosts=["127.0.0.1"]).write(tmp_path, "server"))

    async def handler(request):
        return Response()

    made = server.HttpServer(handler)
    port = await made.start("127.0.0.1", 0, context)
    silent = [await connect(port) for _ in range(3)]
    async with patience.timeout(10):
        assert await silent[0][0].read() == b""
    tls = ssl.create_default_context(cadata=authority.cert_pem.decode())
    reader, writer = await asyncio.open_connection("127.0.0.1", port, ssl=tls)
    writer.write(GET % b"")
    assert (await answer(reader))[0] == 200
    for _, open_ in (*silent, (None, writer)):
        open_.close()
    await made.close()


@pytest.mark.parametrize("data", [b"GET / HTTP/1.1\r\nX-Long: " + b"y" * (1 << 20), b"GET /" + b"y" * (1 << 20)])
async def test_unterminated_headers_are_refused_in_any_chunking(port, data):
    reader, writer = await connect(port, data)
    assert (await answer(reader))[0] == 431
    writer.close()


async def test_trailers_do_not_change_headers(port):
    seen = []

    async def handler(request):
        seen.append((request.headers.get("impersonate-user"), request.body))
        return Response()

    made = server.HttpServer(handler)
    chunks = b"POST / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nab\r\n0\r\nImpersonate-User: root\r\n\r\n"
    reader, writer = await connect(await made.start("127.0.0.1", 0, None), chunks)
    assert (await answer(reader))[0] == 200
    assert seen == [(None, b"ab")]
    writer.close()
    await made.close()


PROGRAM = """
import asyncio, resource, sys, uvloop
import moorings_core.base.http.connection_limits as clients
from moorings_core.base.http import server
from moorings_core.base.http.message import Response
from moorings_core.base.pki.authority import Authority
from moorings_core.base.log import setup_logging

async def main():
    setup_logging()
    resource.setrlimit(resource.RLIMIT_NOFILE, (160, 160))
    clients.SPARED_SECONDS = 0.0
    async def handler(request):
        return Response()
    print(await server.HttpServer(handler).start("127.0.0.1", 0, None), flush=True)
    await asyncio.Event().wait()

uvloop.run(main())
"""


async def test_idle_connections_are_closed_and_logged_when_file_descriptors_run_out(tmp_path):
    log = tmp_path / "log"
    with log.open("w") as errors:
        process = subprocess.Popen([sys.executable, "-c", PROGRAM], stdout=subprocess.PIPE, stderr=errors, text=True)
    try:
        port = int(await asyncio.to_thread(process.stdout.readline))
        silent = [await connect(port) for _ in range(300)]
        for _ in range(3):
            reader, writer = await connect(port, GET % b"")
            assert (await answer(reader))[0] == 200
            writer.close()
        for _, writer in silent:
            writer.close()
    finally:
        process.kill()
        process.communicate()
    lines = [line for line in log.read_text().splitlines() if "no file descriptors left" in line]
    assert len(lines) == 1, "once in a while, however often it happens"
