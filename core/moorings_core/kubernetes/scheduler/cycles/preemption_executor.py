"""Preemption executor: makes room on the nominated node of a pod, first by the conditions of its victims, then by their deletion.

Source: the Executor of kube-scheduler's pkg/scheduler/framework/preemption (prepareCandidate).
"""

import time
from collections.abc import Sequence

from moorings_core.base.log import get_logger
from moorings_core.client.resources import PODS
from moorings_core.kubernetes.scheduler.default_preemption.preemption import PreemptionEvaluator
from moorings_core.kubernetes.scheduler.default_preemption.victim_selection import PREEMPTED, PreemptionPlan
from moorings_core.kubernetes.scheduler.requeuer import Requeuer
from moorings_core.kubernetes.scheduler.scheduler_cache import SchedulerCache
from moorings_core.kubernetes.scheduler.scheduling_queue import QueuedPodInfo, SchedulingQueue
from moorings_core.ports import timestamps
from moorings_core.ports.client import Client, Delete, Patch, Write
from moorings_core.ports.errors import ApiError, NotFound
from moorings_core.ports.objects import Key, Object, key_of, uid_of

from .pending_writes import PendingWrites
from .recorders import Recorders

log = get_logger(__name__)


class PreemptionExecutor:
    """Applies the plans of a PreemptionEvaluator."""

    def __init__(
        self,
        client: Client,
        events: Recorders,
        cache: SchedulerCache,
        queue: SchedulingQueue,
        requeuer: Requeuer,
        evaluator: PreemptionEvaluator,
    ) -> None:
        self._client, self._events = client, events
        self._cache, self._queue, self._requeuer, self._evaluator = cache, queue, requeuer, evaluator

    def prepare(self, waiting: QueuedPodInfo, plan: PreemptionPlan, patch: Object | None, priority: int) -> PendingWrites:
        """Return the first writes of a preemption: the pod's nominated node, and the DisruptionTarget condition of the victims.

        patch: of the preemptor's status.
        """
        key = waiting.key
        writes: list[Write] = [Patch(PODS, key.namespace, key.name, patch, "strategic", "status")] if patch is not None else []
        for other in self._evaluator.lower_priority_nominations(plan.node, priority):
            self._evaluator.nominations.drop(other)
            self._queue.release(other)
            writes.append(clear_nominated_node(other))
        victims = self._assigned_victims(plan)
        self._evaluator.mark_victims(key_of(victim) for victim in victims)
        writes += [disruption_target_patch(victim, waiting.pod) for victim in victims]
        return PendingWrites(waiting, plan.node, writes, False, preempts=True, victims=victims)

    def _assigned_victims(self, plan: PreemptionPlan) -> list[Object]:
        """Return the victims to delete; those that are only assumed on the node lose it at once."""
        victims, now = [], time.monotonic()
        for each in plan.victims:
            victim = self._evaluator.pod(each.key)
            if self._queue.retry_held(each.key, now):
                self._cache.forget_pod(each.key)
            elif victim is not None and "deletionTimestamp" not in victim["metadata"]:
                victims.append(victim)
        return victims

    async def delete_victims(self, prepared: Sequence[PendingWrites]) -> None:
        """Delete the victims, now that their conditions are stored."""
        results = iter(await self._client.commit([victim_deletion(victim) for one in prepared for victim in one.victims]))
        for one in prepared:
            self.finish(one, [result for result in [next(results) for _ in one.victims] if isinstance(result, ApiError)])

    def finish(self, one: PendingWrites, errors: Sequence[ApiError]) -> None:
        """Record events of a preemption, or retry it if it failed; a victim that is already gone counts as deleted."""
        failed = [error for error in errors if not isinstance(error, NotFound)]
        if failed:
            log.warning("preemption failed", pod=one.waiting.key, node=one.node, error=str(failed[0]))
            for victim in one.victims:
                self._evaluator.forget_victim(key_of(victim))
            self._queue.retry(one.waiting, time.monotonic())
            return
        for victim in one.victims:
            self._events.event(victim, "Normal", "Preempted", f"Preempted by pod {uid_of(one.waiting.pod)} on node {one.node}")
        if not one.victims:
            self._requeuer.activate(self._evaluator.nominated_without_victims(one.node))


def disruption_target_patch(victim: Object, preemptor: Object) -> Patch:
    """Return the write of a victim's DisruptionTarget condition; it must be stored before the pod is deleted."""
    metadata, scheduler = victim["metadata"], preemptor["spec"].get("schedulerName", "")
    condition = {
        "type": "DisruptionTarget",
        "status": "True",
        "reason": PREEMPTED,
        "message": f"{scheduler}: preempting to accommodate a higher priority pod",
        "lastTransitionTime": timestamps.now(),
    }
    condition |= {"observedGeneration": metadata["generation"]} if "generation" in metadata else {}
    patch = {"metadata": {"uid": metadata["uid"]}, "status": {"conditions": [condition]}}
    return Patch(PODS, metadata["namespace"], metadata["name"], patch, "strategic", "status")


def victim_deletion(victim: Object) -> Delete:
    """Return the deletion of a victim, with its own grace period."""
    metadata = victim["metadata"]
    return Delete(PODS, metadata["namespace"], metadata["name"], metadata["uid"])


def clear_nominated_node(key: Key) -> Patch:
    """Return the write that clears status.nominatedNodeName."""
    return Patch(PODS, key.namespace, key.name, {"status": {"nominatedNodeName": None}}, "merge", "status")
