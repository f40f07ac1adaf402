"""Egress by domain name with the real DNS server and real packets. Names lead to addresses of the host outside the cluster."""

import asyncio
import socket
import threading
from concurrent.futures import ThreadPoolExecutor, wait
from ipaddress import ip_address

import dns.message
import dns.query
import pytest
from cni_support import sh, until
from policy_world import LONG, World
from test_flow_log import flows, watching
from tests.support.policy_objects import namespaces, rule, tcp
from tests.support.traffic import Echo

from moorings_cni.network_policy import domain_admission
from moorings_cni.network_policy.cluster_model import CLUSTER_POLICIES
from moorings_core.base import problems
from moorings_core.client.resources import PODS
from moorings_core.kernel.namespaces import call_in
from moorings_proxy.dns import wire
from moorings_proxy.dns.acl import ClientAcl
from moorings_proxy.dns.forward import Forwarder
from moorings_proxy.dns.resolver import Resolver
from moorings_proxy.dns.server import Server
from moorings_proxy.dns.service_records import LookupResult

pytestmark = [pytest.mark.netns, pytest.mark.slow]
DOCS, SHOP, OTHER, INTERNAL, BRIEF = (f"192.168.77.{last}" for last in range(201, 206))
UPSTREAM_PORT = 5300


class Names:
    """An authority with a few names. www.example.test is an alias."""

    def __init__(self, addresses):
        self._addresses = addresses

    def lookup(self, name, kind):
        alias = [wire.Record(name, wire.CNAME, 300, wire.pack_name("cdn.test"))] if name == "www.example.test" else []
        owner = "cdn.test" if alias else name
        if owner not in self._addresses:
            return None
        packed = [ip_address(address).packed for address in self._addresses[owner] if (":" in address) == (kind == wire.AAAA)]
        return LookupResult(answers=[*alias, *(wire.Record(owner, kind, 2 if name.startswith("brief") else 300, data) for data in packed)])


class Site:
    """One node with its DNS server. The pods of namespace x may reach some names on TCP port 443, DNS, and nothing else."""

    def __init__(self, fabric):
        self.world = World(fabric)
        self.node = fabric.nodes[0]
        self.pod = self.world.pods["x/a"]
        for address in (DOCS, SHOP, OTHER, INTERNAL, BRIEF):
            sh("nsenter", f"--net=/run/netns/{fabric.prefix}out", "ip", "address", "add", f"{address}/32", "dev", "lo")
        self.echoes = [Echo(f"/run/netns/{fabric.prefix}out", port, socket.AF_INET6) for port in (443, 444)]
        self.start_dns()
        self.allow("*.example.test", "Internal.Test.")

    def allow(self, *names):
        queries = [{protocol: {"destinationPort": {"number": 53}}} for protocol in ("udp", "tcp")]
        rules = [rule("Accept", "to", {"nodes": {}}, *queries), rule("Accept", "to", {"domainNames": list(names)}, tcp(443))]
        rules.append(rule("Deny", "to", {"networks": ["0.0.0.0/0", "::/0"]}))
        client = self.world.client
        if not self.world.cluster_policies:
            return self.world.obey_cluster(("Admin", 1, namespaces("x"), {"egress": rules}))
        policy = self.world.cluster_policies[0]
        client.put(CLUSTER_POLICIES, policy | {"spec": policy["spec"] | {"egress": rules}})
        return self.world.settle()

    def start_dns(self):
        public = {"cdn.test": [DOCS, "fd77::200"], "shop.eu.example.test": [SHOP], "example.test": [OTHER], "brief.example.test": [BRIEF]}
        self.servers = [self._server(public, []), self._server({"internal.test": [INTERNAL]}, [(self.node.address, UPSTREAM_PORT)])]
        for server, port in zip(self.servers, (UPSTREAM_PORT, 53), strict=True):
            assert self.node.submit(server.listen([self.node.address], port)) == port

    def _server(self, addresses, upstreams):
        return Server(Resolver(Names(addresses), Forwarder(lambda: upstreams)), ClientAcl("DNS", "", ["10.64.0.0/16"], lambda _: False))

    def stop_dns(self):
        while self.servers:
            self.node.submit(self.servers.pop().close())

    def resolve(self, name, kind="A", ask=dns.query.udp):
        answer = self.pod.run(lambda: ask(dns.message.make_query(name, kind), self.node.address, timeout=LONG))
        return answer.answer[-1][0].address

    def connect(self, address, port=443, pod=None, timeout=LONG):
        return (pod or self.pod).run(lambda: socket.create_connection((address, port), timeout=timeout))

    def is_open(self, address, port=443, pod=None, timeout=0.3):
        try:
            self.connect(address, port, pod, timeout).close()
        except TimeoutError:
            return False
        return True

    def close(self):
        self.stop_dns()
        for echo in self.echoes:
            echo.close()
        self.world.close()


@pytest.fixture
def site(fabric):
    made = Site(fabric(nodes=1, six=True))
    yield made
    made.close()


def echoes(connection, word):
    connection.sendall(word)
    received = b""
    while not received.endswith(word):
        received += connection.recv(100)
    return True


