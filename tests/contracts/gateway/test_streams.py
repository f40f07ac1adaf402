"""Long responses, uploads and tunnels."""

import asyncio
import time
from contextlib import closing

import aiohttp
import pytest
import pytest_asyncio
from h2.connection import H2Connection

from moorings_gateway.haproxy import configuration
from moorings_testing.waiting import until

from .test_hitless import Streams, reload
from .world import LOOPBACK, ingress, rule, started

pytestmark = [pytest.mark.asyncio(loop_scope="module"), pytest.mark.netns]


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def world():
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(configuration, "MIN_TUNNEL_SECONDS", 1)
        async with started(idleSeconds=3, reloadGraceSeconds=2) as made:
            yield made


async def streaming(world, name, annotations):
    streams = Streams()
    await world.service(name, streams)
    await world.apply(ingress(name, rule(f"{name}.test", ("Prefix", "/", name), ("Prefix", "/a", "a")), annotations=annotations))
    return streams


async def test_events_are_not_delayed_and_a_closed_stream_frees_its_place(world):
    streams = await streaming(world, "events", {"limit-connections": "1", "proxy-read-timeout": "600"})
    reader, writer = await asyncio.open_connection(LOOPBACK, world.http)
    with closing(writer):
        writer.write(b"GET / HTTP/1.1\r\nhost: events.test\r\n\r\n")
        await reader.readuntil(b"\r\n\r\n")
        delays = []
        for _ in range(10):
            start = time.monotonic()
            await streams.downloads[0].write(b"event")
            await reader.readuntil(b"event\r\n")
            delays.append(time.monotonic() - start)
        assert min(delays) < 0.15, "the kernel holds corked data for 0.2 s"
        assert await world.who("http://events.test/a") == 429

    async def is_admitted():
        return await world.who("http://events.test/a") == "a"

    await until(is_admitted, timeout=5)


async def test_the_window_of_http2_uploads(world):
    connection = H2Connection()
    connection.initiate_connection()
    reader, writer = await asyncio.open_connection(LOOPBACK, world.http)
    with closing(writer):
        writer.write(connection.data_to_send())
        connection.receive_data(await reader.read(1000))
    assert connection.remote_settings.initial_window_size == 512 * 1024


async def test_a_websocket_has_its_rules_timeout_and_ends_after_the_grace_of_a_reload(world):
    await streaming(world, "tunnel", {"proxy-read-timeout": "600"})
    url = f"http://{LOOPBACK}:{world.http}/"
    async with aiohttp.ClientSession() as session, session.ws_connect(url, headers={"host": "tunnel.test"}) as socket:
        await asyncio.sleep(4)
        await socket.send_bytes(b"awake")
        assert await socket.receive_bytes() == b"awake"
        await reload(world, "next")
        assert (await socket.receive(10)).type in (aiohttp.WSMsgType.CLOSED, aiohttp.WSMsgType.ERROR)
