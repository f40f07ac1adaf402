"""Annotations of ingress-nginx that change requests and answers, each by its effect."""

import asyncio
import socket
import ssl
from urllib.parse import quote

import grpc
import pytest
from aiohttp import web

from moorings_core.base.pki.authority import Authority
from moorings_testing.waiting import until

from .echo import H2c, echo
from .world import ingress, rule, secret

pytestmark = [pytest.mark.asyncio(loop_scope="module"), pytest.mark.netns]
OWN = "ImplementationSpecific"
REWRITES = {
    "groups": (OWN, "/foo(/|$)(.*)", "/$2", {"/foo": "/", "/FOO/x/y?q=1": "/x/y?q=1", "/foo/a%20b%3F%25": "/a%20b%3F%25"}),
    "optional": (OWN, "/v(1)?/(x)?(.*)", "/$1-$2-$3", {"/v1/xy": "/1-x-y", "/v/xy": "/-x-y", "/v/y": "/--y", "/v/": "/--"}),
    "absent": (OWN, "/foo/(.*)", "/$1$7", {"/foo/x": "/x"}),
    "whole": ("Prefix", "/foo", "/", {"/foo/bar": "/"}),
    "exact": ("Exact", "/foo", "/", {"/foo": "/"}),
    "same": ("Prefix", "/foo", "/foo", {"/foo/bar": "/foo/bar"}),
    "root": ("Prefix", "/", "/", {"/bar": "/bar"}),
    "query": (OWN, "/u/(.*)", "/user?name=$1", {"/u/x?q=1": "/user?name=x&q=1", "/u/x": "/user?name=x", "/u/x&y": "/user?name=x%26y"}),
}


@pytest.mark.parametrize("case", REWRITES)
async def test_rewrite_target(world, case):
    kind, path, target, wanted = REWRITES[case]
    await world.apply(ingress(case, rule(f"{case}.test", (kind, path, "a")), annotations={"rewrite-target": target}))
    assert {each: (await world.request(f"http://{case}.test{each}")).json()["path"] for each in wanted} == wanted


async def test_use_regex(world):
    paths = (OWN, "/item/[0-9]+$", "b"), ("Prefix", "/", "a")
    await world.apply(ingress("regex", rule("regex.test", *paths), annotations={"use-regex": "true"}))
    assert [await world.who(f"http://regex.test{each}") for each in ("/Item/12", "/item/x", "/x/item/12")] == ["b", "a", "a"]


TLS = {"tls": [{"secretName": "none"}]}
REDIRECTS = {
    "tls": ({}, TLS, "tls.test:8080/x?q=1", (308, "https://tls.test/x?q=1")),
    "off": ({"ssl-redirect": "false"}, TLS, "off.test/", (200, None)),
    "clear": ({"ssl-redirect": "true"}, {}, "clear.test/", (200, None)),
    "forced": ({"force-ssl-redirect": "true"}, {}, "forced.test/", (308, "https://forced.test/")),
    "moved": ({"permanent-redirect": "https://new.test$request_uri"}, {}, "moved.test/x?q", (301, "https://new.test/x?q")),
    "coded": ({"permanent-redirect": "/new", "permanent-redirect-code": "308"}, {}, "coded.test/", (308, "/new")),
    "away": ({"temporal-redirect": "https://new.test"}, {}, "away.test/", (302, "https://new.test")),
    "app": ({"app-root": "/app"}, {}, "app.test/", (302, "/app")),
    "bare": ({"from-to-www-redirect": "true"}, {}, "www.bare.test/x", (308, "http://bare.test/x")),
}


@pytest.mark.parametrize("case", REDIRECTS)
async def test_redirects(world, case):
    annotations, spec, url, wanted = REDIRECTS[case]
    await world.apply(ingress(case, annotations=annotations, **spec))
    answer = await world.request(f"http://{url}")
    assert (answer.status_code, answer.headers.get("location")) == wanted


async def test_headers_for_the_endpoint(world):
    await world.apply(ingress("vhost", annotations={"upstream-vhost": "inner.test", "x-forwarded-prefix": "/p"}))
    for http2 in (False, True):
        seen = (await world.request("https://vhost.test/", http2=http2)).json()["headers"]
        assert (seen["host"], seen["x-forwarded-prefix"]) == ("inner.test", "/p")


async def pieces(size: int):
    for start in range(0, size, 8192):
        yield b"x" * min(8192, size - start)


