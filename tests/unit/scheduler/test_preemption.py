"""Who has to leave which node: by hand, in upstream's order, and against a dumb search with a dumb filter."""

from __future__ import annotations

import copy

import pytest
from hypothesis import given
from hypothesis import strategies as st

from moorings_core.kubernetes.scheduler.default_preemption.disruption_budgets import DisruptionBudgets
from moorings_core.kubernetes.scheduler.default_preemption.victim_selection import is_preempted
from moorings_core.kubernetes.scheduler.placement.schedule_one import NO_PREEMPTION_VICTIMS
from moorings_core.kubernetes.scheduler.state.pod_info import PodInfo
from moorings_core.kubernetes.scheduler.state.pod_resources import pod_resources
from moorings_core.kubernetes.scheduler.volumes.volume_binding import IN_USE
from moorings_core.ports.objects import Key
from tests.support.examples import examples

from .objects import World, node, pod
from .test_scores_against_reference import Dumb, make_node, make_pod, nodes, wishes


def names(plan):
    return plan.node, sorted(victim.key.name for victim in plan.victims)


def budget(allowed, *, disrupted=(), **labels):
    status = {"disruptionsAllowed": allowed, "disruptedPods": dict.fromkeys(disrupted, "2026-01-01T00:00:00Z")}
    return {"metadata": {"name": "b", "namespace": "d"}, "spec": {"selector": {"matchLabels": labels}}, "status": status}


def with_port(name, number, **spec):
    made = pod(name, **spec)
    made["spec"]["containers"][0]["ports"] = [{"containerPort": 1, "hostPort": number}]
    return made


def test_preemption_evicts_the_fewest_and_least_important_pods():
    world = World(node("a", cpu="4"))
    for name, cpu, priority in (("low", "1", 1), ("lower", "2", 0), ("mid", "1", 5)):
        world.put(pod(name, cpu=cpu, priority=priority), "a")
    assert names(world.plan(pod(cpu="1", priority=9))) == ("a", ["lower"])
    assert names(world.plan(pod(cpu="3", priority=9))) == ("a", ["low", "lower"])
    assert names(world.plan(pod(cpu="4", priority=9))) == ("a", ["low", "lower", "mid"])
    said = world.plan(pod(cpu="4", priority=9)).message
    assert said == "found a potential placement for pod on node a, preempting 3 victims"


def test_of_equal_pods_the_latest_started_is_evicted():
    world = World(node("a", cpu="2"))
    for name in ("old", "new"):
        world.put(pod(name, cpu="1"), "a")
    starts = {"old": "2026-01-01T00:00:00Z", "new": "2026-01-02T00:00:00Z"}
    assert names(world.plan(pod(cpu="1", priority=9), starts=starts)) == ("a", ["new"])


def test_pods_of_equal_priority_are_never_preempted():
    world = World(node("a", cpu="2"), node("b", cpu="2"))
    world.put(pod("equal", cpu="2", priority=9), "a")
    world.put(pod("low", cpu="1"), "b")
    world.put(pod("other", cpu="1", priority=9), "b")
    plan = world.plan(pod(cpu="2", priority=9))
    assert not plan.node
    assert plan.message == f"0/2 nodes are available: 1 Insufficient cpu, 1 {NO_PREEMPTION_VICTIMS}."
    polite = world.decide(pod(cpu="2", priority=9, preemptionPolicy="Never"))
    assert polite.message().endswith("preemption: not eligible due to preemptionPolicy=Never.")


def test_the_preemption_message_lists_reasons_by_node_count():
    world = World(node("room"), node("ports"), node("equals"), node("small", cpu="1"), node("cordoned", cordoned=True))
    for name in ("room", "ports", "small", "cordoned"):
        world.put(pod(f"low-{name}", cpu="1"), name)
    world.put(pod("big", cpu="3", priority=9), "room")
    world.put(with_port("holder", 80, priority=9), "ports")
    world.put(pod("equal", cpu="4", priority=5), "equals")
    plan = world.plan(with_port("wanting", 80, cpu="2", priority=5))
    assert plan.message == (
        "0/5 nodes are available: 1 Insufficient cpu, 1 No preemption victims found for incoming pod, "
        "1 node(s) didn't have free ports for the requested pod ports, 2 Preemption is not helpful for scheduling."
    )
    assert not plan.node


@pytest.mark.parametrize(
    ("on_a", "on_b", "chosen"),
    [
        ({"x": 5}, {"y": 3}, "b"),  # the lowest of the highest
        ({"x": 5, "y": 1}, {"z": 5, "w": 4}, "a"),  # the smallest sum
        ({"x": 5}, {"y": 5, "z": -2}, "a"),  # negative ones cost, too
        ({"x": -5, "y": -5}, {"z": -5}, "b"),
    ],
)
def test_preemption_selects_the_cheapest_node(on_a, on_b, chosen):
    world = World(node("a", cpu="2"), node("b", cpu="2"))
    for where, pods in (("a", on_a), ("b", on_b)):
        for name, priority in pods.items():
            world.put(pod(f"{where}-{name}", cpu=str(2 / len(pods)), priority=priority), where)
    assert world.plan(pod(cpu="2", priority=9)).node == chosen


