"""The gateway as a peer of policies, with the real HAProxy and UDP relay on the first of two nodes."""

import asyncio
import os
import signal
import socket
import tempfile
from contextlib import ExitStack, closing, contextmanager, suppress
from dataclasses import replace
from functools import partial
from ipaddress import ip_network
from pathlib import Path

import pytest
from cni_support import until
from policy_world import LONG, SHORT, World
from tests.contracts.gateway.world import _processes
from tests.support.policy_objects import ALL, namespaces, rule
from tests.support.traffic import Echo, ask_tcp, ask_udp

from moorings_cni import gateway_address
from moorings_cni.network_policy.nftables_enforcer import PolicyEnforcer
from moorings_core.client.resources import ENDPOINT_SLICES, NAMESPACES, NODES, SECRETS
from moorings_core.kernel import rtnetlink
from moorings_core.network import gateway_ports
from moorings_core.ports.gateway import NAMESPACE, POD_LABELS, RECOGNIZED, SERVED_PORTS, SOURCE_ADDRESSES
from moorings_core.ports.network import ACCEPTS
from moorings_gateway import model
from moorings_gateway.haproxy import create
from moorings_gateway.node.component import GatewayNode

pytestmark = [pytest.mark.netns, pytest.mark.slow]
GATEWAY = {"namespaceSelector": {"matchLabels": {"ns": NAMESPACE}}, "podSelector": {"matchLabels": POD_LABELS}}
NODE_BLOCKS = [{"ipBlock": {"cidr": cidr}} for cidr in ("192.168.77.0/24", "fd77::/64")]
PORTS = {("x/a", "TCP"): 21000, ("x/b", "TCP"): 21001, ("x/a", "UDP"): 21002, ("x/b", "UDP"): 21003}
"""The gateway's port for each backend; x/a is on its own node"""


def publish_routes(world):
    frontends, rules = [], []
    for (pod, protocol), port in PORTS.items():
        name = f"p{port}"
        listener = {"name": name, "hostname": "", "protocol": protocol, "valid": True}
        frontends.append({"name": name, "port": port, "nodePort": port, "listeners": [listener]})
        backend = {"weight": 1, "target": {"service": f"x/{name}", "port": "", "protocol": protocol.lower()}}
        match = {"hosts": [(name, "")], "pathType": "Prefix", "path": "/", "order": []}
        rules.append({"route": f"{protocol}Route/x/{name}", "field": "", "backends": [backend], **match})
        address = world.pods[pod].ip
        metadata = {"name": name, "namespace": "x", "labels": {"kubernetes.io/service-name": name}}
        piece = {"addressType": "IPv6" if ":" in address else "IPv4", "ports": [{"port": 80}], "endpoints": [{"addresses": [address]}]}
        world.client.put(ENDPOINT_SLICES, {"metadata": metadata, **piece})
    fragment = model.encode({"frontends": frontends, "rules": rules})
    world.client.put(SECRETS, {"metadata": {"name": "all", "namespace": NAMESPACE}, "data": fragment})


@contextmanager
def running_gateway(node):
    with tempfile.TemporaryDirectory(prefix="gateway-") as directory:
        component = create(replace(node.context(), run=Path(directory)), {"maxConnections": 100})
        asyncio.run_coroutine_threadsafe(component.run(), node.loop)
        try:
            yield
        finally:
            node.stop()
            asyncio.run(gateway_ports.announce(node.name, ()))
            for pid in _processes(Path(directory)):
                with suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)


@pytest.fixture(params=[{"backend": "vxlan"}, {"backend": "routed", "only_six": True}], ids=["vxlan", "routed-ipv6"])
def world(fabric, request):
    with ExitStack() as stack:
        world = stack.enter_context(closing(World(fabric(**request.param))))
        world.client.put(NAMESPACES, {"metadata": {"name": NAMESPACE, "labels": {"ns": NAMESPACE}}})
        world.node = world.fabric.nodes[0]
        publish_routes(world)
        stack.enter_context(running_gateway(world.node))
        until(lambda: world.node.annotations().get(SERVED_PORTS), 20)
        world.source = world.node.annotations()[SOURCE_ADDRESSES]  # load balancers must not use it earlier
        until(lambda: sources_seen(world, LONG) == [world.source] * 4, 20)
        yield world


def source_seen(ask, *target, timeout):
    with suppress(TimeoutError, ConnectionError):
        return ask(*target, timeout=timeout).split()[-1].removeprefix("::ffff:")


def sources_seen(world, timeout, client=None):
    """Return the source that each backend sees of a client of the gateway, None where it is not reached."""
    path = world.pods[client].path if client else world.fabric.outside
    asks = {"TCP": ask_tcp, "UDP": ask_udp}
    return [source_seen(asks[protocol], path, world.node.address, port, timeout=timeout) for (_, protocol), port in PORTS.items()]


def admitting(*peers):
    return "x", {"podSelector": {}, "ingress": [{"from": list(peers)}]}


def test_it_is_one_source_on_both_nodes_and_the_node_is_another(world):
    world.obey(admitting({"podSelector": {}}))
    assert sources_seen(world, SHORT) == [None] * 4
    assert ask_tcp(world.node.path, world.pods["x/a"].ip, 80), "the kubelet's probes"
    for peers in (NODE_BLOCKS, [GATEWAY]):
        world.obey(admitting(*peers))
        assert sources_seen(world, LONG) == [world.source] * 4
    assert source_seen(ask_tcp, world.node.path, world.pods["x/b"].ip, 80, timeout=SHORT) is None
    world.obey_cluster(("Admin", 1, namespaces("x"), {"ingress": [rule("Deny", "from", namespaces(NAMESPACE))]}))
    assert sources_seen(world, SHORT) == [None] * 4


