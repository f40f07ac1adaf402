"""Requeuing: moves the pods that a cluster event concerns back to the active queue, and wakes the scheduling loop.

Changes of nodes and of pods on them concern all unschedulable pods, other events few. These are remembered by what they wait for, which is
a QueueingHintFn of upstream: a claim, anything about volumes, or a pod that their required affinity matches.
"""

import asyncio
import time
from collections.abc import Iterable

from moorings_core.ports.objects import Key, Object

from .scheduling_queue import SchedulingQueue
from .volumes.waiting_for_claims import PodsWaitingForClaims


class Requeuer:
    """The scheduling queue as event handlers see it."""

    def __init__(self, queue: SchedulingQueue, wake: asyncio.Event) -> None:
        """wake: set whenever a pod may have become ready."""
        self._queue, self._wake = queue, wake
        self.waiting_for_claims = PodsWaitingForClaims()
        self._with_claims: set[Key] = set()
        self._unmatched_affinity: set[Key] = set()

    def add(self, key: Key, pod: Object) -> None:
        """Add a pod to the queue, or update it there."""
        self._queue.put(key, pod, time.monotonic())
        self._wake.set()

    def delete(self, key: Key) -> None:
        """Remove a pod that was assigned or deleted."""
        self._queue.drop(key)

    def move_all(self) -> None:
        """Retry all unschedulable pods after their back-off (upstream's MoveAllToActiveOrBackoffQueue)."""
        self._queue.retry_unschedulable(time.monotonic())
        self._wake.set()

    def pod_gave_way(self) -> None:
        """Retry the unschedulable pods but those that the Node objects alone reject."""
        self._queue.retry_unschedulable(time.monotonic(), nodes_changed=False)
        self._wake.set()

    def requeue(self, pods: Iterable[Key]) -> None:
        """Retry those of the pods that are unschedulable, after their back-off."""
        self._queue.wake(list(pods), time.monotonic())
        self._wake.set()

    def activate(self, pods: Iterable[Key]) -> None:
        """Retry parked pods without back-off: what they waited for is there."""
        for pod in pods:
            self._queue.release(pod)
            self._wake.set()

    def retry_held(self, pods: Iterable[Key]) -> None:
        """Retry pods after their back-off whose volumes can't be had on the selected node."""
        for pod in pods:
            self._queue.retry_held(pod, time.monotonic())
            self._wake.set()

    def wait_for_affinity(self, key: Key) -> None:
        """Remember an unschedulable pod that another pod's arrival may help: by its affinity, or by evening out a spread."""
        self._unmatched_affinity.add(key)

    def wait_for_volumes(self, key: Key) -> None:
        """Remember an unschedulable pod with claims."""
        self._with_claims.add(key)

    def pod_assigned(self) -> None:
        """Retry the pods with unmatched affinity: the pod that came to a node may match."""
        self._move(self._unmatched_affinity)

    def volumes_changed(self) -> None:
        """Retry the pods with claims: volumes, or what decides where they can be, have changed."""
        self._move(self._with_claims)

    def _move(self, waiting: set[Key]) -> None:
        """Retry those of the pods that are unschedulable after their back-off; they are remembered again if that fails."""
        if waiting:
            self._queue.wake(waiting, time.monotonic())
            waiting.clear()
            self._wake.set()
