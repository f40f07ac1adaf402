"""The failure handler: parks a pod that fits nowhere, says why in an event and in its PodScheduled condition, and starts preemption.

Source: handleSchedulingFailure of kube-scheduler's pkg/scheduler/schedule_one.go.
"""

import asyncio
import time

from moorings_core.base.log import get_logger
from moorings_core.client.large_objects import is_large
from moorings_core.client.resources import PODS
from moorings_core.kubernetes.scheduler.default_preemption.preemption import PreemptionEvaluator
from moorings_core.kubernetes.scheduler.extender import ExtenderError
from moorings_core.kubernetes.scheduler.metrics import observe_attempt
from moorings_core.kubernetes.scheduler.placement.closest_node import closest_node
from moorings_core.kubernetes.scheduler.placement.inter_pod_affinity import AFFINITY_MISMATCH
from moorings_core.kubernetes.scheduler.placement.topology_spread import NOT_SPREAD
from moorings_core.kubernetes.scheduler.requeuer import Requeuer
from moorings_core.kubernetes.scheduler.scheduler_cache import SchedulerCache, unassigned_pod
from moorings_core.kubernetes.scheduler.scheduling_queue import QueuedPodInfo, SchedulingQueue
from moorings_core.ports.client import Client
from moorings_core.ports.errors import ApiError
from moorings_core.ports.objects import Key, Object

from .pending_writes import PendingWrites
from .pod_scheduled_condition import unschedulable_patch
from .preemption_executor import PreemptionExecutor
from .recorders import Recorders
from .scheduling_cycle import Decision

log = get_logger(__name__)
REPEAT_SECONDS = 600.0
"""An unchanged ClosestNode event is written again after so long: events are kept for an hour"""


class FailureHandler:
    """Handles the decisions that found no node, and errors on the way to one."""

    def __init__(
        self,
        client: Client,
        events: Recorders,
        cache: SchedulerCache,
        queue: SchedulingQueue,
        requeuer: Requeuer,
        evaluator: PreemptionEvaluator,
        executor: PreemptionExecutor,
    ) -> None:
        self._client, self._events, self._cache, self._queue, self._requeuer = client, events, cache, queue, requeuer
        self._evaluator, self._nominations, self._executor = evaluator, evaluator.nominations, executor
        self._patches: set[asyncio.Task[None]] = set()

    def unschedulable(self, decision: Decision) -> PendingWrites | None:
        """Park an unschedulable pod; return the writes of its preemption, if there is one."""
        waiting, plan = decision.waiting, decision.preemption
        observe_attempt(waiting, "unschedulable")
        self.remember_reason(decision)
        message = decision.message()
        self._events.event(waiting.pod, "Warning", "FailedScheduling", message)
        self._explain(decision)
        sieve = decision.result.sieve
        self._queue.unschedulable(waiting, time.monotonic(), by_nodes_alone=sieve is not None and sieve.by_nodes_alone)
        self._nominate(decision)
        patch = unschedulable_patch(self._evaluator.pod(waiting.key) or waiting.pod, message, self._nominations.node_of(waiting.key))
        if plan is not None and plan.node:
            return self._executor.prepare(waiting, plan, patch, decision.pods.priority)
        if patch is not None:
            self._start_patch(waiting.key, patch)
        writes = [write for each in decision.post_filter for write in each.writes]
        return PendingWrites(waiting, "", writes, False, post_filter=True) if writes else None

    def error(self, waiting: QueuedPodInfo, error: Exception) -> None:
        """Retry a pod later whose scheduling raised an error, e.g. as its objects are malformed; other pods are not affected."""
        observe_attempt(waiting, "error")
        if isinstance(error, ExtenderError):
            log.warning("extender failed; retrying", pod=waiting.key, error=str(error))
        else:
            log.exception("error scheduling pod; retrying", pod=waiting.key)
        message = str(error) if isinstance(error, ExtenderError) else f"internal error: {type(error).__name__}: {error}"
        self._events.event(waiting.pod, "Warning", "FailedScheduling", message)
        if self._queue.has(waiting) and self._cache.is_assumed_pod(waiting.key):
            self._cache.forget_pod(waiting.key)
        self._queue.retry(waiting, time.monotonic())

    def _explain(self, decision: Decision) -> None:
        """Say which node came closest, unless preemption is making room."""
        waiting, plan, sieve, now = decision.waiting, decision.preemption, decision.result.sieve, time.monotonic()
        if (
            sieve is None
            or (plan is not None and (plan.node or plan.awaited))
            or self._cache.has_large_nodes
            or is_large(waiting.pod["spec"])
        ):
            return
        text = closest_node(self._cache.nodes, sieve)
        if text and (text != waiting.closest[0] or now - waiting.closest[1] > REPEAT_SECONDS):
            waiting.closest = text, now
            self._events.closest_node(waiting.pod, text)

    def remember_reason(self, decision: Decision) -> None:
        """Note what an unschedulable pod waits for, so that it is requeued then."""
        if decision.awaited is not None:
            self._requeuer.waiting_for_claims.put(decision.waiting.key, decision.awaited)
        if decision.claims is None or decision.claims:
            self._requeuer.wait_for_volumes(decision.waiting.key)
        if AFFINITY_MISMATCH in decision.result.reasons or NOT_SPREAD in decision.result.reasons:
            self._requeuer.wait_for_affinity(decision.waiting.key)

    def _nominate(self, decision: Decision) -> None:
        """Reserve the room that preemption makes; end an earlier nomination, unless its victims are still terminating."""
        waiting, plan = decision.waiting, decision.preemption
        if plan is not None and plan.node:
            self._nominations.put(unassigned_pod(waiting.key, waiting.pod, decision.pods, plan.node, nominated=True))
        elif plan is None or not plan.awaited:
            self._nominations.drop(waiting.key)

    def _start_patch(self, key: Key, patch: Object) -> None:
        task = asyncio.get_running_loop().create_task(self._patch(key, patch))
        self._patches.add(task)
        task.add_done_callback(self._patches.discard)

    async def _patch(self, key: Key, patch: Object) -> None:
        try:
            await self._client.patch(PODS, key.name, key.namespace, patch, type="strategic", subresource="status")
        except ApiError as error:
            log.warning("error updating pod", pod=key, error=str(error))
