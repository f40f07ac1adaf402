"""Nodes whose pod ranges overlap: who gets which, and what a change costs."""

import random
from ipaddress import ip_network

import pytest
from tests.unit.cni.test_peer_cache import node
from tests.unit.scheduler.steps import steps

from moorings_core.network.peer_cache import PeerCache, _PeerTable
from moorings_core.network.peers import read, resolve_peers, seniority

OWN, CLUSTER = node("own", ["192.0.2.1"], ["10.64.0.0/24"]), ("10.0.0.0/8",)


def random_node(lot, name):
    cidrs = [f"10.64.{lot.randrange(16)}.0/{lot.choice([0, 20, 21, 22, 23, 24, 24, 32])}" for _ in range(lot.randint(1, 2))]
    hosts = [f"192.0.2.{lot.randint(2, 30)}", f"10.64.{lot.randrange(32)}.0"]
    return node(name, hosts, [str(ip_network(cidr, strict=False)) for cidr in cidrs], lot.random() < 0.8, day=lot.randint(1, 9))


def granted_in_turn(nodes):
    taken = {}
    for each in sorted(nodes, key=lambda each: (each is not OWN, seniority(each))):
        for network in map(ip_network, read(each).peer.pod_cidrs):
            if network.prefixlen and not any(map(network.overlaps, taken)):
                taken[network] = each["metadata"]["name"]
    return {str(network): name for network, name in taken.items()}


@pytest.mark.parametrize("seed", range(3))
async def test_changes_lead_to_the_ranges_that_are_granted_by_age(seed):
    lot, cache, nodes = random.Random(seed), PeerCache("own", ()), {"own": OWN}
    await cache.update(OWN, nodes.values(), CLUSTER)
    for _ in range(200):
        for name in lot.sample("abcdefgh", lot.choice([1, 1, 3])):
            old = nodes.pop(name, None)
            nodes |= {name: random_node(lot, name)} if lot.random() < 0.7 else {}
            cache.notes(old, nodes.get(name))
        before, change, after = cache.view(), await cache.update(OWN, nodes.values(), CLUSTER), cache.view()
        assert after == resolve_peers(OWN, [*nodes.values()], (), CLUSTER)
        assert {cidr: peer.name for peer in (after.own, *after.peers) for cidr in peer.pod_cidrs} == granted_in_turn(nodes.values())
        assert [peer for peer in before.peers if peer not in change.before] == [peer for peer in after.peers if peer not in change.after]
        assert cache.newly_wrong == dict(after.wrong.items() - before.wrong.items())


async def test_a_problem_is_not_reported_again_when_all_nodes_are_resolved_again():
    cache, nodes = PeerCache("own", ()), [OWN, node("wide", ["192.0.2.2"], CLUSTER)]
    for cluster, reported in ((CLUSTER, ["wide"]), (CLUSTER, []), ((), [])):
        await cache.update(OWN, nodes, cluster)
        assert list(cache.newly_wrong) == reported


@pytest.mark.parametrize(
    ("cidr", "day", "granted"), [("0.0.0.0/0", 1, False), ("10.0.0.0/8", 1, False), ("10.65.0.0/16", 3, False), ("10.65.0.0/16", 1, True)]
)
def test_a_range_that_covers_the_others_makes_no_change_cost_more_in_a_larger_cluster(cidr, day, granted):
    def costs(count):
        nodes = {f"n{n:03}": node(f"n{n:03}", [f"172.16.0.{n}"], [f"10.65.{n}.0/24"], day=2) for n in range(count)}
        wide, unready = (node("wide", ["192.0.2.2"], [cidr], day=day, ready=ready) for ready in ("True", "Unknown"))
        table = _PeerTable(read(OWN).peer, (), CLUSTER)
        table.update(OWN, nodes | {"own": OWN, "wide": wide})
        assert len(table.peers) == (1 if granted else count)
        changes = [{name: new} for name in ("n000", "n005") for new in (None, nodes[name])] + [{"wide": unready}]
        return [steps(table.update, OWN, each) for each in changes + ([] if granted else [{"wide": None}, {"wide": wide}])]

    assert all(large < 1.1 * small for small, large in zip(costs(10), costs(200), strict=True))
