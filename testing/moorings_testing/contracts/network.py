"""The contract of transports between nodes: moorings_core.ports.network.Transport, on the routes of a real kernel."""

from __future__ import annotations

import asyncio
import itertools
import json
import select
import subprocess
from base64 import b64encode
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager
from dataclasses import replace
from typing import IO, Any, ClassVar

import pytest

from moorings_core.kernel.namespaces import call_in
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.network import WIREGUARD_KEY, NetworkError, Peer
from moorings_core.ports.node import NodeContext
from moorings_testing.netlab import Net

from .backends import installed_transports, make_transport
from .contract import Contract, needs_root

OWN = Peer("own", ("10.77.0.1",), ("10.64.1.0/24",))
PEERS = [Peer(f"peer{i}", (f"10.77.0.{i}",), (f"10.64.{i}.0/24",), {WIREGUARD_KEY: b64encode(bytes([i]) * 32).decode()}) for i in (2, 3)]
RANGES = {"10.64.2.0/24", "10.64.3.0/24"}
NOTHING: Any = None
"""For what a transport is not given here: the API's client"""


class Driver:
    """Calls a transport inside the node's namespace, and looks at what the kernel has."""

    def __init__(self, net: Net, backend: str, parameters: dict[str, Any]) -> None:
        context = NodeContext("own", OWN.addresses, NOTHING, ClusterConfig(), net.directory, net.directory)
        self.net, self.transport = net, make_transport(backend, context, parameters)

    def accept(self, own: Peer = OWN, peers: Sequence[Peer] = PEERS) -> None:
        """Let packets of the peers in."""
        call_in(self.net.path("node"), lambda: asyncio.run(self.transport.accept(own, peers)))

    def carry(self, own: Peer = OWN, peers: Sequence[Peer] = PEERS) -> None:
        """Send to the peers' pods."""
        call_in(self.net.path("node"), lambda: asyncio.run(self.transport.carry(own, peers)))

    def withdraw(self) -> None:
        """Remove what is the transport's."""
        call_in(self.net.path("node"), lambda: asyncio.run(self.transport.withdraw()))

    def targets(self, family: str = "-4", within: str = "10.64.") -> list[str]:
        """Return the pod ranges that the node has routes to, each as often as it has one. A blackhole is none."""
        routes = json.loads(self.net.run("node", "ip", family, "-j", "route"))
        return sorted(route["dst"] for route in routes if route["dst"].startswith(within) and route.get("type") != "blackhole")

    def state(self) -> str:
        """Return the links, routes and permanent neighbours of the node."""
        words = (["link"], ["route", "show", "table", "main"], ["neighbour", "show", "nud", "permanent"])
        return "".join(self.net.run("node", "ip", *each) for each in words)