def test_preemption_breaks_ties_by_latest_victim_start_time():
    world = World(*(node(name, cpu="1") for name in "abc"))
    for name in "abc":
        world.put(pod(f"on-{name}", cpu="1"), name)
    starts = {"on-a": "2026-01-01T00:00:00Z", "on-b": "2026-01-03T00:00:00Z", "on-c": "2026-01-02T00:00:00Z"}
    assert names(world.plan(pod(cpu="1", priority=9), starts=starts)) == ("b", ["on-b"])


def test_preemption_respects_disruption_budgets_if_there_is_an_alternative():
    world = World(node("a", cpu="2"), node("b", cpu="2"))
    world.put(pod("kept", cpu="1", labels={"app": "x"}, priority=-5), "a")
    world.put(pod("loose", cpu="1"), "a")
    world.put(pod("mid", cpu="2", priority=5), "b")
    assert names(world.plan(pod(cpu="1", priority=9), budgets=[budget(0, app="x")])) == ("a", ["loose"])
    assert names(world.plan(pod(cpu="2", priority=9), budgets=[budget(0, app="x")])) == ("b", ["mid"]), "though its priority is higher"
    assert names(world.plan(pod(cpu="2", priority=9), budgets=[budget(1, app="x")])) == ("a", ["kept", "loose"])
    assert names(world.plan(pod(cpu="2", priority=9), budgets=[budget(0, disrupted=["kept"], app="x")])) == ("a", ["kept", "loose"])
    assert names(world.plan(pod(cpu="2", priority=9), budgets=[budget(0)])) == ("a", ["kept", "loose"]), "one without selector is of none"


async def test_a_large_selector_of_a_budget_is_parsed_once_and_not_when_it_comes():
    expressions = [{"key": f"k{number}", "operator": "DoesNotExist"} for number in range(5000)]
    large = budget(0) | {"spec": {"selector": {"matchExpressions": expressions}}}
    budgets = DisruptionBudgets([large])
    assert budgets._budgets[Key("d", "b")].parsed is None
    await budgets.parse_large()
    parsed = budgets._budgets[Key("d", "b")].parsed
    assert parsed is not None
    budgets.changed(large, copy.deepcopy(large) | {"status": {"disruptionsAllowed": 1}})
    assert budgets._budgets[Key("d", "b")].parsed is parsed
    victims = [PodInfo(Key("d", name), "n", pod_resources(pod()), {"app": "x"}, terminating=False) for name in "xy"]
    assert budgets.violating(victims) == victims[1:]
    budgets.changed(large, None)
    assert budgets.violating(victims) == []


def test_preemption_violates_a_disruption_budget_if_there_is_no_alternative():
    world = World(node("a", cpu="1"))
    world.put(pod("kept", cpu="1", labels={"app": "x"}), "a")
    assert names(world.plan(pod(cpu="1", priority=9), budgets=[budget(0, app="x")])) == ("a", ["kept"])


def test_preemption_evicts_the_pod_with_the_conflicting_host_port():
    world = World(node("a"))
    world.put(with_port("holder", 80, priority=3), "a")
    world.put(pod("idle"), "a")
    assert names(world.plan(with_port("wanting", 80, priority=9))) == ("a", ["holder"])


def test_preemption_evicts_as_many_pods_as_a_hard_spread_constraint_needs():
    """As upstream's own spec has it: for the room alone, one would be enough."""
    world = World(*(node(name, cpu="10", labels={"zone": name}) for name in "ab"))
    world.put(pod("high", cpu="9", labels={"app": "x"}, priority=9), "a")
    for index in range(3):
        world.put(pod(f"low{index}", cpu="3", labels={"app": "x"}), "b")
    constraint = {"maxSkew": 1, "topologyKey": "zone", "whenUnsatisfiable": "DoNotSchedule", "labelSelector": {"matchLabels": {"app": "x"}}}
    wanting = pod(cpu="3", labels={"app": "x"}, priority=5, topologySpreadConstraints=[constraint])
    plan = world.plan(wanting)
    assert (plan.node, len(plan.victims)) == ("b", 2)


def test_preemption_evicts_only_the_user_of_a_read_write_once_pod_claim():
    world = World(node("a"), node("b"))
    world.put(pod("user", cpu="1"), "a")
    world.put(pod("idle", cpu="1", priority=-1), "b")
    user = Key("d", "user")
    wanting = pod("wanting", cpu="1", priority=9)

    def volumes(position, leaving):
        return "" if user in leaving else IN_USE

    search = world.search(wanting, volumes=volumes)
    assert [victim.key for victim in search.victims(world.columns.index["a"]).pods] == [user]
    assert search.victims(world.columns.index["b"]) == IN_USE


