"""ClusterNetworkPolicy with real packets: tiers, the own node, new pods, and restarts."""

import socket
import subprocess

import pytest
from cni_support import sh, until
from policy_world import LONG, World
from tests.support.policy_objects import ALL, namespaces, rule, tcp
from tests.support.traffic import Echo, ask_tcp, ask_udp

from moorings_cni.network_policy.cluster_model import CLUSTER_POLICIES
from moorings_core.base import problems
from moorings_core.client.resources import NAMESPACES, PODS
from moorings_core.kernel.namespaces import call_in

pytestmark = [pytest.mark.netns, pytest.mark.slow]
X, Y, Z = map(namespaces, "xyz")
POD_A = {"pods": {"podSelector": {"matchLabels": {"pod": "a"}}}}
EVERYWHERE = {"networks": ["0.0.0.0/0", "::/0"]}


@pytest.fixture
def world(fabric):
    made = World(fabric(six=True))
    yield made
    made.close()


def reaches(source, address, port=80, *, expected):
    try:
        return bool(ask_udp(source.path, address, port, timeout=LONG if expected else 0.3)) == expected
    except TimeoutError:
        return not expected


def test_pods_reach_exactly_what_the_tiers_allow_and_nothing_is_left_afterwards(world):
    udp = {"udp": {"destinationPort": {"range": {"start": 70, "end": 80}}}}
    world.obey_cluster(
        ("Admin", 5, X, {"ingress": [rule("Pass", "from", POD_A), rule("Accept", "from", Y, tcp(80)), rule("Deny", "from", Y)]}),
        ("Admin", 1, X, {"ingress": [rule("Deny", "from", Z, udp)]}),
        ("Admin", 9, Y, {"egress": [rule("Deny", "to", Z, {"destinationNamedPort": "serve-81"})]}),
        ("Baseline", 0, Z, {"egress": [rule("Accept", "to", X), rule("Pass", "to", ALL, udp), rule("Deny", "to", EVERYWHERE)]}),
        ("Baseline", 0, X, {"ingress": [rule("Deny", "from", POD_A)]}),
    )
    before = world.check()
    world.obey(("x", {"podSelector": {}, "ingress": [{"ports": [{"port": 81}]}]}), ("z", {"podSelector": {}, "egress": [{}]}))
    assert all(before) and world.check() != before
    world.obey()
    world.obey_cluster()
    for node in world.fabric.nodes:
        until(lambda node=node: "elements" not in node.sh("nft", "list", "table", "inet", "moorings_policy"), what="drop reports expire")


def test_rules_hold_for_the_own_node_too_while_probes_and_neighbour_discovery_work(world, request):
    pod = world.pods["x/a"]
    for node in world.fabric.nodes:
        for port in (7070, 7071):
            request.addfinalizer(Echo(node.path, port).close)
    dns = {"udp": {"destinationPort": {"number": 7070}}}
    world.obey_cluster(("Admin", 1, X, {"egress": [rule("Accept", "to", {"nodes": {}}, dns), rule("Deny", "to", EVERYWHERE)]}))
    for node in world.fabric.nodes:
        assert reaches(pod, node.address, 7070, expected=True)
        assert reaches(pod, node.address, 7071, expected=False)
    subprocess.run(["ip", "-n", pod.name, "neigh", "flush", "all"], check=True)
    for address in world.addresses("x/a"):
        assert ask_tcp(pod.node.path, address, 80, timeout=LONG), "the kubelet's probes"
    world.obey(("x", {"podSelector": {}, "policyTypes": ["Egress"]}))
    world.obey_cluster(("Admin", 1, X, {"egress": [rule("Deny", "to", {"nodes": {}}, dns)]}))
    assert reaches(pod, pod.node.address, 7070, expected=False)
    assert reaches(pod, pod.node.address, 7071, expected=True), "a NetworkPolicy does not apply to the own node"


def test_a_deny_holds_for_the_link_local_address_of_a_pod(world, request):
    def reaches_node(pod, timeout):
        def connect():
            with socket.socket(socket.AF_INET6) as client:
                client.settimeout(timeout)
                return client.connect_ex(("fe80::1", 7070, 0, socket.if_nametoindex("eth0"))) == 0

        until(lambda: not sh("ip", "-n", pod.name, "-6", "address", "show", "tentative"), what="the link-local address")
        return pod.run(connect)

    subject = world.pods["x/a"]
    request.addfinalizer(Echo(subject.node.path, 7070, socket.AF_INET6).close)
    world.obey_cluster(("Admin", 1, X, {"egress": [rule("Deny", "to", EVERYWHERE)]}))
    assert reaches_node(world.pods["y/a"], LONG) and not reaches_node(subject, 0.5)
    world.obey_cluster(("Admin", 1, X, {"egress": [rule("Accept", "to", Y)]}))
    assert reaches_node(subject, LONG)


