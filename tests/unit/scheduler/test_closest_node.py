"""Why a pod waits: the node that came closest."""

import pytest

from moorings_core.kubernetes.scheduler.placement.closest_node import closest_node

from .objects import World, node, pod
from .test_extenders import event
from .test_preemption_executor import scheduling

TAINT = {"key": "team", "value": "x", "effect": "NoSchedule"}
SSD = {"nodeSelectorTerms": [{"matchExpressions": [{"key": "disk", "operator": "In", "values": ["ssd", "nvme"]}]}]}


def explained(world, wish):
    return closest_node(world.columns, world.decide(wish).sieve)


def test_the_node_with_the_fewest_obstacles_and_the_least_lack_comes_closest():
    world = World(node("small", cpu="1"), node("tainted", cpu="2500m", taints=[TAINT]), node("used"), node("tiny", cpu="1", memory="1Gi"))
    world.put(pod("there", cpu="1700m"), "used")
    assert explained(world, pod(cpu="3", memory="2Gi")) == "Node used comes closest: cpu is short by 700m (requested 3, free 2300m of 4)."


@pytest.mark.parametrize(
    ("of_node", "of_pod", "expected"),
    [
        (
            {"taints": [TAINT]},
            {"memory": "9Gi"},
            "taint team=x:NoSchedule is not tolerated; memory is short by 1Gi (requested 9Gi, free 8Gi of 8Gi)",
        ),
        ({"cordoned": True, "pods": "0"}, {}, "it is cordoned; it has no room for more than 0 pods"),
        ({"labels": {"disk": "hdd"}}, {"nodeSelector": {"disk": "ssd"}}, "it lacks the label disk=ssd (it has hdd)"),
        (
            {},
            {"affinity": {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": SSD}}},
            "node affinity requires disk In ssd,nvme",
        ),
    ],
)
def test_all_that_is_missing_is_named(of_node, of_pod, expected):
    assert explained(World(node("n", **of_node)), pod(**of_pod)) == f"Node n comes closest: {expected}."


def test_a_host_port_is_named():
    world, wish = World(node("n")), pod()
    wish["spec"]["containers"][0]["ports"] = [{"hostPort": 80}]
    world.put({**wish, "metadata": pod("there")["metadata"]}, "n")
    assert explained(world, wish) == "Node n comes closest: host port 80/TCP is in use."


@pytest.mark.slow
async def test_it_is_an_event_beside_failed_scheduling(api):
    async with scheduling(api, "n") as cluster:
        await cluster.pod("p", cpu="2")
        assert await event(cluster, "ClosestNode") == "Node n comes closest: cpu is short by 1 (requested 2, free 1 of 1)."
        assert (await event(cluster, "FailedScheduling")).startswith("0/1 nodes are available: 1 Insufficient cpu. preemption: ")