def test_an_address_is_open_for_the_pod_that_resolved_it_before_it_has_the_answer(site):
    def is_admitted(address):
        version = ip_address(address).version
        return address in site.node.sh("nft", "list", "map", "inet", "moorings_policy", f"cluster_resolved{version}")

    assert not site.is_open(DOCS)
    enforcer = site.node.exchange.component.policies
    site.node.submit(enforcer._turn.acquire())
    with site.pod.run(lambda: socket.socket(socket.AF_INET, socket.SOCK_DGRAM)) as client:
        client.sendto(dns.message.make_query("WWW.example.test", "A").to_wire(), (site.node.address, 53))
        client.settimeout(0.5)
        with pytest.raises(TimeoutError):
            client.recv(512)
        site.node.loop.call_soon_threadsafe(enforcer._turn.release)
        client.settimeout(LONG)
        assert client.recv(512) and is_admitted(DOCS)
    assert site.is_open(DOCS, timeout=LONG)
    assert not site.is_open(DOCS, 444)
    assert not site.is_open(DOCS, pod=site.world.pods["x/b"]), "it has not asked"
    for question in (("www.example.test", "AAAA"), ("shop.eu.example.test", "A", dns.query.tcp), ("internal.test",)):
        address = site.resolve(*question)
        assert is_admitted(address) and site.is_open(address, timeout=LONG)
    assert not site.is_open(site.resolve("example.test")), "a wildcard does not match its parent, which still resolves"
    site.allow("internal.test")
    assert not site.is_open(DOCS) and site.is_open(INTERNAL, timeout=LONG)


def test_an_open_connection_outlasts_the_ttl_and_a_restart_of_the_agent(site, monkeypatch):
    monkeypatch.setattr(domain_admission, "GRACE", 3.0)
    site.resolve("www.example.test")
    with site.connect(site.resolve("brief.example.test")) as connection:
        until(lambda: BRIEF not in site.node.sh("nft", "list", "map", "inet", "moorings_policy", "cluster_resolved4"))
        assert not site.is_open(BRIEF) and echoes(connection, b"expired")
        site.stop_dns()
        site.node.stop()
        monkeypatch.setattr(domain_admission, "SWEEP", 0.0)
        site.node.start()
        site.world.settle()
        assert echoes(connection, b"restarted") and site.is_open(DOCS, timeout=LONG) and not site.is_open(BRIEF)
        assert "DNS server does not run" in problems.current()["network-policy"]
    until(lambda: BRIEF not in site.node.sh("nft", "list", "table", "inet", "moorings_policy"))


@pytest.mark.slow
def test_datagrams_that_get_no_answer_outlast_the_ttl(site, monkeypatch):
    def udp():
        return socket.socket(socket.AF_INET, socket.SOCK_DGRAM)

    monkeypatch.setattr(domain_admission, "GRACE", 3.0)
    accepted = [rule("Accept", "to", peer) for peer in ({"nodes": {}}, {"domainNames": ["brief.example.test"]})]
    site.world.obey_cluster(("Admin", 1, namespaces("x"), {"egress": [*accepted, rule("Deny", "to", {"networks": ["0.0.0.0/0"]})]}))
    with call_in(site.world.fabric.outside, udp) as collector, site.pod.run(udp) as sender, site.pod.run(udp) as latecomer:
        collector.bind((BRIEF, 514))
        collector.settimeout(LONG)
        sender.sendto(b"first", (site.resolve("brief.example.test"), 514))
        assert collector.recv(10) == b"first"
        until(lambda: BRIEF not in site.node.sh("nft", "list", "map", "inet", "moorings_policy", "cluster_resolved4"))
        latecomer.sendto(b"new flow", (BRIEF, 514))
        sender.sendto(b"second", (BRIEF, 514))
        assert collector.recv(10) == b"second"


def test_an_answer_during_a_restart_waits_for_the_rules(site, monkeypatch):
    gate = threading.Event()
    list_now = site.world.client.list

    async def list_late(resource, *arguments, **options):
        if resource == CLUSTER_POLICIES:
            await asyncio.to_thread(gate.wait, 60)
        return await list_now(resource, *arguments, **options)

    site.stop_dns()
    site.node.stop()
    monkeypatch.setattr(site.world.client, "list", list_late)
    site.node.start()
    site.start_dns()
    with ThreadPoolExecutor(1) as thread:
        answer = thread.submit(site.resolve, "www.example.test")
        assert not wait([answer], timeout=0.5).done
        gate.set()
        assert site.is_open(answer.result(), timeout=LONG)


def test_the_next_pod_with_an_address_inherits_no_names(site):
    site.resolve("www.example.test")
    assert site.pod.cni("DEL")[0] == 0
    site.world.client.remove(PODS, "a", "x")
    heir = site.node.pod()
    site.world.client.put(PODS, {"metadata": {"name": "heir", "namespace": "x", "uid": "heir"}})
    heir.add(env={"CNI_ARGS": f"IgnoreUnknown=1;K8S_POD_NAMESPACE=x;K8S_POD_NAME=heir;K8S_POD_UID=heir;IP={site.pod.ip}"})
    assert heir.ip == site.pod.ip and not site.is_open(DOCS, pod=heir)
    site.pod = heir
    assert site.is_open(site.resolve("www.example.test"), timeout=LONG)


def test_an_audited_rule_knows_its_names_and_enforcing_it_cuts_no_connection_to_them(site):
    def set_audit(value):
        policy = site.world.cluster_policies[0]
        site.world.client.put(CLUSTER_POLICIES, policy | {"metadata": {"name": "c0", "annotations": {"moorings.dev/audit": value}}})
        site.world.settle()

    set_audit("true")
    addresses = [site.resolve(name) for name in ("www.example.test", "example.test")]
    with watching(site.world, "port=443") as records, site.connect(addresses[0]) as listed, site.connect(addresses[1]):
        until(lambda: len(flows(records)) == 2, 20, "both flows")
        assert [(record["destination"]["address"], record["verdict"]) for record in records[1:]] == [(DOCS, "allowed"), (OTHER, "audit")]
        set_audit("false")
        assert echoes(listed, b"enforced") and not site.is_open(OTHER)
