"""A change of some peers leaves the kernel as a comparison of all would, and causes none."""

import asyncio
import random
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace
from unittest import mock

import pytest
from cni_support import until

from moorings_cni import routes
from moorings_cni.masquerade import Masquerade
from moorings_cni.nat_rules import zones_of
from moorings_cni.peer_addresses import PeerAddresses
from moorings_cni.transports import unreachable, vxlan
from moorings_core.client.resources import NODES
from moorings_core.config import backends
from moorings_core.kernel import rtnetlink
from moorings_core.kernel.namespaces import enter
from moorings_core.network import transport_keeper
from moorings_core.network.bird.daemon import Bird
from moorings_core.network.peer_cache import PeerCache
from moorings_core.ports.network import ACCEPTS, VTEP_MAC, Peer, PeerChange, Transport, Unreachable

pytestmark = pytest.mark.netns
TRANSPORTS = ["vxlan", "routed", "underlay"]
STEPS = 150
PLACES = [("node1", "192.168.77.1", "10.64.1.0/24"), ("b", "192.168.77.2", "10.64.2.0/24"), ("b", "192.168.78.2", "10.64.2.0/24")]
MACS = ["02:00:00:00:00:01", vxlan._derived("b"), vxlan._derived("node1"), *[""] * 20]


def peer(name, host, block, *, mac="", ready="True", accepts="vxlan"):
    addresses = [{"type": "InternalIP", "address": each} for each in (f"192.168.77.{host}", f"fd77::{host}")]
    return {
        "metadata": {"name": name, "annotations": {ACCEPTS: accepts, VTEP_MAC: mac}},
        "spec": {"podCIDRs": [f"10.64.{block}.0/24", f"fd00:64:0:{block}::/64"]},
        "status": {"addresses": addresses, "conditions": [{"type": "Ready", "status": ready}]},
    }


class Nodes:
    """An informer of Nodes that come, change and go by lot, among few addresses, ranges and MACs."""

    def __init__(self, macs=MACS, far=0):
        self._macs, self._far = macs, far
        self.items, self._handlers, self._lot = {"node1": peer("node1", 1, 1)}, [], random.Random(1)
        self.get = self.items.get

    def on_change(self, handler):
        self._handlers.append(handler)
        self.replay(handler)

    def replay(self, handler):
        for node in self.items.values():
            handler(None, node)

    def change(self):
        lot = self._lot
        for name in lot.sample("abcdef", lot.choice([1, 1, 2])):
            old = self.items.pop(name, None)
            if lot.random() < 0.7:
                ready = lot.choice(["True", "Unknown"])
                self.items[name] = peer(name, lot.randint(2, 8), lot.randint(2, 9), mac=lot.choice(self._macs), ready=ready)
                if self._far and lot.random() < self._far:
                    self.items[name]["status"]["addresses"][0]["address"] = "192.168.78.2"
            for handler in self._handlers:
                handler(old, self.items.get(name))


def run_in(node, work):
    async def main():
        asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(1, initializer=enter, initargs=(node.path,)))
        return await work

    return asyncio.run(main())


def kernel_state():
    with rtnetlink.connect() as connection:
        link = connection.link(vxlan.DEVICE)
        state = routes.actual(connection, link.index if link else 0)
    return {*state.routes, *state.neighbours, *state.forwarding}


@pytest.mark.parametrize(("backend", "macs"), [*((name, MACS) for name in TRANSPORTS), ("vxlan", [*map(vxlan._derived, "abc"), *MACS[:6]])])
def test_a_transport_has_nothing_to_repair_after_a_change_of_peers(fabric, backend, macs):
    node = fabric(nodes=1, backend=backend, six=True, start=False).nodes[0]
    transport = backends.load("network", backend).transport(node.context(), {})
    nodes, cache, written = Nodes(macs), PeerCache("node1", ()), []
    nodes.on_change(cache.notes)

    async def follow():
        before = set()
        for step in range(STEPS):
            change = await cache.update(nodes.get("node1"), nodes.items.values(), ())
            done = change is not None and await transport.change_peers(change, carries=True)
            assert done or not step
            state, view = await asyncio.to_thread(kernel_state), cache.view()
            # A new transport compares, so that the other one goes on by what it has kept.
            await (backends.load("network", backend).transport(node.context(), {}) if done else transport).carry(view.own, view.peers)
            written.append(done and state != before)
            before = await asyncio.to_thread(kernel_state)
            assert not done or state == before, step
            nodes.change()

    run_in(node, follow())
    assert sum(written) > STEPS / 2


