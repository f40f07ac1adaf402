"""Addresses and routes that follow from a cluster file."""

from ipaddress import ip_address, ip_network

from hypothesis import given, settings
from hypothesis import strategies as st

from moorings_core.config import load_text
from moorings_labs.lab import Lab
from moorings_labs.layout import Layout, place
from moorings_labs.networking.load_balancer_pool import with_pools
from moorings_labs.topology.peering import NO_BALANCERS
from moorings_labs.topology.routing import Routing


def lab_of(text):
    config = load_text(text).lab
    state = place("lab", config.nodes, (), config.subnet, config.topology)
    layout = Layout(state.name, state.number)
    return Lab(layout, state, load_text(with_pools(text, layout)))


def test_addresses_are_those_of_the_manual():
    lab = lab_of("{cloud: {backend: metal}, lab: {subnet: 10.99.0.0/22, racks: {count: 2, nodes: 3}}}")
    addresses = [lab.topology.address(name) for name in ("server", "border", "leaf-2", "node-4", "spine-1")]
    assert addresses == ["10.99.0.10", "10.99.0.3", "10.99.2.1", "10.99.2.14", "10.99.3.1"]
    assert lab.config.cloud.parameters["pools"] == ["10.99.3.200-10.99.3.239"]


def test_without_bgp_only_nodes_on_the_pools_switch_take_load_balancers():
    lab = lab_of("{cloud: {backend: metal}, lab: {subnet: 10.99.0.0/22, racks: {count: 2, nodes: 1, routing: static}}}")
    assert lab.config.cloud.parameters == {"pools": ["10.99.1.200-10.99.1.239"]}
    assert [NO_BALANCERS in lab.plan(name).node.labels for name in ("node-1", "node-2")] == [False, True]


@settings(max_examples=15, deadline=None)
@given(st.lists(st.sets(st.integers(0, 5), min_size=1, max_size=3), min_size=1, max_size=6))
def test_every_next_hop_leads_to_every_host_without_a_loop(uplinks):
    switches = ["switch", *(f"s{n}" for n in range(len(uplinks)))]
    routers = [{"name": f"r{n}", "switches": [f"s{n}", *sorted({switches[k % (n + 1)] for k in own})]} for n, own in enumerate(uplinks)]
    hosts = [{"name": f"h-{switch}", "switches": [switch]} for switch in switches]
    lab = lab_of(str({"lab": {"switches": [{"name": name} for name in switches], "routers": routers, "hosts": hosts}}))
    topology = lab.topology
    routing = Routing(lab.layout, topology)
    paths = {device.name: routing.paths(device) for device in topology.devices}

    def follow(device, target, passed):
        assert device not in passed
        if not any(target in ip_network(link.end(device).addresses[0], strict=False) for link in topology.links_of(device)):
            matches = [path for path in paths[device] if target in ip_network(path.destination)]
            for hop in max(matches, key=lambda path: ip_network(path.destination).prefixlen).hops:
                follow(hop.neighbour.name, target, {*passed, device})

    for source in topology.of_kind("machine", "node", "host"):
        for host in hosts:
            follow(source.name, ip_address(topology.address(host["name"])), set())
