"""No connection breaks by a change, whether it goes through the runtime API or takes a reload."""

import asyncio
import os
import signal
import ssl
from contextlib import asynccontextmanager

import aiohttp
import grpc
import httpx
import pytest
from aiohttp import web

from moorings_core.base.pki.authority import Authority
from moorings_core.client.resources import ENDPOINT_SLICES, SECRETS
from moorings_gateway.haproxy.process import Process
from moorings_gateway.haproxy.slot_kinds import PLAIN
from moorings_gateway.resources import GROUP, INGRESSES
from moorings_testing.waiting import until

from .echo import echo, serving
from .world import LOOPBACK, ingress, rule, secret, unverified

pytestmark = [pytest.mark.asyncio(loop_scope="module"), pytest.mark.netns]


def tls_secret(name, authority, host):
    issued = authority.issue(host, hosts=[host])
    return secret(name, {"tls.crt": issued.cert_pem, "tls.key": issued.key_pem})


async def reload(world, name):
    """A new listener takes a reload."""
    before = world.haproxy.reloads
    spec = {"gatewayClassName": "moorings", "listeners": [{"name": "http", "port": 80, "protocol": "HTTP"}]}
    await world.apply({"apiVersion": f"{GROUP}/v1", "kind": "Gateway", "metadata": {"name": name}, "spec": spec})
    await until(lambda: world.haproxy.reloads > before, "a reload")


class Streams:
    """An endpoint with a WebSocket that echoes, and downloads that get a piece whenever the test says."""

    def __init__(self):
        self.downloads = []

    async def __call__(self, request):
        if "upgrade" in request.headers:
            socket = web.WebSocketResponse()
            await socket.prepare(request)
            async for message in socket:
                await socket.send_bytes(message.data)
            return socket
        response = web.StreamResponse()
        await response.prepare(request)
        self.downloads.append(response)
        return await asyncio.Future()


@asynccontextmanager
async def download(world, host):
    async with (
        httpx.AsyncClient(verify=unverified(), trust_env=False) as client,
        client.stream("GET", f"https://{LOOPBACK}:{world.https}/", headers={"host": host}) as response,
    ):
        yield response.aiter_bytes()


@asynccontextmanager
async def grpc_stream(world):
    """Yield a call whose server repeats each message."""

    async def repeat(messages, context):
        async for message in messages:
            yield message

    server = grpc.aio.server(
        handlers=[grpc.method_handlers_generic_handler("Echo", {"Repeat": grpc.stream_stream_rpc_method_handler(repeat)})]
    )
    await world.api.create({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "grpc"}, "spec": {"ports": [{"port": 80}]}})
    await world.endpoint("grpc", server.add_insecure_port(f"{LOOPBACK}:0"))
    await server.start()
    await world.apply(ingress("grpc", rule("grpc.test", ("Prefix", "/", "grpc")), annotations={"backend-protocol": "GRPC"}))
    options = [("grpc.default_authority", "grpc.test"), ("grpc.enable_http_proxy", 0)]
    try:
        async with grpc.aio.insecure_channel(f"{LOOPBACK}:{world.http}", options) as channel:
            yield channel.stream_stream("/Echo/Repeat")()
    finally:
        await server.stop(None)


async def test_websockets_downloads_and_grpc_streams_outlive_changes_and_reloads(world):
    streams = Streams()
    await world.service("streams", streams)
    await world.apply(ingress("streams", rule("streams.test", ("Prefix", "/", "streams"))))
    async with (
        aiohttp.ClientSession() as session,
        session.ws_connect(f"http://{LOOPBACK}:{world.http}/", headers={"host": "streams.test"}) as socket,
        download(world, "streams.test") as pieces,
        grpc_stream(world) as call,
    ):

        async def all_go_on(word):
            await socket.send_bytes(word)
            await streams.downloads[0].write(word)
            await call.write(word)
            assert [await socket.receive_bytes(), await anext(pieces), await call.read()] == [word] * 3

        await all_go_on(b"start")
        for name in ("streams", "grpc"):
            await world.api.client.delete(INGRESSES, name, "default")
        await world.settled()
        assert await world.who("http://streams.test/") == 404
        await all_go_on(b"the routes, their slots and their servers are gone")
        for name in ("first", "second"):
            await reload(world, name)
            await all_go_on(name.encode())


async def test_no_request_fails_over_reloads_on_kept_or_new_connections(world):
    await world.apply(ingress("load"))
    statuses, done = [], asyncio.Event()

    async def ask(close):
        reader, writer = None, None
        while not done.is_set():
            if writer is None:
                reader, writer = await asyncio.open_connection(LOOPBACK, world.http)
            writer.write(b"HEAD / HTTP/1.1\r\nhost: load.test\r\n" + b"connection: close\r\n" * close + b"\r\n")
            head = (await reader.readuntil(b"\r\n\r\n")).lower()
            statuses.append(head.split()[1])
            if b"connection: close" in head or done.is_set():
                writer = writer.close()

    async with asyncio.TaskGroup() as tasks:
        for close in (False, False, True, True):
            tasks.create_task(ask(close))
        for name in ("third", "fourth"):
            await reload(world, name)
        done.set()
    assert set(statuses) == {b"200"}


