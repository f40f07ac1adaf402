"""Annotations that decide who gets through."""

import asyncio
import base64

import pytest
from aiohttp import web

from moorings_core.client.resources import SECRETS
from moorings_testing.waiting import until

from .world import ingress, rule, secret

pytestmark = [pytest.mark.asyncio(loop_scope="module"), pytest.mark.netns]
PASSWORD = "open:sesame"
HASHES = {
    "apr1": "$apr1$mR2oTqDY$6Rb894gDwAD44bRiCzvD50",
    "sha": "{SHA}k5A+xr53n4Lxr/w+OtkhllTIZrk=",
    "bcrypt": "$2y$04$LFb5Ex99SWAfkRmKgLRtIuA9h1PtlhCjff8Nur3hyJ7z/D0PA6A0O",
    "sha256": "$5$st5NXjUtmLgr16qx$lzUZRa/0eRSE9tC0HCP3YIYV8/8Ds7I5a0y.mEnfSG5",
}
"""Of PASSWORD, by `openssl passwd`, `openssl sha1` and crypt(3)"""


def basic(user: str, password: str = PASSWORD):
    return {"authorization": "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()}


def htpasswd(name: str, *users: str):
    return secret(name, {"auth": "".join(f"{user}:{HASHES[user]}\n" for user in users).encode()})


async def test_source_ranges(world):
    annotations = {"whitelist-source-range": "127.0.1.0/24, 127.0.0.9, ::1/128", "denylist-source-range": "127.0.1.128/25"}
    await world.apply(ingress("ranges", annotations=annotations), ingress("v6", annotations={"allowlist-source-range": "2001:db8::/32"}))
    wanted = {"127.0.1.1": "a", "127.0.0.9": "a", "127.0.0.1": 403, "127.0.1.200": 403}
    claimed = {"x-forwarded-for": "127.0.0.9"}
    assert {each: await world.who("http://ranges.test/", source=each, headers=claimed) for each in wanted} == wanted
    assert await world.who("http://v6.test/") == 403


@pytest.mark.parametrize("user", HASHES)
async def test_basic_authentication(world, user):
    realm, url = 'the "shop"; %[src]', f"http://{user}.test/"
    await world.apply(htpasswd(user, user), ingress(user, annotations={"auth-type": "basic", "auth-secret": user, "auth-realm": realm}))
    assert (await world.request(url)).headers["www-authenticate"] == r'Basic realm="the \"shop\"; %[src]"'
    assert [await world.who(url, headers=basic(user)) for _ in range(2)] == ["a", "a"]
    wrong = basic(user, "wrong"), basic(user, ""), basic(user, HASHES[user]), basic("other"), {"authorization": "Basic !"}
    assert [await world.who(url, headers=each) for each in wrong] == [401] * len(wrong)


async def test_a_removed_user_is_refused(world):
    await world.apply(htpasswd("two", "sha", "apr1"), ingress("two", annotations={"auth-type": "basic", "auth-secret": "two"}))
    assert await world.who("http://two.test/", headers=basic("sha")) == "a"
    await world.api.client.patch(SECRETS, "two", "default", {"data": htpasswd("two", "apr1")["data"]})
    await world.settled()
    assert [await world.who("http://two.test/", headers=basic(each)) for each in ("sha", "apr1")] == [401, "a"]


async def test_a_canary_keeps_the_authentication_of_the_main_rule(world):
    canary = ingress("canary", rule("main.test", ("Prefix", "/", "b")), annotations={"canary": "true", "canary-weight": "100"})
    await world.apply(htpasswd("main", "sha"), ingress("main", annotations={"auth-type": "basic", "auth-secret": "main"}), canary)
    assert [await world.who("http://main.test/", headers=each) for each in ({}, basic("sha"))] == [401, "b"]


async def test_every_spelling_of_a_path_meets_its_rule(world):
    closed = ingress("admin", rule("open.test", ("Prefix", "/admin", "b")), annotations={"denylist-source-range": "0.0.0.0/0"})
    await world.apply(ingress("open"), closed)
    paths = "/admin", "//admin", "/x/../admin", "/./admin/", "/%61dmin", "/x/%2e%2e/admin", "/admin%2fx", "/../admin", "/x//../admin?q"
    for http2 in (False, True):
        assert {path: await world.who(f"https://open.test{path}", http2=http2) for path in paths} == dict.fromkeys(paths, 403)
    assert await world.who("http://open.test/%61dmins") == "a"


def authority(asked: list):
    """Return an authentication service that answers with the status in a request's Authorization."""

    async def handler(request):
        asked.append((request.method, request.raw_path, request.headers, await request.read()))
        headers = [("x-user", "ann"), ("x-groups", "one"), ("x-groups", "two"), ("set-cookie", "a=1"), ("set-cookie", "b=2")]
        return web.Response(status=int(request.headers.get("authorization", 401)), headers=headers, text="text")

    return handler


async def test_external_authentication(world):
    await world.service("auth", authority(asked := []))
    annotations = {"auth-url": "http://auth.default.svc.cluster.local/check?x=1", "auth-response-headers": "X-User, X-Groups, X-Role"}
    await world.apply(ingress("external", annotations=annotations))
    claimed = {"authorization": "200", "x-user": "root", "x-role": "root", "x-original-method": "GET"}
    seen = (await world.request("http://external.test/p?q=1", "POST", headers=claimed, content=b"body")).json()
    assert [seen["size"], *map(seen["headers"].get, ("x-user", "x-groups", "x-role"))] == [4, "ann", "one, two", None]
    [(method, path, headers, body)] = asked
    assert (method, path, body, headers["host"]) == ("GET", "/check?x=1", b"", "auth.default.svc.cluster.local")
    assert (headers["x-original-url"], headers["x-original-method"]) == ("http://external.test/p?q=1", "POST")
    wanted = {"204": "a", "401": 401, "403": 403, "302": 500, "404": 500}
    assert {each: await world.who("https://external.test/", headers={"authorization": each}, http2=True) for each in wanted} == wanted


async def test_sign_in_at_a_host_of_the_gateway(world):
    await world.service("login", authority([]))
    login = ingress("login", rule("login.test", ("Prefix", "/oauth2", "login")), annotations={"force-ssl-redirect": "true"})
    annotations = {"auth-url": "https://login.test/oauth2/auth", "auth-signin": "https://login.test/oauth2/start"}
    await world.apply(login, ingress("signin", annotations=annotations))
    for scheme in ("https", "http"):
        answer = await world.request(f"{scheme}://signin.test/p?q=1&r")
        assert answer.status_code == 302
        assert answer.headers["location"] == f"https://login.test/oauth2/start?rd={scheme}://signin.test%2Fp%3Fq%3D1%26r"
        assert await world.who(f"{scheme}://signin.test/", headers={"authorization": "200"}) == "a"


async def test_an_authentication_service_without_endpoints_lets_nobody_in(world):
    empty = {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "empty"}, "spec": {"ports": [{"port": 80}]}}
    await world.apply(empty, ingress("down", annotations={"auth-url": "http://empty.default.svc/"}))
    assert await world.who("http://down.test/") == 500


