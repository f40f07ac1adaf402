"""Kept connections end politely: by `Connection: close` or GOAWAY, and never in the midst of a request."""

import asyncio
from contextlib import asynccontextmanager

import pytest
from aiohttp import web
from h2 import events
from h2.connection import ConnectionState, H2Connection

from moorings_core.base import patience
from moorings_core.client.resources import ENDPOINT_SLICES, NODES
from moorings_testing.waiting import until

from .echo import serving
from .test_hitless import reload
from .world import LOOPBACK, ingress, rule

pytestmark = [pytest.mark.asyncio(loop_scope="module"), pytest.mark.netns]


class Http1:
    """A connection that is never opened again. is_ending: the gateway has announced its end."""

    def __init__(self, host, reader, writer):
        self.host, self.reader, self.writer, self.is_ending = host, reader, writer, False

    async def ask(self, path="/"):
        self.writer.write(f"GET {path} HTTP/1.1\r\nhost: {self.host}\r\n\r\n".encode())
        head = (await self.reader.readuntil(b"\r\n\r\n")).lower()
        self.is_ending = b"connection: close" in head
        return await self.reader.readline()

    async def ends_politely(self):
        """A reset raises."""
        return await self.reader.read() == b"" and self.is_ending


class Http2(Http1):
    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.h2 = H2Connection()
        self.h2.initiate_connection()

    async def ask(self, path="/"):
        headers = {":method": "GET", ":scheme": "http", ":authority": self.host, ":path": path}
        self.h2.send_headers(self.h2.get_next_available_stream_id(), headers.items(), end_stream=True)
        body = b""
        while not body.endswith(b"\n"):
            self.writer.write(self.h2.data_to_send())
            body += b"".join(each.data for each in await self._frame() if isinstance(each, events.DataReceived))
        return body

    async def ends_politely(self):
        """After GOAWAY it is the client that closes."""
        while not self.is_ending:
            await self._frame()
        return True

    async def _frame(self):
        head = await self.reader.readexactly(9)
        found = self.h2.receive_data(head + await self.reader.readexactly(int.from_bytes(head[:3])))
        for each in found:
            if isinstance(each, events.ConnectionTerminated):
                assert each.error_code == 0 and each.last_stream_id >= self.h2.highest_outbound_stream_id
                self.is_ending = True
                self.h2.state_machine.state = ConnectionState.CLIENT_OPEN  # h2 takes no frame after GOAWAY; RFC 9113, 6.8 does
        return found


class Pod:
    """An endpoint. It answers /hold when the test says."""

    def __init__(self, name):
        self.name, self.holding, self.go, self.connections = name, asyncio.Event(), asyncio.Event(), set()

    async def __call__(self, request):
        self.connections.add(request.transport)
        if request.path == "/hold":
            self.holding.set()
            await self.go.wait()
        return web.Response(text=f"{self.name}\n")


@pytest.fixture(params=[Http1, Http2])
def protocol(request):
    return request.param


@pytest.fixture
def name(request, protocol):
    return f"k{abs(hash(request.node.name))}"


async def served(world, name):
    pod = Pod("old")
    await world.service(name, pod)
    await world.apply(ingress(name, rule(f"{name}.test", ("Prefix", "/", name))))
    return pod


@asynccontextmanager
async def connected(world, protocol, name):
    reader, writer = await asyncio.open_connection(LOOPBACK, world.http)
    try:
        async with patience.timeout(10):
            yield protocol(f"{name}.test", reader, writer)
    finally:
        writer.close()


async def held(pod, client):
    answer = asyncio.create_task(client.ask("/hold"))
    await pod.holding.wait()
    return answer


async def replace_pod(world, name):
    (old,) = (await world.api.client.list(ENDPOINT_SLICES, "default", labels=f"kubernetes.io/service-name={name}")).items
    await world.endpoint(name, await world.stack.enter_async_context(serving(Pod("new"))))
    await world.api.client.delete(ENDPOINT_SLICES, old["metadata"]["name"], "default")
    await world.settled()


async def cordon(world, is_cordoned):
    before = world.haproxy.reloads
    await world.api.client.patch(NODES, "node", "", {"spec": {"unschedulable": is_cordoned}})
    await until(lambda: world.haproxy.reloads > before, "a reload")


async def test_a_client_s_connection_outlasts_a_pod_and_the_gateway_s_own_end(world, protocol, name):
    pod = await served(world, name)
    async with connected(world, protocol, name) as busy, connected(world, protocol, name) as idle:
        answer = await held(pod, busy)
        assert await idle.ask() == b"old\n"
        assert len(pod.connections) == 2 and not any(each.is_closing() for each in pod.connections)
        await replace_pod(world, name)
        await until(lambda: any(each.is_closing() for each in pod.connections), "the idle connection ends", timeout=5)
        pod.go.set()
        assert [await answer, await busy.ask(), await idle.ask()] == [b"old\n", b"new\n", b"new\n"]
        await until(lambda: all(each.is_closing() for each in pod.connections), "the other one ends", timeout=5)
        assert not (busy.is_ending or idle.is_ending)


async def test_connections_to_an_endpoint_that_was_added_at_run_time_are_shared(world, protocol, name):
    pod = await served(world, name)
    async with connected(world, protocol, name) as client:
        for _ in range(5):
            await client.ask()
    assert len(pod.connections) == 1


@pytest.mark.parametrize("event", ["reload", "drain"])
async def test_kept_connections_end_politely(world, protocol, name, event):
    pod = await served(world, name)
    async with connected(world, protocol, name) as busy, connected(world, protocol, name) as idle:
        assert [await busy.ask(), await idle.ask(), busy.is_ending] == [b"old\n", b"old\n", False]
        answer = await held(pod, busy)
        await (reload(world, name) if event == "reload" else cordon(world, True))
        pod.go.set()
        assert await answer == b"old\n" and await busy.ends_politely()
        assert protocol is Http2 or await idle.ask() == b"old\n"
        assert await idle.ends_politely()
    if event == "drain":
        await cordon(world, False)


async def test_a_cordoned_node_serves_but_lets_no_client_keep_its_connection(world):
    await served(world, "cordoned")
    for is_cordoned in (True, False):
        await cordon(world, is_cordoned)
        async with connected(world, Http1, "cordoned") as client:
            assert (await client.ask(), client.is_ending) == (b"old\n", is_cordoned)
