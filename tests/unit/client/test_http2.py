"""Lists and watches by HTTP/2: one connection, its renewal and loss, and HTTP/1.1 where there is no other way."""

import asyncio
from contextlib import aclosing, asynccontextmanager
from dataclasses import replace

import pytest
from h2 import events
from h2.config import H2Configuration
from h2.connection import H2Connection
from h2.errors import ErrorCodes

from moorings_core.base import patience
from moorings_core.base.http.http2 import server_connection
from moorings_core.base.http.message import Response
from moorings_core.base.limits import MAX_HTTP2_CONTROL_FRAMES, MAX_HTTP2_HEADER_BYTES
from moorings_core.client.http import HttpClient
from moorings_core.client.http2_connection import WINDOW
from moorings_core.client.resources import NODES, PODS
from moorings_core.ports.errors import BadRequest, NotFound, ServerTimeout, ServiceUnavailable
from tests.unit.http.http2_peers import LARGE, Served, until

EVENT = b'{"type":"ADDED","object":{}}\n'


@pytest.fixture
async def served(tmp_path):
    async with Served(tmp_path) as made:
        yield made


@asynccontextmanager
async def client_of(credentials):
    client = HttpClient(credentials)
    client.use_http2()
    try:
        async with patience.timeout(20):
            yield client
    finally:
        await client.close()


async def events_of(client, namespace):
    async with aclosing(client.watch(PODS, namespace, since="1")) as watch:
        return [event.type async for event in watch]


async def watching(served, client, count):
    """Start watches, and return what waits for their events."""
    before = served.running
    watches = asyncio.gather(*(events_of(client, f"n{number}") for number in range(count)), return_exceptions=True)
    await until(lambda: served.running == before + count or watches.done())
    return watches


def finish(served):
    for queue in served.events.values():
        queue.put_nowait(EVENT)
        queue.put_nowait(None)


@pytest.mark.parametrize("user", ["ann", ""], ids=["certificate", "token"])
async def test_lists_and_watches_share_a_connection_and_other_requests_have_their_own(served, user):
    async with client_of(replace(served.credentials(user), token="" if user else "ann")) as client:
        watches = await watching(served, client, 17)
        await client.list(NODES)
        assert served.versions == ["2"]
        await client.patch(NODES, "a", "", {})
        assert served.versions == ["1.1", "2"]
        finish(served)
        assert await watches == [["ADDED"]] * 17


async def test_watches_beyond_the_servers_limit_take_another_connection(served, monkeypatch):
    monkeypatch.setattr(server_connection, "MAX_HTTP2_STREAMS", 3)
    async with client_of(served.credentials()) as client:
        watches = await watching(served, client, 7)
        assert served.versions == ["2"] * 3
        finish(served)
        assert await watches == [["ADDED"]] * 7


async def test_a_stream_that_is_not_read_holds_only_its_window_and_is_cancelled_when_left(served):
    async with client_of(served.credentials()) as client:
        async with client.stream("GET", "/endless", multiplexed=True):
            await until(lambda: served.produced > WINDOW)
            assert (await client.raw("GET", "/large", multiplexed=True)).body == LARGE
            assert served.produced <= WINDOW + 10_000
        await until(lambda: not any(each.busy for each in served.server._connections))
        assert served.versions == ["2"]


async def test_errors_are_those_of_http1(served):
    served.responses["/api/v1/pods"] = lambda: Response(404, b"no")
    async with client_of(served.credentials()) as client:
        for call in (lambda: client.list(PODS), lambda: events_of(client, "")):
            with pytest.raises(NotFound):
                await call()
        with pytest.raises(BadRequest):
            await client.raw("GET", "/", headers={"a": "b\r\n"}, multiplexed=True)
        assert served.versions == ["2"]


async def test_a_request_with_more_headers_than_http2_allows_goes_by_http1(served):
    async with client_of(served.credentials()) as client:
        await client.list(NODES, labels="a" * MAX_HTTP2_HEADER_BYTES)
        assert served.versions == ["1.1"]


