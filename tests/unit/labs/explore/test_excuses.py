from dataclasses import replace

import pytest

from moorings_labs.explore import Step
from moorings_labs.explore.excuses import Effect, Excuses, Subject, effect_of
from moorings_labs.explore.inventory import Inventory
from moorings_labs.explore.overload import Sample, overload_in

INVENTORY = Inventory(nodes=("node-1", "both"), servers=("server", "both"), recreated=("deploy/old",))
KILLED_AGENT = Step("kill", "node-1", program="agent")
FROZEN_AGENT = Step("freeze", "node-1", program="agent", duration=8)
FLUSH = Step("flush", "node-1", component="cni")
CHURN = Step("rollout", "moorings-explore/deploy/replicas")


def explained(steps, inventory=INVENTORY):
    excuses = Excuses()
    for step in steps:
        excuses.add(effect_of(step, inventory), 10)
    return " ".join(subject.name for subject in Subject if excuses.explain(subject, 11, 12))


@pytest.mark.parametrize(
    ("steps", "expected"),
    [
        ([Step("swap-network", "routed"), Step("swap-proxy", "ebpf"), CHURN, Step("rollout", "shop/deploy/web")], ""),
        ([Step("rollout", "deploy/old")], "APPLICATION"),
        ([Step("rollout", "sts/deploy")], "APPLICATION"),
        ([Step("partition", "sts/db"), Step("drain", "node-1"), Step("move", "pvc/data")], "APPLICATION"),
        ([KILLED_AGENT, Step("swap-network", "routed")], "APPLICATION DNS_QUERY"),
        ([Step("power-cut", "server")], "APPLICATION DNS_QUERY"),
        ([Step("power-cut", "both")], "APPLICATION CANARIES DNS_QUERY"),
        ([FROZEN_AGENT, CHURN], "APPLICATION CANARIES DNS_QUERY"),
        ([FLUSH, FROZEN_AGENT], "APPLICATION CANARIES DNS_QUERY"),
        ([FLUSH, KILLED_AGENT], "APPLICATION CANARIES DNS_QUERY RULES"),
    ],
)
def test_what_a_round_explains(steps, expected):
    assert explained(steps) == expected


@pytest.mark.parametrize("step", [FROZEN_AGENT, Step("partition", "server", peer="node-1"), Step("loss", "server", percent=50)])
def test_with_short_timers_a_silent_node_loses_its_pods(step):
    assert "CANARIES" not in explained([step])
    assert "CANARIES" in explained([step], replace(INVENTORY, has_short_timers=True))


def test_a_server_that_misses_all_nodes_evicts_nothing():
    assert "CANARIES" not in explained([Step("partition", "server", duration=16)], replace(INVENTORY, has_short_timers=True))


@pytest.mark.parametrize("has_short_timers", [True, False])
def test_upstreams_server_that_misses_all_nodes_takes_their_pods_out_of_services(has_short_timers):
    inventory = replace(INVENTORY, has_short_timers=has_short_timers, keeps_pods_ready=False)
    assert ("CANARIES" in explained([Step("partition", "server", duration=16)], inventory)) is has_short_timers


def test_an_excuse_covers_the_requests_between_its_step_and_the_recovery():
    excuses = Excuses()
    excuses.add(Effect.OUTAGE, 10)
    excuses.close(20)
    excuses.add(Effect.NONE, 21)
    spans = [(8, 9), (9, 11), (19, 25), (21, 22)]
    assert [excuses.explain(Subject.CANARIES, *span) for span in spans] == [False, True, True, False]


@pytest.mark.parametrize(
    ("samples", "expected"),
    [
        ([Sample(0, 5, 9), Sample(1, 5.5, 9), Sample(2, 6, 9)], ""),
        ([Sample(0, 5, 0), Sample(1, 5.9, 0), Sample(2, 6.9, 0)], "processes waited for a CPU 95% of the time"),
        ([Sample(0, 5, 0), Sample(1, 5, 0), Sample(4, 5, 0)], "the search got no CPU time for 3.0 s"),
        ([Sample(0, 5, 0, 7), Sample(1, 5, 0, 7.6)], "a canary waited 0.6 s for a CPU"),
        ([Sample(0, 0, 4), Sample(1, 0, 4)], "the load was 4.0 for each CPU"),
        ([Sample(0, 0, 1), Sample(1, 0, 1)], ""),
    ],
)
def test_overload(samples, expected):
    assert overload_in(samples) == expected
