"""Targets, clients against servers on loopback that misbehave, and the figures of a report."""

import asyncio
import math
import socket
from contextlib import ExitStack, asynccontextmanager, closing, suppress

import pytest

from moorings_labs.instruments.errors import BadArgument
from moorings_labs.instruments.loads import targets
from moorings_labs.instruments.loads.clients import BadAnswer, Client
from moorings_labs.instruments.loads.report import MAX_FAILURES, Report

OK = b"HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhello"
CHUNKS = b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nhel\r\n2\r\nlo\r\n"


@asynccontextmanager
async def client_of(*answers, **options):
    """The server gives these answers on each connection, then closes it."""

    async def serve(reader, writer):
        with closing(writer), suppress(EOFError, ConnectionError):
            for answer in answers:
                await reader.readuntil(b"\r\n\r\n")
                writer.write(answer)

    async with await asyncio.start_server(serve, "127.0.0.1", 0) as server:
        client = Client(targets.parse(f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}/", expect="hello", **options))
        yield client
        await client.close()


@pytest.mark.parametrize("answer", [OK, CHUNKS + b"0\r\n\r\n", b"HTTP/1.0 200 OK\r\n\r\nhello", b"HTTP/1.1 103 Early Hints\r\n\r\n" + OK])
async def test_good_answers(answer):
    async with client_of(answer) as client:
        await client.request()


@pytest.mark.parametrize(
    ("answer", "cause"),
    [
        (b"", "closed without an answer"),
        (OK[:20], "closed without an answer"),
        (OK[:-1], "truncated"),
        (CHUNKS, "truncated"),
        (OK.replace(b"200", b"503"), "HTTP 503"),
        (OK.replace(b"hello", b"sorry"), "expected text"),
        (b"SSH-2.0-OpenSSH\r\n", "malformed"),
    ],
)
async def test_bad_answers(answer, cause):
    async with client_of(answer) as client:
        with pytest.raises(BadAnswer, match=cause):
            await client.request()


async def test_a_request_that_fails_on_a_reused_connection_is_not_repeated():
    async with client_of(OK, b"", keep_alive=True) as client:
        await client.request()
        with pytest.raises(BadAnswer, match="closed without"):
            await client.request()


@asynccontextmanager
async def echo_client(change=lambda data: data, **options):
    """The server greets, and returns what `change` makes of each line; with b"" it closes. Yields the client and the connections."""
    connections = []

    async def serve(reader, writer):
        connections.append(writer)
        with closing(writer), suppress(ConnectionError):
            writer.write(b"welcome\n")
            while data := change(await reader.readline()):
                writer.write(data)

    async with await asyncio.start_server(serve, "127.0.0.1", 0) as server:
        client = Client(targets.parse(f"echo://127.0.0.1:{server.sockets[0].getsockname()[1]}", **options))
        try:
            yield client, connections
        finally:
            await client.close()


async def test_overlapping_requests_beyond_the_window_share_one_stream():
    async with echo_client(payload=b"x" * 60_000 + b"\n") as (client, connections):
        await asyncio.gather(*(client.request() for _ in range(40)))
    assert len(connections) == 1


@pytest.mark.parametrize(("answer", "cause"), [(b"9" * 16 + b"\n", "echo differs"), (b"", "stream ended")])
async def test_a_broken_stream_fails_its_requests_and_is_replaced(answer, cause):
    async with echo_client(lambda line: answer if line == b"%016d\n" % 1 else line) as (client, connections):
        await client.request()
        errors = await asyncio.gather(client.request(), client.request(), return_exceptions=True)
        assert all(isinstance(error, BadAnswer | ConnectionError) for error in errors)
        assert str(errors[0]) == cause or isinstance(errors[0], ConnectionResetError)
        await client.request()
    assert len(connections) == 2


async def test_a_stream_that_ends_between_requests_is_not_replaced_in_silence():
    async with echo_client() as (client, connections):
        await client.request()
        connections[0].close()
        await connections[0].wait_closed()
        with pytest.raises((BadAnswer, ConnectionError)):
            await client.request()


@pytest.mark.parametrize(("keep_alive", "port_count"), [(False, 2), (True, 1)])
async def test_datagrams_keep_their_port_and_take_no_duplicate_for_an_answer(keep_alive, port_count):
    loop = asyncio.get_running_loop()
    ports = set()
    with socket.socket(type=socket.SOCK_DGRAM | socket.SOCK_NONBLOCK) as server, ExitStack() as taken_ports:
        server.bind(("127.0.0.1", 0))
        client = Client(targets.parse(f"udp://127.0.0.1:{server.getsockname()[1]}", expect="good", keep_alive=keep_alive))
        for _ in range(2):
            request = asyncio.create_task(client.request())
            _, peer = await loop.sock_recvfrom(server, 100)
            for answer in (b"good", b"late"):
                server.sendto(answer, peer)
            await request
            ports.add(peer[1])
            if not keep_alive:
                taken_ports.enter_context(socket.socket(type=socket.SOCK_DGRAM)).bind(peer)  # the kernel could choose it again
        await client.close()
    assert len(ports) == port_count


@pytest.mark.parametrize(
    ("url", "options"), [("tcp://a:7", {"keep_alive": True}), ("echo://a:7", {"expect": "x"}), ("udp://a:7", {"headers": {"A": "b"}})]
)
def test_options_of_other_protocols_are_refused(url, options):
    with pytest.raises(BadArgument):
        targets.parse(url, **options)


def test_the_sum_of_parts_keeps_their_causes_and_gaps_apart():
    steady, broken = Report(0, seconds=10, sent=10), Report(0, seconds=10, sent=2)
    for time in range(1, 11):
        steady.add_answer(time, time)
    broken.add_answer(1, 1)
    broken.add_failure(2, "timeout")
    total = Report.of_parts([("a", steady), ("b", broken)])
    assert (total.sent, total.answered, total.longest_gap) == (12, 11, 9)
    assert [failure.cause for failure in total.failures] == list(total.causes) == ["b: timeout"]


@pytest.mark.parametrize(
    "url",
    ["shop", "ftp://a", "http://", "http://a:0", "http://a:70000", "http://[::1", "http://u:p@a", "http://a/\r\nX: y", "tcp://a",
     "udp://pod:53/web", "dns://shop", "dns:///a..b", "dns:///a?type=NOPE"],
)  # fmt: skip
def test_bad_urls(url):
    with pytest.raises(BadArgument):
        targets.parse(url)


def test_headers_replace_the_defaults_and_stay_one_line():
    target = targets.parse("https://shop/a b?q=ü", headers={"HOST": "shop.test:8443"}, payload="x")
    assert target.request.startswith(b"POST /a%20b?q=%C3%BC HTTP/1.1\r\nHost: shop.test:8443\r\n")
    assert target.name == "shop.test"
    with pytest.raises(BadArgument, match="one line"):
        targets.parse("http://shop/", headers={"A": "b\r\nC: d"})


@pytest.mark.parametrize(("answers", "gap"), [([], 10), ([7, 9], 7), ([1, 6, 9], 5), ([1, 2], 8), ([3, 12], 9)])
def test_the_longest_gap_includes_both_ends(answers, gap):
    report = Report(0, seconds=10)
    for time in answers:
        report.add_answer(0, time)
    assert report.longest_gap == gap


def test_percentiles():
    report = Report(0)
    assert math.isnan(report.latency(99))
    for seconds in range(1, 101):
        report.add_answer(0, seconds)
    assert [report.latency(percentile) for percentile in (0, 10, 50, 100)] == pytest.approx([1, 10, 50, 100], rel=0.01)


def test_all_failures_are_counted_and_the_first_are_listed():
    report = Report(1000)
    for due in range(MAX_FAILURES + 5):
        report.add_failure(due, ["timeout", "HTTP 500"][due % 2])
    assert report.failed == MAX_FAILURES + 5
    assert [failure.time - 1000 for failure in report.failures] == list(range(MAX_FAILURES))
