"""The flow log with real packets: both families, rate limits and their counts, audit mode, and what is left in the kernel."""

import asyncio
import json
import socket
from collections import Counter
from contextlib import closing, contextmanager

import pytest
from cni_support import until
from policy_world import World
from tests.support.policy_objects import ALL, cluster_policy, namespaces, rule
from tests.support.traffic import Echo, ask_tcp, ask_udp

from moorings_cni import flow_rules
from moorings_cni.flows import flow_log
from moorings_cni.network_policy.cluster_model import CLUSTER_POLICIES
from moorings_core.base.http.message import Request
from moorings_core.client.flows import sources
from moorings_core.client.resources import NETWORK_POLICIES, SERVICES
from moorings_core.kernel.nflog import LogGroup

pytestmark = [pytest.mark.netns, pytest.mark.slow]
DENY = {"podSelector": {}, "policyTypes": ["Ingress"]}
ALLOW_ALL = DENY | {"ingress": [{}]}


@pytest.fixture
def world(fabric):
    with closing(World(fabric(nodes=1, six=True))) as made:
        yield made


@contextmanager
def watching(world, query=""):
    """Yield the list of records, which grows."""
    node = world.fabric.nodes[0]
    records = []

    async def read():
        async for lines in sources.answer(node.name, Request("GET", f"/flows?{query}", {}, b"", {})).stream:
            records.extend(json.loads(line) for line in lines.splitlines() if line)

    reading = asyncio.run_coroutine_threadsafe(read(), node.loop)
    try:
        until(lambda: records, what="the node's status")
        yield records
    finally:
        reading.cancel()


def send(world, source, target, ports, six=False):
    """Send a datagram to each port, each as a new flow."""
    address = world.addresses(target)[six]

    def work():
        for source_port, port in enumerate(ports, 10000):
            with socket.socket(socket.AF_INET6 if six else socket.AF_INET, socket.SOCK_DGRAM) as sock:
                sock.bind(("", source_port))
                sock.sendto(b"x", (address, port))

    world.pods[source].run(work)


def flows(records):
    return [
        (record["verdict"], record["direction"], record["source"].get("pod"), record["destination"]["port"], *record["policies"])
        for record in list(records)
        if record["kind"] == "Flow"
    ]


def put_policy(world, namespace, name, spec, audit):
    metadata = {"name": name, "namespace": namespace, "annotations": {"moorings.dev/audit": audit}}
    world.client.put(NETWORK_POLICIES, {"metadata": metadata, "spec": spec})
    world.settle()


@pytest.mark.parametrize("six", [False, True])
def test_every_flow_is_reported_or_counted_and_a_flood_hides_no_other(world, six):
    world.obey(("y", DENY))

    def totals():
        counts = Counter()
        for record in list(records):
            if record["kind"] != "NodeStatus":
                counts[record["verdict"], record["direction"]] += record.get("count", 1)
        return counts

    with watching(world) as records:
        send(world, "x/a", "y/a", [80] * 500 + [81], six)
        send(world, "x/b", "z/a", [80] * 500 + [81], six)
        expected = {("dropped", "Ingress"): 501, ("allowed", "Egress"): 501, ("allowed", "Ingress"): 501}
        until(lambda: totals() == expected, 20, "all packets")
    reported = Counter(flows(records))
    assert flow_rules.PER_CONVERSATION <= reported["dropped", "Ingress", "a", 80, "y/p0"] < 100
    assert reported["dropped", "Ingress", "a", 81, "y/p0"] == reported["allowed", "Egress", "b", 81] == 1
    gaps = {(gap["verdict"], gap["namespace"], gap["pod"]) for gap in records if gap["kind"] == "LeftOut"}
    assert gaps == {("dropped", "y", "a"), ("allowed", "x", "b"), ("allowed", "z", "a")}


def test_an_audited_policy_drops_nothing_and_allows_nothing(world):
    world.obey(("y", DENY))
    put_policy(world, "y", "open", ALLOW_ALL, "true")
    put_policy(world, "z", "closed", DENY, "true")
    world.check()  # against the policy of `obey` alone
    with watching(world, "address=" + world.addresses("x/a")[0]) as records:
        send(world, "x/a", "y/a", [90])
        send(world, "x/a", "z/a", [91])
        until(lambda: {("dropped", "Ingress", "a", 90, "y/p0"), ("audit", "Ingress", "a", 91, "z/closed")} <= set(flows(records)), 20)
        assert any("without audit mode: allowed by y/open" in record.get("reason", "") for record in records)
        put_policy(world, "z", "closed", DENY, "yes")
        send(world, "x/a", "z/a", [92])
        until(lambda: ("dropped", "Ingress", "a", 92, "z/closed") in flows(records), 20, "any other value is enforced")


