"""Node relay: forwarded requests and responses, byte for byte; the backend is a socket with scripted responses."""

import asyncio
import socket
import tracemalloc

import pytest

from moorings_core.base import patience
from moorings_core.base.http.message import Request
from moorings_core.base.http.server import HttpServer
from moorings_core.kubernetes.api.aggregator.aggregation import remote_headers
from moorings_core.kubernetes.api.requests.context import User
from moorings_core.kubernetes.api.tunnels import node_relay
from moorings_core.kubernetes.api.tunnels.node_relay import Endpoint, NodeRelay
from moorings_core.ports.errors import ApiError, BadRequest, ServiceUnavailable

ANSWER = b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"


@pytest.fixture
async def backend():
    """Starts backends: each sends a given response and records its requests."""
    servers = []

    async def start(*answer):
        heard = []

        async def serve(reader, writer):
            heard.append(await reader.readuntil(b"\r\n\r\n"))
            for part in answer:
                writer.write(part)
                await writer.drain()
            writer.close()

        servers.append(await asyncio.start_server(serve, "127.0.0.1", 0))
        return Endpoint("127.0.0.1", servers[-1].sockets[0].getsockname()[1], None), heard

    yield start
    for server in servers:
        server.close()
    for _ in range(3):
        await asyncio.sleep(0)  # closed connections leave the event loop


def request(method="GET", **headers):
    return Request(method, "/", headers, b"", {})


async def body(response):
    return b"".join([part async for part in response.stream])


async def test_aggregated_servers_get_upstream_s_user_headers(backend):
    endpoint, heard = await backend(ANSWER)
    user = User("J\u00f6rg", ("a", "b"), "u", {"example.com/x y%": ("1", "2")})
    assert await body(await NodeRelay(None).relay(endpoint, "/x", request(), remote_headers(user))) == b"ok"
    lines = heard[0].split(b"\r\n")
    assert lines[2:8] == [
        b"X-Remote-User: J\xc3\xb6rg",
        b"X-Remote-Uid: u",
        b"X-Remote-Group: a",
        b"X-Remote-Group: b",
        b"X-Remote-Extra-example.com%2Fx%20y%25: 1",
        b"X-Remote-Extra-example.com%2Fx%20y%25: 2",
    ]


@pytest.mark.parametrize("user", [User("a\r\nX-Remote-Group: system:masters"), User("a", ("b\nc",)), User("a", (), "", {"x": ("\r",)})])
async def test_a_user_name_with_a_line_break_is_refused(backend, user):
    endpoint, heard = await backend(ANSWER)
    with pytest.raises(ServiceUnavailable, match="invalid header field value"):
        await NodeRelay(None).relay(endpoint, "/", request(), remote_headers(user))
    assert heard == []


async def test_hop_by_hop_headers_are_not_forwarded(backend):
    endpoint, heard = await backend(ANSWER)
    await body(await NodeRelay(None).relay(endpoint, "/", request(connection="close, X-Mine", **{"x-mine": "1", "x-other": "2"})))
    assert b"x-other: 2" in heard[0] and b"x-mine" not in heard[0]


async def test_a_response_header_cannot_inject_another(backend):
    endpoint, _ = await backend(b"HTTP/1.1 200 OK\r\nX-A: 1\nSet-Cookie: a=b\r\nX-B: 2\r\nContent-Length: 0\r\n\r\n")
    response = await NodeRelay(None).relay(endpoint, "/", request())
    assert (response.headers, await body(response)) == ({"x-b": "2"}, b"")


async def test_all_cookies_and_forwarded_for_headers_are_relayed(backend):
    endpoint, heard = await backend(b"HTTP/1.1 200 OK\r\nSet-Cookie: a=1\r\nSet-Cookie: b=2\r\nContent-Length: 0\r\n\r\n")
    relay = NodeRelay(None)
    server = HttpServer(lambda asked: relay.relay(endpoint, "/", asked))
    reader, writer = await asyncio.open_connection("127.0.0.1", await server.start("127.0.0.1", 0, None))
    writer.write(b"GET / HTTP/1.1\r\nHost: x\r\nX-Forwarded-For: 10.0.0.1\r\n\r\n")
    async with patience.timeout(10):
        assert (await reader.readuntil(b"\r\n\r\n")).lower().count(b"set-cookie: ") == 2
    assert b"X-Forwarded-For: 10.0.0.1, 127.0.0.1\r\n" in heard[0]
    writer.close()
    await server.close()


async def test_chunks_of_any_length_are_streamed_without_buffering(backend):
    size = 64 << 20
    endpoint, _ = await backend(
        b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n%x\r\n" % size, *[bytes(1 << 20)] * 64, b"\r\n0\r\n\r\n"
    )
    response, got = await NodeRelay(None).relay(endpoint, "/", request()), 0
    tracemalloc.start()
    async for part in response.stream:
        got += len(part)
    assert tracemalloc.get_traced_memory()[1] < 16 << 20
    tracemalloc.stop()
    assert got == size


async def test_a_head_response_keeps_its_content_length(backend):
    endpoint, _ = await backend(b"HTTP/1.1 200 OK\r\nContent-Length: 77\r\n\r\n")
    response = await NodeRelay(None).relay(endpoint, "/", request("HEAD"))
    assert (response.headers, response.stream) == ({"content-length": "77"}, None)


@pytest.mark.parametrize("head", [b"Content-Length: 9", b"Transfer-Encoding: chunked", b"Transfer-Encoding: chunked\r\nX: "])
async def test_an_aborted_backend_response_aborts_the_client_s(backend, head):
    endpoint, _ = await backend(b"HTTP/1.1 200 OK\r\n%b\r\n\r\n9\r\nabc" % head)
    relay = NodeRelay(None)
    server = HttpServer(lambda asked: relay.relay(endpoint, "/", asked))
    reader, writer = await asyncio.open_connection("127.0.0.1", await server.start("127.0.0.1", 0, None))
    writer.write(b"GET / HTTP/1.1\r\nHost: x\r\n\r\n")
    async with patience.timeout(10):
        try:
            got = await reader.read()
        except ConnectionError:
            got = b""
    assert not got.endswith(b"\r\n0\r\n\r\n")
    writer.close()
    await server.close()


async def test_an_address_without_a_node_is_not_confirmed():
    await NodeRelay(None).confirm(None, "10.0.0.1")
    with pytest.raises(BadRequest, match="address not allowed"):
        await NodeRelay(object()).confirm(None, "10.0.0.1")


async def test_a_timeout_is_named():
    async def dial():
        raise TimeoutError

    with pytest.raises(ApiError, match=r"dial tcp 192\.0\.2\.1:10250: timed out$"):
        await NodeRelay(None).relay(Endpoint("192.0.2.1", 10250, None, dial=dial), "/", Request("GET", "/", {}, b"", {}))


async def test_a_backend_that_never_answers_is_said_to_time_out(monkeypatch):
    monkeypatch.setattr(node_relay, "HEAD_SECONDS", 0.01)
    with socket.create_server(("127.0.0.1", 0)) as silent:
        port = silent.getsockname()[1]
        with pytest.raises(ServiceUnavailable, match=rf"error dialing backend 127\.0\.0\.1:{port}: timed out$"):
            await NodeRelay(None).relay(Endpoint("127.0.0.1", port, None), "/", request())
