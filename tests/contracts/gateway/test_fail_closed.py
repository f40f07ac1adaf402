"""A restriction that is invalid, unsupported or too large closes what it protects, and no client gets around a valid one."""

import asyncio
import socket
import ssl

import httpx
import pytest

from moorings_core.base import patience
from moorings_core.base.pki.authority import Authority
from moorings_core.client.resources import SERVICES
from moorings_gateway.resources import GATEWAYS, INGRESSES, PREFIX
from moorings_testing.waiting import until

from .test_annotations import canary
from .test_hitless import tls_secret
from .wire import send
from .world import LOOPBACK, NGINX, _listens, attached, gateway, ingress, rule, unverified

pytestmark = [pytest.mark.asyncio(loop_scope="module"), pytest.mark.netns]
OFFICE = {f"{PREFIX}allowlist-source-range": "127.0.0.9"}
UNENFORCED = {
    "mode": {"auth-tls-secret": "ca", "auth-tls-verify-client": "required"},
    "name": {"auth-tls-secret": "ca", "auth-tls-verify-client": "optional", "auth-tls-match-cn": "CN=ann"},
    "haproxy": {"haproxy.org/allow-list": "192.0.2.1"},
    "community": {"haproxy-ingress.github.io/allowlist-source-range": "192.0.2.1"},
    "traefik": {"traefik.ingress.kubernetes.io/router.middlewares": "auth@file"},
    "untyped": {"auth-secret": "users"},
    "snippet": {"server-snippet": "location /metrics { deny all; }"},
}
HARMLESS = {
    "optional": {"auth-tls-secret": "ca", "auth-tls-verify-client": "optional"},
    "frames": {"configuration-snippet": 'more_set_headers "X-Frame-Options: deny";'},
    "both": {"haproxy-ingress.github.io/allowlist-source-range": "127.0.0.1", "allowlist-source-range": "127.0.0.1"},
}
EXPRESSIONS = {
    "/u/(?<id>[0-9]+)": ("/u/1", 403),
    "/(?i)ops": ("/ops", 403),
    "(?i)/ci/.*": ("/CI/x", 403),
    "/admin/.*z": ("/admin/x%0az", 403),
    "/n/(?<id>(?!x).)": ("/n/1", 403),
    "/r/[:digit:]*": ("/r/1", 503),
    "/broken/(": ("/broken/x", 503),
    r"/range/[\d-x]": ("/range/1", 503),
    "/deep/(a|b)*c": ("/deep/" + "a" * 20_000 + "c", 503),
}


async def test_restrictions_that_are_not_enforced(world):
    sibling = ingress("sibling", rule("mode.test", ("Prefix", "/api", "a")))
    await world.apply(sibling, *(ingress(name, annotations=annotations) for name, annotations in (UNENFORCED | HARMLESS).items()))
    for name, annotations in UNENFORCED.items():
        assert await world.who(f"https://{name}.test/") == 503, name
        assert next(iter(annotations)) in await world.event(name, "UnenforcedRestriction")
    assert await world.who("https://mode.test/api") == 503
    assert {await world.who(f"https://{name}.test/") for name in HARMLESS} == {"a"}


async def test_restrictions_that_routes_cannot_enforce(world):
    await world.apply(
        gateway("http"),
        attached("prefix", "http", {f"{NGINX}allowlist-source-range": "192.0.2.1"}),
        gateway("tcp", {"protocol": "TCP"}),
        attached("stream", "tcp", OFFICE, "TCPRoute"),
    )
    assert [(await send(await world.node_port(name), "any.test")).status for name in ("http", "tcp")] == [503, 0]
    assert "allowlist" in await world.event("prefix", "UnenforcedRestriction")


async def test_a_guarded_expression_never_falls_through(world):
    paths = [("ImplementationSpecific", text.replace("(?i)/", "/"), "a") for text in EXPRESSIONS]
    routes = [
        attached(f"regex{number}", "regex", OFFICE, matches=[{"path": {"type": "RegularExpression", "value": text}}])
        for number, text in enumerate(EXPRESSIONS)
    ]
    guarded = ingress("guarded", rule("regex.test", *paths), annotations=OFFICE | {"use-regex": "true"})
    literal = ingress("literal", rule("regex.test", ("ImplementationSpecific", "/literal/.*", "a")), annotations=OFFICE)
    await world.apply(ingress("regex"), guarded, literal, gateway("regex"), attached("open", "regex"), *routes)
    for port in (world.http, await world.node_port("regex")):
        for path, status in (*EXPRESSIONS.values(), ("/u/x", 200), ("/other", 200)):
            assert (await send(port, "regex.test", path)).status == status, path[:20]
    assert await world.who("http://regex.test/literal/x") == 503


@pytest.mark.parametrize(("hosts", "answers"), [(60, [403, "a"]), (1200, [503, 503])])
async def test_a_long_allowlist_for_many_hosts(world, hosts, answers):
    name = f"wide{hosts}"
    await world.apply(ingress(name, *(rule(f"h{number}.{name}.test") for number in range(hosts))))
    ranges = ",".join(["127.0.0.9", *(f"198.18.{100 + number // 100}.{100 + number % 100}" for number in range(1000))])
    await world.api.client.patch(INGRESSES, name, "default", {"metadata": {"annotations": {f"{NGINX}allowlist-source-range": ranges}}})
    await world.settled()
    assert [await world.who(f"http://h59.{name}.test/", source=source) for source in (LOOPBACK, "127.0.0.9")] == answers
    await world.api.client.delete(INGRESSES, name, "default")


