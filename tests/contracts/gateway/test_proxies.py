"""Behind a load balancer or CDN: trusted proxies, the PROXY protocol, HSTS."""

import socket
import struct

import httpx
import pytest
import pytest_asyncio

from moorings_core.client.resources import SERVICES

from .wire import send
from .world import attached, gateway, ingress, started

pytestmark = [pytest.mark.asyncio(loop_scope="module"), pytest.mark.netns]
PROXY = "127.0.1.1"
BALANCER = "127.0.2.1"
STRANGER = "127.0.3.1"
HSTS = "max-age=600; includeSubDomains"


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def world():
    async with started(trustedProxies=["127.0.1.0/24"], proxyProtocolFrom=[BALANCER], hsts=HSTS, underscoresInHeaders=True) as made:
        office = ingress("office", annotations={"allowlist-source-range": "192.0.2.7, 2001:db8::7"})
        await made.apply(office, ingress("plain"), ingress("forced", annotations={"force-ssl-redirect": "true"}))
        yield made


def version_1(client):
    return f"PROXY TCP4 {client} 192.0.2.80 4000 80\r\n".encode()


def version_2(client):
    return b"\r\n\r\n\0\r\nQUIT\n\x21\x11" + struct.pack("!H4s4sHH", 12, *map(socket.inet_aton, (client, "192.0.2.80")), 4000, 80)


@pytest.mark.parametrize(
    ("source", "chain", "status"),
    [
        (PROXY, "192.0.2.7", 200),
        (PROXY, "nonsense, 192.0.2.7:4000, 127.0.1.2", 200),
        (PROXY, "2001:db8::7", 200),
        (PROXY, "[2001:db8::7]:4000", 200),
        (PROXY, "::ffff:192.0.2.7", 200),
        (PROXY, "192.0.2.7, 192.0.2.8", 403),
        (PROXY, "192.0.2.7\r\nX-Forwarded-For: 192.0.2.8", 403),
        (PROXY, '192.0.2.7, ", 192.0.2.8', 400),
        (PROXY, "192.0.2.7, unknown", 400),
        (PROXY, "192.0.2.777", 400),
        (STRANGER, "192.0.2.7", 403),
    ],
)
async def test_the_client_is_the_last_untrusted_address(world, source, chain, status):
    assert (await send(world.http, "office.test", "/", f"X-Forwarded-For: {chain}", source=source)).status == status


async def test_each_request_of_a_proxys_connection_has_its_own_client(world):
    async with httpx.AsyncClient(transport=httpx.AsyncHTTPTransport(local_address=PROXY), trust_env=False) as client:
        for address, status in (("192.0.2.7", 200), ("192.0.2.8", 403), ("192.0.2.7", 200)):
            answer = await client.get(f"http://127.0.0.1:{world.http}", headers={"host": "office.test", "x-forwarded-for": address})
            assert answer.status_code == status


async def test_tls_that_a_trusted_proxy_ended_counts(world):
    claims = "X-Forwarded-Proto: https", "X-Forwarded-For: 192.0.2.7", "api_key: 1", "X_Real_IP: 1"
    answer = await send(world.http, "forced.test", "/", *claims, source=PROXY)
    names = "x-forwarded-proto", "x-forwarded-port", "x-real-ip", "api_key", "x_real_ip"
    assert list(map(answer.seen["headers"].get, names)) == ["https", "443", "192.0.2.7", "1", None]
    assert answer.headers["strict-transport-security"] == HSTS
    assert (await send(world.http, "forced.test", "/", *claims, source=STRANGER)).status == 308


@pytest.mark.parametrize("header", [version_1, version_2])
async def test_only_balancers_speak_the_proxy_protocol(world, header):
    cases = (BALANCER, header("192.0.2.7")), (BALANCER, header("192.0.2.8")), (BALANCER, b""), (STRANGER, header("192.0.2.7"))
    assert [(await send(world.http, "office.test", source=source, preamble=line)).status for source, line in cases] == [200, 403, 0, 400]


async def test_source_ranges_of_a_stream_apply_to_the_balancers_client(world):
    await world.apply(gateway("tcp", {"protocol": "TCP"}), attached("tcp", "tcp", kind="TCPRoute"))
    await world.api.client.patch(SERVICES, "gateway-tcp", "default", {"spec": {"loadBalancerSourceRanges": ["192.0.2.7/32"]}})
    await world.settled()
    port = await world.node_port("tcp")
    assert [(await send(port, "x", source=BALANCER, preamble=version_1(f"192.0.2.{number}"))).status for number in (7, 8)] == [200, 0]


async def test_hsts_is_sent_only_over_tls(world):
    urls = "https://plain.test/", "https://office.test/", "http://plain.test/"
    assert [(await world.request(url)).headers.get("strict-transport-security") for url in urls] == [HSTS, HSTS, None]


async def test_ipv4_ranges_hold_for_the_mapped_addresses_of_a_dual_stack_balancer(world):
    await world.apply(ingress("banned", annotations={"denylist-source-range": "192.0.2.7"}))
    line = b"PROXY TCP6 ::ffff:192.0.2.7 ::ffff:192.0.2.80 4000 80\r\n"
    assert [(await send(world.http, host, source=BALANCER, preamble=line)).status for host in ("banned.test", "office.test")] == [403, 200]


async def test_a_websocket_whose_tls_a_proxy_ended_is_not_redirected(world):
    answers = [await send(world.http, "forced.test", "/", f"X-Forwarded-Proto: {scheme}", source=PROXY) for scheme in ("wss", "ws")]
    assert [answer.status for answer in answers] == [200, 308]


async def test_a_client_in_a_trusted_range_is_authenticated_by_a_host_that_redirects(world):
    login = ingress("login", annotations={"force-ssl-redirect": "true", "enable-cors": "true"})
    await world.apply(login, ingress("intranet", annotations={"auth-url": "https://login.test/"}))
    assert [await world.who("http://intranet.test/", source=source) for source in (STRANGER, PROXY)] == ["a", "a"]
