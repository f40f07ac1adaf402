"""A change of parameters that cuts an address, a route or a name is named in its plan, or is refused or rolled back."""

import json
import socket
import socketserver
import subprocess
import threading
from contextlib import contextmanager

import dns.message
import dns.rcode
import dns.rrset
import pytest

from moorings_core.kernel.namespaces import call_in
from moorings_core.network.bird.daemon import program
from moorings_core.ports.objects import labels_of, name_of
from moorings_gateway.resources import served_ports
from moorings_labs.pytest_plugin import temporary_lab
from tests.e2e.lab import places

from .services_lab import refusal

pytestmark = [pytest.mark.lab, pytest.mark.timeout(400)]
CLUSTER = """
storage: []
cloud: {backend: metal}
gateway: {backend: haproxy}
lab: {profile: default, nodes: [{name: server, roles: [server]}, {count: 2}]}
"""
ROUTER = """
router id {address};
protocol device {{}}
protocol bgp {{ local {address} as 64513; neighbor range {subnet} as 64512; passive; ipv4 {{ import all; export none; }}; }}
"""
ROUTED_ADDRESS = "198.51.100.7"


@pytest.fixture(scope="module")
def cluster(request):
    with temporary_lab(CLUSTER, request) as lab:
        lab.apply(places.web("shop", shop="node-1"))
        lab.wait_ready("shop")
        lab.kubectl("create", "service", "loadbalancer", "shop", "--tcp=80:8080")
        lab.kubectl("create", "ingress", "shop", "--rule=shop.example/name*=shop:80")
        lab.kubectl("wait", "--for=jsonpath={.status.loadBalancer.ingress[0].ip}", "service/shop", "ingress/shop", "--timeout=60s")
        yield lab


def losses(cluster, *words):
    (step,) = json.loads(cluster.moorings("swap", *words, "--dry-run", "-o", "json").stdout)["steps"]
    return {f"{name['kind']}/{name['name']}" for loss in step["losses"] for name in loss["objects"]}


def test_a_harmless_change_names_nothing_and_is_verified_from_outside(cluster):
    for words in (["cloud", "metal", "-p", "metallb=false"], ["gateway", "haproxy", "-p", "accessLog=false"], ["network", "routed"]):
        assert not losses(cluster, *words)
        assert "2 probes from outside passed" in cluster.moorings("swap", *words).stderr


def test_addresses_that_no_node_would_announce_are_named(cluster):
    assert losses(cluster, "cloud", "metal", "-p", "layer2=false") == {"Service/shop", "Service/ingress", "Ingress/shop"}
    peers = f"bgp={{peers: [{{address: {places.layout(cluster).address(240)}, asn: 64513}}]}}"
    assert losses(cluster, "cloud", "metal", "-p", "layer2=false", "-p", peers) == {"Service/shop", "Service/ingress", "Ingress/shop"}


def test_a_gateway_that_would_drop_its_clients_is_rolled_back(cluster):
    everyone = f"proxyProtocolFrom=[{places.layout(cluster).subnet}]"
    message = refusal(cluster, "gateway", "haproxy", "-p", everyone, "--timeout=20")
    assert "Ingress default/shop" in message and "shop.example/name" in message and "rolled back" in message


def test_a_bgp_session_that_does_not_start_is_rolled_back(cluster, tmp_path):
    with places.outside(cluster) as host, router(cluster, host, tmp_path):
        pools = json.loads(cluster.get("configmap", "moorings", "-n", "kube-system")["metadata"]["annotations"]["moorings.dev/cloud"])
        pools = json.dumps([*pools["parameters"]["pools"], {"addresses": [f"{ROUTED_ADDRESS}/32"], "autoAssign": False}])
        cluster.moorings(
            "swap", "cloud", "metal", "-p", f"pools={pools}", "-p", f"bgp={{peers: [{{address: {host.address}, asn: 64513}}]}}"
        )
        cluster.kubectl("expose", "pod", "shop", "--name=far", "--type=LoadBalancer", f"--load-balancer-ip={ROUTED_ADDRESS}")
        routes = [program("birdc"), "-s", str(tmp_path / "bird.ctl"), "show", "route"]
        cluster.wait_for("the route", lambda: ROUTED_ADDRESS in subprocess.run(routes, capture_output=True, text=True).stdout, 60)
        assert losses(cluster, "cloud", "metal", "-p", "bgp-") == {"Service/far"}
        message = refusal(cluster, "cloud", "metal", "-p", "bgp.asn=64999", "--timeout=20")
        assert f"no node announces the addresses of Service default/far ({ROUTED_ADDRESS})" in message and "rolled back" in message
        cluster.delete("service", "far")
        cluster.moorings("swap", "cloud", "metal", "-p", "bgp-")


