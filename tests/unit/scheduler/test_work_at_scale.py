"""Work at one change does not grow with the size of the cluster: each step is counted in a small cluster and in one ten times as large."""

from __future__ import annotations

import asyncio
from random import Random

import pytest
from hypothesis import given
from hypothesis import strategies as st

from moorings_core.base import patience
from moorings_core.base.scheme.selectors import from_label_selector
from moorings_core.client.resources import CSI_DRIVERS, CSI_STORAGE_CAPACITIES, NODES, PERSISTENT_VOLUME_CLAIMS, PODS, STORAGE_CLASSES
from moorings_core.kubernetes.scheduler.cycles.scheduling_cycle import SchedulingCycle
from moorings_core.kubernetes.scheduler.default_preemption.preemption import PreemptionEvaluator
from moorings_core.kubernetes.scheduler.offline import OfflineScheduler
from moorings_core.kubernetes.scheduler.placement import resource_scores
from moorings_core.kubernetes.scheduler.placement.node_filters import NODE_AFFINITY_MISMATCH, UNSCHEDULABLE
from moorings_core.kubernetes.scheduler.profiles.profile import DEFAULT_PROFILE
from moorings_core.kubernetes.scheduler.scheduling_queue import SchedulingQueue
from moorings_core.kubernetes.scheduler.state.node_info import NodeInfoTable
from moorings_core.kubernetes.scheduler.state.pod_info import PodInfo
from moorings_core.kubernetes.scheduler.state.pod_resources import pod_resources
from moorings_core.ports.objects import Key, Object
from moorings_testing import until

from .objects import World, node, pod
from .steps import steps
from .test_preemption_executor import scheduling

SIZES = (100, 1000)


def parked_queue(size: int) -> SchedulingQueue:
    """Pods that wait for their volumes: no event but that of their own claims concerns them."""
    queue = SchedulingQueue()
    for number in range(size):
        queue.put(Key("d", str(number)), pod(), 0)
        queue.hold(queue.pop(0), 0)
    return queue


@pytest.mark.parametrize("change", ["retry_unschedulable", "flush"])
def test_an_event_does_not_look_at_the_pods_in_the_queue_that_it_does_not_concern(change):
    small, large = (steps(getattr(parked_queue(size), change), 1) for size in SIZES)
    assert large < 2 * small


def test_a_pod_is_compared_only_with_affinity_terms_that_can_select_it():
    """Each Deployment keeps its own pods apart."""

    def world(size: int) -> World:
        made = World(node("n"))
        for number in range(size):
            labels = {"app": f"a{number}"}
            term = {"topologyKey": "zone", "labelSelector": {"matchLabels": labels}}
            apart = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}
            made.put(pod(f"p{number}", labels=labels, affinity=apart), "n")
        return made

    one = pod(labels={"app": "a5"})
    small, large = (steps(world(size).neighbours, one) for size in SIZES)
    assert large < 2 * small
    assert world(10).neighbours(one)


def test_a_pod_on_a_node_is_compared_only_with_spread_selectors_that_can_select_it():
    """Each Deployment spreads its own pods; all have one label in common."""

    def world(size: int) -> World:
        made = World(node("n"))
        for number in range(size):
            labels = {"all": "yes", "app": f"a{number}"}
            made.columns.matching_pods("d", labels["app"], from_label_selector({"matchLabels": labels}))
        return made

    one = pod(labels={"all": "yes", "app": "a5"})
    small, large = (steps(world(size).put, one, "n") for size in SIZES)
    assert large < 2 * small
    (made := world(10)).put(one, "n")
    assert [int(made.columns.matching_pods("d", f"a{number}", None)[0]) for number in (4, 5)] == [0, 1]


def test_preemption_reads_only_the_budgets_of_its_victims():
    """Each namespace has a PodDisruptionBudget; the status of one changes with every victim."""

    def budget(namespace: str) -> Object:
        spec = {"selector": {"matchLabels": {"app": "a"}}}
        return {"metadata": {"name": "b", "namespace": namespace}, "spec": spec, "status": {"disruptionsAllowed": 0}}

    def preempt(preemption: PreemptionEvaluator, victims: list[PodInfo]) -> None:
        preemption.budgets.changed(budget("d"), budget("d"))
        assert preemption.budgets.violating(victims) == victims

    def evaluator(size: int) -> PreemptionEvaluator:
        made = PreemptionEvaluator(NodeInfoTable(), lambda key: None, Random(0))
        for namespace in ("d", *map(str, range(size))):
            made.budgets.changed(None, budget(namespace))
        return made

    victim = PodInfo(Key("d", "v"), "n", pod_resources(pod()), {"app": "a"}, False)
    small, large = (steps(preempt, evaluator(size), [victim]) for size in SIZES)
    assert large < 2 * small


