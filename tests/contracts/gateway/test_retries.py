"""`retry` of HTTPRoutes beyond the Gateway API's suite, which tries status codes only."""

import asyncio
import socket
import struct
from collections import Counter

import httpx
import pytest
import pytest_asyncio
from aiohttp import web

from .echo import echo
from .test_routes import of_api, route
from .world import LOOPBACK, started

pytestmark = [pytest.mark.asyncio(loop_scope="module"), pytest.mark.netns]
FLAKY = [{"name": "flaky", "port": 80}]


class Flaky:
    """Answers /FAILURE/TIMES/ANY with the request's body, after it has failed so many times."""

    def __init__(self):
        self.seen = Counter()

    async def __call__(self, request):
        body, (_, failure, times, *_) = await request.read(), request.path.split("/")
        self.seen[request.path] += 1
        if self.seen[request.path] > int(times):
            return web.Response(body=body)
        if failure.isdecimal():
            return web.Response(status=int(failure))
        if failure == "reset":
            request.transport.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        if failure != "silence":
            request.transport.abort()
        return await asyncio.Future()


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def world():
    async with started(channel="experimental") as made:
        made.flaky = Flaky()
        await made.service("flaky", made.flaky)
        listeners = [{"name": "http", "port": 80, "protocol": "HTTP"}]
        await made.apply(
            of_api("Gateway", "public", {"gatewayClassName": "moorings", "listeners": listeners}),
            route("none", backendRefs=FLAKY),
            route("twice", backendRefs=FLAKY, retry={"attempts": 2, "codes": [503]}),
            route("timed", backendRefs=FLAKY, retry={"attempts": 2}, timeouts={"backendRequest": "1s"}),
            route("whole", backendRefs=FLAKY, retry={"attempts": 2}, timeouts={"request": "1s"}),
        )
        yield made


async def ask(world, name, path, **options):
    """Return the answer, and how often the endpoint was asked."""
    async with httpx.AsyncClient(base_url=f"http://{LOOPBACK}:{world.https + 1}", trust_env=False) as client:
        answer = await client.post(f"{path}/{name}", headers={"host": f"{name}.test", **options.pop("headers", {})}, **options)
    return answer, world.flaky.seen[f"{path}/{name}"]


@pytest.mark.parametrize(
    ("name", "path", "status", "asked"),
    [
        ("twice", "/503/2", 200, 3),
        ("twice", "/503/3", 503, 3),
        ("twice", "/500/1", 500, 1),
        ("twice", "/reset/2", 200, 3),
        ("twice", "/close/2", 200, 3),
        ("twice", "/close/3", 502, 3),
        pytest.param("timed", "/silence/2", 200, 3, marks=pytest.mark.alone),
        pytest.param("timed", "/silence/3", 504, 3, marks=pytest.mark.alone),
        pytest.param("whole", "/silence/1", 504, 1, marks=pytest.mark.alone),
        ("none", "/503/1", 503, 1),
        ("none", "/close/1", 502, 1),
    ],
)
async def test_a_request_is_sent_again_as_its_rule_says(world, name, path, status, asked):
    answer, seen = await ask(world, name, path)
    assert (answer.status_code, seen) == (status, asked)


@pytest.mark.parametrize(("size", "status"), [(30_000, 200), (100_000, 503)])
async def test_a_body_that_fits_the_buffer_is_sent_again(world, size, status):
    async def slowly():
        yield b"x" * (size // 2)
        await asyncio.sleep(0.05)  # so that the halves arrive apart
        yield b"x" * (size // 2)

    answer, _ = await ask(world, "twice", f"/503/1/{size}", content=slowly(), headers={"content-length": str(size)})
    assert (answer.status_code, len(answer.content)) == (status, size * (status == 200))


async def test_a_policy_that_is_in_use_takes_no_reload(world):
    before = world.haproxy.reloads
    await world.apply(route("again", retry={"attempts": 2, "codes": [503]}))
    answer, _ = await ask(world, "again", "")
    assert (answer.json()["name"], world.haproxy.reloads) == ("a", before)


async def test_a_retry_goes_to_another_endpoint(world):
    async def broken(request):
        return web.Response(status=503)

    await world.service("mixed", broken, echo("sound"))
    await world.apply(route("mixed", backendRefs=[{"name": "mixed", "port": 80}], retry={"attempts": 1, "codes": [503]}))
    answers = await asyncio.gather(*(ask(world, "mixed", "") for _ in range(10)))
    assert {answer.status_code for answer, _ in answers} == {200}