async def test_a_renewed_certificate_is_used_from_the_next_request_and_watches_go_on(served):
    async with client_of(served.credentials()) as client:
        watches = await watching(served, client, 2)
        client.use_certificates(served.credentials("renewed"))
        await client.list(NODES)
        assert (served.requests[-1].peer["commonName"], served.versions) == (("renewed",), ["2", "2"])
        finish(served)
        assert await watches == [["ADDED"]] * 2
        await until(lambda: served.versions == ["2"])


async def test_watches_end_with_their_server_and_come_back_on_one_connection(tmp_path):
    served = await Served(tmp_path).__aenter__()
    async with client_of(served.credentials()) as client:
        watches = await watching(served, client, 3)
        await served.__aexit__()
        assert [type(error) for error in await watches] == [ServiceUnavailable] * 3
        with pytest.raises(ServiceUnavailable, match="Connect call failed"):
            await client.list(NODES)
        async with served:
            watches = await watching(served, client, 3)
            assert served.versions == ["2"]
            finish(served)
            assert await watches == [["ADDED"]] * 3


async def test_moving_ends_the_watches_and_a_handshake_that_hangs(served):
    frozen = await asyncio.start_server(lambda reader, writer: accepted.append(writer), "127.0.0.1", 0)
    accepted, credentials = [], served.credentials()
    async with frozen, client_of(credentials) as client:
        watches = await watching(served, client, 2)
        client.move_to(replace(credentials, server=f"https://127.0.0.1:{frozen.sockets[0].getsockname()[1]}"))
        assert [type(error) for error in await watches] == [ServiceUnavailable] * 2
        listing = asyncio.create_task(client.list(NODES))
        await until(lambda: accepted)
        client.move_to(credentials)
        async with patience.timeout(5):
            await listing
        accepted[0].close()


async def test_a_server_without_http2_is_asked_once(tmp_path):
    async with Served(tmp_path, http2=False) as served, client_of(served.credentials()) as client:
        handshakes, context = [], served.context()
        context.sni_callback = lambda *_: handshakes.append(1)
        served.server.use_tls(context)
        watches = await watching(served, client, 3)
        await client.list(NODES)
        finish(served)
        assert (await watches, len(handshakes)) == ([["ADDED"]] * 3, 1 + 4)


@pytest.mark.parametrize(("last_words", "attempts"), [(b"\x15\x03\x03\x00\x02\x02\x78", 1), (b"", 2)], ids=["alert", "hangs up"])
async def test_a_proxy_that_ends_handshakes_without_http1_gets_http1(served, last_words, attempts):
    refused = []

    async def copy(reader, writer):
        while data := await reader.read(65536):
            writer.write(data)
        writer.close()

    async def proxy(reader, writer):
        if b"http/1.1" not in (hello := await reader.read(65536)):
            refused.append(hello)
            writer.write(last_words)
            return writer.close()
        from_server, to_server = await asyncio.open_connection("127.0.0.1", served.port)
        to_server.write(hello)
        await asyncio.gather(copy(reader, to_server), copy(from_server, writer))

    async with await asyncio.start_server(proxy, "127.0.0.1", 0) as front:
        async with client_of(replace(served.credentials(), server=f"https://127.0.0.1:{front.sockets[0].getsockname()[1]}")) as client:
            for _ in range(2):
                await client.list(NODES)
            assert (len(refused), served.versions) == (attempts, ["1.1"])
        await until(lambda: not served.versions)


async def test_a_server_of_another_ca_is_not_trusted(served, tmp_path):
    async with client_of(replace(served.credentials(), ca=Served(tmp_path / "other").credentials().ca)) as client:
        with pytest.raises(ServiceUnavailable, match="CERTIFICATE_VERIFY_FAILED"):
            await client.list(NODES)
        assert not served.requests