def test_nominated_pods_reserve_resources_and_are_never_victims():
    world = World(node("a", cpu="2"), node("b", cpu="2"))
    world.put(pod("coming", cpu="2", priority=5), "a", nominated=True)
    assert world.decide(pod(cpu="1")).node == "b"
    world.put(pod("there", cpu="2", priority=5), "b")
    assert names(world.plan(pod("second", cpu="2", priority=9))) == ("b", ["there"])
    world.columns.remove_pod(Key("d", "coming"))
    assert world.decide(pod(cpu="1")).node == "a"


def test_a_preempted_pod_is_recognized_by_its_condition():
    condition = {"type": "DisruptionTarget", "status": "True", "reason": "PreemptionByScheduler"}
    going = {"metadata": {"deletionTimestamp": "2026-01-01T00:00:00Z"}, "status": {"conditions": [condition]}}
    assert is_preempted(going)
    assert not is_preempted({**going, "metadata": {}})
    assert not is_preempted({**going, "status": {"conditions": [{**condition, "reason": "EvictionByEvictionAPI"}]}})
    assert not is_preempted({**going, "status": {}})


class DumbSearch:
    """Upstream's procedure word for word, with the dumb filter."""

    def __init__(self, dumb, placed):
        self.dumb, self.placed = dumb, placed

    def victims(self, name, wish):
        """The names of who leaves a node, or None where it does not help."""
        here = sorted(self.placed[name], key=lambda p: -p["spec"]["priority"])
        lower = [p for p in here if p["spec"]["priority"] < wish["spec"]["priority"]]
        pods = copy.deepcopy(self.dumb.pods)
        self.dumb.pods[name] = [p for p in here if p not in lower]
        try:
            if not lower or name not in self.dumb.feasible(wish):
                return None
            leaving = []
            for each in lower:
                self.dumb.pods[name].append(each)
                if name not in self.dumb.feasible(wish):
                    self.dumb.pods[name].remove(each)
                    leaving.append(each)
            return leaving
        finally:
            self.dumb.pods = pods


@examples(200)
@given(drawn_nodes=nodes, drawn_pods=st.lists(st.tuples(wishes, st.integers(0, 3)), max_size=14), last=wishes)
def test_preemption_equals_the_scalar_reference(drawn_nodes, drawn_pods, last):
    made = [make_node(i, d) for i, d in enumerate(drawn_nodes)]
    world, dumb = World(*made), Dumb(made)
    placed = {n["metadata"]["name"]: [] for n in made}
    for index, (drawn, priority) in enumerate(drawn_pods):
        each = make_pod(index, drawn)
        each["spec"]["priority"] = priority
        where = world.decide(each).node
        if where:
            world.put(each, where)
            dumb.pods[where].append(each)
            placed[where].append(each)
    wish = make_pod(99, last)
    wish["spec"]["priority"] = 2
    decision = world.decide(wish)
    if decision.node:
        return
    search, dumb_search = world.search(wish), DumbSearch(dumb, placed)
    expected = {}
    for name, position in world.columns.index.items():
        leaving = dumb_search.victims(name, wish)
        if leaving:
            assert position in decision.resolvable, name
            found = search.victims(position)
            expected[name] = leaving
            assert not isinstance(found, str), (name, found)
            assert [v.priority for v in found.pods] == [p["spec"]["priority"] for p in leaving]
    plan = world.plan(wish)
    assert bool(plan.node) == bool(expected), plan.message
    if plan.node:

        def cost(leaving):
            priorities = [p["spec"]["priority"] for p in leaving]
            return max(priorities), sum(p + 2**31 for p in priorities), len(priorities)

        assert cost(expected[plan.node]) == min(map(cost, expected.values()))


def test_requests_by_priority_stay_correct_through_all_changes():
    world = World(node("a"), node("b"))
    columns = world.columns
    assert not columns.requested_below(10).any()
    world.put(pod("low", cpu="1"), "a")
    world.put(pod("high", cpu="1", priority=20), "a")
    cpu = columns.resource("cpu")
    assert columns.requested_below(10)[cpu].tolist()[:2] == [1000, 0]
    columns.resource("example.com/gpu")
    for index in range(columns.capacity):
        columns.set_node(node(f"more{index}"))
    assert columns.requested_below(10)[cpu].sum() == 1000
    assert columns.requested_below(21)[cpu].sum() == 2000
    columns.add_pod(PodInfo(Key("d", "x"), "b", pod_resources(pod("x", cpu="3")), {}, False, 0, (), True))
    assert columns.requested_below(10)[cpu].sum() == 1000, "a nominated one is not there"
    columns.remove_node("a")
    assert not columns.requested_below(10)[cpu].any()
    columns.set_node(node("a"))
    assert columns.requested_below(10)[cpu].sum() == 1000
    columns.remove_pod(Key("d", "low"))
    assert not columns.requested_below(10)[cpu].any()
