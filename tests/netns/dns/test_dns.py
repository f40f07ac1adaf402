"""What moorings' DNS server does beyond its contract (tests/contracts/dns). dig asks through the virtual address."""

import asyncio
import contextlib
import socket
from collections.abc import AsyncIterator
from dataclasses import replace
from pathlib import Path

import dns.flags
import dns.message
import dns.rrset
import pytest

from moorings_core.base import patience
from moorings_core.client.resources import NODES
from moorings_core.kernel.namespaces import call_in
from moorings_core.ports.cluster import ClusterConfig, DnsConfig, NetworkConfig, ServicesConfig
from moorings_core.ports.node import NodeContext
from moorings_proxy.component import ProxyComponent
from moorings_proxy.dns.component import DnsComponent
from moorings_proxy.dns.forward import Forwarder
from moorings_proxy.dns.server import Resolver, Server
from moorings_proxy.nftables import NftablesProxy

pytestmark = pytest.mark.netns
CONFIG = ClusterConfig(
    network=NetworkConfig(pod_cidrs=("10.64.0.0/16",)), services=ServicesConfig(cidrs=("10.96.0.0/16",), dns=DnsConfig())
)
DNS_IP, NODE, NODE6 = "10.96.0.10", "172.30.0.2", "fd30::2"
NAME = "kube-dns.kube-system.svc.cluster.local"


@contextlib.asynccontextmanager
async def running(*components) -> AsyncIterator[None]:
    tasks = [asyncio.create_task(c.run()) for c in components]
    try:
        yield
    finally:
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)


def parts(client, lab, upstreams=(), config=CONFIG, addresses=(NODE,)) -> tuple[DnsComponent, ProxyComponent]:
    context = NodeContext("n1", addresses, client, config, Path("/nowhere"), Path("/nowhere"))
    dns_part = DnsComponent(context, lambda: upstreams, open_socket=lambda f, k: call_in(lab.node, lambda: socket.socket(f, k)))
    # The health ports of the proxy would be opened in the test's own namespace: there are none here.
    return dns_part, ProxyComponent(context, lambda settings: NftablesProxy(replace(settings, netns=lab.node)))


async def dig(lab, *arguments: str, server: str = DNS_IP, where: str = "p1") -> str:
    return (await asyncio.to_thread(lab.run, where, "dig", f"@{server}", "+tries=1", "+time=5", *arguments, check=False)).strip()


async def eventually_dig(lab, wanted: str, *arguments: str, **more) -> None:
    while await dig(lab, "+short", *arguments, **more) != wanted:
        await asyncio.sleep(0.05)


@contextlib.asynccontextmanager
async def upstream() -> AsyncIterator[tuple[tuple[str, int], list[str]]]:
    """A DNS server of dnspython's making on loopback: example.org has an address, the rest does not exist."""
    asked: list[str] = []

    class Protocol(asyncio.DatagramProtocol):
        def connection_made(self, transport):
            self.transport = transport

        def datagram_received(self, data, address):
            query = dns.message.from_wire(data)
            name = query.question[0].name.to_text()
            asked.append(name.lower())
            answer = dns.message.make_response(query)
            if name.lower() == "example.org.":
                answer.answer.append(dns.rrset.from_text(query.question[0].name, 300, "IN", "A", "192.0.2.7"))
            else:
                answer.set_rcode(3)
            self.transport.sendto(answer.to_wire(), address)

    loop = asyncio.get_running_loop()
    transport, _ = await loop.create_datagram_endpoint(Protocol, local_addr=("127.0.0.1", 0))
    try:
        yield transport.get_extra_info("sockname"), asked
    finally:
        transport.close()


async def test_a_pod_asks_the_virtual_address_and_upstream_is_asked_once(lab, client) -> None:
    lab.pod()
    await client.create(NODES, {"metadata": {"name": "n1"}})
    async with upstream() as (server, asked), running(*parts(client, lab, [server])):
        await eventually_dig(lab, DNS_IP, NAME)
        assert await dig(lab, "+short", "+tcp", NAME) == DNS_IP
        assert await dig(lab, "+short", "example.org") == "192.0.2.7"
        assert await dig(lab, "+short", "EXAMPLE.org") == "192.0.2.7"
        assert asked == ["example.org."]


OPEN = DnsConfig(allow_queries_from=("172.30.0.0/24",), allow_metrics_from=("172.30.0.1/32",))


@pytest.mark.parametrize(("dns_config", "outside"), [(DnsConfig(), False), (OPEN, True)])
async def test_the_cluster_is_served_and_others_where_the_cluster_file_says_so(lab, client, dns_config: DnsConfig, outside: bool) -> None:
    lab.pod()
    await client.create(NODES, {"metadata": {"name": "n1"}, "spec": {"podCIDRs": ["10.64.0.0/24", "fd64::/64"]}})
    config = replace(CONFIG, services=replace(CONFIG.services, dns=dns_config))

    async def metrics(where: str) -> str:
        url = f"http://{NODE}:9153/metrics"
        return await asyncio.to_thread(lab.run, where, "curl", "-sS", "-m", "5", "-o", "/dev/null", "-w", "%{http_code}", url, check=False)

    async with running(*parts(client, lab, config=config, addresses=(NODE, NODE6))):
        await eventually_dig(lab, DNS_IP, NAME)
        for where in ("p1", "node"):
            assert await dig(lab, "+short", NAME, server=NODE6, where=where) == DNS_IP
            assert await metrics(where) == "200"
        lab.ip("node", "addr add 198.51.100.7/32 dev world")  # one of the node's that no Node object names
        assert await dig(lab, "+short", "-b", "198.51.100.7", NAME, server=NODE, where="node") == DNS_IP
        assert ("status: NOERROR" if outside else "status: REFUSED") in await dig(lab, NAME, server=NODE, where="world")
        assert "status: REFUSED" in await dig(lab, NAME, server=NODE6, where="world")
        assert await metrics("world") == ("200" if outside else "403")


async def test_a_forwarding_loop_ends() -> None:
    """Two servers on loopback that name each other as upstream."""

    class Nothing:
        def lookup(self, name, kind):
            return None

    ports: list[int] = []
    servers = [Server(Resolver(Nothing(), Forwarder(lambda other=1 - n: [("127.0.0.1", ports[other])]))) for n in range(2)]
    for server in servers:
        ports.append(await server.listen(["127.0.0.1"], 0))
    loop = asyncio.get_running_loop()
    answer = loop.create_future()

    class Ask(asyncio.DatagramProtocol):
        def datagram_received(self, data, address):
            answer.set_result(dns.message.from_wire(data))

    transport, _ = await loop.create_datagram_endpoint(Ask, remote_addr=("127.0.0.1", ports[0]))
    transport.sendto(dns.message.make_query("example.org", "A").to_wire())
    assert (await patience.wait_for(answer, 20)).rcode() in (dns.rcode.SERVFAIL, dns.rcode.REFUSED)
    transport.close()
    for server in servers:
        await server.close()
