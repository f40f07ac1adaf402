"""Handlers of probes and hooks against real sockets on loopback."""

import asyncio
from contextlib import asynccontextmanager

import grpc
import grpc.aio
import pytest

from moorings_core.base import patience
from moorings_core.kubernetes.kubelet.handlers import HandlerError, HandlerResult, HandlerRunner, port_number
from moorings_core.kubernetes.kubelet.http_get import BodyError, RequestError, headers, target

from .builders import container

NAMED = container(ports=[{"name": "web", "containerPort": 1}])


@asynccontextmanager
async def serving(said):
    """A server on loopback that answers the head of each request with what said(head) returns; None: with nothing."""
    answering = []

    async def answer(reader, writer):
        answering.append(asyncio.current_task())
        head = (await reader.read(65536)).decode()
        if head and (text := said(head)) is not None:  # a TCP probe says nothing
            writer.write(text.encode())
            await writer.drain()
        elif head:
            await reader.read()
        writer.close()
        await writer.wait_closed()

    server = await asyncio.start_server(answer, "127.0.0.1", 0)
    yield server
    server.close()
    await patience.wait_for(asyncio.gather(*answering), 10)


@pytest.fixture
async def served():
    """A server that answers each request with the status in its path, and where it leads to; what it was asked is kept."""
    asked = []

    def said(head):
        asked.append(head)
        status, _, location = head.split()[1][1:].partition("/to/")
        more = f"Location: {location.replace('PORT', str(port_of(server)))}\r\n" if location else ""
        return "garbage\r\n\r\n" if status == "garbage" else f"HTTP/1.1 {status} Words\r\n{more}Content-Length: 4\r\n\r\nbody"

    async with serving(said) as server:
        server.asked = asked
        yield server


def port_of(server):
    return server.sockets[0].getsockname()[1]


def action(server, path, **fields):
    return {"httpGet": {"path": path, "port": port_of(server), **fields}}


async def probe(handler):
    return await HandlerRunner(None).probe(handler, container(), "id", "127.0.0.1")


async def hook(handler):
    return await HandlerRunner(None).hook(handler, container(), "id", "127.0.0.1")


@pytest.mark.parametrize("code", [200, 299])
async def test_a_request_succeeds_by_its_status(served, code):
    assert await probe(action(served, f"/{code}")) == HandlerResult(True, "body")


@pytest.mark.parametrize("code", [400, 503])
async def test_a_request_fails_by_its_status(served, code):
    assert await probe(action(served, f"/{code}")) == HandlerResult(False, f"HTTP probe failed with statuscode: {code}")


@pytest.mark.parametrize(
    ("path", "expected"),
    [
        ("/302/to//200", HandlerResult(True, "body")),
        ("/302/to//503", HandlerResult(False, "HTTP probe failed with statuscode: 503")),
        ("/307/to/http://127.0.0.1:PORT/404", HandlerResult(False, "HTTP probe failed with statuscode: 404")),
        ("/302/to/http://127.0.0.2:PORT/503", HandlerResult(True, "Probe terminated redirects, Response body: body", warning=True)),
        ("/399", HandlerResult(True, "Probe terminated redirects, Response body: body", warning=True)),
    ],
)
async def test_a_redirect_on_the_same_host_is_followed_and_judged_by_its_end(served, path, expected):
    assert await probe(action(served, path)) == expected


async def test_redirects_that_go_on_and_on_are_a_failure():
    async with serving(lambda _: "HTTP/1.1 302 Found\r\nLocation: /\r\nContent-Length: 0\r\n\r\n") as server:
        found = await probe(action(server, "/"))
    assert (found.success, found.text.split(": ")[-1]) == (False, "stopped after 10 redirects")


async def test_a_request_has_its_path_and_headers(served):
    given = [{"name": "Host", "value": "example.org"}, {"name": "x-y", "value": "z"}, {"name": "Transfer-Encoding", "value": "chunked"}]
    await probe(action(served, "200", httpHeaders=given))
    head = served.asked[0].rstrip().split("\r\n")
    expected = {"Host: example.org", "X-Y: z", "User-Agent: kube-probe/1.37", "Accept: */*", "Connection: close"}
    assert (head[0], set(head[1:])) == ("GET /200 HTTP/1.1", expected)