def test_changes_of_nodes_leave_nothing_behind():
    """A class that was not used for long evaluates each changed node once; no log of changes is kept for it."""

    def changed(times: int) -> World:
        made = World(node("a"), node("b"))
        made.row(pod())
        for number in range(times):
            made.columns.set_node(node("a", labels={"turn": str(number)}))
        return made

    small, large = (steps(changed(times).row, pod()) for times in SIZES)
    assert large < 2 * small
    assert not [name for name, value in vars(changed(1000).columns).items() if isinstance(value, list | dict) and len(value) > 100]


@pytest.mark.parametrize(
    ("spec", "status", "requeued"), [({}, {}, False), ({"nodeName": "n"}, {}, True), ({}, {"nominatedNodeName": "n"}, True)]
)
def test_only_the_deletion_of_a_pod_that_counts_on_a_node_requeues_unschedulable_pods(spec, status, requeued):
    """Source: deletePodFromSchedulingQueue and deleteAssignedPodFromCache of upstream's pkg/scheduler/eventhandlers.go"""
    scheduler = OfflineScheduler()
    queue, gone = scheduler._parts.queue, {**pod("gone", **spec), "status": status}
    queue.put(Key("d", "waits"), pod("waits"), 0)
    queue.unschedulable(queue.pop(0), 0)
    scheduler.add(PODS, [gone])
    queue.pop(0)
    assert queue.next_time(0) is None, "the other one is parked"
    scheduler.remove(PODS, Key("d", "gone"))
    assert (queue.next_time(0) is not None) == requeued


def test_scores_by_resources_are_evaluated_only_where_something_changed(monkeypatch):
    evaluated = []
    evaluate = resource_scores._balanced
    monkeypatch.setattr(resource_scores, "_balanced", lambda *args: evaluated.append(list(args[2])) or evaluate(*args))
    made = World(*(node(f"n{number}") for number in range(100)))
    one = pod(cpu="100m")
    made.decide(one)
    evaluated.clear()
    made.put(one, "n7")
    made.columns.set_node(node("n3", cpu="2"))
    made.decide(one)
    made.decide(one)
    assert evaluated == [[3, 7]]


def test_a_new_class_with_known_requests_scores_no_node_by_resources(monkeypatch):
    made = World(node("a", cpu="1"), node("b", cpu="8"))
    made.decide(pod(cpu="500m"))
    monkeypatch.setattr(resource_scores.ResourceScores, "at", None)
    assert made.decide(pod(cpu="500m", priority=1)).node == "b"


@given(st.lists(st.tuples(st.sampled_from("abc"), st.sampled_from(["put", "remove", "node", "gone", "decide"]), st.integers(1, 9))))
def test_scores_by_resources_are_those_of_an_evaluation_of_all_nodes(changes):
    made, one = World(*map(node, "abc")), pod(cpu="300m", memory="1Gi")
    for name, change, amount in changes:
        match change:
            case "put":
                made.put(pod(f"p{amount}", cpu=f"{amount}00m", memory="1Gi"), name)
            case "remove":
                made.columns.remove_pod(Key("d", f"p{amount}"))
            case "node":
                made.columns.set_node(node(name, cpu=str(amount)))
            case "gone":
                made.columns.remove_node(name)
            case "decide":
                made.row(one).resource_scores.of(made.columns)
    fresh = resource_scores.ResourceScores(made.row(one).pods.resources, DEFAULT_PROFILE).of(made.columns)
    present = made.columns.present
    assert (made.row(one).resource_scores.of(made.columns)[present] == fresh[present]).all()


def test_the_nodes_that_reject_a_class_are_counted_once_for_all_of_its_pods():
    def world(size: int) -> World:
        made = World(*(node(f"n{number}") for number in range(size)))
        assert made.decide(nowhere).reasons == {NODE_AFFINITY_MISMATCH: size}
        return made

    nowhere = pod(nodeSelector={"no": "node"})
    small, large = (steps(world(size).decide, nowhere) for size in SIZES)
    assert large < 2 * small
    made = world(3)
    made.columns.set_node(node("n0", cordoned=True))
    made.columns.remove_node("n1")
    assert made.decide(nowhere).reasons == {NODE_AFFINITY_MISMATCH: 1, UNSCHEDULABLE: 1}