async def is_refused_by_http2(world, host):
    """RFC 9113, 8.1.1, allows a status or the stream error PROTOCOL_ERROR for a malformed request. HAProxy 3 sends the latter."""
    try:
        return await world.who("https://x.w.test/", headers={"host": host}, http2=True) == 400
    except httpx.RemoteProtocolError as error:
        return "error_code:1, remote_reset:True" in str(error)


async def test_ambiguous_requests_are_refused(world):
    await world.apply(ingress("all", rule("*.w.test")), ingress("admin", rule("admin.w.test"), annotations=OFFICE))
    for host in ("x.w.test/,admin.w.test", "x.w.test:@admin.w.test", "admin.w.test:80,x.w.test", "x.w.test..", "x.w.test:x"):
        assert (await send(world.http, host)).status == 400, host
        assert await is_refused_by_http2(world, host), host
    for request in (["http://admin.w.test/"], ["/a#b"], ["/", "Host: admin.w.test"], ["/", "Content-Length : 5"], ["/", "a: \0"]):
        assert (await send(world.http, "x.w.test", *request)).status == 400, request
    assert await world.who("http://admin.w.test.:80/") == 403
    for http2 in (False, True):
        assert (await world.request("https://x.w.test./", http2=http2)).json()["headers"]["host"] == "x.w.test"


async def test_source_ranges_hold_at_the_nodes_port(world):
    await world.apply(gateway("inner"), attached("inner", "inner"))
    await world.api.client.patch(SERVICES, "gateway-inner", "default", {"spec": {"loadBalancerSourceRanges": ["127.0.1.0/24"]}})
    await world.settled()
    port = await world.node_port("inner")
    assert [(await send(port, "any.test", source=source)).status for source in ("127.0.1.1", "127.0.2.1")] == [200, 0]


async def test_a_session_of_another_port_does_not_replace_a_client_certificate(world):
    authority = Authority.create("clients")
    bundle = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "ca"}, "data": {"ca.crt": authority.cert_pem.decode()}}
    tls = {"frontend": {"default": {"validation": {"caCertificateRefs": [{"group": "", "kind": "ConfigMap", "name": "ca"}]}}}}
    listener = {"protocol": "HTTPS", "tls": {"certificateRefs": [{"name": "mutual"}]}}
    await world.apply(bundle, tls_secret("mutual", authority, "mutual.test"), gateway("mutual", listener, tls=tls))
    context = unverified()
    context.maximum_version = ssl.TLSVersion.TLSv1_2
    context.options |= ssl.OP_NO_TICKET

    def connect(port, session=None):
        return context.wrap_socket(socket.create_connection((LOOPBACK, port), 10), server_hostname="mutual.test", session=session)

    with await asyncio.to_thread(connect, world.https) as first:
        first.sendall(b"GET / HTTP/1.1\r\nhost: none.test\r\n\r\n")
        assert first.recv(100)
        with pytest.raises(ssl.SSLError):
            await asyncio.to_thread(connect, await world.node_port("mutual"), first.session)


async def test_a_restricted_canary_of_an_open_ingress_is_closed(world):
    annotations = OFFICE | {"canary-weight": "100"}
    await world.apply(*canary("alone", annotations), *canary("copied", annotations, OFFICE))
    assert [await world.who(f"http://{name}.test/", source="127.0.0.9") for name in ("alone", "copied")] == [503, "b"]


async def test_a_restriction_on_a_gateway_closes_it(world):
    await world.apply(gateway("whole"), attached("whole", "whole"))
    port = await world.node_port("whole")
    await world.api.client.patch(GATEWAYS, "whole", "default", {"metadata": {"annotations": OFFICE}})
    await world.settled()
    assert "allowlist" in (await world.api.client.get(GATEWAYS, "whole", "default"))["status"]["conditions"][0]["message"]
    await until(lambda: not _listens(port), "the replaced process closes the port")
    with pytest.raises(ConnectionRefusedError):
        await send(port, "any.test")


async def test_source_ranges_hold_for_datagrams(world):
    spec = {"ports": [{"port": 80, "protocol": "UDP"}]}
    with socket.socket(type=socket.SOCK_DGRAM | socket.SOCK_NONBLOCK) as endpoint:
        endpoint.bind((LOOPBACK, 0))
        await world.api.create({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "udp"}, "spec": spec})
        await world.endpoint("udp", endpoint.getsockname()[1])
        await world.apply(gateway("udp", {"protocol": "UDP"}), attached("udp", "udp", kind="UDPRoute", service="udp"))
        await world.api.client.patch(SERVICES, "gateway-udp", "default", {"spec": {"loadBalancerSourceRanges": ["127.0.1.0/24"]}})
        await world.settled()
        for source in ("127.0.2.1", "127.0.1.1"):
            with socket.socket(type=socket.SOCK_DGRAM) as client:
                client.bind((source, 0))
                client.sendto(source.encode(), (LOOPBACK, await world.node_port("udp")))
        assert await patience.wait_for(asyncio.get_running_loop().sock_recv(endpoint, 100), 10) == b"127.0.1.1"
