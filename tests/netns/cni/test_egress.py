"""Egress addresses of namespaces."""

import asyncio
import itertools
import json
import re
import socket
import time
from contextlib import ExitStack, closing, suppress

import pytest
from cni_support import sh, until
from tests.support.traffic import Echo, ask_tcp, ask_udp

from moorings_cloud import metal
from moorings_cloud.metal.egress import RECHECK_SECONDS
from moorings_core.base.component_helpers.egress_addresses import lease_metadata
from moorings_core.client.resources import CONFIG_MAPS, EVENTS, LEASES, NAMESPACES, NETWORK_POLICIES, NODES, PODS
from moorings_core.kernel.namespaces import call_in
from moorings_core.ports.network import ACCEPTS, EGRESS_HELD

pytestmark = pytest.mark.netns
OUTSIDE, OUTSIDE6 = "192.168.77.200", "fd77::200"
EGRESS, EGRESS6 = "192.168.77.101", "fd77::101"
SIX = 7778


@pytest.fixture
def serve():
    with ExitStack() as servers:
        yield lambda *arguments: servers.enter_context(closing(Echo(*arguments)))


def annotate(net, value, name="ns"):
    annotations = {"moorings.dev/egress-addresses": value} if value else {}
    return net.client.put(NAMESPACES, {"metadata": {"name": name, "uid": name, "annotations": annotations}})


def hold(node, *addresses):
    for address in addresses:
        node.sh("ip", "address", "add", address, "dev", "eth0", *(["nodad", "preferred_lft", "0"] if ":" in address else []))


def seen(pod, target=OUTSIDE, port=7777):
    """Return the source address that the outside sees; "" if there is no answer."""
    try:
        return ask_tcp(pod.path, target, port, timeout=0.5)
    except OSError:
        return ""


def pod_of(node, namespace):
    pod = node.pod()
    code, result = node.cni("ADD", pod.id, pod.path, env={"CNI_ARGS": f"K8S_POD_NAMESPACE={namespace};K8S_POD_NAME={pod.name}"})
    assert code == 0, result
    return pod


def events(net, reason):
    stored = [net.client.read(EVENTS, key.name, key.namespace) for key in net.client.versions(EVENTS)]
    return [event["message"] for event in stored if event["reason"] == reason]


def test_pods_on_any_node_leave_with_their_namespaces_address_or_not_at_all(fabric, serve):
    net = fabric(six=True)
    net.check_sources()
    one, two = net.nodes
    local, remote, other = one.pod().add(), two.pod().add(), pod_of(two, "elsewhere")
    serve(net.outside), serve(net.outside, SIX, socket.AF_INET6), serve(local.path), serve(one.path)
    assert ask_tcp(remote.path, OUTSIDE) == two.address
    hold(one, EGRESS, EGRESS6)
    annotate(net, f"192.168.77.100, nonsense, {EGRESS}, {EGRESS6}")
    for pod in (local, remote):
        until(lambda pod=pod: seen(pod) == EGRESS, what="the namespace's address is used")
        assert ask_tcp(pod.path, OUTSIDE, size=300_000) == ask_udp(pod.path, OUTSIDE) == EGRESS
        assert ask_tcp(pod.path, OUTSIDE6, SIX, size=300_000) == EGRESS6
    assert ask_tcp(remote.path, local.ip) == ask_tcp(remote.path, one.address) == remote.ip, "not inside the cluster"
    assert (ask_tcp(other.path, OUTSIDE), ask_tcp(other.path, OUTSIDE6, SIX)) == (two.address, "fd77::2")
    assert "'nonsense' is not" in until(lambda: events(net, "InvalidEgressAddress"))[0]
    assert "does not fail over" in until(lambda: events(net, "EgressAddressAssigned"))[0]

    one.sh("ip", "address", "del", f"{EGRESS}/32", "dev", "eth0")
    until(lambda: len(events(net, "EgressAddressUnavailable")) == 2, what="both nodes warn")
    assert seen(local) == seen(remote) == ""
    assert ask_tcp(remote.path, OUTSIDE6, SIX) == EGRESS6

    annotate(net, "")
    until(lambda: (seen(local), seen(remote)) == (one.address, two.address), what="the annotation is gone")
    until(lambda: EGRESS_HELD not in one.annotations())
    for node in net.nodes:
        until(lambda node=node: "moorings.eg" not in node.sh("ip", "link") + node.sh("nft", "list", "ruleset"))
        assert "fwmark" not in node.sh("ip", "rule") + node.sh("ip", "-6", "rule")


@pytest.mark.slow
@pytest.mark.parametrize(("backend", "only_six"), [("routed", False), ("underlay", False), ("vxlan", True)])
def test_the_first_packet_of_a_pod_has_the_address_although_the_watch_is_behind(fabric, serve, backend, only_six):
    net = fabric(backend=backend, only_six=only_six)
    one, two = net.nodes
    address, outside = (EGRESS6, OUTSIDE6) if only_six else (EGRESS, OUTSIDE)
    serve(net.outside, 7777, socket.AF_INET6 if only_six else socket.AF_INET)
    hold(one, address)
    annotate(net, address, "first")
    first = pod_of(two, "first")
    until(lambda: seen(first, outside) == address)
    net.client.stalled.add("namespaces")
    annotate(net, address)
    for node in (two, one):
        assert ask_udp(node.pod().add().path, outside) == address
    assert first.cni("DEL")[0] == 0
    assert two.sh("ip", "-6" if only_six else "-4", "rule").count("fwmark") == 1