@pytest.mark.parametrize("http2", [False, True])
@pytest.mark.parametrize("body", [bytes, pieces], ids=["length", "stream"])
async def test_body_size(world, http2, body):
    name = f"size-{body.__name__}-{http2:d}"
    await world.apply(ingress(name, annotations={"proxy-body-size": "40k"}))
    for size in (1, 40 * 1024):
        seen = (await world.request(f"https://{name}.test/", "POST", content=body(size), http2=http2)).json()
        assert seen["size"] == size
        assert not [each for each in seen["headers"] if each.startswith("x-moorings")]
    assert await world.who(f"https://{name}.test/", method="POST", content=body(40 * 1024 + 1), http2=http2) == 413


@pytest.mark.parametrize("http2", [False, True])
async def test_an_endpoint_never_takes_a_cut_body_for_whole(world, http2):
    name, whole = f"cut-{http2:d}", []

    async def reading(request):
        whole.append(len(await request.read()))
        return web.json_response({"name": name})

    await world.service(name, reading)
    await world.apply(ingress(name, rule(f"{name}.test", ("Prefix", "/", name)), annotations={"proxy-body-size": "100k"}))
    for size in (102_401, 110_000, 3_000_000) * 5:
        assert await world.who(f"https://{name}.test/", method="POST", content=pieces(size), http2=http2) == 413
    assert await world.who(f"https://{name}.test/", method="POST", content=pieces(100_000), http2=http2) == name
    assert whole == [100_000]


@pytest.mark.parametrize(("host", "answer"), [("upload", b"413 Content Too Large\n2 413"), ("unknown", b"404 Not Found\n2 404")])
async def test_curl_gets_the_answer_to_a_refused_upload_over_http2(world, tmp_path, host, answer):
    await world.apply(ingress(f"for-{host}", rule("upload.test"), annotations={"proxy-body-size": "1k"}))
    (tmp_path / "body").write_bytes(bytes(3_000_000))
    options = ["--silent", "--http2", "--insecure", "--noproxy", "*", "--max-time", "10", "--write-out", "%{http_version} %{http_code}"]
    request = ["--data-binary", f"@{tmp_path}/body", "--header", f"host: {host}.test", f"https://127.0.0.1:{world.https}/"]
    curl = await asyncio.create_subprocess_exec("curl", *options, *request, stdout=asyncio.subprocess.PIPE)
    assert (await curl.communicate())[0] == answer


async def test_a_refused_upload_over_http2_may_be_broken_off(world):
    async def half():
        yield bytes(100_000)
        raise OSError("broken off")

    await world.apply(ingress("broken", annotations={"proxy-body-size": "1k"}))
    with pytest.raises(OSError, match="broken off"):
        await world.request("https://broken.test/", "POST", headers={"content-length": "200000"}, content=half(), http2=True)

    def streams():
        with socket.socket(socket.AF_UNIX) as runtime:
            runtime.connect(str(world.directory / "gateway/runtime.sock"))
            runtime.sendall(b"show sess\n")
            return runtime.makefile().read()

    await until(lambda: "fe=ingress443" not in streams(), "the stream ends", timeout=5)
    assert await world.who("https://broken.test/", http2=True) == "a"


async def test_the_body_of_a_get_over_http2_is_limited_though_it_comes_late(world):
    async def late(size):
        await asyncio.sleep(0.05)
        yield bytes(size)

    await world.apply(ingress("get", annotations={"proxy-body-size": "1k"}))
    found = [await world.who("https://get.test/", content=body, http2=True) for body in (None, late(1024), late(1025))]
    assert found == ["a", "a", 413]


async def test_grpc_goes_by_http2_and_only_bodies_with_a_length_are_limited(world):
    whole = []
    server = await asyncio.get_running_loop().create_server(lambda: H2c(whole), "127.0.0.1")
    await world.stack.enter_async_context(server)
    await world.api.create({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "grpc"}, "spec": {"ports": [{"port": 80}]}})
    await world.endpoint("grpc", server.sockets[0].getsockname()[1])
    annotations = {"backend-protocol": "GRPC", "proxy-body-size": "100k"}
    await world.apply(ingress("grpc", rule("grpc.test", ("Prefix", "/", "grpc")), annotations=annotations))
    assert await world.who("https://grpc.test/", method="POST", content=pieces(110_000), http2=True) == "h2c"
    assert await world.who("https://grpc.test/", method="POST", content=bytes(110_000), http2=True) == 413
    assert whole == [110_000]
    assert "proxy-body-size" in await world.event("grpc", "UnsupportedAnnotation")


async def test_timeouts(world):
    await world.apply(ingress("slow", annotations={"proxy-read-timeout": "1", "proxy-body-size": "1m"}), ingress("patient"))
    slow = {"headers": {"x-delay": "1.5"}}
    found = await asyncio.gather(
        world.who("http://slow.test/"),
        world.who("http://slow.test/", **slow),
        world.who("http://slow.test/", method="POST", content=pieces(10), **slow),
        world.who("http://patient.test/", **slow),
    )
    assert found == ["a", 504, 504, "a"]


