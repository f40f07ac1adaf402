"""Scheduler decisions, without the API: columns, filters, scores, placement. Run with `python -m tests.bench.bench_scheduler`."""

from __future__ import annotations

import time
from random import Random

from moorings_core.ports.objects import Key, Object
from moorings_core.scheduler.affinity_terms import affinity_terms
from moorings_core.scheduler.equivalence_cache import EquivalenceCache
from moorings_core.scheduler.equivalence_class import equivalence_class
from moorings_core.scheduler.inter_pod_affinity import InterPodAffinity
from moorings_core.scheduler.node_info import NodeInfoTable
from moorings_core.scheduler.pod_info import PodInfo
from moorings_core.scheduler.schedule_one import schedule_pod
from moorings_core.scheduler.victim_selection import plan_preemption
from moorings_core.scheduler.victims import DisruptionBudgets, VictimSearch

from .report import figure

PODS, PREEMPTIONS = 5000, 200
SPREAD = {"maxSkew": 5, "topologyKey": "zone", "whenUnsatisfiable": "DoNotSchedule", "labelSelector": {"matchLabels": {"app": "a"}}}
TERM = {"topologyKey": "zone", "labelSelector": {"matchLabels": {"app": "a"}}}
APART = {"podAntiAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": [{"weight": 100, "podAffinityTerm": TERM}]}}


def node(index: int) -> Object:
    """A node of 32 cores in one of three zones."""
    labels = {"kubernetes.io/hostname": f"n{index}", "zone": f"z{index % 3}"}
    allocatable = {"cpu": "32", "memory": "128Gi", "pods": "110"}
    return {"metadata": {"name": f"n{index}", "labels": labels}, "spec": {}, "status": {"allocatable": allocatable}}


def pod(spec: Object) -> Object:
    """A pod of a small request."""
    resources = {"requests": {"cpu": "100m", "memory": "200Mi"}}
    container = {"name": "c", "image": "i", "resources": resources}
    return {
        "metadata": {"name": "p", "namespace": "d", "labels": {"app": "a"}},
        "spec": {"containers": [container], **spec},
    }


def measure(name: str, nodes: int, spec: Object, *, owned: bool = False, budget: str = "") -> None:
    """Place PODS pods of one template, each decision seeing the one before."""
    columns, rows, tie = NodeInfoTable(), EquivalenceCache(), Random(0)
    for index in range(nodes):
        columns.set_node(node(index))
    template, selector = pod(spec), {"matchLabels": {"app": "a"}} if owned else {}
    begun = time.perf_counter()
    for index in range(PODS):
        key = Key("d", f"p{index}")
        made = equivalence_class(template, key, selector)
        terms, labels = affinity_terms(template), template["metadata"]["labels"]
        neighbours = InterPodAffinity(columns, terms, key.namespace, labels) or None
        decision = schedule_pod(columns, rows.of(made, columns), tie, neighbours=neighbours)
        assert decision.node
        columns.add_pod(PodInfo(key, decision.node, made.resources, labels, False, terms=terms))
    figure(f"scheduler decisions, {nodes} nodes, {name}", PODS / (time.perf_counter() - begun), "/s", budget)


def measure_preemption(nodes: int) -> None:
    """Clear a place on full nodes, one pod after the other; each sees the nominations before it."""
    columns, rows, tie = NodeInfoTable(), EquivalenceCache(), Random(0)
    low = equivalence_class(pod({}), Key("d", "low"))
    for index in range(nodes):
        columns.set_node({**node(index), "status": {"allocatable": {"cpu": "3", "memory": "128Gi", "pods": "110"}}})
        for other in range(30):
            columns.add_pod(PodInfo(Key("d", f"p{index}-{other}"), f"n{index}", low.resources, {"app": "a"}, False))
    high = equivalence_class(pod({"priority": 1000}), Key("d", "high"))
    begun = time.perf_counter()
    for index in range(PREEMPTIONS):
        row = rows.of(high, columns)
        search = VictimSearch(columns, row, DisruptionBudgets(()), lambda key: key.name)
        found = plan_preemption(columns, high, schedule_pod(columns, row, tie), search, tie)
        assert len(found.victims) == 1
        columns.add_pod(PodInfo(Key("d", f"h{index}"), found.node, high.resources, {"app": "a"}, False, 1000, (), True))
        columns.remove_pod(found.victims[0].key)
    figure(f"preemptions planned, {nodes} nodes of 30 pods", PREEMPTIONS / (time.perf_counter() - begun), "/s")


def main() -> None:
    """Print the figures."""
    for nodes in (100, 1000, 5000):
        measure("plain pods", nodes, {}, budget=">= 680" if nodes == 5000 else "")
    measure("pods of a controller (default spread)", 1000, {}, owned=True)
    measure("hard zone spread", 1000, {"topologySpreadConstraints": [SPREAD]})
    measure("node selector", 1000, {"nodeSelector": {"zone": "z1"}})
    measure("apart from their like, preferred", 1000, {"affinity": APART})
    for nodes in (100, 1000, 5000):
        measure_preemption(nodes)


if __name__ == "__main__":
    main()
