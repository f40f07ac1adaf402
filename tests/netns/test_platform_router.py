"""What a lab's cloud does with packets, on two nodes without a lab: passing through, node ports, health checks and firewalls."""

import contextlib
import socket
from dataclasses import dataclass, replace

import pytest

from moorings_core.kernel.namespaces import call_in
from moorings_labs.layout import Layout
from moorings_labs.like import gateway
from moorings_labs.like.cloud_state import CloudState, Frontend, Guest, Instance, Probe, Rule
from moorings_labs.like.health_checks import HealthChecks
from moorings_labs.like.router import Router
from moorings_labs.platform_record import Nic
from moorings_testing import netlab

pytestmark = pytest.mark.netns
GATEWAY, VIRTUAL, PROBER, CLIENT = "100.64.150.1", "198.18.0.1", "198.18.0.2", "203.0.113.2"
NODES = {"n1": "100.64.150.11", "n2": "100.64.150.12"}
THROUGH = Frontend(VIRTUAL, tuple(Probe(address, PROBER, VIRTUAL, 81) for address in NODES.values()), "tcp", (80, 80))
TO_PORT = replace(THROUGH, port=30080, backends=tuple(Probe(address, VIRTUAL, address, 81) for address in NODES.values()))
BOTH = {f"n1 {CLIENT}", f"n2 {CLIENT}"}
FRONTENDS = pytest.mark.parametrize("frontend", [THROUGH, TO_PORT], ids=["passing through", "to node ports"])


@dataclass(frozen=True)
class NetLayout(Layout):
    @property
    def switch(self):
        return f"{self.name}-switch"


class Vpc(netlab.Net):
    """Each node answers at the ports 80, 30080 and 81, and has the virtual address while a passthrough balancer is tested."""

    def build(self):
        self.layout = NetLayout(self.prefix, 150)
        self.servers = {}
        self.add("switch")
        self.ip("switch", "link add br0 type bridge", "link set br0 up", f"addr add {GATEWAY}/24 dev br0", f"route add {CLIENT} dev br0")
        gateway.run(self.layout, "sysctl", "-qw", *gateway.SYSCTLS)
        for name, address in (NODES | {"client": CLIENT}).items():
            self.add(name)
            peer = f"peer name eth0 address {self.layout.mac(address)} netns {self.prefix}-{name}"
            self.ip("switch", f"link add {name} type veth {peer}", f"link set {name} master br0 up")
            self.ip(name, f"addr add {address}/32 dev eth0", "link set eth0 up", f"route add default via {GATEWAY} dev eth0 onlink")
            self.servers[name] = [netlab.Server(self.path(name), name, port) for port in (80, 30080, 81)]

    def follow(self, frontend, *ingress):
        """Apply a state and return how many nodes are healthy."""
        local = () if frontend.port else (VIRTUAL,)
        for name in NODES:
            self.ip(name, f"route replace local {VIRTUAL} dev eth0", *([] if local else [f"route del local {VIRTUAL} dev eth0"]))
        instances = (
            Instance(name, name, Nic(f"{address}/32", GATEWAY), ingress=ingress or (Rule(),), guest=Guest(local_routes=local))
            for name, address in NODES.items()
        )
        state = CloudState(tuple(instances), (frontend,))
        router = Router(self.layout, CLIENT, has_guest_agent=False)
        router.follow(state, ())
        with contextlib.closing(HealthChecks(self.layout)) as checks:
            checks.run(frontend.backends)
        router.follow(state, checks.healthy)
        return len(checks.healthy)

    def answers(self, times=20, address=VIRTUAL, timeout=5):
        """Return what the client hears: the names of nodes, with the address that they see."""

        def ask():
            with contextlib.suppress(OSError), socket.create_connection((address, 80), timeout) as connection:
                return connection.recv(100).decode()
            return "nothing"

        return {call_in(self.path("client"), ask) for _ in range(times)}

    def close(self):
        for server in (server for servers in self.servers.values() for server in servers):
            server.close()
        super().close()


@pytest.fixture(scope="module")
def vpc():
    made = Vpc()
    try:
        made.build()
        yield made
    finally:
        made.close()


@FRONTENDS
def test_connections_are_spread_over_healthy_nodes_and_keep_the_clients_address(vpc, frontend):
    assert vpc.follow(frontend) == 2
    assert vpc.answers() == BOTH
    vpc.servers["n2"].pop().close()
    try:
        assert vpc.follow(frontend) == 1
        assert vpc.answers() == {f"n1 {CLIENT}"}
    finally:
        vpc.servers["n2"].append(netlab.Server(vpc.path("n2"), "n2", 81))


def test_a_target_group_may_hide_its_clients(vpc):
    vpc.follow(replace(TO_PORT, keeps_client=False))
    assert vpc.answers() == {f"n1 {VIRTUAL}", f"n2 {VIRTUAL}"}


@pytest.mark.slow
@FRONTENDS
def test_where_the_firewall_keeps_probes_out_all_nodes_serve(vpc, frontend):
    assert vpc.follow(frontend, Rule((f"{CLIENT}/32",))) == 0
    assert vpc.answers() == BOTH


def test_the_first_rule_that_matches_decides(vpc):
    vpc.follow(THROUGH, Rule(protocol="tcp", ports=(80, 80), allows=False), Rule())
    assert vpc.answers(1, timeout=0.3) == {"nothing"}


def test_a_security_group_admits_a_balancer_and_the_balancers_own_admits_clients(vpc):
    listener = Rule(protocol="tcp", ports=(80, 80))
    assert vpc.follow(replace(TO_PORT, ingress=(listener,)), Rule((), "tcp", (81, 30080), balancers=(VIRTUAL,))) == 2
    assert vpc.answers(1) <= BOTH
    vpc.follow(replace(TO_PORT, ingress=(Rule(("192.0.2.0/24",)),)))
    assert vpc.answers(1, timeout=0.3) == {"nothing"}


def test_the_client_reaches_no_private_address(vpc):
    vpc.follow(replace(THROUGH, is_internal=True))
    assert vpc.answers(1, timeout=0.3) == vpc.answers(1, NODES["n1"], timeout=0.3) == {"nothing"}
