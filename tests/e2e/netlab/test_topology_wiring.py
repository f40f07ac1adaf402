"""Topologies with real traffic and without a cluster, on a machine that is a network namespace of the test."""

import asyncio
import itertools
import json
import os
import socket
import subprocess
from contextlib import contextmanager
from dataclasses import replace

import pytest

from moorings_core.config import load_text
from moorings_core.kernel import namespaces
from moorings_core.kernel.namespaces import call_in
from moorings_core.kernel.wiring import process
from moorings_labs.egress import uplink
from moorings_labs.host import leak_check
from moorings_labs.lab import LabTimeout
from moorings_labs.lifecycle import lab_lifecycle
from moorings_labs.networking import network, wiring_plan
from moorings_labs.node import node_processes

# bird outlives the call that starts it
pytestmark = [pytest.mark.lab, pytest.mark.slow, pytest.mark.filterwarnings("ignore:subprocess .* is still running:ResourceWarning")]
NUMBERS = itertools.count()
EVERYTHING = """
lab:
  subnet: 172.20.0.0/16
  ipv6: true
  racks: {count: 2, nodes: 1}
  sites: [{name: home, nat: true}, {name: branch}]
  switches: [{name: far}, {name: storage}]
  routers: [{name: old, switches: [rack-2]}, {name: island, switches: [far], routing: bgp}]
  links: [{between: [old, island]}]
  hosts:
  - {name: client}
  - {name: laptop, switches: [home]}
  - {name: till, switches: [branch, storage]}
  - {name: nas, switches: [far, storage]}
"""


@pytest.fixture(autouse=True)
def machine():
    with open(namespaces.own(), "rb") as home:
        namespaces.unshare(namespaces.CLONE_NEWNET)
        try:
            with process.running():
                yield
        finally:
            namespaces.enter(home.fileno())


@contextmanager
def recorded(text):
    lab = lab_lifecycle._prepare(f"wiring-{os.getpid()}-{next(NUMBERS)}", text, load_text(text), None, unnamed=False)
    try:
        yield lab
    finally:
        asyncio.run(lab_lifecycle.down(lab.state.name))
    assert not [resource for resource in leak_check.read() if resource.lab == lab.layout.id]


@contextmanager
def wired(text):
    with recorded(text) as lab:
        connect(lab)
        yield lab


def connect(lab, timeout=30):
    asyncio.run(lab_lifecycle.connect(lab, dict(lab.state.nodes), timeout))


def ip(lab, device, words):
    netns = lab.topology.device(device).netns if lab else None
    return call_in(netns, lambda: subprocess.check_output(["ip", *words.split()], text=True))


def sender_seen(lab, source, target, *, six=False, interface=0, timeout=5.0):
    """Return the address from which a single datagram arrives, None if it is lost."""
    topology = lab.topology
    address = topology.links_of(target)[interface].end(target).ips[six]
    family = socket.AF_INET6 if six else socket.AF_INET
    sender, receiver = (call_in(topology.device(name).netns, lambda: socket.socket(family, socket.SOCK_DGRAM)) for name in (source, target))
    with sender, receiver:
        receiver.bind((address, 0))
        receiver.settimeout(timeout)
        try:
            sender.sendto(b"?", receiver.getsockname())
            return receiver.recvfrom(1)[1][0]
        except OSError:
            return None


def test_first_packet_arrives_between_any_two_devices_of_a_mixed_network():
    with wired(EVERYTHING) as lab:
        topology = lab.topology
        names = ["machine", "server", "node-1", "node-2", "client", "till", "nas", "spine-2"]
        for (source, target), six in itertools.product(itertools.permutations(names, 2), (False, True)):
            assert sender_seen(lab, source, target, six=six), (source, target, six)
        assert sender_seen(lab, "till", "nas", interface=1) == topology.link("till:storage").end("till").ips[0]
        wan = topology.link("home-router:border").end("home-router")
        assert tuple(sender_seen(lab, "laptop", "node-1", six=six) for six in (False, True)) == wan.ips
        ip(lab, "border", f"route add {topology.address('laptop')} via {wan.ips[0]}")
        assert sender_seen(lab, "client", "laptop", timeout=0.3) is None