def test_a_taken_log_group_is_reported_and_nothing_stays_after_the_last_reader(world, monkeypatch):
    monkeypatch.setattr(flow_log, "LINGER_SECONDS", 0)
    node = world.fabric.nodes[0]
    with closing(LogGroup(flow_rules.GROUP, node.path)), watching(world) as records:
        assert f"NFLOG group {flow_rules.GROUP}" in records[0]["problem"]
    with watching(world) as records:
        assert not records[0]["problem"]
        assert flow_rules.TABLE in node.sh("nft", "list", "tables")
    until(lambda: flow_rules.TABLE not in node.sh("nft", "list", "tables"), 20, "the table is gone")


def test_policies_are_enforced_where_the_kernel_refuses_the_logging_rules(world, monkeypatch):
    monkeypatch.setattr(flow_rules, "declarations", lambda table: [])
    world.obey(("y", DENY))
    assert ask_tcp(world.pods["x/a"].path, world.addresses("z/a")[0], 80)
    with pytest.raises(TimeoutError):
        ask_tcp(world.pods["x/a"].path, world.addresses("y/a")[0], 80, timeout=0.5)


@pytest.mark.parametrize("six", [False, True])
def test_allowed_and_dropped_flows_name_the_service_that_was_addressed(world, six):
    virtual, family = (("10.96.0.7", "ip"), ("fd96::7", "ip6"))[six]
    spec = {"clusterIPs": [virtual], "selector": {"pod": "a"}, "ports": [{"port": 53, "protocol": "UDP", "targetPort": "serve-80"}]}
    world.client.put(SERVICES, {"metadata": {"name": "names", "namespace": "y"}, "spec": spec})
    backend = world.addresses("y/a")[six]
    dnat = f"{family} daddr {virtual} udp dport 53 dnat {family} to {f'[{backend}]' if six else backend}:80"
    world.fabric.nodes[0].sh("nft", f"table inet proxy {{ chain services {{ type nat hook prerouting priority dstnat; {dnat}; }}; }}")
    world.obey(("y", DENY | {"ingress": [{"from": [{"podSelector": {}}]}]}))
    with watching(world, "service=y/names") as records:
        assert ask_udp(world.pods["y/b"].path, virtual, 53)
        assert ask_udp(world.pods["y/c"].path, backend, 80)
        with pytest.raises(TimeoutError):
            ask_udp(world.pods["x/a"].path, virtual, 53, timeout=0.1)
        until(lambda: len(flows(records)) == 5, 20, "both sides of two connections, and a drop")
    services = {(flow["verdict"], flow["source"]["pod"], flow.get("service")) for flow in records[1:]}
    assert services == {("allowed", "b", "y/names"), ("allowed", "c", None), ("dropped", "a", "y/names")}


def test_cluster_policies_are_named_and_audited_and_the_own_node_is_exempt(world):
    node = world.fabric.nodes[0]
    world.obey_cluster(("Admin", 5, namespaces("y"), {"ingress": [rule("Deny", "from", ALL)]}))
    for name, subject, action in (("open", "y", "Accept"), ("closed", "z", "Deny")):
        policy = cluster_policy(name, "Admin", 1, namespaces(subject), {"ingress": [rule(action, "from", ALL)]})
        policy["metadata"]["annotations"] = {"moorings.dev/audit": "true"}
        world.client.put(CLUSTER_POLICIES, policy)
    put_policy(world, "x", "closed", {"podSelector": {}, "policyTypes": ["Ingress", "Egress"]}, "true")
    with watching(world) as records, closing(Echo(node.path, 7070)):
        send(world, "z/b", "y/a", [90])
        assert ask_udp(world.pods["y/b"].path, world.addresses("z/a")[0], 81)
        assert ask_udp(node.path, world.addresses("x/a")[0], 80)
        assert ask_udp(world.pods["x/a"].path, node.address, 7070)
        until(lambda: len(flows(records)) == 5, 20, "all flows")
    assert flows(records) == [
        ("dropped", "Ingress", "b", 90, "c0"),
        ("allowed", "Egress", "b", 81),
        ("audit", "Ingress", "b", 81, "closed"),
        ("allowed", "Ingress", None, 80),
        ("allowed", "Egress", "a", 7070),
    ]


def test_a_rejection_is_not_reported_as_a_connection(world):
    table = "table inet proxy { chain refuse { type filter hook forward priority 0; tcp dport 81 reject with tcp reset; }; }"
    world.fabric.nodes[0].sh("nft", table)
    with watching(world) as records:
        with pytest.raises(ConnectionRefusedError):
            ask_tcp(world.pods["x/a"].path, world.addresses("x/b")[0], 81)
        send(world, "x/a", "x/b", [90])
        until(lambda: ("allowed", "Ingress", "a", 90) in flows(records), 20, "the later flow")
    assert len(flows(records)) == 2