@pytest.mark.slow
def test_a_udp_flow_follows_its_address_from_node_to_node(fabric, serve):
    net = fabric(nodes=3)
    pod = net.nodes[0].pod().add()
    serve(net.outside)
    metadata = lease_metadata("metal-", EGRESS, annotate(net, EGRESS))
    with pod.run(lambda: socket.socket(socket.AF_INET, socket.SOCK_DGRAM)) as client:
        client.settimeout(0.2)

        def source(mark):
            client.sendto(mark, (OUTSIDE, 7777))
            try:
                return client.recv(100) == f"{EGRESS} ".encode() + mark
            except TimeoutError:
                return False

        until(lambda: events(net, "EgressAddressUnavailable"))
        for step, node in enumerate(net.nodes[index] for index in (1, 0, 2, 1)):
            mac = node.sh("ip", "-brief", "link", "show", "eth0").split()[2]
            sh("nsenter", f"--net={net.outside}", "ip", "neighbour", "replace", EGRESS, "lladdr", mac, "dev", "eth0")
            net.client.put(LEASES, {"metadata": metadata, "spec": {"holderIdentity": node.name}})
            until(lambda step=step: source(str(step).encode()), 20, f"answers come through {node.name}")


@pytest.mark.slow
def test_the_address_holds_through_swaps_restarts_and_a_strict_host_and_policies_apply(fabric, serve):
    net = fabric()
    one, two = net.nodes
    pod = two.pod().add()
    serve(net.outside), serve(net.outside, 7000)
    hold(one, EGRESS)
    one.sh("nft", "add table ip filter; add chain ip filter FORWARD { type filter hook forward priority 0; policy drop; }")
    annotate(net, EGRESS)
    until(lambda: seen(pod) == EGRESS)

    one.sh("ip", "address", "add", "203.0.113.1/24", "dev", "eth0")
    sh("nsenter", f"--net={net.outside}", "ip", "address", "add", "203.0.113.2/24", "dev", "eth0")
    assert ask_tcp(pod.path, "203.0.113.2") == EGRESS, "only the gateway has a route there"

    net.swap("routed")
    until(lambda: ask_tcp(pod.path, OUTSIDE) != EGRESS or all(node.annotations()[ACCEPTS] == "routed" for node in net.nodes))
    assert ask_tcp(pod.path, OUTSIDE) == EGRESS
    two.stop()
    assert ask_tcp(pod.path, OUTSIDE) == EGRESS
    two.sh("ip", "link", "del", "moorings.eg")
    assert seen(pod) == "", "without the tunnel nothing leaves"
    two.start()
    assert until(lambda: seen(pod)) == EGRESS

    net.client.put(PODS, {"metadata": {"name": pod.id, "namespace": "ns"}, "spec": {"nodeName": two.name}, "status": {}})
    spec = {"podSelector": {}, "policyTypes": ["Egress"], "egress": [{"ports": [{"port": 7000, "protocol": "TCP"}]}]}
    net.client.put(NETWORK_POLICIES, {"metadata": {"name": "only", "namespace": "ns"}, "spec": spec})
    until(lambda: seen(pod) == "", what="the policy holds")
    assert ask_tcp(pod.path, OUTSIDE, 7000) == EGRESS


@pytest.mark.slow
def test_the_tunnel_takes_nothing_from_pods(fabric, serve):
    net = fabric()
    one, two = net.nodes
    hold(one, EGRESS)
    annotate(net, EGRESS)
    serve(net.outside), serve(one.path)
    pod = two.pod().add()
    until(lambda: seen(pod) == EGRESS)

    def received():
        counters = json.loads(one.sh("ip", "-json", "-statistics", "link", "show", "moorings.eg"))[0]["stats64"]["rx"]
        return counters["packets"] + counters["errors"] + counters["dropped"]

    frame = bytes([8, 0, 0, 0, 0, 0, 1, 0]) + bytes.fromhex("0604c0a84d65 020000000001 88b5") + bytes(46)
    others = [pod_of(node, "elsewhere") for node in net.nodes]
    two.stop()
    two.sh("ip", "link", "set", "moorings.eg", "down")
    before = received()
    for other, target in itertools.product(others, ("10.64.1.0", one.address)):
        with other.run(lambda: socket.socket(socket.AF_INET, socket.SOCK_DGRAM)) as client:
            client.sendto(frame, (target, 7949))
        ask_udp(other.path, one.address)
    assert received() == before


