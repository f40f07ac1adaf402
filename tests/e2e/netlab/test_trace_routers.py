"""`trace` through racks, a site behind NAT, shaped links and faults."""

import pytest

from moorings_labs.lab import find_lab
from moorings_labs.pytest_plugin import temporary_lab

from .trace_support import changed, deploy, ending, firewall

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(300)]

CLUSTER = """
lab:
  profile: default
  ipv6: true
  racks: {count: 2, spines: 2, nodes: 1, routing: static}
  sites: [{name: branch, nat: true, link: {delay: 20ms, mtu: 1300}}]
  hosts:
  - {name: laptop, switches: [branch]}
  - {name: desk}
  - {name: lossy, link: {loss: 100%}}
"""
BRIEF = 0.5


@pytest.fixture(scope="module")
def empty_lab(request):
    with temporary_lab(CLUSTER, request) as lab:
        yield lab


@pytest.fixture(scope="module")
def lab(empty_lab):
    deploy(empty_lab)
    return empty_lab


def test_a_tunnel_crosses_one_spine(lab):
    path = lab.trace("client", "shop").path[1:-1]
    assert path.pop(3) in ("spine-1", "spine-2")
    assert path == ["node-1", "rack-1", "leaf-1", "leaf-2", "rack-2", "node-2"]


def test_a_site_has_nat_and_a_delay(lab):
    trace = lab.trace("laptop", "node-2:30080")
    assert ending(trace) == ("reached",)
    assert trace.path[:4] == trace.reply_path[:-5:-1] == ["laptop", "branch", "branch-router", "border"]
    assert trace.hops[2].actions[0].startswith("SNAT")
    assert trace.reply_hops[-1].milliseconds >= 40


@pytest.mark.parametrize("family", [4, 6])
def test_a_small_mtu_is_found_again_after_the_sender_has_learned_it(lab, family):
    for _ in range(2):
        trace = lab.trace("laptop", "desk", size=1301, family=family)
        assert ending(trace) == ("dropped", "branch-router", "mtu", "branch-router:border")
        assert "ICMP too big (MTU 1300)" in trace.reply_hops[0].actions[0]
    assert lab.trace("laptop", "desk", size=1300, family=family)


@pytest.mark.parametrize(("place", "hook"), [("branch-router", "output"), ("laptop", "input")])
def test_the_rule_that_makes_a_black_hole_is_named(lab, place, hook):
    with firewall(lab, place, hook, "icmp type destination-unreachable drop"):
        trace = lab.trace("laptop", "node-1:30080", size=1400, timeout=1)
    assert ending(trace) == ("dropped", "branch-router", "mtu", "branch-router:border")
    assert f"the ICMP error was dropped at {place}: `icmp type" in str(trace)


def test_tcp_gets_through_by_path_mtu_discovery(lab):
    trace = lab.trace("laptop", "node-2:30080", size=1400)
    assert (trace.outcome, trace.path[0], trace.hops[-1].size) == ("reached", "laptop", 1300)
    assert "branch-router first answered with ICMP too big" in str(trace)


def test_an_mtu_fault_on_a_switch_is_a_black_hole(lab):
    with lab.fault("mtu", "desk:switch", mtu=1300) as fault:
        trace = lab.trace("server", "desk", size=1400, timeout=BRIEF)
    assert ending(trace) == ("dropped", "switch", "fault", fault.id)
    assert "MTU black hole" in str(trace)


def test_a_lossy_link(lab):
    outcome, _, *cause = ending(lab.trace("desk", "lossy", timeout=BRIEF))
    assert (outcome, cause) == ("dropped", ["loss", "lossy:switch"])


def test_routes_that_lead_nowhere(lab):
    topology = find_lab(lab.name).topology
    unused = topology.address("node-1").rpartition(".")[0] + ".99"
    assert ending(lab.trace("desk", unused, timeout=BRIEF)) == ("dropped", "leaf-1", "no-neighbour")
    with changed(lab, "leaf-1", f"ip route add unreachable {unused}", f"ip route delete {unused}"):
        assert ending(lab.trace("desk", unused, timeout=BRIEF)) == ("dropped", "leaf-1", "no-route")
    spine = topology.link("leaf-1:spine-1").end("spine-1").ips[0]
    with changed(lab, "leaf-1", f"ip route add {unused} via {spine}", f"ip route delete {unused}"):
        assert lab.trace("desk", unused, timeout=BRIEF).drop.cause == "ttl"


def test_a_link_that_a_user_has_set_down(lab):
    port = find_lab(lab.name).topology.link("desk:switch").end("switch").name
    assert lab.trace("server", "desk")
    with changed(lab, "switch", f"ip link set {port} down", f"ip link set {port} up"):
        assert ending(lab.trace("server", "desk", timeout=BRIEF)) == ("dropped", "switch", "link-down", "desk:switch")
        assert ending(lab.trace("desk", "server", timeout=BRIEF)) == ("dropped", "desk", "link-down", "desk:switch")


@pytest.mark.parametrize(
    ("kind", "target", "options"),
    [
        ("partition", "node-2", {"peer": "node-1", "one_way": True}),
        ("partition", "rack-2", {}),
        ("loss", "app=web", {"percent": 100}),
        ("link-down", "node-2:rack-2", {}),
        ("kill", "node-2", {}),
    ],
)
def test_a_fault_is_named_by_its_id(lab, kind, target, options):
    address = lab.pod_ip("web")
    lab.wait_for("the healed network", lambda: lab.reachability("client", address))
    with lab.fault(kind, target, **options) as fault:
        trace = lab.trace("client", address, size=1400, timeout=BRIEF)
    assert ending(trace)[2:] == ("fault", fault.id)
    assert trace.drop.is_reply == ("one_way" in options)