@asynccontextmanager
async def scripted(served, *steps):
    """Yield a client of a server on the package `h2` that takes a step for each request, and the protocols of its connections."""
    steps, protocols, writers = list(steps), [], []

    async def serve(reader, writer):
        writers.append(writer)
        protocols.append(writer.get_extra_info("ssl_object").selected_alpn_protocol())
        if protocols[-1] != "h2":
            await reader.readuntil(b"\r\n\r\n")
            return writer.write(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}")
        h2 = H2Connection(H2Configuration(client_side=False))
        h2.initiate_connection()
        writer.write(h2.data_to_send())
        while data := await reader.read(65536):
            for event in h2.receive_data(data):
                if isinstance(event, events.RequestReceived):
                    writer.write(h2.data_to_send())
                    steps.pop(0)(h2, event.stream_id, writer)
                    writer.write(h2.data_to_send())

    async with await asyncio.start_server(serve, "127.0.0.1", 0, ssl=served.context()) as server:
        try:
            url = f"https://127.0.0.1:{server.sockets[0].getsockname()[1]}"
            async with client_of(replace(served.credentials(), server=url)) as client:
                yield client, protocols
        finally:
            for writer in writers:
                writer.transport.abort()
            await asyncio.sleep(0)


def answers(h2, stream, writer):
    h2.ping(b"12345678")
    h2.send_headers(stream, [(":status", "103")])
    h2.send_headers(stream, [(":status", "200"), ("audit-id", "a")])
    h2.send_data(stream, b"{}", pad_length=9)
    h2.send_headers(stream, [("trailer", "x")], end_stream=True)


def refuses(h2, stream, writer):
    h2.reset_stream(stream, ErrorCodes.HTTP_1_1_REQUIRED)


def goes_away(h2, stream, writer):
    writer.write(b"\0\0\x08\x07" + bytes(13))


def hangs_up(h2, stream, writer):
    writer.transport.abort()


def babbles(h2, stream, writer):
    writer.write(b"HTTP/1.1 400 Bad Request\r\n\r\n")


def overruns(h2, stream, writer):
    writer.write((b"\0\x40\0\0\0" + stream.to_bytes(4) + bytes(16384)) * (WINDOW // 16384 + 1))


@pytest.mark.parametrize(
    ("steps", "wanted"),
    [
        ([answers], ["h2"]),
        ([refuses, answers], ["h2"]),
        ([goes_away, answers], ["h2", "h2"]),
        ([hangs_up, answers], ["h2", "h2"]),
        ([refuses, refuses], ["h2", "http/1.1"]),
        ([babbles], ["h2", "http/1.1"]),
        ([overruns], ["h2", "http/1.1"]),
    ],
)
async def test_a_request_that_got_no_response_is_repeated_once_and_then_by_http1(served, steps, wanted):
    async with scripted(served, answers, *steps) as (client, protocols):
        assert await client.raw("GET", "/", multiplexed=True) == (200, {"audit-id": "a"}, b"{}")
        assert (await client.raw("GET", "/", multiplexed=True)).body == b"{}"
        assert protocols == wanted


async def test_a_connection_that_was_silent_for_a_whole_request_is_replaced(served):
    async with scripted(served, answers, lambda *_: None, answers) as (client, protocols):
        await client.list(NODES)
        client._timeout = 0.02
        with pytest.raises(ServerTimeout):
            await client.list(NODES)
        client._timeout = 30
        await client.list(NODES)
        assert protocols == ["h2", "h2"]


async def test_events_that_cross_a_cancellation_do_not_end_the_connection(served):
    async with client_of(served.credentials()) as client:
        async with client.stream("GET", "/w", {"watch": "1"}, multiplexed=True):
            connections = set(served.server._connections)
            assert all(served.pushes["/w"](EVENT) for _ in range(MAX_HTTP2_CONTROL_FRAMES + 1))
        for _ in range(2):
            await client.list(NODES)
        assert set(served.server._connections) == connections


async def test_a_response_is_read_after_a_graceful_goaway(served):
    async with client_of(served.credentials(user="")) as client:
        assert (await client.raw("GET", "/large", multiplexed=True)).body == LARGE
        assert len(served.requests) == 1
