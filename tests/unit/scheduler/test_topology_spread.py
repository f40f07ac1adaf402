"""Topology spread: hard constraints keep the skew, soft ones prefer, the policies say which nodes count."""

import pytest

from moorings_core.kubernetes.scheduler.placement.topology_spread import Eligibility, constraints_of, soft_score

from .objects import World, node, pod

APP = {"app": "web"}
NOT_SPREAD = "node(s) didn't match pod topology spread constraints"


def constraint(**given):
    base = {"maxSkew": 1, "topologyKey": "zone", "whenUnsatisfiable": "DoNotSchedule", "labelSelector": {"matchLabels": APP}}
    return {**base, **given}


def spread(name="p", labels=APP, **given):
    return pod(name, labels=labels, topologySpreadConstraints=[constraint(**given)])


def zones(*names, **options):
    return [node(f"n{i}", labels={"zone": z} if z else {}, **options) for i, z in enumerate(names)]


def test_skew_of_one_fills_zones_in_turn():
    world = World(*zones("a", "a", "b", "c"))
    placed = [world.add_pod(spread(f"p{i}")) for i in range(6)]
    by_zone = [{"n0": "a", "n1": "a", "n2": "b", "n3": "c"}[p] for p in placed]
    assert {z: by_zone.count(z) for z in "abc"} == {"a": 2, "b": 2, "c": 2}
    assert set(by_zone[:3]) == set("abc")


def test_a_full_zone_blocks_the_others_at_its_count():
    world = World(node("small", cpu="0", labels={"zone": "a"}), node("n1", labels={"zone": "b"}))
    assert world.add_pod(spread("p0")) == "n1"
    decision = world.decide(pod("p1", cpu="1", labels=APP, topologySpreadConstraints=[constraint()]))
    assert decision.node == ""
    assert f"1 Insufficient cpu, 1 {NOT_SPREAD}" in decision.message()


def test_nodes_without_the_topology_label_are_rejected():
    world = World(*zones("a", ""))
    assert world.add_pod(spread("p0")) == "n0"
    assert world.add_pod(spread("p1")) == "n0"
    assert f"1 {NOT_SPREAD} (missing required label)" in World(*zones("")).decide(spread()).message()


@pytest.mark.parametrize(("policy", "fits"), [("Ignore", False), ("Honor", True)])
def test_the_taint_policy_says_whether_a_tainted_zone_counts(policy, fits):
    tainted = node("t", labels={"zone": "t"}, taints=[{"key": "x", "effect": "NoSchedule"}])
    world = World(tainted, node("n", labels={"zone": "n"}))
    assert world.add_pod(spread("p0", nodeTaintsPolicy=policy)) == "n"
    assert bool(world.decide(spread("p1", nodeTaintsPolicy=policy)).node) is fits


@pytest.mark.parametrize(("policy", "fits"), [("Honor", True), ("Ignore", False)])
def test_the_affinity_policy_says_whether_a_zone_out_of_reach_counts(policy, fits):
    world = World(node("f", labels={"zone": "f"}), node("n", labels={"zone": "n", "mine": "yes"}))

    def wish(name):
        made = spread(name, nodeAffinityPolicy=policy)
        made["spec"]["nodeSelector"] = {"mine": "yes"}
        return made

    assert world.add_pod(wish("p0")) == "n"
    assert bool(world.decide(wish("p1")).node) is fits


def test_fewer_domains_than_min_domains_count_as_an_empty_one():
    world = World(*zones("a", "b"))
    assert [world.add_pod(spread(f"p{i}", minDomains=3)) != "" for i in range(3)] == [True, True, False]


def test_match_label_keys_separate_revisions():
    world = World(*zones("a", "b"))
    old, new = {**APP, "rev": "1"}, {**APP, "rev": "2"}
    for i in range(2):
        world.put(pod(f"old{i}", labels=old), "n0")
    given = {"matchLabelKeys": ["rev"]}
    assert {world.add_pod(spread("q0", new, **given)), world.add_pod(spread("q1", new, **given))} == {"n0", "n1"}


def test_soft_spread_prefers_the_emptier_zone():
    world = World(*zones("a", "b"))
    for i in range(2):
        world.put(pod(f"x{i}", labels=APP), "n0")
    assert world.add_pod(spread(whenUnsatisfiable="ScheduleAnyway")) == "n1"


@pytest.mark.parametrize("zones_of_nodes", [{}, {"topology.kubernetes.io/zone": "a"}])
def test_pods_of_the_default_selector_spread_over_nodes(zones_of_nodes):
    """Each pod has a label of its own, as operators give them."""
    world = World(*(node(f"n{i}", labels=zones_of_nodes) for i in range(3)), default_selector={"matchLabels": APP})
    for i in range(2):
        world.put(pod(f"x{i}", cpu="1"), f"n{i}")  # the third has more room for each of them
    assert {world.add_pod(pod(f"p{i}", labels={**APP, "instance": f"p{i}"})) for i in range(3)} == {"n0", "n1", "n2"}


def test_default_constraints_score_nodes_as_upstream():
    """Source: "system defaulting, nodes don't have zone, pods match service" of podtopologyspread/scoring_test.go"""
    world, labels = World(*(node(f"n{i}") for i in range(4)), default_selector={"matchLabels": {"foo": ""}}), {"foo": ""}
    for position, count in enumerate((4, 3, 2, 1)):
        for i in range(count):
            world.put(pod(f"p{position}-{i}", labels=labels), f"n{position}")
    row, columns = world.row(pod(labels=labels)), world.columns
    scores = soft_score(columns, row.pods.spread, Eligibility(row.affine, row.tolerated), columns.present)
    assert [int(scores[columns.index[f"n{i}"]]) for i in range(4)] == [44, 66, 77, 100]


@pytest.mark.parametrize(
    ("given", "selector", "keys"),
    [
        ((), {"matchLabels": APP}, ["kubernetes.io/hostname", "topology.kubernetes.io/zone"]),
        ((), {}, []),
        ([constraint()], {"matchLabels": APP}, ["zone"]),
    ],
)
def test_default_constraints_hold_for_selected_pods_without_constraints(given, selector, keys):
    """Source: "default constraints and a replicaset", "... that doesn't match" and "..., but pod has constraints" of scoring_test.go"""
    found = constraints_of(pod(labels=APP, topologySpreadConstraints=given), "d", selector)
    assert [each.topology_key for each in found] == keys
