"""Over-commit: reservations, what a node offers, and which reclaimed pods it admits, throttles and evicts."""

import subprocess
import sys

import pytest
from hypothesis import given
from hypothesis import strategies as st

from moorings_core.base.component_helpers.reclaimed import MEMORY, MILLICPU, PODS
from moorings_core.client.resources import NODES
from moorings_core.kubernetes.kubelet.overcommit import reclaimed_pods
from moorings_core.kubernetes.kubelet.overcommit.meter import SYSTEM, Counted, usage_between
from moorings_core.kubernetes.kubelet.overcommit.reservations import Amounts, Demand, offered, reclaimable, reserve
from moorings_core.kubernetes.scheduler.offline import OfflineScheduler
from moorings_core.ports.cluster import OvercommitConfig
from moorings_testing import builders as b

from .test_node_status import registered

CONFIG = OvercommitConfig(True, margin_percent=25, initial_delay=300, half_life=600)
AMOUNTS = st.builds(Amounts, st.integers(0, 64_000), st.integers(0, 1 << 38))
REQUEST, IDLE = Amounts(1000, 1000), Amounts(160, 160)


def reclaimed(name="p", cpu="500", memory="100", more=None, **spec):
    return b.pod(name, requests={MILLICPU: cpu, MEMORY: memory} | (more or {}), metadata={"uid": name}, **spec)


def after(before, usage, age, elapsed):
    return reserve({"p": before} if before else {}, {"p": Demand(REQUEST, usage, age)}, elapsed, CONFIG)["p"]


def test_a_reservation_waits_then_decays_towards_usage_plus_margin_and_rises_at_once():
    assert after(REQUEST, IDLE, 300, 10) == REQUEST
    assert after(REQUEST, IDLE, 900, 900) == (600, 600)
    assert after(Amounts(600, 600), IDLE, 1500, 600) == (400, 400)
    assert after(Amounts(400, 400), Amounts(720, 1500), 1510, 10) == (900, 1500)


def test_a_restarted_agent_estimates_what_it_had():
    assert after(None, IDLE, 1500, 1) == (400, 400)


@given(AMOUNTS, AMOUNTS, AMOUNTS, AMOUNTS, st.floats(0, 1e6))
def test_what_is_offered_never_includes_what_is_used(allocatable, request, usage, before, age):
    reservations = reserve({"p": before}, {"p": Demand(request, usage, age)}, 10, CONFIG)
    published = offered(before, reclaimable(allocatable, reservations.values()), allocatable)
    assert all(0 <= each <= max(whole - used, 0) for each, whole, used in zip(published, allocatable, usage, strict=True))


def test_small_changes_are_not_published():
    node = Amounts(5000, 5000)
    assert offered(Amounts(1000, 1000), Amounts(1199, 999), node) == (1000, 900)
    assert offered(Amounts(1000, 1000), Amounts(1250, 1000), node) == (1200, 1000)


def test_usage_is_by_pod_and_the_rest_is_the_system_s():
    before = {"a": Counted("p", 10, 0), SYSTEM: Counted(SYSTEM, 100, 0)}
    now = {"a": Counted("p", 11, 30), "restarted": Counted("p", 1, 10), SYSTEM: Counted(SYSTEM, 105, 100)}
    assert usage_between(before, now, 10) == {"p": (200, 40), SYSTEM: (300, 60)}


@pytest.mark.parametrize(
    ("pod", "words"),
    [
        (reclaimed(cpu="501"), f"OutOf{MILLICPU} Node didn't have enough resource"),
        (reclaimed(memory="0"), "has to ask for both"),
        (reclaimed(more={"cpu": "1"}), "can't request cpu"),
        (reclaimed(more={"example.com/gpu": "1"}), "can't request example.com/gpu"),
        (
            reclaimed(initContainers=[{"name": "i", "restartPolicy": "Always", "ports": [{"containerPort": 80, "hostPort": 80}]}]),
            "host ports",
        ),
        (reclaimed(affinity={"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [{}]}}), "anti-affinity"),
    ],
)
def test_a_reclaimed_pod_holds_nothing_that_another_could_wait_for(pod, words):
    assert reclaimed_pods.refusal(reclaimed(), [reclaimed("other")], Amounts(1000, 200)) is None
    assert words in " ".join(reclaimed_pods.refusal(pod, [reclaimed("other")], Amounts(1000, 200)))


def test_cpu_is_throttled_in_proportion():
    share = reclaimed_pods.cpu_share([reclaimed(cpu="1500"), reclaimed()], Amounts(500, 0))
    assert [reclaimed_pods.limits_of(reclaimed(), each).cpu_quota for each in (1, share, 0)] == [50_000, 12_500, 1000]


@pytest.mark.parametrize(("free", "names"), [(160, []), (159, ["large"]), (100, ["large", "small"]), (0, ["large", "small", "important"])])
def test_as_few_are_evicted_as_give_the_memory_back(free, names):
    pods = [reclaimed("important", priority=5), reclaimed("small"), reclaimed("large"), reclaimed("starting")]
    usage = {"important": Amounts(0, 100), "small": Amounts(0, 10), "large": Amounts(0, 50)}
    assert [pod["metadata"]["name"] for pod in reclaimed_pods.victims(pods, usage, Amounts(0, free))] == names


async def test_the_resources_outlast_a_restart_and_go_when_over_commit_is_turned_off(api, tmp_path):
    async def published(says):
        status = await registered(api.client, tmp_path, "192.0.2.1")
        status.reclaimed = says
        await status.report(ask=True)
        found = (await api.client.get(NODES, "n"))["status"]
        return [found[field].get(MILLICPU) for field in ("capacity", "allocatable")]

    assert await published(lambda: {MILLICPU: "2k"}) == ["2k", "2k"]
    assert await published(lambda: None) == ["2k", "2k"]
    assert await published(dict) == [None, None]


@pytest.mark.slow
def test_an_agent_imports_nothing_of_it_unasked():
    code = "import sys, moorings_core.processes.agent.main"
    code += "; print([name for name in sys.modules if 'overcommit' in name or 'reclaimed' in name])"
    assert subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True).stdout == "[]\n"


def test_the_scheduler_lets_no_ordinary_pod_wait_for_reclaimed_ones_which_preempt_each_other():
    node, scheduler = b.node(cpu="1", memory="1Gi", pods="1"), OfflineScheduler()
    node["status"]["allocatable"] |= {MILLICPU: "1000", MEMORY: "1Gi", PODS: "1"}
    scheduler.add(NODES, [node])
    scheduler.assume(scheduler.schedule(reclaimed("first", priority=5)))
    assert scheduler.schedule(b.pod(requests={"cpu": "1", "memory": "1Gi"})).result.node == "node"
    assert f"Insufficient {PODS}" in scheduler.schedule(reclaimed("second", priority=5)).message()
    assert [each.key.name for each in scheduler.schedule(reclaimed("urgent", priority=6)).preemption.victims] == ["first"]