INVALID = {
    "range": {"whitelist-source-range": "10.0.0.0/33"},
    "blank": {"whitelist-source-range": " , "},
    "deny": {"denylist-source-range": "nobody"},
    "digest": {"auth-type": "digest", "auth-secret": "x"},
    "no-secret": {"auth-type": "basic", "auth-secret": "absent"},
    "elsewhere": {"auth-type": "basic", "auth-secret": "kube-system/x"},
    "no-service": {"auth-url": "http://absent.default.svc/"},
    "not-served": {"auth-url": "https://unserved.test/"},
    "variable": {"auth-url": "http://a.default.svc/$remote_user"},
    "method": {"auth-url": "http://a.default.svc/", "auth-method": "PATCH"},
    "headers": {"auth-url": "http://a.default.svc/", "auth-response-headers": "X-User X-Groups"},
    "rate": {"limit-rps": "5/s"},
    "zone": {"denylist-source-range": "fe80::1%eth0"},
    "rewrite": {"rewrite-target": "/public/$uri"},
}


@pytest.mark.parametrize("case", INVALID)
async def test_an_invalid_restriction_closes_the_route(world, case):
    name = f"invalid-{case}"
    await world.apply(ingress(name, annotations=INVALID[case]))
    assert await world.who(f"http://{name}.test/") == 503
    assert any(map((await world.event(name, "InvalidAnnotation")).count, INVALID[case]))


async def test_rate_limits_count_each_client(world):
    await world.apply(ingress("second", annotations={"limit-rps": "1"}), ingress("minute", annotations={"limit-rpm": "3"}))
    for host, burst in (("second.test", 5), ("minute.test", 3)):
        found = [await world.who(f"http://{host}/") for _ in range(burst + 5)]
        assert (found[:burst], 429 in found) == (["a"] * burst, True)
        assert await world.who(f"http://{host}/", source="127.0.0.2") == "a"


async def test_the_limit_of_connections(world):
    held, release = [], asyncio.Event()

    async def holding(request):
        held.append(request)
        await release.wait()
        return web.json_response({"name": "held"})

    await world.service("held", holding)
    await world.apply(ingress("few", rule("few.test", ("Prefix", "/", "held")), annotations={"limit-connections": "2"}))
    first = asyncio.gather(*(world.who("http://few.test/") for _ in range(2)))
    await until(lambda: len(held) == 2, timeout=5)
    assert await world.who("http://few.test/") == 429
    release.set()
    assert await first == ["held", "held"]


async def test_an_application_is_not_taken_for_its_own_authorization_service(world):
    await world.apply(ingress("itself", annotations={"auth-url": "https://$host/oauth2/auth"}))
    assert await world.who("http://itself.test/") == 500
