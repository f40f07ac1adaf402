"""Nodes and pods for the scheduler's tests, short to write."""

from __future__ import annotations

from random import Random

from moorings_core.kubernetes.scheduler.default_preemption.disruption_budgets import DisruptionBudgets
from moorings_core.kubernetes.scheduler.default_preemption.victim_selection import PreemptionPlan, plan_preemption
from moorings_core.kubernetes.scheduler.default_preemption.victims import NOT_STARTED, VictimSearch
from moorings_core.kubernetes.scheduler.placement.equivalence_cache import CachedFilterResults, EquivalenceCache
from moorings_core.kubernetes.scheduler.placement.equivalence_class import equivalence_class
from moorings_core.kubernetes.scheduler.placement.inter_pod_affinity import InterPodAffinity
from moorings_core.kubernetes.scheduler.placement.schedule_one import ScheduleResult, schedule_pod
from moorings_core.kubernetes.scheduler.state.affinity_terms import affinity_terms
from moorings_core.kubernetes.scheduler.state.node_info import NodeInfoTable
from moorings_core.kubernetes.scheduler.state.pod_info import PodInfo
from moorings_core.ports.objects import Object, key_of
from moorings_testing import builders


def node(name: str, *, cpu="4", memory="8Gi", pods="110", labels=None, taints=(), cordoned=False) -> Object:
    spec = {"taints": list(taints)} | ({"unschedulable": True} if cordoned else {})
    own = {"kubernetes.io/hostname": name, **(labels or {})}
    return {
        "metadata": {"name": name, "labels": own},
        "spec": spec,
        "status": {"allocatable": {"cpu": cpu, "memory": memory, "pods": pods}},
    }


def pod(name="p", *, cpu="", memory="", labels=None, namespace="d", **spec) -> Object:
    requests = {k: v for k, v in (("cpu", cpu), ("memory", memory)) if v}
    container = {"name": "c", "image": "i", "resources": {"requests": requests}}
    return builders.pod(name, namespace, container=container, metadata={"uid": name, "labels": labels or {}}, **spec)


class World:
    """Columns with nodes, on which pods are placed one after the other."""

    def __init__(self, *nodes: Object, default_selector: Object | None = None) -> None:
        self.columns, self.rows, self.default_selector = NodeInfoTable(), EquivalenceCache(), default_selector
        for one in nodes:
            self.columns.set_node(one)

    def put(self, pod_: Object, where: str, *, nominated: bool = False) -> None:
        key, labels = key_of(pod_), pod_["metadata"]["labels"]
        made = equivalence_class(pod_, key)
        self.columns.add_pod(PodInfo(key, where, made.resources, labels, False, made.priority, (), nominated, affinity_terms(pod_)))

    def search(self, pod_: Object, *, budgets=(), starts=None, volumes=None) -> VictimSearch:
        row, neighbours = self.rows.of(equivalence_class(pod_, key_of(pod_)), self.columns), self.neighbours(pod_)
        return VictimSearch(
            self.columns, row, DisruptionBudgets(budgets), lambda key: (starts or {}).get(key.name, NOT_STARTED), volumes, neighbours
        )

    def plan(self, pod_: Object, **more) -> PreemptionPlan:
        made = equivalence_class(pod_, key_of(pod_))
        return plan_preemption(self.columns, made, self.decide(pod_), self.search(pod_, **more), Random(0))

    def decide(self, pod_: Object) -> ScheduleResult:
        return schedule_pod(self.columns, self.row(pod_), Random(0), neighbours=self.neighbours(pod_))

    def row(self, pod_: Object) -> CachedFilterResults:
        return self.rows.of(equivalence_class(pod_, key_of(pod_), self.default_selector), self.columns)

    def neighbours(self, pod_: Object) -> InterPodAffinity | None:
        return InterPodAffinity(self.columns, affinity_terms(pod_), pod_["metadata"]["namespace"], pod_["metadata"]["labels"]) or None

    def add_pod(self, pod_: Object) -> str:
        where = self.decide(pod_).node
        if where:
            self.put(pod_, where)
        return where
