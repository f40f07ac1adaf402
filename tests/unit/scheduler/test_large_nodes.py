"""Pods are compared with large nodes in a worker thread, also while these change."""

from random import Random

from moorings_core.kubernetes.scheduler.cycles import scheduling_cycle
from moorings_core.kubernetes.scheduler.cycles.scheduling_cycle import SchedulingCycle
from moorings_core.kubernetes.scheduler.default_preemption.preemption import PreemptionEvaluator
from moorings_core.kubernetes.scheduler.placement.equivalence_cache import CachedFilterResults
from moorings_core.kubernetes.scheduler.scheduler_cache import SchedulerCache
from moorings_core.kubernetes.scheduler.scheduling_queue import QueuedPodInfo
from moorings_core.ports.objects import Key

from .objects import node, pod


def large(effect):
    taints = [{"key": f"k{number}", "effect": effect} for number in range(5000)]
    return node("n", cpu="4") | {"spec": {"taints": taints}}


class NoSelector:
    def of(self, pod, namespace):
        return {}


async def test_a_large_node_that_changes_meanwhile_is_compared_again_in_the_worker_thread(monkeypatch):
    cache = SchedulerCache(lambda namespace: {})
    cache.update_node(large("NoSchedule"))
    cycle = SchedulingCycle(cache, None, NoSelector(), PreemptionEvaluator(cache.nodes, lambda key: None, Random(0)), Random(0))
    changes, compared = [large("PreferNoSchedule")], []

    async def in_worker(function, *arguments):
        result = function(*arguments)
        compared.append(result)
        if changes:
            cache.update_node(changes.pop())
        return result

    monkeypatch.setattr(scheduling_cycle, "run_in_worker_thread", in_worker)
    found = await cycle.classify(QueuedPodInfo(Key("d", "p"), pod(), 0))
    assert len(compared) == 2
    monkeypatch.setattr(CachedFilterResults, "_set", None)  # `schedule` has nothing left to compare
    assert cycle._rows.of(found, cache.nodes).soft_taints[0] == 5000