@pytest.mark.parametrize("http2", [False, True])
async def test_a_body_size_holds_for_its_own_paths_and_each_request_counts_once(world, http2):
    name = f"part-{http2:d}"
    small = ingress(name, rule(f"{name}.test", ("Prefix", "/small", "a")), annotations={"proxy-body-size": "1k"})
    patient = ingress(f"{name}-rest", rule(f"{name}.test"), annotations={"proxy-read-timeout": "90"})
    await world.apply(small, patient)
    requests = [("/small", 1024), ("/small", 1025), ("/x/%2e%2e/small", 1025), ("/other", 1025)]
    answers = [await world.who(f"https://{name}.test{path}", method="POST", content=bytes(size), http2=http2) for path, size in requests]
    assert answers == ["a", 413, 413, "a"]
    counted = [each for each in world.haproxy.metrics() if each.name == "moorings_gateway_requests" and ("name", name) in each.labels]
    assert [each.value for each in counted] == [3]


async def test_grpc_over_tls_on_both_sides(world):
    authority = Authority.create("grpcs")
    inner, outer = (authority.issue(each, hosts=[f"{each}.test"]) for each in ("inner", "grpcs"))

    async def refuse(message, context):
        await context.abort(grpc.StatusCode.NOT_FOUND, message.decode())

    async def upper(message, context):
        return message.upper()

    methods = {each.__name__: grpc.unary_unary_rpc_method_handler(each) for each in (refuse, upper)}
    server = grpc.aio.server(handlers=[grpc.method_handlers_generic_handler("Echo", methods)])
    await world.api.create({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "grpcs"}, "spec": {"ports": [{"port": 80}]}})
    await world.endpoint("grpcs", server.add_secure_port("127.0.0.1:0", grpc.ssl_server_credentials([(inner.key_pem, inner.cert_pem)])))
    await server.start()
    world.stack.push_async_callback(server.stop, None)
    verified = {"backend-protocol": "GRPCS", "proxy-ssl-secret": "default/grpcs", "proxy-ssl-verify": "on", "proxy-ssl-name": "inner.test"}
    tls = [{"hosts": ["grpcs.test"], "secretName": "grpcs"}]
    await world.apply(
        secret("grpcs", {"ca.crt": authority.cert_pem, "tls.crt": outer.cert_pem, "tls.key": outer.key_pem}),
        ingress("grpcs", rule("grpcs.test", ("Prefix", "/", "grpcs")), annotations=verified, tls=tls),
    )
    options = [("grpc.ssl_target_name_override", "grpcs.test"), ("grpc.enable_http_proxy", 0)]
    async with grpc.aio.secure_channel(f"127.0.0.1:{world.https}", grpc.ssl_channel_credentials(authority.cert_pem), options) as channel:
        assert await channel.unary_unary("/Echo/upper")(b"word", timeout=10) == b"WORD"
        with pytest.raises(grpc.aio.AioRpcError) as refused:
            await channel.unary_unary("/Echo/refuse")(b"why", timeout=10)
    assert (refused.value.code(), refused.value.details()) == (grpc.StatusCode.NOT_FOUND, "why")


async def test_https_to_endpoints(world, tmp_path):
    authority, context = Authority.create("endpoints"), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    pair = authority.issue("inner", hosts=["inner.test"])
    context.load_cert_chain(*pair.write(tmp_path, "inner"))
    await world.service("secure", tls=context)
    await world.api.create(secret("ca", {"ca.crt": authority.certificate.cert_pem, "tls.crt": pair.cert_pem, "tls.key": pair.key_pem}))
    await world.api.create(secret("ca-only", {"ca.crt": authority.cert_pem}))
    verified = {"backend-protocol": "HTTPS", "proxy-ssl-secret": "default/ca", "proxy-ssl-verify": "on"}
    cases = {
        "https": {"backend-protocol": "https"},
        "older": {"ingress.kubernetes.io/secure-backends": "true"},
        "verified": verified | {"proxy-ssl-name": "inner.test"},
        "misnamed": verified | {"proxy-ssl-name": "other.test"},
        "ca-only": verified | {"proxy-ssl-name": "inner.test", "proxy-ssl-secret": "ca-only"},
    }
    await world.apply(*(ingress(name, rule(f"{name}.test", ("Prefix", "/", "secure")), annotations=each) for name, each in cases.items()))
    assert [await world.who(f"http://{name}.test/") for name in cases] == ["secure", "secure", "secure", 503, "secure"]