async def error_of(call):
    try:
        assert await call is not False
    except Unreachable as error:
        return str(error)
    return ""


@pytest.mark.parametrize("backend", ["routed", "underlay"])
def test_a_change_reports_the_unreachable_peers_as_a_comparison_does(fabric, monkeypatch, backend):
    monkeypatch.setattr(unreachable, "MAX_NAMED", 1)
    node = fabric(nodes=1, backend=backend, six=True, start=False).nodes[0]
    kept, comparing = (backends.load("network", backend).transport(node.context(), {}) for _ in range(2))
    nodes, cache, errors = Nodes(far=0.3), PeerCache("node1", ()), set()
    nodes.on_change(cache.notes)

    async def follow():
        await cache.update(nodes.get("node1"), nodes.items.values(), ())
        await kept.carry(cache.view().own, ())
        for _ in range(60):
            nodes.change()
            error = await error_of(kept.change_peers(await cache.update(nodes.get("node1"), nodes.items.values(), ()), carries=True))
            state = await asyncio.to_thread(kernel_state)
            assert error == await error_of(comparing.carry(cache.view().own, cache.view().peers))
            assert state == await asyncio.to_thread(kernel_state)
            errors.add(error)

    run_in(node, follow())
    assert "" in errors and any(error.endswith("; and more") for error in errors)


def test_a_peer_that_leaves_the_link_keeps_its_route_unless_bird_has_one(fabric, monkeypatch):
    monkeypatch.setattr(Bird, "ensure", lambda *_: None)
    node = fabric(nodes=1, backend="routed", start=False).nodes[0]
    transport = backends.load("network", "routed").transport(node.context(), {"bgp": {"peers": [{"address": "192.168.77.254", "asn": 1}]}})
    own, near, far = (Peer(name, (address,), (cidr,)) for name, address, cidr in PLACES)

    async def expect(before, after, *, route=False, error=False):
        assert ("no router advertises" in await error_of(transport.change_peers(PeerChange(before, after), carries=True))) == error
        assert bool(await asyncio.to_thread(kernel_state)) == route

    async def follow():
        await transport.carry(own, ())
        for compared in (False, True):
            await expect([], [far])
            await expect([far], [near], route=True)
            await expect([near], [far], route=True, error=True)
            assert not compared or await error_of(transport.carry(own, [far]))
            await expect([far], [far], route=True, error=True)
            await expect([far], [])
        monkeypatch.setattr(Bird, "has_exported", lambda *_: True)
        await expect([], [near], route=True)
        await expect([near], [far])

    run_in(node, follow())


@pytest.mark.parametrize("backend", ["vxlan", "routed"])
def test_the_addresses_for_masquerading_are_those_of_a_fresh_start(fabric, backend):
    node = fabric(nodes=1, backend=backend, start=False).nodes[0]
    zones, nodes, kept = zones_of(node.cidrs, ["10.64.0.0/16"], [node.address]), Nodes(), Masquerade()

    def follower(masquerade, informer):
        return PeerAddresses(
            node.context(), informer, masquerade, lambda name: backends.load("network", name).transport(node.context(), {})
        )

    async def follow():
        peers, sizes = follower(kept, nodes), set()
        await asyncio.to_thread(kept.ensure, zones, ())
        for _ in range(40):
            nodes.change()
            await peers.update()
            fresh = Masquerade()
            await follower(fresh, SimpleNamespace(items=nodes.items, get=nodes.get, on_change=nodes.replay)).update()
            assert kept._peers == fresh._peers and await asyncio.to_thread(kept.intact)
            assert {name: len(kept._wanted[1][name]) for name in fresh._peers} == {name: len(some) for name, some in fresh._peers.items()}
            sizes.add(len(fresh._peers["peers4"]))
        assert len(sizes) > 2
        node.sh("nft", "flush", "set", "inet", "moorings_net", "peers4")
        for name in set(nodes.items) - {"node1"}:
            peers._agreed.notes(nodes.items.pop(name), None)
        await peers.update()
        assert await asyncio.to_thread(kept.ensure, zones, ()), "the refused transaction is made up for"
        assert "elements" not in node.sh("nft", "list", "set", "inet", "moorings_net", "tunnel_ends4")

    try:
        run_in(node, follow())
    finally:
        kept.close()


