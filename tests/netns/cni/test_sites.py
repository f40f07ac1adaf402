"""Nodes in several subnets: vxlan's direct routing, and WireGuard through NATs that choose random ports."""

import itertools
import re
from contextlib import ExitStack, closing

import pytest
from cni_support import sh, until
from tests.support.traffic import Echo, ask_tcp

from moorings_core.base import problems
from moorings_core.client.resources import NODES
from moorings_core.ports.network import ERROR, SENDS
from moorings_core.ports.sites import BEHIND_NAT, SITE, WIREGUARD_ENDPOINT

pytestmark = [pytest.mark.netns, pytest.mark.slow]
NAT = """table ip nat {
    chain source { type nat hook postrouting priority 100; oifname eth0 masquerade fully-random; }
    chain forwarded { type nat hook prerouting priority -100; }
    chain forward { type filter hook forward priority 0; iifname eth0 ct state new ct status ! dnat drop; }
}"""


def add_subnet(net, number, *nodes, nat=False):
    """Move nodes that have not started to 192.168.NUMBER.0/24, behind a router. Return the router's namespace."""
    router = net._plug(f"r{number}", f"192.168.77.{number}/24", "").rpartition("/")[2]
    sh("ip", "-n", router, "link", "add", "lan", "up", "type", "bridge")
    sh("ip", "-n", router, "address", "add", f"192.168.{number}.254/24", "dev", "lan")
    sh("ip", "netns", "exec", router, "sysctl", "-qw", "net.ipv4.ip_forward=1")
    for node in nodes:
        node.address = f"192.168.{number}.{node.index}"
        sh("ip", "-n", net.switch, "link", "set", f"n{node.index}", "netns", router)
        sh("ip", "-n", router, "link", "set", f"n{node.index}", "master", "lan", "up")
        node.sh("ip", "address", "flush", "dev", "eth0")
        node.sh("ip", "address", "add", f"{node.address}/24", "dev", "eth0")
        node.sh("ip", "route", "add", "default", "via", f"192.168.{number}.254")
    if nat:
        sh("ip", "netns", "exec", router, "nft", NAT)
    return router


def describe(node, labels=None, **annotations):
    obj = node.fabric.client.read(NODES, node.name)
    metadata = obj["metadata"]
    metadata = metadata | {"labels": labels or metadata.get("labels"), "annotations": metadata.get("annotations", {}) | annotations}
    node.fabric.client.put(NODES, obj | {"metadata": metadata})


def start(net, backend, hidden=()):
    """hidden: each node behind NAT, with the number of its subnet."""
    for node in net.nodes:
        node.register()
    for node, number in hidden:
        describe(node, {SITE: f"site-{number}"}, **{BEHIND_NAT: f"192.168.77.{number}"})
    for node in net.nodes:
        node.start(wait=False)
    until(lambda: all(node.annotations().get(SENDS) == backend and node.conflist.exists() for node in net.nodes), what="all nodes send")
    return [node.pod().add() for node in net.nodes]


def reaches(source, address):
    """Return the source address that the target sees, once a handshake is done."""

    def ask():
        try:
            return ask_tcp(source.path, address, size=1 << 16)
        except OSError:
            return None

    return until(ask, what=f"{source.path} reaches {address}")


def echoes(*places):
    stack = ExitStack()
    for place in places:
        stack.enter_context(closing(Echo(place.path)))
    return stack


def test_vxlan_routes_directly_within_a_subnet_and_tunnels_between_subnets(fabric):
    net = fabric(nodes=3, start=False, parameters={"directRouting": True})
    one, two, far = net.nodes
    add_subnet(net, 101, far)
    for node in (one, two):
        node.sh("ip", "route", "add", "192.168.101.0/24", "via", "192.168.77.101")
    pods = start(net, "vxlan")
    net.await_routes()
    assert f"via {two.address} dev eth0" in one.sh("ip", "route", "get", pods[1].ip)
    assert "dev moorings.vx" in one.sh("ip", "route", "get", pods[2].ip)
    assert "dev moorings.vx" in far.sh("ip", "route", "get", pods[0].ip)
    with echoes(*pods, *net.nodes):
        for (node, pod), (other_node, other_pod) in itertools.permutations(zip(net.nodes, pods, strict=True), 2):
            assert ask_tcp(pod.path, other_pod.ip, size=1 << 18) == pod.ip
            assert ask_tcp(pod.path, other_node.address) == pod.ip
            assert ask_tcp(node.path, other_pod.ip) == node.address
    describe(two, {SITE: "elsewhere"})
    until(lambda: "moorings.vx" in one.sh("ip", "route", "get", pods[1].ip), what="another site may only seem to share the subnet")


def test_two_nodes_behind_one_nat_reach_a_public_one_and_are_reached(fabric):
    net = fabric(nodes=3, backend="wireguard", start=False)
    public, first, second = net.nodes
    add_subnet(net, 101, first, second, nat=True)
    public.sh("ip", "link", "set", "eth0", "mtu", "1460")  # larger packets are dropped without ICMP
    pods = start(net, "wireguard", [(first, 101), (second, 101)])
    with echoes(*pods, *net.nodes):
        for (node, pod), (other_node, other_pod) in itertools.permutations(zip(net.nodes, pods, strict=True), 2):
            assert reaches(pod, other_pod.ip) == pod.ip
            assert reaches(pod, other_node.address) == pod.ip
            assert reaches(node, other_pod.ip) == node.address
            assert reaches(node, other_node.address)
        assert reaches(public, first.address) == "10.64.1.0"
        assert reaches(first, public.address) == "192.168.77.101", "what works without the tunnel stays outside of it"

        public.stop()
        public.start()
        assert ask_tcp(pods[0].path, pods[1].ip) == pods[0].ip, "a restarted agent keeps the learned endpoint"

        device = re.search(r"moorings\.wg\d*", public.sh("ip", "link"))[0]
        public.sh("ip", "link", "delete", device)
        assert reaches(pods[0], pods[2].ip) == pods[0].ip, "a new device learns it in less than the two minutes of a session"
    assert not [node.name for node in net.nodes if ERROR in node.annotations()]


def test_two_sites_behind_nat_say_so_and_work_once_a_port_is_forwarded(fabric):
    net = fabric(backend="wireguard", start=False)
    left, right = net.nodes
    router = add_subnet(net, 101, left, nat=True)
    add_subnet(net, 102, right, nat=True)
    pods = start(net, "wireguard", [(left, 101), (right, 102)])
    for node in net.nodes:
        until(lambda node=node: "behind different NATs" in node.annotations().get(ERROR, ""))

    describe(left, **{WIREGUARD_ENDPOINT: ":40000"})
    until(lambda: "no WireGuard handshake" in problems.current().get("network", ""), 90, "a report of the closed port")
    sh("ip", "netns", "exec", router, "nft", f"add rule ip nat forwarded iifname eth0 udp dport 40000 dnat to {left.address}:51820")
    sh("ip", "netns", "exec", router, "conntrack", "-F")
    with echoes(*pods, *net.nodes):
        assert reaches(pods[0], pods[1].ip) == pods[0].ip
        assert reaches(left, right.address) == "10.64.1.0"
        assert reaches(right, left.address) == "10.64.2.0"
    until(lambda: not any(ERROR in node.annotations() for node in net.nodes) and "handshake" not in problems.current().get("network", ""))