def test_rewritten_rules_never_lack_their_elements(fabric):
    net = fabric(nodes=1)
    node = net.nodes[0]
    ports = {"portMappings": [{"hostPort": 8080, "containerPort": 7777, "protocol": "tcp"}]}
    pod = node.pod().add(runtimeConfig=ports)
    server = Echo(pod.path)

    def written(address):
        assert ask_tcp(net.outside, node.address, 8080) == "192.168.77.200", "the host port leads to the pod"
        return address in node.sh("nft", "list", "set", "inet", "moorings_net", "peers4")

    try:
        for number in range(11, 13):
            address = f"192.168.77.{number}"
            metadata = {"name": "passing", "annotations": {ACCEPTS: "vxlan"}}
            status = {"addresses": [{"type": "InternalIP", "address": address}]}
            net.client.put(NODES, {"metadata": metadata, "spec": {"podCIDRs": ["10.64.9.0/24"]}, "status": status})
            until(lambda address=address: written(address), what="the rules know the new node")
            node.sh("nft", "flush", "set", "inet", "moorings_net", "peers4")
            until(lambda address=address: written(address), what="the table is rewritten")
    finally:
        server.close()


@pytest.mark.slow
def test_no_pod_byte_crosses_between_nodes_in_the_clear_with_wireguard(fabric, serve):
    net = fabric(backend="wireguard", start=False)
    for node in net.nodes:
        node.register()
        node.start()
    one, two = net.nodes
    pod = two.pod().add()
    serve(net.outside)
    hold(one, EGRESS)
    annotate(net, EGRESS)
    until(lambda: seen(pod) == EGRESS)
    secret = b"a pod's secret"
    wire = call_in(two.path, lambda: socket.socket(socket.AF_PACKET, socket.SOCK_RAW, 0))
    with wire, pod.run(lambda: socket.socket(socket.AF_INET, socket.SOCK_DGRAM)) as client:
        wire.bind(("eth0", 3))
        client.settimeout(10)
        client.sendto(secret, (OUTSIDE, 7777))
        assert client.recv(100) == f"{EGRESS} ".encode() + secret
        two.stop()
        two.sh("ip", "route", "add", "default", "via", OUTSIDE)
        for device in (re.findall(r"moorings\.wg\d*", two.sh("ip", "link"))[0], "moorings.eg"):
            two.sh("ip", "link", "del", device)
            client.sendto(secret, (OUTSIDE, 7777))
        wire.settimeout(0.5)
        frames = []
        with suppress(TimeoutError):
            while True:
                frames.append(wire.recv(2048))
    assert frames and not any(secret in frame for frame in frames)
    two.start()
    until(lambda: seen(pod))
    assert ask_tcp(pod.path, OUTSIDE, size=300_000, timeout=30) == EGRESS


@pytest.mark.slow
def test_metal_moves_the_addresses_of_a_node_that_is_cut_off(fabric, serve):
    net = fabric(nodes=3, six=True)
    pod = net.nodes[0].pod().add()
    serve(net.outside), serve(net.outside, SIX, socket.AF_INET6)
    cluster_file = net.client.read(CONFIG_MAPS, "moorings", "kube-system")
    net.client.put(CONFIG_MAPS, cluster_file | {"metadata": cluster_file["metadata"] | {"uid": "cluster"}})
    parameters = {"egressAddresses": [EGRESS, EGRESS6, "203.0.113.9"], "egressNodeSelector": {"egress": "yes"}}
    for node in net.nodes:
        node.submit(net.client.patch(NODES, node.name, "", {"metadata": {"labels": {"egress": "yes" if node.index > 1 else "no"}}}))
        asyncio.run_coroutine_threadsafe(metal.create(node.context(), parameters).run(), node.loop)
    annotate(net, f"203.0.113.9, {EGRESS}, {EGRESS6}")
    until(lambda: seen(pod) == EGRESS and seen(pod, OUTSIDE6, SIX) == EGRESS6)
    assert len(net.client.versions(LEASES)) == 2, "no node has a link for the first address"

    def holder():
        return net.client.read(LEASES, f"metal-egress-{EGRESS}", "kube-system")["spec"]["holderIdentity"]

    def answers():
        with suppress(TimeoutError):
            return ask_udp(pod.path, OUTSIDE, timeout=0.05)

    first = holder()
    sh("ip", "-n", net.switch, "link", "set", f"n{first[-1]}", "nomaster")
    started = time.monotonic()
    assert until(answers) == EGRESS
    print(f"cut off for {time.monotonic() - started:.2f} s")
    assert {first, holder()} == {"node2", "node3"}
    assert until(lambda: seen(pod, OUTSIDE6, SIX)) == EGRESS6
    versions = net.client.versions(LEASES)
    time.sleep(2 * RECHECK_SECONDS)
    assert net.client.versions(LEASES) == versions, "the node that is cut off still reaches the API, and must not take the Leases back"

    for node in net.nodes:
        node.submit(net.client.patch(NODES, node.name, "", {"metadata": {"labels": {"egress": "no"}}}))
    until(lambda: holder() == "" and events(net, "EgressAddressUnavailable"))
    held = ("nft", "list", "set", "inet", "moorings_net", "held4")
    until(lambda: not any(EGRESS in node.sh(*held) for node in net.nodes), what="the last holder has followed the Lease")
    assert seen(pod) == ""