@pytest.mark.slow
async def test_a_change_about_volumes_requeues_only_pods_with_claims(api, monkeypatch):
    decided = []
    schedule = SchedulingCycle.schedule
    monkeypatch.setattr(
        SchedulingCycle, "schedule", lambda self, one, *rest, **more: decided.append(one.key.name) or schedule(self, one, *rest, **more)
    )
    async with scheduling(api, "n") as cluster:
        wanted = {"storageClassName": "late", "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
        await api.client.create(PERSISTENT_VOLUME_CLAIMS, {"metadata": {"name": "c", "namespace": "d"}, "spec": wanted})
        await cluster.pod("plain", cpu="2")
        await until(lambda: cluster.message("plain"))
        await cluster.pod("claims", volumes=[{"name": "v", "persistentVolumeClaim": {"claimName": "c"}}])
        await until(lambda: cluster.message("claims"))
        late = {"metadata": {"name": "late"}, "provisioner": "example.org", "volumeBindingMode": "WaitForFirstConsumer"}
        await api.client.create(STORAGE_CLASSES, late)
        await until(lambda: decided.count("claims") > 1)
    assert decided.count("plain") == 1


async def test_the_node_with_enough_storage_capacity_is_selected(api):
    """A driver with local storage publishes a CSIStorageCapacity for each node."""
    names = [f"n{number}" for number in range(10)]
    async with scheduling(api, *names) as cluster:
        await cluster.stop()
        spec = {"storageCapacity": True, "attachRequired": False}
        await api.client.create(CSI_DRIVERS, {"metadata": {"name": "local.example.org"}, "spec": spec})
        local = {"metadata": {"name": "local"}, "provisioner": "local.example.org", "volumeBindingMode": "WaitForFirstConsumer"}
        await api.client.create(STORAGE_CLASSES, local)
        for name in names:
            topology = {"matchLabels": {"kubernetes.io/hostname": name}}
            capacity = {"storageClassName": "local", "nodeTopology": topology, "capacity": "9Gi" if name == "n7" else "1Gi"}
            await api.client.create(CSI_STORAGE_CAPACITIES, {"metadata": {"name": name, "namespace": "d"}, **capacity})
        wanted = {"storageClassName": "local", "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "5Gi"}}}
        await api.client.create(PERSISTENT_VOLUME_CLAIMS, {"metadata": {"name": "c", "namespace": "d"}, "spec": wanted})
        await cluster.pod("p", volumes=[{"name": "v", "persistentVolumeClaim": {"claimName": "c"}}])
        cluster.start()

        async def selected() -> str:
            claim = await api.client.get(PERSISTENT_VOLUME_CLAIMS, "c", "d")
            return claim["metadata"].get("annotations", {}).get("volume.kubernetes.io/selected-node", "")

        async with patience.timeout(30):
            while not (node_name := await selected()):
                await asyncio.sleep(0.01)
    assert node_name == "n7"


@pytest.mark.slow
def test_a_pod_of_a_run_is_scheduled_without_a_look_at_all_nodes(monkeypatch):
    def place(scheduler: OfflineScheduler, name: str) -> None:
        scheduler.assume(scheduler.schedule(pod(name, cpu="100m", labels={"app": "a"}, topologySpreadConstraints=spread)))

    def warm(size: int) -> OfflineScheduler:
        made = OfflineScheduler()
        made.add(NODES, [node(f"n{number}", labels={"zone": str(number % 3)}) for number in range(size)])
        for number in range(10):
            place(made, f"p{number}")
        return made

    spread = [{"maxSkew": 1, "topologyKey": "zone", "labelSelector": {"matchLabels": {"app": "a"}}}]
    schedulers = [warm(size) for size in SIZES]
    monkeypatch.setattr(SchedulingCycle, "_choose_node", None)
    small, large = (steps(place, each, "next") for each in schedulers)
    assert large < 1.5 * small


@pytest.mark.slow
def test_a_new_class_is_not_compared_with_each_node_nor_its_selector_with_each_pod():
    def cluster(size: int) -> OfflineScheduler:
        made = OfflineScheduler()
        made._parts.cache._is_live = True
        made.add(NODES, [node(f"n{number}") for number in range(size)])
        made.add(PODS, [pod(f"p{number}", labels={"app": "other"}, nodeName=f"n{number}") for number in range(size)])
        return made

    spread = [{"maxSkew": 1, "topologyKey": "kubernetes.io/hostname", "labelSelector": {"matchLabels": {"app": "a"}}}]
    small, large = (steps(cluster(size).schedule, pod(topologySpreadConstraints=spread)) for size in SIZES)
    assert large < 1.5 * small
