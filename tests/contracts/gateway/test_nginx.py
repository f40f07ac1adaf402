"""The same requests to the gateway and to nginx: status, redirect, Service, target and headers at the endpoint are equal."""

import random

import pytest
import pytest_asyncio

from .nginx import running_nginx
from .test_access import HASHES, basic, htpasswd
from .wire import raw_service, send
from .world import ingress, rule

pytestmark = [pytest.mark.asyncio(loop_scope="module"), pytest.mark.netns]
OWN = "ImplementationSpecific"
TARGETS = {"strip": "/$2", "drop": "/$2?", "add": "/new/$2?k=v", "only": "/$2?k=v?", "away": "https://new.test/$2"}
INGRESSES = [
    ingress("paths", rule("paths.test", ("Prefix", "/", "x"), ("Prefix", "/p", "y"), ("Exact", "/p/q", "z"), ("Prefix", "/q/p", "z"))),
    ingress("wild", rule("*.paths.test", ("Prefix", "/", "y"))),
    ingress("exact", rule("one.paths.test", ("Prefix", "/", "z"))),
    ingress("regex", rule("regex.test", (OWN, "/p", "x"), (OWN, "/p/(?<n>[[:alpha:]]+)$", "y")), annotations={"use-regex": "true"}),
    ingress("basic", rule("basic.test", ("Prefix", "/", "x")), annotations={"auth-type": "basic", "auth-secret": "users"}),
    *(ingress(name, rule(f"{name}.test", (OWN, "/p(/|$)(.*)", "x")), annotations={"rewrite-target": to}) for name, to in TARGETS.items()),
]
SEGMENTS = [
    "p",
    "p",
    "q",
    "q",
    "P",
    "",
    ".",
    "x/..",
    "%70",
    "p%2Fq",
    "x/%2e%2e",
    "p;id=1",
    "[1]",
    "a%20b",
    "%25",
    "%3F",
    "é",
    "%C3%A9",
    "a+b",
]
QUERIES = ["", "", "?q=1", "?a=%20&b=é", "?x=/../p"]


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def both(world):
    """A function that returns what comes of a request at the gateway and at nginx."""
    ports = {name: await raw_service(world, name) for name in "xyz"}
    await world.apply(htpasswd("users", "sha"), *INGRESSES)
    async with running_nginx(world.directory, INGRESSES, ports, f"sha:{HASHES['sha']}\n") as nginx:

        async def results(*request):
            answers = [await send(port, *request) for port in (world.http, nginx)]
            return [answer.seen if answer.status == 200 else (answer.status, answer.headers.get("location")) for answer in answers]

        yield results


async def differences(both, requests):
    return [(request, *results) for request in requests if (results := await both(*request))[0] != results[1]]


async def test_hosts(both):
    valid = "paths.test", "PATHS.test:8080", "paths.test:", "one.paths.test", "a_b.paths.test", "a.b.paths.test", "[::1]:80", "127.0.0.1"
    invalid = "", "paths..test", "x.test/,paths.test", "paths.test x"
    assert await differences(both, [(host,) for host in (*valid, *invalid)]) == []
    assert [result["name"] for result in await both("one.paths.test.")] == ["z", "z"]


@pytest.mark.parametrize("name", ["paths", "regex", "strip", "drop", "add", "only"])
async def test_paths_and_rewrites(both, name):
    draw = random.Random(name)
    paths = ["/".join([draw.choice(("", "/p")), *draw.choices(SEGMENTS, k=draw.randint(1, 3))]) for _ in range(80)]
    assert await differences(both, [(f"{name}.test", path + draw.choice(QUERIES)) for path in paths]) == []


async def test_each_byte_in_a_rewritten_path(both):
    assert await differences(both, [("strip.test", f"/p/a%{byte:02x}b") for byte in range(1, 256) if byte != ord("\n")]) == []


async def test_a_rewrite_to_a_url_redirects(both):
    assert await both("away.test", "/p/x;a=1?q=1") == [(302, "https://new.test/x;a=1?q=1")] * 2


async def test_headers(both):
    names = "X_User", "X.User", "Proxy", "X-Scheme", "X-Real-IP", "Forwarded", "Authorization", "X-Other", "Bad Name", "X_Forwarded_For"
    forwarded = (f"X-Forwarded-{name}" for name in ("For", "Host", "Port", "Proto", "Scheme"))
    requests = [("paths.test", "/", f"{name}: é, 1") for name in (*names, *forwarded)]
    requests += [("basic.test", "/", f"Authorization: {basic(user)['authorization']}") for user in ("sha", "nobody")]
    assert await differences(both, [*requests, ("paths.test", "/", "A: 1", "A: 2", "Empty:")]) == []