class WithoutOptionalMethods(Transport):
    """A transport with only the methods that the port requires."""

    def __init__(self, inner):
        self.name, self._inner = inner.name, inner

    def overhead(self, addresses):
        return self._inner.overhead(addresses)

    async def accept(self, own, peers):
        await self._inner.accept(own, peers)

    async def carry(self, own, peers):
        await self._inner.carry(own, peers)

    async def withdraw(self):
        await self._inner.withdraw()


@pytest.mark.parametrize(("backend", "old"), [*((name, False) for name in TRANSPORTS), ("routed", True)])
def test_an_agent_compares_all_routes_at_a_change_only_for_a_transport_that_needs_it(fabric, monkeypatch, backend, old):
    compared, actual, make = [], routes.actual, transport_keeper.TransportKeeper._transport
    monkeypatch.setattr(transport_keeper, "PERIOD", 600)
    monkeypatch.setattr(transport_keeper, "CALM", 0)
    monkeypatch.setattr(routes, "actual", lambda *arguments: compared.append(1) or actual(*arguments))
    if old:
        monkeypatch.setattr(
            transport_keeper.TransportKeeper, "_transport", lambda self, name: self._transports.get(name) or wrapped(self, name, make)
        )
    net = fabric(nodes=1, backend=backend, start=False)
    node = net.nodes[0]
    for which in ("all", "default"):  # an address that becomes valid later is a foreign change
        node.sh("sh", "-c", f"echo 1 > /proc/sys/net/ipv6/conf/{which}/disable_ipv6")
    node.register()
    node.start()
    net.settled(backend)

    def comes_and_goes():
        before, pod = len(compared), node.pod().add()
        assert pod.cni("DEL")[0] == 0
        net.client.put(NODES, peer("passing", 9, 9, accepts=backend) | {"spec": {"podCIDRs": ["10.64.9.0/24"]}})
        until(lambda: "10.64.9.0/24" in node.sh("ip", "route"), what="the route comes")
        net.client.remove(NODES, "passing")
        until(lambda: "10.64.9.0/24" not in node.sh("ip", "route"), what="the route goes")
        return len(compared) - before

    counts = [comes_and_goes() for _ in range(4)]  # the kernel reports the start's links for up to a second
    assert min(counts) >= 2 if old else min(counts) == 0


def test_a_peer_that_came_while_the_transport_failed_gets_its_route_at_the_retry(fabric, monkeypatch):
    monkeypatch.setattr(transport_keeper, "PERIOD", 600)
    net = fabric(nodes=1, backend="routed")
    net.settled("routed")
    with mock.patch.object(routes, "plan", side_effect=OSError("refused")) as plan:
        for number in (8, 9):
            before, spec = plan.call_count, {"podCIDRs": [f"10.64.{number}.0/24"]}
            net.client.put(NODES, peer(f"p{number}", number, number, accepts="routed") | {"spec": spec})
            until(lambda before=before: plan.call_count > before + (not before), what="a comparison fails")
    until(lambda: "10.64.9.0/24" in net.nodes[0].sh("ip", "route"), what="the route comes")


def wrapped(swap, name, make):
    swap._transports[name] = WithoutOptionalMethods(make(swap, name))
    return swap._transports[name]
