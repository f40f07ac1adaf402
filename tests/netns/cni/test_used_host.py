"""On a host that other programs use too, the pod network changes and removes only what is its own."""

import subprocess
import sys
from types import SimpleNamespace

import pytest
from cni_support import sh, until
from tests.support.traffic import Echo, ask_tcp

from moorings_cni import firewall_watch, forward_chain
from moorings_core.base import problems
from moorings_core.client.resources import NODES

pytestmark = pytest.mark.netns
BINARY = b"\x7fELF\xff\xfe"


def start(net):
    for node in net.nodes:
        node.register()
        node.start()
    net.settled(net.config.network.backend)


def serve(node, *words):
    places = {"--bin-dir": node.root / "cni/bin", "--conf-dir": node.conflist.parent, "--root": node.root, "--run": node.root / "other"}
    command = ["nsenter", f"--net={node.path}", sys.executable, "-m", "moorings_core.cli", "cni", "serve", *words]
    return subprocess.run([*command, *(f"{name}={path}" for name, path in places.items())], capture_output=True, text=True, timeout=60)


def state(node):
    commands = ("ip -br link", "ip route", "ip rule", "ip neighbour show proxy", "nft -s list ruleset")
    files = {path: path.read_bytes() for folder in ("bin", "conf.d") for path in (node.root / "cni" / folder).glob("*")}
    return [node.sh(*command.split()) for command in commands], files


@pytest.mark.parametrize("backend", ["vxlan", "underlay"])
def test_cleanup_leaves_the_host_as_it_was(fabric, backend):
    net = fabric(backend=backend, start=False)
    node = net.nodes[0]
    (node.root / "cni/bin").mkdir(parents=True)
    (node.root / "cni/bin/loopback").write_bytes(BINARY)
    node.sh("sh", "-ec", "ip link add other.vx type vxlan id 9 dstport 4789; ip neighbour add proxy 192.168.77.99 dev eth0")
    node.sh("sh", "-ec", "iptables-nft -P FORWARD DROP; iptables-nft -A FORWARD -s 172.17.0.0/16 -j ACCEPT")
    until(lambda: " UP " in node.sh("ip", "-br", "link", "show", "eth0"))
    before = state(node)
    start(net)
    pod = node.pod().add()
    for words in (["--cleanup"], ["--pod-cidr", "10.9.0.0/24"]):
        refused = serve(node, *words)
        assert refused.returncode == 1 and "stop it first" in refused.stderr and "Traceback" not in refused.stderr
    node.stop()
    assert "still connected" in serve(node, "--cleanup").stderr
    sh("ip", "-n", pod.name, "link", "del", "eth0")
    installed = state(node)
    assert "delete table inet moorings_net" in serve(node, "--cleanup", "--dry-run").stdout
    assert state(node) == installed
    for _ in range(2):
        done = serve(node, "--cleanup")
        assert done.returncode == 0, done.stderr
        assert state(node) == before


def test_another_programs_device_is_not_deleted(fabric):
    net = fabric(nodes=1, backend="routed", start=False, parameters={"device": "other.vx"})
    (node,) = net.nodes
    node.sh("ip", "link", "add", "other.vx", "type", "vxlan", "id", "9", "dstport", "4789")
    before = node.sh("ip", "-d", "link", "show", "other.vx")
    start(net)
    net.swap("vxlan")
    until(lambda: "other.vx belongs to another program" in problems.current().get("network", ""), 20)
    assert node.sh("ip", "-d", "link", "show", "other.vx") == before


def test_pods_reach_a_node_that_has_no_tunnel(fabric, request):
    net = fabric(nodes=3, start=False)
    foreign = net.nodes.pop()
    foreign.register()
    start(net)
    node = net.nodes[0]
    until(lambda: "10.64.2.0/24" in node.sh("ip", "route"))
    request.addfinalizer(Echo(foreign.path).close)
    assert ask_tcp(node.pod().add().path, foreign.address) == node.address


def test_changed_macs_of_an_idle_pod_and_of_the_nodes_end_are_handled(fabric, request, monkeypatch):
    monkeypatch.setattr("moorings_cni.pod_neighbours.POLL", 0.1)
    (node,) = fabric(nodes=1).nodes
    pod = node.pod().add()
    request.addfinalizer(Echo(pod.path).close)
    link = pod.result["interfaces"][0]["name"]
    node.sh("ip", "link", "set", link, "address", "02:00:00:00:00:08")
    sh("ip", "-n", pod.name, "link", "set", "eth0", "address", "02:00:00:00:00:09")
    until(lambda: "02:00:00:00:00:09" in node.sh("ip", "neighbour", "show", pod.ip), 20)
    assert ask_tcp(node.path, pod.ip) == node.address