@pytest.mark.parametrize("routing", ["bgp", "static"])
def test_flows_use_both_spines_and_survive_one(routing):
    def received(spine):
        return json.loads(ip(lab, spine, "-j -s link show eth1"))[0]["stats64"]["rx"]["packets"]

    with wired(f"lab: {{racks: {{count: 2, nodes: 1, routing: {routing}}}}}") as lab:
        before = {spine: received(spine) for spine in ("spine-1", "spine-2")}
        assert all(sender_seen(lab, "node-1", "node-2") for _ in range(200))
        assert all(received(spine) - count > 50 for spine, count in before.items())
        routes = ip(lab, "spine-1", "route show proto static")
        for interface in ("eth0", "eth1", "eth2"):
            ip(lab, "spine-1", f"link set {interface} down")
        connect(lab)
        assert "eth" not in ip(lab, "spine-1", "link show up")
        assert all(sender_seen(lab, "node-1", "node-2") for _ in range(30))
        for interface in ("eth0", "eth1", "eth2"):
            ip(lab, "spine-1", f"link set {interface} up")
        network.restore_routes(lab.layout, lab.topology)
        assert ip(lab, "spine-1", "route show proto static").split().count("via") == routes.split().count("via")


def test_packets_for_a_lost_rack_do_not_circle():
    with wired("lab: {racks: {count: 1, spines: 1, nodes: 1, routing: static}}") as lab:
        ip(lab, "spine-1", "link set eth1 down")
        assert sender_seen(lab, "server", "node-1", timeout=0.3) is None
        assert json.loads(ip(lab, "spine-1", "-j -s link show eth0"))[0]["stats64"]["tx"]["packets"] < 25


def test_missing_route_is_named_and_the_next_run_waits_again():
    with recorded("lab: {racks: {count: 1, nodes: 1}}") as lab:
        network.build(lab.layout, lab.topology, ())
        ip(lab, "spine-2", "link set eth1 down")
        for _ in range(2):
            with pytest.raises(LabTimeout, match="border has no route to"):
                connect(lab, timeout=1)
        ip(lab, "spine-2", "link set eth1 up")
        asyncio.run(node_processes.kill(lab.layout, "leaf-1"))
        connect(lab)
        assert sender_seen(lab, "server", "node-1")


@pytest.mark.parametrize("finished", [0, 2, 4])
def test_half_built_network_is_finished(finished):
    with recorded("lab: {racks: {count: 1, nodes: 1, routing: static}}") as lab:
        plan = wiring_plan.plan(lab.layout, lab.topology, [device.name for device in lab.topology.devices], {})
        (network.NETNS / lab.layout.namespace("node-1")).touch()
        network.ensure([*plan[:finished], *(replace(namespace, interfaces=(), routes=()) for namespace in plan[finished:])])
        connect(lab)
        assert sender_seen(lab, "machine", "node-1")
        assert sender_seen(lab, "node-1", "server")


def test_two_labs_of_one_file_coexist():
    text = "lab: {subnet: 172.20.0.0/21, racks: {count: 2, nodes: 1, routing: static}}"
    with wired(text) as first, wired(text) as second:
        for lab in (first, second):
            assert sender_seen(lab, "machine", "node-2") == lab.layout.address(254)
    assert ip(None, "", "route") == ""


def test_port_to_a_bridge_leaves_the_bridge_as_it_was():
    def bridge():
        link = json.loads(ip(None, "", "-j link show lan0"))[0]
        return link["address"], link["mtu"]

    ip(None, "", "link add lan0 up type bridge")
    ip(None, "", "link add nic up address f2:00:00:00:00:01 mtu 9000 master lan0 type veth")
    ip(None, "", "address add 192.0.2.1/24 dev lan0")
    before = bridge()
    with wired("lab: {switches: [{name: lan, bridge: lan0, subnet: 192.0.2.0/24}], nodes: [{switches: [switch, lan]}]}") as lab:
        assert sender_seen(lab, "machine", "node-1", interface=1) == "192.0.2.1"
        assert bridge() == before
    assert [port["ifname"] for port in json.loads(ip(None, "", "-j link show master lan0"))] == ["nic"]


def test_link_of_a_one_switch_lab_has_its_properties_after_a_power_cycle():
    with wired("lab: {nodes: [{link: {mtu: 1300, loss: 100%}}, {}]}") as lab:
        for _ in range(2):
            assert "mtu 1300" in ip(lab, "node-1", "link show eth0")
            assert sender_seen(lab, "server", "node-1", timeout=0.3) is None
            assert sender_seen(lab, "server", "node-2")
            asyncio.run(lab_lifecycle.power_off(lab, "node-1"))
            connect(lab)


def test_uplink_is_made_twice_and_removed():
    with wired("lab: {}") as lab:
        for _ in range(2):
            uplink.make(lab.layout, (), ())
        assert "dev uplink" in ip(lab, "switch", "route show default")
        assert "type tap" in ip(lab, "switch", "-d link show uplink")
        uplink.remove(lab.layout)
        assert ip(lab, "switch", "route show default") == ""
