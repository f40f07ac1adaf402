"""Preemption where nearly all victims violate a disruption budget: the search yields to the event loop, and finds the same node."""

from itertools import count

import pytest

from moorings_core.client.resources import NODES, POD_DISRUPTION_BUDGETS, PODS
from moorings_core.kubernetes.scheduler.default_preemption.search_progress import TURN
from moorings_core.kubernetes.scheduler.offline import OfflineScheduler
from moorings_core.kubernetes.scheduler.scheduling_queue import QueuedPodInfo
from moorings_core.ports.objects import key_of
from tests.bench.bench_scheduler import APP, ZONE, node, pod

SIZE = 300
BUDGET = {"metadata": {"name": "all", "namespace": "d"}, "spec": {"selector": APP}, "status": {"disruptionsAllowed": 0}}
SPREAD = {"topologySpreadConstraints": [{"maxSkew": 99, "topologyKey": ZONE, "labelSelector": APP, "whenUnsatisfiable": "DoNotSchedule"}]}
pytestmark = pytest.mark.parametrize("spec", [{}, SPREAD], ids=["cached", "not cached"])


def victim(index):
    return pod(f"low{index}", {"nodeName": f"n{index}", "priority": index})


@pytest.fixture
def scheduler():
    made = OfflineScheduler()
    made.add(NODES, [node(index, "100m") for index in range(SIZE)])
    made.add(PODS, map(victim, range(SIZE)))
    made.add(POD_DISRUPTION_BUDGETS, [BUDGET])
    return made


def decide(scheduler, spec, between=lambda turn: None):
    """Return the node to clear, and the number of turns."""
    high, cycle = pod("high", {"priority": 1000, **spec}), scheduler._parts.cycle
    waiting = QueuedPodInfo(key_of(high), high, 0)
    deciding = cycle.decide(waiting, cycle.class_of(waiting))
    for turn in count(1):
        try:
            deciding.send(None)
        except StopIteration as done:
            return done.value.preemption.node, turn
        assert turn < SIZE
        between(turn)


def test_the_cheapest_victim_is_found_in_short_turns(scheduler, spec):
    found, turns = decide(scheduler, spec)
    assert found == "n0" and turns >= SIZE / TURN


@pytest.mark.parametrize("index", [7, 150, 299])
def test_the_one_victim_without_a_budget_goes_first(scheduler, spec, index):
    free = victim(index)
    free["metadata"] |= {"labels": {"app": "other"}, "resourceVersion": "2"}
    scheduler.add(PODS, [free])
    assert decide(scheduler, spec)[0] == f"n{index}"


def test_it_ends_although_budgets_change_in_every_turn(scheduler, spec):
    def change(turn):
        scheduler.add(POD_DISRUPTION_BUDGETS, [BUDGET | {"status": {"disruptedPods": {f"gone{turn}": ""}}}])

    assert decide(scheduler, spec, change)[0] == "n0"


def test_a_candidate_that_was_ruled_out_is_taken_if_the_better_ones_go(scheduler, spec):
    def remove_others(turn):
        for index in range(SIZE - 1) if turn == SIZE // TURN else ():
            scheduler.remove_node(f"n{index}")

    assert decide(scheduler, spec, remove_others)[0] == f"n{SIZE - 1}"
