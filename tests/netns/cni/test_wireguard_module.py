"""The kernel's WireGuard module against wireguard-go, with IPVS and without agents: the machine that has the module runs in software."""

import asyncio
from contextlib import ExitStack
from dataclasses import replace
from functools import partial

import pytest
from cni_support import until
from tests.support.traffic import Echo
from wireguard_world import PORT, SERVICES, TO_NODE, Wire, answers

from moorings_cni import nat_rules, uplink, veth, wireguard_links
from moorings_cni.cleartext_guard import Guard
from moorings_cni.masquerade import Masquerade
from moorings_cni.transports.wireguard import keys
from moorings_cni.transports.wireguard.transport import Wireguard
from moorings_core.kernel import rtnetlink
from moorings_core.kernel.namespaces import call_in_new
from moorings_core.kernel.wireguard import module
from moorings_core.ports.cluster import ClusterConfig, NetworkConfig
from moorings_core.ports.network import WIREGUARD_ROTATION, AttachmentKey, Peer, PeerChange, PodRequest
from moorings_core.ports.node import NodeContext
from moorings_core.ports.objects import Key
from moorings_core.ports.proxy import Endpoint, ProxySettings, ServiceEntry, ServicePort
from moorings_proxy.ipvs import IpvsProxy
from moorings_testing.netlab import Net

pytestmark = [pytest.mark.netns, pytest.mark.slow]
PODS = ("10.64.0.0/16", "fd00:64::/48")


class Node:
    """A transport, the guard and one pod."""

    def __init__(self, net, stack, number, implementation):
        self.net, self.name = net, f"n{number}"
        self.own = Peer(self.name, (f"192.168.77.{number}", f"fd77::{number}"), (f"10.64.{number}.0/24", f"fd00:64:0:{number}::/64"))
        self.pod_addresses = f"10.64.{number}.1", f"fd00:64:0:{number}::1"
        self.path, self.pod = net.add(self.name), net.add(f"pod{number}")
        net.ip("switch", f"link add {self.name} master br0 up type veth peer name eth0 netns {net.prefix}-{self.name}")
        four, six = self.own.addresses
        net.ip(self.name, f"address add {four}/24 dev eth0", f"address add {six}/64 dev eth0 nodad", "link set eth0 up")
        net.ip(self.name, "route add default via 192.168.77.254", "route add default via fd77::254")
        root = net.directory / self.name
        context = NodeContext(self.name, self.own.addresses, None, ClusterConfig(network=NetworkConfig(pod_cidrs=PODS)), root, root)
        self.transport = Wireguard(context, {"implementation": implementation})
        self.masquerade = Masquerade()
        stack.callback(self.masquerade.close)

    def wire(self, other):
        uplink.enable_forwarding({4, 6})
        self.masquerade.change_peers(None, nat_rules.peer_contents(other.own.addresses, other.own.addresses))
        zones = nat_rules.zones_of(self.own.pod_cidrs, PODS, self.own.addresses)
        self.masquerade.ensure(replace(zones, guard=Guard(self.own.pod_cidrs, PODS)), ())
        veth.wire(veth.plan(PodRequest(AttachmentKey("pod", "eth0"), self.pod), 1, self.pod_addresses, 1440))

    def run(self, step):
        return self.net.call(self.name, lambda: asyncio.run(step))

    def keep(self, *peers):
        self.run(self.transport.accept(self.own, peers))
        self.run(self.transport.carry(self.own, peers))

    def announced(self):
        return replace(self.own, annotations=self.transport.announcements)

    def device(self):
        with rtnetlink.connect() as connection:
            link = wireguard_links.find(connection)
        with wireguard_links.control(link) as control:
            return link.kind, control.read()


def test_the_module_carries_both_families_through_rotations_and_fails_closed():
    if not call_in_new(lambda: module.create("probe")):
        pytest.skip("this kernel has no WireGuard module; `python -m tests.vm wireguard` runs this in a machine that has it")
    with ExitStack() as stack:
        net = Net()
        stack.callback(net.close)
        net.add("switch")
        net.ip("switch", "link add br0 up type bridge", "address add 192.168.77.254/24 dev br0", "address add fd77::254/64 dev br0 nodad")
        wire = Wire(net.path("switch"), stack, pause=5)
        one, two = Node(net, stack, 1, "auto"), Node(net, stack, 2, "userspace")
        for node, other in ((one, two), (two, one)):
            net.call(node.name, partial(node.wire, other))
        for netns in (two.pod, two.path):
            stack.callback(Echo(netns, PORT, 10).close)
        paths = [(one.pod, address) for address in (*two.pod_addresses, *two.own.addresses)]
        paths += [(one.path, address) for address in two.pod_addresses]

        def await_paths(step):
            for path in paths:
                until(partial(answers, *path), 300, f"{step}: {path}")
            assert wire.take()[1] == []
            print("passed:", step, flush=True)

        two.keep()
        one.keep(two.announced())
        two.keep(one.announced())
        await_paths("first contact")

        old = two.announced()
        two.own = replace(two.own, annotations={WIREGUARD_ROTATION: "1"})
        two.keep(one.announced())
        assert one.run(one.transport.change_peers(PeerChange([old], [two.announced()]), carries=True))
        await_paths("the peer's new key")

        old = one.announced()
        one.own = replace(one.own, annotations={WIREGUARD_ROTATION: "1"})
        one.keep(two.announced())
        assert one.announced().annotations != old.annotations
        two.keep(one.announced())
        await_paths("the module's new key")
        kind, settings = net.call(one.name, one.device)
        (peer,) = settings.peers
        assert (kind, settings.port, peer.keepalive, len(peer.allowed)) == ("wireguard", 51820, 0, 4)
        assert keys.encode(peer.public_key) in two.announced().annotations.values()

        loop = asyncio.new_event_loop()
        stack.callback(loop.close)
        proxy = IpvsProxy(ProxySettings(PODS, SERVICES, one.own.addresses, one.path))
        stack.callback(lambda: loop.run_until_complete(proxy.close()))
        port = ServicePort("UDP", PORT, 0, tuple(Endpoint(address, PORT, False) for address in two.own.addresses), ())
        loop.run_until_complete(proxy.sync({Key("default", "node"): ServiceEntry((port,), cluster_ips=TO_NODE)}))
        paths += [(one.pod, address) for address in TO_NODE]
        await_paths("IPVS to a node")

        net.ip(one.name, f"link delete {wireguard_links.DEVICE}")
        assert not any(answers(*path) for path in paths)
        assert wire.take()[1] == []