@pytest.mark.parametrize(
    ("path", "sent"),
    [
        ("", "/"),
        ("healthz?full=1#part", "/healthz?full=1"),
        ("/a b%20c", "/a%20b%20c"),
        ("/x HTTP/1.1\r\nX-Injected: yes\r\n\r\n?", "/x%20HTTP/1.1%0D%0AX-Injected:%20yes%0D%0A%0D%0A%3F"),
        ("/100%?", "/100%25%3F"),
        ("/x?a=b c", "/x?a=b%20c"),
    ],
)
def test_a_path_stays_a_path(path, sent):
    assert target(path) == sent


async def test_a_header_with_a_line_end_is_not_sent(served):
    given = [{"name": "X-Y", "value": "z\r\nX-Injected: yes"}]
    expected = HandlerResult(False, 'net/http: invalid header field value for "X-Y"')
    assert [await ask(action(served, "/200", httpHeaders=given)) for ask in (probe, hook)] == [expected, expected]
    assert served.asked == []
    with pytest.raises(RequestError):
        headers([{"name": "X", "value": "\n"}], "probe")


async def test_an_answer_that_is_no_http_fails(served):
    assert (await probe(action(served, "/garbage"))).success is False


async def test_an_answer_that_ends_before_its_body_says_nothing():
    async with serving(lambda _: "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nhalf") as server:
        with pytest.raises(BodyError, match="ended before its body"):
            await probe(action(server, "/"))


async def test_a_server_that_does_not_answer_in_time_has_failed():
    async with serving(lambda _: None) as server:
        assert await probe(action(server, "/") | {"timeoutSeconds": 0.05}) == HandlerResult(False, "timed out after 0.05s")


async def test_any_answer_is_good_for_a_hook(served):
    assert await hook(action(served, "/503")) == HandlerResult(True)
    assert "User-Agent: kube-lifecycle/1.37" in served.asked[0]


async def test_connection_refused_is_reported_as_upstream_does(served):
    port = port_of(served)
    served.close()
    await served.wait_closed()
    words = f"dial tcp 127.0.0.1:{port}: connect: connection refused"
    assert await probe({"tcpSocket": {"port": port}}) == HandlerResult(False, words)
    assert await probe({"httpGet": {"port": port}}) == HandlerResult(False, f'Get "http://127.0.0.1:{port}/": {words}')


async def test_a_tcp_probe_succeeds_on_connect(served):
    assert await probe({"tcpSocket": {"port": port_of(served)}}) == HandlerResult(True)


@pytest.mark.parametrize(("port", "expected"), [(80, 80), ("81", 81), ("web", 1)])
def test_ports_are_numbers_or_the_containers_names(port, expected):
    assert port_number(port, NAMED) == expected


def test_an_unknown_port_name_is_an_error():
    with pytest.raises(HandlerError, match="couldn't find port named 'none'"):
        port_number("none", NAMED)


async def test_a_handler_of_no_known_kind_is_an_error():
    for ask in (probe, hook):
        with pytest.raises(HandlerError, match="carrierPigeon"):
            await ask({"carrierPigeon": {}})


@pytest.mark.parametrize(
    ("answer", "success"),
    [(b"\x08\x01", True), (b"\x08\x02", False), (b"", False)],
    ids=["SERVING", "NOT_SERVING", "UNKNOWN"],
)
async def test_a_grpc_probe_asks_for_the_health_of_its_service(answer, success):
    asked = []

    async def check(request, context):
        asked.append(request)
        return answer

    server = grpc.aio.server()
    handler = grpc.unary_unary_rpc_method_handler(check)
    server.add_generic_rpc_handlers((grpc.method_handlers_generic_handler("grpc.health.v1.Health", {"Check": handler}),))
    port = server.add_insecure_port("127.0.0.1:0")
    await server.start()
    try:
        found = await probe({"grpc": {"port": port, "service": "db"}})
    finally:
        await server.stop(None)
    assert found.success is success
    assert asked == [b"\x0a\x02db"]