async def test_an_idle_connection_to_a_replaced_process_gets_the_present_endpoints(world):
    await world.service("moving", echo("old"))
    await world.apply(ingress("moving", rule("moving.test", ("Prefix", "/", "moving"))))
    url, limits = f"http://{LOOPBACK}:{world.http}", httpx.Limits(keepalive_expiry=60)
    async with httpx.AsyncClient(base_url=url, headers={"host": "moving.test"}, trust_env=False, limits=limits) as client:
        assert (await client.get("/")).json()["name"] == "old"
        await reload(world, "fifth")
        (old,) = (await world.api.client.list(ENDPOINT_SLICES, "default", labels="kubernetes.io/service-name=moving")).items
        await world.endpoint("moving", await world.stack.enter_async_context(serving(echo("new"))))
        await world.api.client.delete(ENDPOINT_SLICES, old["metadata"]["name"], "default")
        await world.settled()
        answer = await client.get("/")
    assert (answer.json()["name"], answer.headers["connection"]) == ("new", "close")
    assert answer.json()["headers"]["x-forwarded-for"] == LOOPBACK


async def test_a_request_that_waits_over_a_reload_keeps_its_service(world):
    """Its body is counted, so it goes through the new process, where the slots have other numbers."""
    asked, allowed = asyncio.Event(), asyncio.Event()

    async def authorize(request):
        asked.set()
        await allowed.wait()
        return web.Response()

    async def body():
        yield b"x"

    await world.service("gate", authorize)
    await world.service("waiting")
    annotations = {"auth-url": "http://gate.default.svc/", "proxy-body-size": "1k"}
    await world.apply(ingress("waiting", rule("waiting.test", ("Prefix", "/", "waiting")), annotations=annotations))
    answer = asyncio.create_task(world.who("http://waiting.test/", method="POST", content=body()))
    await asked.wait()
    await world.service("earlier")
    await world.apply(ingress("earlier", rule("earlier.test", ("Prefix", "/", "earlier"))))
    await reload(world, "sixth")
    allowed.set()
    assert await answer == "waiting"


async def test_routes_endpoints_and_certificates_change_without_a_reload(world):
    before, authorities = world.haproxy.reloads, [Authority.create("first"), Authority.create("second")]
    trust = [ssl.create_default_context(cadata=each.cert_pem.decode()) for each in authorities]
    await world.service("fresh")
    tls = [{"hosts": ["fresh.test"], "secretName": "fresh"}]
    await world.apply(
        tls_secret("fresh", authorities[0], "fresh.test"), ingress("fresh", rule("fresh.test", ("Prefix", "/", "fresh")), tls=tls)
    )
    assert await world.who("https://fresh.test/", verify=trust[0]) == "fresh"
    await world.api.client.patch(SECRETS, "fresh", "default", {"data": tls_secret("fresh", authorities[1], "fresh.test")["data"]})
    await world.settled()
    assert await world.who("https://fresh.test/", verify=trust[1]) == "fresh"
    await world.api.client.delete(INGRESSES, "fresh", "default")
    await world.settled()
    with pytest.raises(httpx.ConnectError, match="CERTIFICATE_VERIFY_FAILED"):
        await world.request("https://fresh.test/", verify=trust[1])
    assert world.haproxy.reloads == before


async def test_rules_longer_than_a_command_are_stored_in_chunks(world):
    before, origins = world.haproxy.reloads, [f"https://{number}.origins.test" for number in range(1000)]
    await world.apply(ingress("long", annotations={"enable-cors": "true", "cors-allow-origin": ",".join(origins)}))
    answer = await world.request("http://long.test/", headers={"origin": origins[-1]})
    assert (answer.headers["access-control-allow-origin"], world.haproxy.reloads) == (origins[-1], before)


async def test_more_services_than_spare_slots_are_served(world):
    names = [f"many{number}" for number in range(PLAIN.spare + 10)]
    for name in names[:-1]:
        await world.api.create({"apiVersion": "v1", "kind": "Service", "metadata": {"name": name}, "spec": {"ports": [{"port": 80}]}})
    await world.service(names[-1])
    await world.apply(ingress("many", rule("many.test", *(("Prefix", f"/{name}", name) for name in names))))
    assert [await world.who(f"http://many.test/{name}") for name in (names[0], names[-1])] == [503, names[-1]]


async def test_a_process_that_another_program_has_stopped_is_replaced(world):
    before = world.haproxy.reloads
    os.kill(Process(world.directory / "gateway").running(), signal.SIGUSR1)
    await until(lambda: world.haproxy.reloads > before, "a new process")
    await world.apply(ingress("replaced"))
    assert (await world.who("http://replaced.test/"), world.haproxy.reloads) == ("a", before + 1)