def test_a_pod_cidr_with_a_node_in_it_keeps_the_default_route(fabric):
    net = fabric(nodes=1)
    (node,) = net.nodes
    until(lambda: "unreachable 10.64.0.0/16" in node.sh("ip", "route"), 20)
    net.client.put(NODES, {"metadata": {"name": "far"}, "status": {"addresses": [{"type": "InternalIP", "address": "10.64.200.1"}]}})
    until(lambda: "10.64.0.0/16" not in node.sh("ip", "route"), 20)


def test_the_largest_bandwidth_annotation_is_accepted(fabric):
    (node,) = fabric(nodes=1).nodes
    limits = dict.fromkeys(("ingressRate", "egressRate", "ingressBurst", "egressBurst"), 10**15)
    pod = node.pod().add(runtimeConfig={"bandwidth": limits})
    assert pod.cni("CHECK", prevResult=pod.result)[0] == 0


def test_a_forward_policy_that_is_set_during_a_comparison_is_noticed(fabric, monkeypatch):
    (node,) = fabric(nodes=1).nodes
    ensure = forward_chain.ensure

    def then_docker_starts(*arguments):
        ensure(*arguments)
        monkeypatch.undo()
        node.sh("iptables-nft", "-P", "FORWARD", "DROP")

    monkeypatch.setattr(forward_chain, "ensure", then_docker_starts)
    node.sh("nft", "add table ip other")
    until(lambda: "moorings: services" in node.sh("iptables-nft", "-S", "FORWARD"), 15)


NFT_CHAIN = "nft 'add table inet own {{ chain {0} {{ type filter hook {0} priority 0; policy drop; ct state established accept; }}; }}'"
FIREWALLS = {
    "nftables, forward": (NFT_CHAIN.format("forward"), "nft add rule inet own forward accept", "forwarding to", "inet own forward"),
    "nftables, input": (NFT_CHAIN.format("input"), "nft add rule inet own input udp dport 8472 accept", "UDP 8472", "inet own input"),
    "iptables-legacy": ("iptables-legacy -P FORWARD DROP", "iptables-legacy -A FORWARD -j ACCEPT", "forwarding to", "iptables-legacy"),
    "as ufw sets it up": (
        "iptables-nft -P FORWARD DROP; iptables-nft -P INPUT DROP; iptables-nft -A INPUT -m conntrack --ctstate INVALID -j DROP",
        "iptables-nft -A INPUT -p udp --dport 8472 -j ACCEPT",
        "UDP 8472",
        "ip filter INPUT",
    ),
}


@pytest.mark.slow
@pytest.mark.parametrize("name", FIREWALLS)
def test_a_firewall_is_reported_only_while_it_drops_pods_packets(fabric, monkeypatch, name):
    close, allow, traffic, place = FIREWALLS[name]
    monkeypatch.setattr(firewall_watch, "PERIOD", 0.2)
    reports = []
    monkeypatch.setattr(firewall_watch, "problems", SimpleNamespace(report=lambda _, text: reports.append(text), clear=str))
    net = fabric()
    client, server = (node.pod().add() for node in net.nodes[:2])
    walled = net.nodes[1]

    def reaches():
        ping = ["ip", "netns", "exec", client.name, "ping", "-c1", "-W1", server.ip]
        return subprocess.run(ping, capture_output=True, timeout=30).returncode == 0

    assert reaches() and firewall_watch.TABLE not in walled.sh("nft", "list", "tables")
    walled.sh("sh", "-ec", close)
    until(lambda: not reaches() and any(reports), 30)
    assert traffic in max(reports, key=len) and place in max(reports, key=len)
    walled.sh("sh", "-ec", allow)

    def is_cleared():
        recent = reports[:]
        reports.clear()
        return reaches() and len(recent) > 4 and not any(recent)

    until(lambda: len(reports) > 4 and is_cleared(), 30)


def test_another_plugins_list_that_the_runtime_prefers_is_reported(fabric):
    (node,) = fabric(nodes=1).nodes
    (node.conflist.parent / "87-podman.conflist").write_text("{}")
    leftover = node.conflist.parent / "10-flannel.conflist"
    leftover.write_text("{}")
    until(lambda: str(leftover) in problems.current().get("network", ""), 15)
    leftover.unlink()
    until(lambda: "network" not in problems.current(), 15)
