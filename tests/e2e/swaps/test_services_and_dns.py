"""Swaps of the service proxy, its parameters and the settings of DNS, under traffic."""

import socketserver
import threading
from contextlib import contextmanager

import dns.message
import dns.query
import dns.rcode
import dns.rrset
import pytest

from moorings_core.kernel.namespaces import call_in
from moorings_labs.pytest_plugin import temporary_lab
from tests.e2e.lab import places

from .services_lab import (
    DNS_IP,
    NODES,
    WEB_IP,
    WEB_NAME,
    cluster_file,
    lossless_traffic,
    proxy_tables,
    refusal,
    swap_with_kills,
    workload,
)

pytestmark = [pytest.mark.lab, pytest.mark.timeout(400)]


@pytest.fixture(scope="module")
def cluster(request):
    with temporary_lab(cluster_file(), request) as lab:
        yield lab


@contextmanager
def upstream(place, port, address):
    """A DNS server that has one address for all names."""

    def answer(request, peer, _):
        response = dns.message.make_response(dns.message.from_wire(request[0]))
        response.answer.append(dns.rrset.from_text(response.question[0].name, 300, "IN", "A", address))
        request[1].sendto(response.to_wire(), peer)

    with call_in(place.netns, lambda: socketserver.UDPServer((place.address, port), answer)) as server:
        threading.Thread(target=server.serve_forever).start()
        try:
            yield
        finally:
            server.shutdown()


def resolve(place, name, server=DNS_IP):
    response = call_in(place.netns, lambda: dns.query.udp(dns.message.make_query(name, "A"), server, timeout=10))
    return str(response.answer[0][0]) if response.answer else dns.rcode.to_text(response.rcode())


def agents(lab):
    return [places.agent_pid(lab, node) for node in NODES]


def is_translated_at_the_socket(lab):
    """Whether a pod's own socket table shows an endpoint instead of the ClusterIP."""
    script = f"sleep 3 | nc {WEB_IP} 7 | (read greeting && netstat -tn | grep ESTABLISHED)"
    return WEB_IP not in lab.exec("one", "sh", "-c", script).stdout


def test_the_proxy_and_its_parameters_swap_without_a_restart(cluster):
    before = agents(cluster)
    with lossless_traffic(cluster):
        result = cluster.moorings("swap", "proxy", "ebpf")
        assert "probed" not in result.stdout + result.stderr
        assert [proxy_tables(cluster, node) for node in NODES] == [{"moorings_ebpf"}] * 2
        assert not is_translated_at_the_socket(cluster)
        cluster.moorings("swap", "proxy", "ebpf", "-p", "podSockets=true")
        assert is_translated_at_the_socket(cluster)
        cluster.moorings("swap", "proxy", "nftables", "-p", "podSockets-")
    assert [proxy_tables(cluster, node) for node in NODES] == [{"moorings_proxy"}] * 2
    assert agents(cluster) == before


def test_a_proxy_that_serves_the_node_but_not_its_pods_is_rolled_back(cluster):
    cluster.moorings("swap", "proxy", "ebpf", "-p", "podSockets=true")
    cluster.node("node-2", "nft", "table inet site { chain passing { type filter hook forward priority 0; ct status dnat drop; }; }")
    try:
        assert "node-2: pods do not reach the probe Service" in refusal(cluster, "proxy", "nftables")
    finally:
        cluster.node("node-2", "nft", "delete table inet site")
        cluster.moorings("swap", "proxy", "nftables", "-p", "podSockets-")


def test_external_is_not_accepted_while_nothing_else_serves(cluster):
    with lossless_traffic(cluster):
        assert "start kube-proxy" in refusal(cluster, "proxy", "external")
        assert "deploy CoreDNS" in refusal(cluster, "dns", "none")
    assert [proxy_tables(cluster, node) for node in NODES] == [{"moorings_proxy"}] * 2
    assert "swap-probe" not in cluster.kubectl("get", "services,endpointslices", "-A").stdout


def test_dns_settings_swap_without_a_restart_and_unusable_ones_are_refused(cluster):
    before = agents(cluster)
    client = workload(cluster)[0]
    node = places.node(cluster, "node-1").address
    with places.outside(cluster) as site, upstream(site, 5353, "192.0.2.1"), upstream(site, 53, "192.0.2.2"), lossless_traffic(cluster):
        assert "no upstream DNS server answers" in refusal(cluster, "dns", "builtin", f"--upstream={site.address}:54")
        assert resolve(site, WEB_NAME, node) == "REFUSED"
        cluster.moorings("swap", "dns", "builtin", f"--upstream={site.address}:5353", f"--allow-queries-from={site.address}/32")
        assert resolve(client, "www.example") == "192.0.2.1"
        assert resolve(site, WEB_NAME, node) == WEB_IP

        # Each node of a lab has its own /run/cdi.
        to_file = ("dns", "builtin", "--upstream=", "--allow-queries-from=", "--resolv-conf=/run/cdi/site.conf")
        write_file = ("sh", "-c", f"printf 'nameserver {site.address}\\nsearch site.example\\n' > /run/cdi/site.conf")
        cluster.node("node-1", *write_file)
        assert "node-2: services.dns.resolvConf: /run/cdi/site.conf is not a file" in refusal(cluster, *to_file)
        cluster.node("node-2", *write_file)
        cluster.moorings("swap", *to_file)
        assert resolve(client, "www.example") == "192.0.2.2"
        assert resolve(site, WEB_NAME, node) == "REFUSED"
    cluster.apply(places.web("late", late="node-2"))
    cluster.wait_ready("late")
    assert "site.example" in cluster.exec("late", "cat", "/etc/resolv.conf").stdout
    assert agents(cluster) == before


def test_a_swap_completes_although_an_agent_or_the_server_is_killed(cluster):
    with lossless_traffic(cluster):
        for backend, table, victim in (("ebpf", "moorings_ebpf", "node-2"), ("nftables", "moorings_proxy", "server")):
            swap_with_kills(cluster, "services", backend, victim)
            assert [proxy_tables(cluster, node) for node in NODES] == [{table}] * 2
