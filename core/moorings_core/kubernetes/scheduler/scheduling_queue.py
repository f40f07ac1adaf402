"""The scheduling queue: active pods by priority then age, failed pods in back-off, unschedulable pods until the cluster changes.

Held pods have a selected node and wait for their volumes: they are retried at once when those are bound, and not before.

Source: kube-scheduler's scheduling queue: back-off 1 s doubling to 10 s, a flush of the unschedulable after 5 minutes. Times are
seconds of one monotonic clock that the caller passes in.
"""

import heapq
import itertools
from collections.abc import Collection
from dataclasses import dataclass, field

from moorings_core.base.backoff import Backoff
from moorings_core.ports.objects import Key, Object

from .framework import States

INITIAL_BACKOFF = 1.0
MAX_BACKOFF = 10.0
FLUSH_AFTER = 300.0
# Pods are popped before the end of their back-off only if the queue has so few, and so long after their last attempt: upstream's
# SchedulerPopFromBackoffQ has no such bounds, but its scheduler does not share an event loop with the API
MAX_EARLY = 16
EARLY_SECONDS = 0.1

PARKED = ("held", "unschedulable", "backoff")


@dataclass(slots=True)
class QueuedPodInfo:
    """A pod in the queue."""

    key: Key
    pod: Object
    since: float
    attempts: int = 0
    parked: float = 0
    moves: int = 0
    state: str = field(default="active")
    closest: tuple[str, float] = ("", 0)
    """The last ClosestNode event, and when it was"""
    reserved: States = ()
    """The plugins that have reserved for it, once their writes are stored: what is left is to wait for them, and to bind"""
    popped: float = 0
    """When its last attempt began"""


