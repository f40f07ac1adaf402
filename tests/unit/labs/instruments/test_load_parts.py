"""Targets, clients against servers on loopback that misbehave, and the figures of a report."""

import asyncio
import math
from contextlib import asynccontextmanager, closing, suppress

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
