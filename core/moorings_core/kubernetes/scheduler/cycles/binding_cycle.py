"""The binding cycle: assumes a pod on its node, binds its claims, then the pod itself, and forgets it there if that fails.

Source: assume, bindingCycle and handleBindingCycleError of kube-scheduler's pkg/scheduler/schedule_one.go. There each pod has a cycle
of its own; here the writes of many decisions are stored in one commit.
"""

import time
from collections.abc import Mapping, Sequence

from moorings_core.base.log import get_logger
from moorings_core.client.resources import PERSISTENT_VOLUMES, PODS
from moorings_core.kubernetes.scheduler.default_preemption.nominator import Nominator
from moorings_core.kubernetes.scheduler.framework import Rejected
from moorings_core.kubernetes.scheduler.metrics import observe_attempt
from moorings_core.kubernetes.scheduler.scheduler_cache import SchedulerCache, unassigned_pod
from moorings_core.kubernetes.scheduler.scheduling_queue import QueuedPodInfo, SchedulingQueue
from moorings_core.kubernetes.scheduler.volumes.volume_binding import PodClaims, claim_names, is_bound, writes_before_binding
from moorings_core.kubernetes.scheduler.volumes.volume_listers import VolumeListers
from moorings_core.ports.client import Create, Patch
from moorings_core.ports.errors import ApiError, NotFound
from moorings_core.ports.objects import Key, Object, uid_of

from .pending_writes import PendingWrites
from .recorders import Recorders
from .scheduling_cycle import Decision

log = get_logger(__name__)