def test_a_range_without_a_route_back_is_rolled_back(cluster):
    (shop,) = places.pods(cluster, "default", "shop")
    with places.outside(cluster) as host, places.echoing([host]):
        call_in(shop.netns, lambda: socket.create_connection((host.address, 7777), 10)).close()
        message = refusal(cluster, "network", "vxlan", "-p", f"noMasquerade=[{host.address}/32]")
        assert f"node-1 -> {host.address} port 7777" in message and "a route back" in message and "rolled back" in message
        call_in(shop.netns, lambda: socket.create_connection((host.address, 7777), 10)).close()


def test_a_dry_run_refuses_an_mtu_that_the_links_can_not_carry(cluster):
    message = refusal(cluster, "network", "vxlan", "--mtu=9000", "--dry-run")
    assert "node-1, node-2: network.mtu: the link carries at most 1450 bytes" in message


def test_the_new_dns_servers_are_asked_for_the_names_in_use(cluster):
    with places.outside(cluster) as host:
        site, other, closed = (f"{host.address}:{port}" for port in (5351, 5352, 5353))
        with dns_server(host, 5351, "db.example"), dns_server(host, 5352, "www.example"), dns_server(host, 5353, None):
            cluster.moorings("swap", "dns", "builtin", f"--upstream={site}")
            assert "you would lose all names outside the cluster" in refusal(cluster, "dns", "builtin", f"--upstream={closed}")
            assert "192.0.2.9" in cluster.exec("shop", "nslookup", "-type=a", "db.example.").stdout
            assert "the names db.example; the new servers refuse" in refusal(cluster, "dns", "builtin", f"--stub-domain=example={closed}")
            assert "you lose" not in cluster.moorings("swap", "dns", "builtin", f"--stub-domain=example={site}").stderr
            assert "you lose: the names db.example;" in cluster.moorings("swap", "dns", "builtin", f"--stub-domain=example={other}").stderr
            cluster.moorings("swap", "dns", "builtin", "--host=nas.example=192.0.2.14")
            mistyped = ("--host=nas.example=", "--rewrite=nas.example=nothing.example", "--no-wait")
            created = cluster.moorings("swap", "dns", "builtin", *mistyped)
            assert "you lose: the names nas.example;" in created.stderr
            cluster.kubectl("wait", created.stdout.strip(), "--for=jsonpath={.status.phase}=Completed", "--timeout=60s")


def test_the_gateways_label_leaves_a_node_only_when_its_successor_serves(make_lab, tmp_path):
    def with_edge(name):
        nodes = [{"name": each, "labels": {"edge": "public"} if each == name else {}} for each in ("node-1", "node-2")]
        gateway = {"backend": "haproxy", "parameters": {"nodeSelector": {"edge": "public"}}}
        return json.dumps({"storage": [], "gateway": gateway, "lab": {"nodes": [{"name": "server", "roles": ["server"]}, *nodes]}})

    lab = make_lab(with_edge("node-1"))
    lab.wait_for("the gateway", lambda: served_ports(lab.get("node", "node-1")))
    version = json.loads(lab.kubectl("get", "--raw", "/api/v1/nodes").stdout)["metadata"]["resourceVersion"]
    (tmp_path / "cluster.yaml").write_text(with_edge("node-2"))
    lab.moorings("apply", "-f", str(tmp_path / "cluster.yaml"))
    events = lab.kubectl("get", "--raw", f"/api/v1/nodes?watch=1&resourceVersion={version}&timeoutSeconds=1").stdout
    nodes = [json.loads(line)["object"] for line in events.splitlines()]
    given_up = next(index for index, node in enumerate(nodes) if name_of(node) == "node-1" and "edge" not in labels_of(node))
    assert any(name_of(node) == "node-2" and served_ports(node) for node in nodes[:given_up])


@contextmanager
def router(cluster, host, directory):
    (directory / "bird.conf").write_text(ROUTER.format(address=host.address, subnet=places.layout(cluster).subnet))
    command = ["nsenter", f"--net={host.netns}", program("bird"), "-f", "-c", "bird.conf", "-s", "bird.ctl"]
    with subprocess.Popen(command, cwd=directory) as bird:
        try:
            yield
        finally:
            bird.kill()


@contextmanager
def dns_server(place, port, name):
    """A server that knows one name, or refuses every query."""

    def answer(request, peer, _):
        response = dns.message.make_response(dns.message.from_wire(request[0]))
        if response.question[0].name.to_text(omit_final_dot=True) == name:
            response.answer.append(dns.rrset.from_text(f"{name}.", 300, "IN", "A", "192.0.2.9"))
        else:
            response.set_rcode(dns.rcode.NXDOMAIN if name else dns.rcode.REFUSED)
        request[1].sendto(response.to_wire(), peer)

    with call_in(place.netns, lambda: socketserver.UDPServer((place.address, port), answer)) as server:
        threading.Thread(target=server.serve_forever).start()
        try:
            yield
        finally:
            server.shutdown()