class TransportContract(Contract):
    """What every transport must do. It needs no more of a node than a link with the node's addresses."""

    port: ClassVar[str] = "network"

    def pytest_generate_tests(self, metafunc: pytest.Metafunc) -> None:
        """Let tests of exchanges run with every other transport that is installed."""
        if "other" in metafunc.fixturenames:
            metafunc.parametrize("other", [name for name in installed_transports() if name != self.backend])

    @pytest.fixture
    def net(self) -> Iterator[Net]:
        """Return a namespace "node" with the link eth0 to other nodes."""
        needs_root("it makes network namespaces")
        with closing(Net()) as net:
            net.add("node")
            net.ip("node", "link add eth0 type bridge", "address add 10.77.0.1/24 dev eth0", "link set eth0 up")
            yield net

    @pytest.fixture
    def driver(self, net: Net, parameters: dict[str, Any]) -> Driver:
        """Return the transport on that node."""
        return Driver(net, self.backend, parameters)

    def test_accepting_sends_nothing(self, driver: Driver) -> None:
        """accept lets packets in and leaves the routes to pods as they are."""
        driver.accept()
        assert driver.targets() == []

    def test_carrying_is_exact_and_level_triggered(self, driver: Driver) -> None:
        """carry makes routes to the pods of exactly these peers; with the same peers again it changes nothing."""
        driver.accept()
        driver.carry()
        assert {*driver.targets()} == RANGES
        before = driver.state()
        driver.accept()
        driver.carry()
        assert driver.state() == before, "the same again has changed something"
        driver.carry(peers=PEERS[:1])
        assert driver.targets() == ["10.64.2.0/24"]
        driver.carry(peers=[])
        assert driver.targets() == []

    def test_nodes_inside_the_pod_cidrs_reach_each_other_by_their_own_link(self, driver: Driver) -> None:
        """Where the nodes' own addresses are in a pod CIDR, as with 10.0.0.0/8 on machines of 10.1.0.0/16, they stay on their link."""
        driver.net.ip("node", "address add 10.64.200.1/24 dev eth0")
        own = replace(OWN, addresses=("10.64.200.1",))
        peers = [replace(peer, addresses=(f"10.64.200.{i}",)) for i, peer in enumerate(PEERS, 2)]
        driver.accept(own, peers)
        driver.carry(own, peers)
        assert " dev eth0 " in driver.net.run("node", "ip", "route", "get", "10.64.200.2", "from", "10.64.200.1")

    def test_ranges_come_and_go_and_move_from_node_to_node(self, driver: Driver) -> None:
        """A node has several ranges, gets another one's, and gives its own away: the routes follow."""
        blocks = [f"10.64.9.{start}/28" for start in (0, 16, 32, 48)]

        def give(own: list[str], second: list[str], third: list[str]) -> None:
            mine = replace(OWN, pod_cidrs=tuple(own))
            peers = [replace(peer, pod_cidrs=tuple(cidrs)) for peer, cidrs in zip(PEERS, (second, third), strict=True) if cidrs]
            driver.accept(mine, peers)
            driver.carry(mine, peers)
            assert driver.targets() == sorted([*second, *third])

        give(blocks[:1], blocks[1:3], blocks[3:])
        give(blocks[:2], blocks[2:3], blocks[3:])
        give(blocks[1:2], blocks[2:3], [blocks[0], blocks[3]])
        give([], blocks[:3], blocks[3:])
        give(blocks[3:], blocks[:2], blocks[2:3])
        before = driver.state()
        give(blocks[3:], blocks[:2], blocks[2:3])
        assert driver.state() == before, "the same again has changed something"

    def test_withdrawing_leaves_nothing_and_may_be_repeated(self, driver: Driver) -> None:
        """withdraw removes everything that only this transport needs, and is fine when there is nothing."""
        before = driver.state()
        driver.withdraw()
        driver.accept()
        driver.carry(peers=[])
        driver.withdraw()
        driver.withdraw()
        assert driver.state() == before

    def test_without_a_link_between_nodes_it_says_so(self, driver: Driver) -> None:
        """accept raises NetworkError where no interface has one of the node's own addresses, and names them."""
        with pytest.raises(NetworkError, match=r"no interface of this node has one of its addresses: 10\.9\.9\.9"):
            driver.accept(replace(OWN, addresses=("10.9.9.9",)))

    def test_routes_are_exchanged_with_each_other_transport_without_a_gap(self, driver: Driver, other: str) -> None:
        """carry takes each route over from whatever held it: there is no moment without one, in either direction."""
        old = Driver(driver.net, other, {})
        old.accept()
        old.carry()
        for leaving, coming in ((old, driver), (driver, old)):
            coming.accept()
            with _routes_lost(driver.net) as lost:
                coming.carry()
            assert not lost, f"{coming.transport.name} has taken routes away before it had its own"
            leaving.withdraw()
            assert {*coming.targets()} == RANGES
            coming.accept()

    def test_ranges_of_both_families_are_taken_over_from_each_other_transport(self, driver: Driver, other: str) -> None:
        """What is true of IPv4 is true of IPv6, and no route is there twice."""
        driver.net.ip("node", "address add fd77::1/64 dev eth0 nodad")
        own = replace(OWN, addresses=(*OWN.addresses, "fd77::1"), pod_cidrs=(*OWN.pod_cidrs, "fd64:0:0:1::/64"))
        peer = replace(PEERS[0], addresses=(*PEERS[0].addresses, "fd77::2"), pod_cidrs=(*PEERS[0].pod_cidrs, "fd64:0:0:2::/64"))
        for each in (Driver(driver.net, other, {}), driver):
            each.accept(own, [peer])
            each.carry(own, [peer])
            assert each.targets("-6", "fd64:0:0:2:") == ["fd64:0:0:2::/64"]
        assert driver.targets() == ["10.64.2.0/24"]


@contextmanager
def _routes_lost(net: Net) -> Iterator[list[str]]:
    """Yield a list that has, after the block, what the kernel said of routes to pods that were deleted in it."""
    lost: list[str] = []
    with subprocess.Popen(["ip", "-n", f"{net.prefix}-node", "monitor", "route"], stdout=subprocess.PIPE, bufsize=0) as monitor:
        try:
            assert monitor.stdout
            _wait_until_it_listens(net, monitor.stdout)
            yield lost
            net.ip("node", "route add 10.99.0.0/24 dev eth0")
            lines = iter(monitor.stdout.readline, b"")
            lost += [
                line.decode()
                for line in itertools.takewhile(lambda line: b"10.99" not in line, lines)
                if line.startswith(b"Deleted 10.64.")
            ]
            net.ip("node", "route del 10.99.0.0/24 dev eth0")
        finally:
            monitor.kill()


def _wait_until_it_listens(net: Net, output: IO[bytes]) -> None:
    for number in range(100):
        net.ip("node", f"route replace 10.98.{number}.0/24 dev eth0")
        if select.select([output], [], [], 0.1)[0]:
            return
    pytest.fail("ip monitor shows nothing")