def test_a_deny_holds_from_the_first_packet_of_a_new_pod_as_subject_and_as_peer(world):
    world.obey_cluster(("Admin", 1, X, {"ingress": [rule("Deny", "from", Y)]}))
    target = world.pods["x/b"]
    strangers = [world.add(namespace, "late", 0, {}, publish=False) for namespace in "yz"]
    assert all(reaches(pod, target.ip, expected=False) for pod in strangers), "the other node can't tell them apart yet"
    for namespace, pod in zip("yz", strangers, strict=True):
        world.client.put(PODS, world.client.read(PODS, "late", namespace) | {"status": {"podIPs": [{"ip": pod.ip}]}})
    world.settle()
    assert reaches(strangers[0], target.ip, expected=False)
    assert reaches(strangers[1], target.ip, expected=True)

    world.client.stalled |= {"clusternetworkpolicies", "pods", "namespaces"}
    world.client.put(NAMESPACES, {"metadata": {"name": "w", "labels": {"ns": "w"}}})
    spec = {"tier": "Admin", "priority": 1, "subject": namespaces("w"), "egress": [rule("Deny", "to", Z)]}
    world.client.put(CLUSTER_POLICIES, {"metadata": {"name": "unheard"}, "spec": spec})
    new = world.add("w", "new", 0, {}, publish=False)
    assert reaches(new, world.pods["z/a"].ip, expected=False)
    assert reaches(new, world.pods["y/a"].ip, expected=True)


def test_a_deny_stays_through_a_restart_and_is_repaired(world):
    world.obey_cluster(("Baseline", 1, X, {"ingress": [rule("Deny", "from", Y)]}))
    target = world.pods["x/a"]
    node = target.node
    node.stop()
    with call_in(world.pods["y/a"].path, lambda: socket.socket(socket.AF_INET, socket.SOCK_DGRAM)) as stranger:
        stranger.connect((target.ip, 80))
        node.start(wait=False)
        until(lambda: stranger.send(b"hello") and node.serves() and not node.exchange.component.policies.busy)
        assert reaches(world.pods["z/a"], target.ip, expected=True)
        with pytest.raises(BlockingIOError):
            stranger.recv(100, socket.MSG_DONTWAIT)
    node.sh("nft", "flush", "map", "inet", "moorings_policy", "cluster_in_all4")
    until(lambda: "cluster_deny" in node.sh("nft", "list", "map", "inet", "moorings_policy", "cluster_in_all4"))


def test_a_rule_that_cannot_be_read_fails_closed_and_is_reported(world):
    world.obey_cluster(("Admin", 1, X, {"ingress": [rule("Accept", "from", Z), rule("Pass", "from", {})]}))
    assert reaches(world.pods["y/a"], world.pods["x/a"].ip, expected=False)
    assert reaches(world.pods["z/a"], world.pods["x/a"].ip, expected=True)
    assert "c0 fails closed: rule #2" in problems.current()["network-policy"]


def test_sctp_is_told_apart_by_port(world):
    def sctp():
        return socket.socket(socket.AF_INET, socket.SOCK_STREAM, socket.IPPROTO_SCTP)

    try:
        sctp().close()
    except OSError:
        pytest.skip("this kernel has no SCTP sockets")
    source, target = world.pods["y/a"], world.pods["x/b"]
    ports = [{"sctp": {"destinationPort": port}} for port in ({"number": 9003}, {"range": {"start": 9010, "end": 9020}})]
    world.obey_cluster(
        ("Admin", 1, X, {"ingress": [rule("Accept", "from", Y, *ports), rule("Deny", "from", Y)]}),
        ("Baseline", 1, Y, {"egress": [rule("Deny", "to", X, {"sctp": {"destinationPort": {"number": 9015}}})]}),
    )
    for port, is_open in ((9003, True), (9005, False), (9020, True), (9015, False), (9021, False)):
        with target.run(sctp) as server, source.run(sctp) as client:
            server.bind((target.ip, port))
            server.listen()
            client.settimeout(LONG if is_open else 1)
            assert (client.connect_ex((target.ip, port)) == 0) == is_open, port
