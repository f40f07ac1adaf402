"""The server's HTTP/2, with the package `h2` as its client."""

import asyncio

import pytest
from h2 import events
from h2.errors import ErrorCodes
from h2.settings import SettingCodes

from moorings_core.base.http import response_writer
from moorings_core.base.http.message import Response

from .http2_peers import LARGE, Served, connected, until


@pytest.fixture
async def served(tmp_path):
    async with Served(tmp_path) as made:
        yield made


@pytest.fixture
async def client(served):
    async with connected(served) as made:
        yield made


@pytest.mark.parametrize(("offered", "selected"), [(["h2", "http/1.1"], "http/1.1"), (["h2"], "h2"), ([], None)])
async def test_only_clients_that_offer_nothing_else_get_http2(served, offered, selected):
    async with connected(served, protocols=offered) as client:
        assert client.writer.get_extra_info("ssl_object").selected_alpn_protocol() == selected


async def test_a_handler_gets_the_request_as_by_http1(served, client):
    groups = [("impersonate-group", "a"), ("impersonate-group", "b")]
    await client.head(client.request("/a%20b?c=d", *groups, ("cookie", "e=f"), ("cookie", "g=h")))
    (request,) = served.requests
    assert (request.method, request.path, request.query, request.remote) == ("GET", "/a b", {"c": "d"}, "127.0.0.1")
    assert request.headers == {"host": "api", "impersonate-group": "b", "cookie": "e=f; g=h"}
    assert (request.values("impersonate-group"), request.peer["commonName"]) == (["a", "b"], ("ann",))


async def test_a_response_has_its_headers_and_warnings_but_none_of_the_connection(served, client):
    headers = {"X-Long": "x" * 20_000, "Connection": "close"}
    served.responses["/"] = lambda: Response(404, b"no", headers, warnings=('a "b"',), repeated=(("Set-Cookie", "c"),))
    stream = client.request("/")
    wanted = [("x-long", "x" * 20_000), ("set-cookie", "c"), ("warning", r'299 - "a \"b\""'), ("content-length", "2")]
    assert await client.head(stream) == [(":status", "404"), *wanted]
    assert await client.body(stream) == b"no"


async def test_large_bodies_come_whole_through_small_windows(client):
    streams = [client.request("/large") for _ in range(2)]
    assert [await client.body(stream) for stream in streams] == [LARGE, LARGE]


async def test_head_has_no_body_and_ends_its_stream(served, client):
    ended = []

    async def chunks():
        try:
            await asyncio.Event().wait()
            yield b"never"
        finally:
            ended.append(True)

    served.responses["/stream"] = lambda: Response(stream=chunks())
    stream = client.request("/large", method="HEAD")
    assert ("content-length", str(len(LARGE))) in await client.head(stream)
    assert await client.body(stream) + await client.body(client.request("/stream", method="HEAD")) == b""
    await until(lambda: ended)


async def test_a_stream_that_is_not_read_stops_its_source_and_no_other_stream(served, client):
    await client.head(client.request("/endless"))
    assert await client.body(client.request("/large")) == LARGE
    assert served.produced == 70_000, "the window of 65,535 bytes, and the rest of one chunk"


async def test_a_stream_that_stalls_is_reset_and_the_connection_stays(client, monkeypatch):
    monkeypatch.setattr(response_writer, "WRITE_STALL_SECONDS", 0.01)
    assert await client.reset_code(client.request("/endless")) == ErrorCodes.INTERNAL_ERROR
    assert await client.body(client.request("/")) == b"{}"


async def test_events_are_pushed_only_within_the_window_which_settings_move(served, client):
    client.h2.update_settings({SettingCodes.INITIAL_WINDOW_SIZE: 5})
    await client.head(stream := client.request("/w?watch=1"))
    assert [served.pushes["/w"](event) for event in (b"abc", b"def")] == [True, False]
    for event in (b"def", None):
        served.events["/w"].put_nowait(event)
    found = b""
    while len(found) < 5:
        found += (await client.next(stream, events.DataReceived)).data
    assert found == b"abcde"
    client.h2.update_settings({SettingCodes.INITIAL_WINDOW_SIZE: 6})
    assert (await client.next(stream, events.DataReceived)).data == b"f"


async def test_a_reset_cancels_its_request_and_a_disconnect_all(served, client):
    streams = [client.request(path) for path in ("/hang", "/a?watch=1", "/b?watch=1")]
    await client.head(streams[-1])
    assert served.running == 3
    client.h2.reset_stream(streams[0])
    client.flush()
    await until(lambda: served.running == 2)
    client.writer.transport.abort()
    await until(lambda: served.running == 0)


async def test_other_methods_and_bodies_are_sent_to_http1(served, client):
    streams = [client.request("/", method="DELETE"), client.request("/", method="POST", end=False), client.request("/", end=False)]
    client.h2.send_data(streams[1], b"body")
    client.h2.send_headers(streams[1], [("trailer", "x")], end_stream=True)
    assert [await client.reset_code(stream) for stream in streams] == [ErrorCodes.HTTP_1_1_REQUIRED] * 3
    assert not served.requests
    assert await client.body(client.request("/")) == b"{}"


async def test_a_backend_that_switches_protocols_unasked_finds_its_client_gone(served, client):
    read = []

    async def takeover(transport, leftover):
        reader = asyncio.StreamReader()
        transport.set_protocol(asyncio.StreamReaderProtocol(reader))
        read.append(await reader.read())
        transport.close()

    served.responses["/"] = lambda: Response(101, takeover=takeover)
    assert await client.reset_code(client.request("/")) == ErrorCodes.HTTP_1_1_REQUIRED
    await until(lambda: read == [b""])


async def test_a_failing_handler_is_500_and_a_response_that_breaks_off_is_reset(served, client):
    async def cut_off():
        yield b"half"
        raise EOFError

    served.responses |= {"/fails": lambda: 1 / 0, "/cut": lambda: Response(stream=cut_off())}
    assert (":status", "500") in await client.head(client.request("/fails"))
    assert await client.reset_code(client.request("/cut")) == ErrorCodes.INTERNAL_ERROR


async def test_pings_are_answered_and_a_closing_server_names_its_last_stream(served, client):
    client.h2.ping(b"12345678")
    assert (await client.next(0, events.PingAckReceived)).ping_data == b"12345678"
    await client.head(stream := client.request("/w?watch=1"))
    for connection in list(served.server._connections):
        connection.close()
    goaway = await client.next(0, events.ConnectionTerminated)
    assert (goaway.error_code, goaway.last_stream_id) == (ErrorCodes.NO_ERROR, stream)
    await until(lambda: served.running == 0)