class BindingCycle:
    """Carries out the decisions that found a node."""

    def __init__(
        self, events: Recorders, cache: SchedulerCache, queue: SchedulingQueue, nominations: Nominator, volumes: VolumeListers
    ) -> None:
        self._events, self._cache, self._queue, self._nominations, self._volumes = events, cache, queue, nominations, volumes

    def assume(self, decision: Decision, claims: PodClaims) -> PendingWrites | None:
        """Count the pod on its node from now on; return the writes that bind it, or those that have to come first."""
        waiting, node = decision.waiting, decision.result.node
        self._nominations.drop(waiting.key)
        try:
            self._cache.assume_pod(unassigned_pod(waiting.key, waiting.pod, decision.pods, node), decision.states, waiting.pod)
        except Rejected as reason:
            self._reject(waiting, reason)
            return None
        return self.begin(decision, claims, self._volumes.assume(claims, node) if claims.waiting else {})

    def begin(self, decision: Decision, claims: PodClaims, volumes: Mapping[str, Object]) -> PendingWrites | None:
        """Return the first writes for a pod that is assumed on its node, with the existing volumes that its claims take."""
        waiting, node = decision.waiting, decision.result.node
        if claims.waiting:
            writes = writes_before_binding(claims, node, volumes)
            return PendingWrites(waiting, node, [*writes, expectation(waiting, node)], False)
        if not decision.states:
            return PendingWrites(waiting, node, [binding(waiting, node)], True)
        waiting.reserved = decision.states
        before = [(state, state.pre_bind()) for _, state in decision.states]
        if writes := [write for _, own in before for write in own]:
            shown = [expectation(waiting, node)] if any(state.may_wait() for state, _ in before) else []
            return PendingWrites(waiting, node, [*writes, *shown], False, pre_binds=[(state, len(own)) for state, own in before])
        return self.bind_when_ready(waiting)

    def bind_when_ready(self, waiting: QueuedPodInfo) -> PendingWrites | None:
        """Return the Binding of a pod for which plugins have reserved, or their further writes, or hold it until they are ready."""
        node = self._cache.nodes.node_of(waiting.key)
        try:
            for _, state in waiting.reserved:
                if writes := state.more_writes():
                    return PendingWrites(waiting, node, writes, False, pre_binds=[(state, len(writes))])
            if unready := next((state for _, state in waiting.reserved if not state.is_ready()), None):
                for event in unready.wait_events(node):
                    self._events.event(waiting.pod, "Normal", *event)
                self._queue.hold(waiting, time.monotonic())
                return None
        except Rejected as reason:
            self._reject(waiting, reason)
            return None
        return PendingWrites(waiting, node, [binding(waiting, node)], True)

    def finish(self, one: PendingWrites, results: Sequence[Object | ApiError]) -> None:
        """Handle the outcome of the writes."""
        errors = [result for result in results if isinstance(result, ApiError)]
        now = time.monotonic()
        if errors:
            observe_attempt(one.waiting, "error")
            self._handle_error(one, errors[0], now)
        elif one.binds:
            observe_attempt(one.waiting, "scheduled")
            if self._queue.has(one.waiting):  # else its name may be that of a new pod
                self._queue.drop(one.waiting.key)
            self._events.scheduled(one.waiting.pod, one.node)
        elif one.pre_binds:
            stored = (result for result in results if not isinstance(result, ApiError))
            for state, count in one.pre_binds:
                state.written([next(stored) for _ in range(count)])
            self._queue.resume(one.waiting)
        else:  # what it takes of the node stays taken until its claims are bound and it is decided on again
            self._wait_for_claims(one, now)

    def _reject(self, waiting: QueuedPodInfo, reason: Rejected) -> None:
        observe_attempt(waiting, "unschedulable")
        self._events.event(waiting.pod, "Warning", "FailedScheduling", str(reason))
        self._cache.forget_pod(waiting.key)
        self._queue.retry(waiting, time.monotonic())

    def _wait_for_claims(self, one: PendingWrites, now: float) -> None:
        """Hold a pod until each of its claims is bound, or one can't be provisioned."""
        namespace, claim = one.waiting.key.namespace, self._volumes.view.claim
        named = {Key(namespace, name): claim(name, namespace) for name in claim_names(one.waiting.pod)}
        unbound = [key for key, claim in named.items() if claim is not None and not is_bound(claim)]
        self._queue.hold(one.waiting, now)
        if unbound:
            self._cache.waiting_for_binding.put(one.waiting.key, one.node, unbound)
        else:
            self._queue.release(one.waiting.key)

    def _handle_error(self, one: PendingWrites, error: ApiError, now: float) -> None:
        """Forget the pod on its node, and what was assumed of its volumes; retry it unless it is gone."""
        reserved = (write.name for write in one.writes if isinstance(write, Patch) and write.resource == PERSISTENT_VOLUMES)
        self._volumes.available.revert_assumed(reserved)
        if not self._queue.has(one.waiting):  # deleted or bound meanwhile; its name may be that of a new pod
            return
        self._cache.forget_pod(one.waiting.key)
        if one.binds and isinstance(error, NotFound):
            self._queue.drop(one.waiting.key)
            return
        log.warning("failed to bind pod", pod=one.waiting.key, node=one.node, error=str(error))
        self._queue.retry(one.waiting, now)


def expectation(waiting: QueuedPodInfo, node: str) -> Patch:
    """Return the write that shows autoscalers, and a scheduler that takes over, where a pod is about to be bound (KEP-5278)."""
    patch = {"metadata": {"uid": uid_of(waiting.pod)}, "status": {"nominatedNodeName": node}}
    return Patch(PODS, waiting.key.namespace, waiting.key.name, patch, "merge", "status")


def binding(waiting: QueuedPodInfo, node: str) -> Create:
    """Return the write that binds a pod to its node."""
    metadata = {"name": waiting.key.name, "namespace": waiting.key.namespace, "uid": uid_of(waiting.pod)}
    target = {"apiVersion": "v1", "kind": "Node", "name": node}
    body = {"apiVersion": "v1", "kind": "Binding", "metadata": metadata, "target": target}
    return Create(PODS, body, subresource="binding", name=waiting.key.name)
