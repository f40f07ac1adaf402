"""A NetworkPolicy that can't be enforced closes its pods, and other namespaces' policies keep working."""

import pytest
from cni_support import until
from policy_world import World
from tests.support.traffic import ask_tcp

from moorings_cni.network_policy import static_rules
from moorings_core.base import problems

pytestmark = pytest.mark.netns


def allow(*ports, peers=()):
    return {"podSelector": {}, "ingress": [{"from": list(peers), "ports": [{"port": port} for port in ports]}]}


def reaches(world, target, port, timeout):
    try:
        return bool(ask_tcp(world.pods["z/a"].path, world.pods[target].ip, port, timeout=timeout))
    except TimeoutError:
        return False


BLOCKS = [{"ipBlock": {"cidr": f"10.{number}.0.0/16"}} for number in range(250)]
MULTIPLIED = allow(80, *range(1000, 2000), peers=[{"ipBlock": {"cidr": "0.0.0.0/0"}}])
MULTIPLIED["ingress"].append({"from": BLOCKS, "ports": [{"port": 9}]})
UNENFORCEABLE = {
    "invalid or unsupported": allow(80, 70000),
    "pairs of a peer and a port": allow(80, *range(1000, 1250), peers=BLOCKS),
    "nftables elements": MULTIPLIED,
    "nftables refuses": allow(80, *range(1000, 1100)),
}


@pytest.mark.parametrize("reason", UNENFORCEABLE)
def test_it_closes_only_its_own_pods_until_it_is_corrected(fabric, request, monkeypatch, reason):
    # A small set makes the real kernel refuse elements, as it does when memory runs out.
    monkeypatch.setattr(static_rules, "SIDE_SETS", static_rules.SIDE_SETS.replace("service; counter;", "service; size 64; counter;"))
    world = World(fabric(nodes=1))
    request.addfinalizer(world.close)
    world.obey(("x", UNENFORCEABLE[reason]), ("y", allow(80)))
    until(lambda: reason in problems.current().get("network-policy", ""), 20)
    assert "x/p0 allows nothing" in problems.current()["network-policy"]
    for namespace in "xy":
        world.add(namespace, "new", 0, {})
    for name in ("a", "new"):
        assert reaches(world, f"y/{name}", 80, 10)
        assert not reaches(world, f"y/{name}", 81, 0.2)
        assert not reaches(world, f"x/{name}", 80, 0.2)
    world.obey(("x", allow(80)))
    assert reaches(world, "x/a", 80, 10)
    until(lambda: "network-policy" not in problems.current(), 20)