async def test_affinity(world):
    await world.service("pair", echo("one"), echo("two"))
    annotations = {"affinity": "cookie", "session-cookie-name": "route", "session-cookie-max-age": "60", "proxy-body-size": "1m"}
    await world.apply(ingress("sticky", rule("sticky.test", ("Prefix", "/shop", "pair")), annotations=annotations))
    url = "https://sticky.test/shop"
    assert {await world.who(url) for _ in range(4)} == {"one", "two"}
    first = await world.request(url, headers={"cookie": "route=gone"})
    cookie, *attributes = first.headers["set-cookie"].split("; ")
    assert set(attributes) == {"Path=/shop", "Max-Age=60", "HttpOnly", "Secure"}
    later = [await world.request(url, headers={"cookie": cookie}) for _ in range(4)]
    later += [await world.request(url, "POST", headers={"cookie": cookie}, content=pieces(10)) for _ in range(4)]
    assert {(each.json()["name"], each.headers.get("set-cookie")) for each in later} == {(first.json()["name"], None)}


async def test_cors(world):
    listed = {"cors-allow-origin": "https://a.test, https://*.b.test", "cors-allow-methods": "PUT, GET", "cors-max-age": "0"}
    await world.apply(ingress("cors", annotations={"enable-cors": "true"}), ingress("some", annotations={"enable-cors": "true", **listed}))

    async def allowed(host, origin):
        return (await world.request(f"http://{host}/", headers={"origin": origin})).headers.get("access-control-allow-origin")

    assert await allowed("cors.test", "https://x.test") == "*"
    origins = ["https://a.test", "https://x.b.test", "https://xb.test", "http://a.test"]
    assert [await allowed("some.test", each) for each in origins] == [*origins[:2], None, None]
    answer = await world.request("http://some.test/", "OPTIONS", headers={"origin": origins[0], "access-control-request-method": "PUT"})
    found = [answer.headers[f"access-control-{each}"] for each in ("allow-methods", "max-age", "allow-credentials")]
    assert (answer.status_code, found) == (204, ["PUT, GET", "0", "true"])


def canary(name: str, annotations, main=None):
    second = ingress(f"{name}-canary", rule(f"{name}.test", ("Prefix", "/", "b")), annotations={"canary": "true", **annotations})
    return second, ingress(name, annotations=main)


async def test_a_canary_is_chosen_by_header_then_cookie_then_weight(world):
    by = {"canary-by-header": "X-Canary", "canary-by-cookie": "canary"}
    await world.apply(*canary("none", by), *canary("all", by | {"canary-weight": "100"}))
    for headers, wanted in (
        ({}, ["a", "b"]),
        ({"x-canary": "always", "cookie": "canary=never"}, ["b", "b"]),
        ({"x-canary": "never", "cookie": "canary=always"}, ["a", "a"]),
        ({"x-canary": "other", "cookie": "canary=always"}, ["b", "b"]),
        ({"cookie": "canary=never"}, ["a", "a"]),
    ):
        assert [await world.who(f"http://{each}.test/", headers=headers) for each in ("none", "all")] == wanted, headers


async def test_a_canary_by_pattern_and_by_share(world):
    await world.apply(
        *canary("pattern", {"canary-by-header": "x-user", "canary-by-header-pattern": "^qa-"}),
        *canary("half", {"canary-weight": "5", "canary-weight-total": "10"}),
    )
    assert [await world.who("http://pattern.test/", headers={"x-user": each}) for each in ("qa-1", "aqa-")] == ["b", "a"]
    assert 20 <= [await world.who("http://half.test/") for _ in range(100)].count("b") <= 80  # 6 standard deviations


async def test_text_stays_text(world):
    text = "a\"b'c;d\\e%[src]#${HOME}]]"
    await world.apply(
        *canary("text", {"canary-by-header": "x-text", "canary-by-header-value": f"{text} x"}, {"x-forwarded-prefix": f"/{text}"}),
        ingress("path", rule("path.test", (OWN, f"/{text}\n x", "b"))),
        ingress("lines", annotations={"x-forwarded-prefix": "/a\r\nx-more: 1", "upstream-vhost": "a\n  http-request deny"}),
    )
    seen = (await world.request("http://text.test/", headers={"x-text": f"{text} x"})).json()
    assert (seen["name"], seen["headers"]["x-forwarded-prefix"]) == ("b", f"/{text}")
    assert [await world.who(f"http://path.test/{quote(each)}") for each in (f"{text}\n x", text)] == ["b", 404]
    assert not {"x-more", "x-forwarded-prefix"} & (await world.request("http://lines.test/")).json()["headers"].keys()
    assert "upstream-vhost" in await world.event("lines", "InvalidAnnotation")