class SchedulingQueue:
    """Active, backing off and unschedulable pods."""

    def __init__(self, initial_backoff: float = INITIAL_BACKOFF, max_backoff: float = MAX_BACKOFF, *, pops_early: bool = False) -> None:
        """pops_early: while no pod is active, a few that a change of the cluster has woken need not wait for the end of their back-off."""
        self._initial_backoff, self._max_backoff, self._pops_early = initial_backoff, max_backoff, pops_early
        self._pods: dict[Key, QueuedPodInfo] = {}
        self._unschedulable: dict[Key, QueuedPodInfo] = {}
        self._without_node: dict[Key, QueuedPodInfo] = {}
        self._held: dict[Key, QueuedPodInfo] = {}
        """Parked pods, the longest parked first: neither an event nor a flush looks at all others"""
        self._active: list[tuple[int, float, int, Key]] = []
        self._backoff: list[tuple[float, int, Key]] = []
        self._sequence = itertools.count()
        self._last_pop = 0.0
        self._moves = 0
        """Counts changes of the cluster: one that comes while a pod is being scheduled must not be missed"""

    def __len__(self) -> int:
        return len(self._pods)

    def has(self, waiting: QueuedPodInfo) -> bool:
        """Whether a pod is still in the queue."""
        return self._pods.get(waiting.key) is waiting

    def put(self, key: Key, pod: Object, now: float) -> None:
        """Add or update a pod; an unschedulable one that has changed is retried."""
        known = self._pods.get(key)
        if known is None:
            known = self._pods[key] = QueuedPodInfo(key, pod, now)
            self._activate(known)
        else:
            known.pod, known.moves = pod, -1
            if known.state in ("unschedulable", "held"):
                self._wake(known, now)

    def drop(self, key: Key) -> None:
        """Remove a pod that was bound or deleted."""
        waiting = self._pods.pop(key, None)
        if waiting is not None and waiting.state in PARKED:
            self._unpark(key)

    def pop(self, now: float) -> QueuedPodInfo | None:
        """Return the next pod to schedule, or None; it stays in the queue until `drop`."""
        if self._backoff:
            self._end_backoffs(now)
        while self._active:
            key = heapq.heappop(self._active)[3]
            waiting = self._pods.get(key)
            if waiting is not None and waiting.state == "active":
                waiting.state = "deciding"
                waiting.attempts += 1
                waiting.moves = self._moves
                waiting.popped = self._last_pop = now
                return waiting
        return None

    def is_deciding(self, key: Key) -> bool:
        """Whether a pod has been popped, and not parked or dropped since."""
        return self._pods.get(key, _GONE).state == "deciding"

    def take(self, key: Key) -> QueuedPodInfo | None:
        """Return a pod as `pop` does, whatever it waits for: its gang is being scheduled."""
        waiting = self._pods.get(key)
        if waiting is not None and waiting.state != "deciding":
            self._unpark(key)
            waiting.state, waiting.attempts, waiting.moves = "deciding", waiting.attempts + 1, self._moves
            waiting.popped = max(self._last_pop, waiting.since)
        return waiting

    def unschedulable(self, waiting: QueuedPodInfo, now: float, *, by_nodes_alone: bool = False) -> None:
        """Park a pod until the cluster changes or the flush; if it changed while the pod was being scheduled, only for its back-off."""
        if self._pods.get(waiting.key) is not waiting:
            return
        if waiting.moves != self._moves:
            waiting.parked = now
            self._wake(waiting, now)
        else:
            self._park(waiting, "unschedulable", self._without_node if by_nodes_alone else self._unschedulable, now)

    def hold(self, waiting: QueuedPodInfo, now: float) -> None:
        """Park a pod until `release` or the flush, whatever else changes."""
        if self._pods.get(waiting.key) is waiting:
            self._park(waiting, "held", self._held, now)

    def resume(self, waiting: QueuedPodInfo) -> None:
        """Let a pod go on without back-off: nothing has failed."""
        if self._pods.get(waiting.key) is waiting:
            self._activate(waiting)

    def release(self, key: Key) -> None:
        """Activate a parked pod whose volumes are bound, without back-off, as nothing has failed."""
        waiting = self._pods.get(key)
        if waiting is not None and waiting.state in PARKED:
            waiting.attempts = 0
            self._activate(waiting)
        elif waiting is not None:
            waiting.moves = -1  # it is being decided on, and must not be parked afterwards

    def retry_held(self, key: Key, now: float) -> bool:
        """Retry a held pod after its back-off because its node was given to another; return whether it was held."""
        waiting = self._pods.get(key)
        if waiting is None or waiting.state != "held":
            return False
        self._back_off(waiting, now)
        return True

    def retry(self, waiting: QueuedPodInfo, now: float) -> None:
        """Retry a pod after its back-off."""
        if self._pods.get(waiting.key) is waiting:
            self._back_off(waiting, now)

    def retry_unschedulable(self, now: float, *, nodes_changed: bool = True) -> None:
        """Retry unschedulable pods after their back-off; those that Node objects alone reject only if nodes have changed."""
        self._moves += 1
        for waiting in (*self._unschedulable.values(), *(self._without_node.values() if nodes_changed else ())):
            self._wake(waiting, now)

    def wake(self, keys: Collection[Key], now: float) -> None:
        """Retry these pods, if unschedulable, after their back-off: what they waited for may be there."""
        self._moves += 1
        for waiting in filter(None, [self._unschedulable.get(key) or self._without_node.get(key) for key in keys]):
            self._wake(waiting, now)

    def flush(self, now: float) -> int:
        """Retry the pods that were parked too long and return their number: each is a missed event."""
        parked = (self._unschedulable, self._without_node, self._held)
        late = [waiting for each in parked for waiting in itertools.takewhile(lambda w: now - w.parked >= FLUSH_AFTER, each.values())]
        for waiting in late:
            self._wake(waiting, now)
        return len(late)

    def next_time(self, now: float) -> float | None:
        """Return the seconds until a back-off ends, 0 when a pod is ready, None when nothing is due."""
        if any(self._pods.get(entry[3], _GONE).state == "active" for entry in self._active):
            return 0
        return max(0.0, self._backoff[0][0] - now) if self._backoff else None

    def _wake(self, waiting: QueuedPodInfo, now: float) -> None:
        is_early = self._pops_early and not self._active and len(self._pods) <= MAX_EARLY
        end = waiting.parked + (EARLY_SECONDS if is_early else self._delay(waiting))
        if end <= now:
            self._activate(waiting)
        else:
            self._back_off(waiting, end - self._delay(waiting))

    def _park(self, waiting: QueuedPodInfo, state: str, among: dict[Key, QueuedPodInfo], now: float) -> None:
        self._unpark(waiting.key)
        waiting.state, waiting.parked = state, now
        among[waiting.key] = waiting

    def _unpark(self, key: Key) -> None:
        self._unschedulable.pop(key, None)
        self._without_node.pop(key, None)
        self._held.pop(key, None)

    def _activate(self, waiting: QueuedPodInfo) -> None:
        if waiting.state in PARKED:
            self._unpark(waiting.key)
        waiting.state = "active"
        priority = waiting.pod["spec"].get("priority", 0)
        heapq.heappush(self._active, (-priority, waiting.since, next(self._sequence), waiting.key))

    def _back_off(self, waiting: QueuedPodInfo, start: float) -> None:
        self._unpark(waiting.key)
        waiting.state = "backoff"
        heapq.heappush(self._backoff, (start + self._delay(waiting), next(self._sequence), waiting.key))

    def _end_backoffs(self, now: float) -> None:
        while self._backoff and self._backoff[0][0] <= now:
            waiting = self._pods.get(heapq.heappop(self._backoff)[2])
            if waiting is not None and waiting.state == "backoff":
                self._activate(waiting)

    def _delay(self, waiting: QueuedPodInfo) -> float:
        return Backoff(self._initial_backoff, self._max_backoff).delay(waiting.attempts)


_GONE = QueuedPodInfo(Key("", ""), {}, 0, state="gone")
