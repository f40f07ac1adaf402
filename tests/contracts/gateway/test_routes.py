"""What routes have beyond the Gateway API's suite: annotations, bodies of mirrors, limits."""

import asyncio

import httpx
import pytest
import pytest_asyncio
from aiohttp import web

from moorings_gateway.resources import GROUP, PREFIX
from moorings_testing.waiting import until

from .world import LOOPBACK, secret

pytestmark = [pytest.mark.asyncio(loop_scope="module"), pytest.mark.netns]
PASSWORD = b"ann:{SHA}5en6G6MezRroT3XKqkdPOmY/BfQ=\n"
"""Of "secret\""""


def of_api(kind, name, spec, annotations=None):
    metadata = {"name": name, "annotations": {PREFIX + key: value for key, value in (annotations or {}).items()}}
    return {"apiVersion": f"{GROUP}/v1", "kind": kind, "metadata": metadata, "spec": spec}


def route(name, annotations=None, **rule):
    spec = {
        "parentRefs": [{"name": "public"}],
        "hostnames": [f"{name}.test"],
        "rules": [{"backendRefs": [{"name": "a", "port": 80}], **rule}],
    }
    return of_api("HTTPRoute", name, spec, annotations)


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def client(world):
    """A client of the Gateway `public`, which gets the first port after the Ingresses'."""
    listeners = [{"name": "http", "port": 80, "protocol": "HTTP"}]
    await world.apply(of_api("Gateway", "public", {"gatewayClassName": "moorings", "listeners": listeners}))
    async with httpx.AsyncClient(base_url=f"http://{LOOPBACK}:{world.https + 1}", trust_env=False) as made:
        yield made


async def test_annotations_of_a_route_authenticate_and_limit(world, client):
    annotations = {"auth-type": "basic", "auth-secret": "users", "proxy-body-size": "1k", "limit-rpm": "3", "nonsense": "1"}
    await world.apply(secret("users", {"auth": PASSWORD}), route("guarded", annotations))
    requests = [(None, b""), (("ann", "secret"), b"x" * 1024), (("ann", "secret"), b"x" * 1025), (("ann", "secret"), b"")]
    answers = [await client.post("/", headers={"host": "guarded.test"}, auth=auth, content=body) for auth, body in requests]
    assert [each.status_code for each in answers] == [401, 200, 413, 429]
    assert f"{PREFIX}nonsense" in await world.event("guarded", "UnsupportedAnnotation")


async def test_a_mirror_gets_the_body_or_nothing(world, client):
    mirrored = []

    async def note(request):
        mirrored.append(len(await request.read()))
        return web.Response(status=500)

    await world.service("mirror", note)
    await world.apply(
        route("mirrored", filters=[{"type": "RequestMirror", "requestMirror": {"backendRef": {"name": "mirror", "port": 80}}}])
    )
    for size in (100_000, 30_000):
        assert (await client.post("/", headers={"host": "mirrored.test"}, content=b"x" * size)).json()["size"] == size
    assert await until(lambda: mirrored) == [30_000]


async def test_a_mirrored_route_waits_for_a_slow_body(world, client):
    async def slowly():
        yield b"x"
        await asyncio.sleep(1.2)
        yield b"x"

    await world.apply(route("slow", filters=[{"type": "RequestMirror", "requestMirror": {"backendRef": {"name": "b", "port": 80}}}]))
    answers = await asyncio.gather(
        *(client.post("/", headers={"host": "slow.test", **each}, content=slowly()) for each in ({}, {"content-length": "2"}))
    )
    assert [each.status_code for each in answers] == [200, 200]


async def test_headers_beyond_the_limit_are_refused(world, client):
    await world.apply(route("headers"))

    async def status(kibibytes):
        headers = {f"x-{number}": "x" * 1000 for number in range(kibibytes)}
        return (await client.get("/", headers={"host": "headers.test", **headers})).status_code

    assert [await status(30), await status(33)] == [200, 400]