def test_egress_policies_apply_to_its_ports_and_selecting_it_opens_no_other_port(world):
    def check(timeout, source):
        for client in ("y/a", "y/b"):
            assert sources_seen(world, timeout, client) == [source] * 4, client

    closed = {"podSelector": {}, "policyTypes": ["Egress"]}
    world.obey(("y", closed))
    check(SHORT, None)
    world.obey_cluster(("Admin", 1, namespaces("y"), {"egress": [rule("Deny", "to", namespaces("z"))]}))
    check(SHORT, None)
    for peers in (NODE_BLOCKS, [GATEWAY]):
        world.obey(("y", closed | {"egress": [{"to": peers}]}))
        check(LONG, world.source)
    with closing(Echo(world.node.path, 7070, socket.AF_INET6)):
        assert ask_tcp(world.pods["y/a"].path, world.node.address, 7070), "its own node"
        for address in (world.node.address, world.source):
            assert source_seen(ask_tcp, world.pods["y/b"].path, address, 7070, timeout=SHORT) is None
    world.obey_cluster(("Admin", 1, namespaces("y"), {"egress": [rule("Deny", "to", ALL)]}))
    check(SHORT, None)


def test_a_new_port_is_guarded_before_the_node_names_it(world, monkeypatch):
    world.obey(("y", {"podSelector": {}, "policyTypes": ["Egress"]}))
    monkeypatch.setattr(GatewayNode, "_is_reported", lambda self: True)
    monkeypatch.setitem(PORTS, ("x/a", "TCP"), 21010)
    publish_routes(world)
    until(lambda: source_seen(ask_tcp, world.fabric.outside, world.node.address, 21010, timeout=LONG), 20)
    assert "21010" not in world.node.annotations()[SERVED_PORTS]
    assert source_seen(ask_tcp, world.pods["y/a"].path, world.node.address, 21010, timeout=SHORT) is None


def test_an_upgraded_node_sees_the_nodes_address_until_its_policies_are_in_the_kernel(world, monkeypatch):
    other = world.fabric.nodes[1]
    other.stop()
    world.node.submit(world.client.patch(NODES, other.name, "", {"metadata": {"annotations": {RECOGNIZED: None}}}))
    may_start = asyncio.Event()
    monkeypatch.setattr(PolicyEnforcer, "_adopt", lambda self: may_start.wait())
    other.start()
    until(lambda: sources_seen(world, LONG) == [world.source, world.node.address] * 2, 20)
    assert RECOGNIZED not in other.annotations()
    other.loop.call_soon_threadsafe(may_start.set)
    until(lambda: sources_seen(world, LONG) == [world.source] * 4, 20)


def test_a_restart_keeps_the_gateways_address(world):
    until(lambda: sources_seen(world, LONG) == [world.source] * 4, 20)
    world.obey(admitting(GATEWAY))
    through_haproxy = partial(source_seen, ask_tcp, world.fabric.outside, world.node.address, 21000, timeout=LONG)
    world.node.stop()
    assert through_haproxy() == world.source
    world.node.start()
    world.settle()
    assert through_haproxy() == world.source
    code, answer = world.node.pod().cni("ADD", runtimeConfig={"ips": [world.source]})
    assert code and "in use" in answer["msg"]


@pytest.mark.parametrize("world", [{"backend": "wireguard"}], indirect=True)
def test_it_reaches_pods_nodes_and_outside_hosts_after_a_swap_from_wireguard_too(world):
    def seen_by(address):
        piece = world.client.read(ENDPOINT_SLICES, "p21000", "x")
        world.client.put(ENDPOINT_SLICES, piece | {"ports": [{"port": 7070}], "endpoints": [{"addresses": [address]}]})
        return partial(source_seen, ask_tcp, world.fabric.outside, world.node.address, 21000, timeout=LONG)

    other = world.fabric.nodes[1]
    world.obey(admitting(GATEWAY))
    with closing(Echo(world.fabric.outside, 7070)), closing(Echo(other.path, 7070)):
        for backend in ("wireguard", "routed"):
            world.fabric.swap(backend)
            until(lambda backend=backend: all(node.annotations()[ACCEPTS] == backend for node in world.fabric.nodes))
            for address, expected in (("192.168.77.200", world.node.address), (other.address, world.source)):
                seen = seen_by(address)
                until(lambda seen=seen, expected=expected: seen() == expected, 20, f"{address} sees {expected} under {backend}")
            assert sources_seen(world, LONG) == [world.source] * 4


def test_it_returns_to_the_nodes_address_when_another_plugin_takes_over(world):
    world.node.loop.call_soon_threadsafe(partial(world.node.exchange.component.share_node, wires_pods=False))
    until(lambda: all(seen not in (None, world.source) for seen in sources_seen(world, LONG)), 20)
    with rtnetlink.connect(world.node.path) as node:
        removals = partial(gateway_address.removals, node, [ip_network(cidr) for cidr in world.node.cidrs])
        assert len(removals()) == 1
        world.node.stop()
        assert not removals()
