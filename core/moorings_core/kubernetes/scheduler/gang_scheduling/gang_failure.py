"""What follows when a gang can't be bound now: it gives back what it holds, its pods are parked, and it preempts if that makes it fit."""

import time
from collections.abc import Sequence
from itertools import groupby
from operator import attrgetter

from moorings_core.base.time_slice import TimeSlice
from moorings_core.kubernetes.scheduler.components import Components
from moorings_core.kubernetes.scheduler.cycles.failure_handler import FailureHandler
from moorings_core.kubernetes.scheduler.cycles.pending_writes import PendingWrites
from moorings_core.kubernetes.scheduler.cycles.preemption_executor import PreemptionExecutor
from moorings_core.kubernetes.scheduler.default_preemption.victim_selection import PreemptionPlan
from moorings_core.kubernetes.scheduler.scheduler_cache import unassigned_pod
from moorings_core.kubernetes.scheduler.scheduling_queue import QueuedPodInfo

from .gang_members import Gang
from .gang_reports import GroupReports, PodReports
from .gang_trial import GangDecision

UNSCHEDULABLE = "Unschedulable"
SCHEDULER_ERROR = "SchedulerError"
NOT_ENQUEUED = "The others can't be tried yet, e.g. as their ResourceClaims are still being created."


class GangFailure:
    """Handles the attempts that bound nothing."""

    def __init__(
        self,
        parts: Components,
        failures: FailureHandler,
        executor: PreemptionExecutor,
        reports: tuple[PodReports, GroupReports],
        time_slice: TimeSlice,
    ) -> None:
        self._parts, self._failures, self._executor, self._pause = parts, failures, executor, time_slice.maybe_yield
        self._queue, self._nominations, (self._pods, self._groups) = parts.queue, parts.preemption.nominations, reports

    async def hold(self, gang: Gang, waiting: QueuedPodInfo, message: str, detail: str = "") -> None:
        """Park a pod that no change of nodes can help. detail is for the PodGroup alone: it changes with every pod that comes."""
        self._queue.hold(waiting, time.monotonic())
        self._pods.messages[waiting.key] = message
        self._say(gang, UNSCHEDULABLE, message + detail)
        for other in await self._release(gang, keep_nominations=False):
            await self._pause()
            self._queue.hold(other, time.monotonic())
            self._pods.messages[other.key] = message

    async def park(self, gang: Gang, members: Sequence[QueuedPodInfo], message: str, reason: str = UNSCHEDULABLE) -> None:
        """Park the members until the cluster changes; after an error, for their back-off. They stay nominated while victims terminate."""
        released = await self._release(gang, keep_nominations=bool(gang.victims))
        self._say(gang, reason, message)
        park = self._queue.unschedulable if reason == UNSCHEDULABLE else self._queue.retry
        for waiting in {each.key: each for each in (*members, *released)}.values():
            await self._pause()
            park(waiting, time.monotonic())
            self._pods.messages[waiting.key] = message

    async def unschedulable(self, gang: Gang, members: Sequence[QueuedPodInfo], decision: GangDecision, needed: int) -> list[PendingWrites]:
        """Handle a trial in which too few of the `needed` fit; return the writes that make room."""
        message = f'PodGroup "{gang.key.name}": only {needed - decision.needed + decision.fitting} of the {needed} pods it needs fit'
        for failure in decision.failures:
            self._failures.remember_reason(failure)
        writes = await self._preempt(gang, decision) if decision.victims else _post_filter_writes(decision)
        why = "; waiting for preempted pods to end" if gang.victims else f". {decision.why() or NOT_ENQUEUED}"
        await self.park(gang, members, message + why)
        return writes

    async def find_victims(self, gang: Gang, members: Sequence[QueuedPodInfo]) -> None:
        """Note the victims that are still terminating where members are nominated."""
        table, seen, gang.victims = self._parts.cache.nodes, set[str](), []
        for waiting in members if gang.has_nominated else ():
            await self._pause()
            if (node := self._nominations.node_of(waiting.key)) in table.index and node not in seen:
                seen.add(node)
                priority = waiting.pod["spec"].get("priority") or 0
                lower = (pod for pod in table.pods_at(table.index[node]) if pod.priority < priority and not pod.nominated)
                gang.victims += [pod.key for pod in lower if self._parts.preemption.is_victim(pod)]

    async def _preempt(self, gang: Gang, decision: GangDecision) -> list[PendingWrites]:
        """Nominate all members that were placed, also those that need no victim: else their room could be gone by then."""
        await self._release(gang, keep_nominations=False)
        placed = [each.decision for each in decision.placements]
        if not all(self._queue.has(each.waiting) for each in placed):
            return []
        gang.victims, gang.has_nominated, by_node = [victim.key for victim in decision.victims], True, {}
        for each in placed:
            await self._pause()
            if self._queue.has(each.waiting):
                self._nominations.put(unassigned_pod(each.waiting.key, each.waiting.pod, each.pods, each.result.node, nominated=True))
            by_node[each.result.node] = each
        writes = []
        for node, victims in groupby(sorted(decision.victims, key=attrgetter("node")), attrgetter("node")):
            await self._pause()
            preemptor = by_node.get(node, placed[0])
            writes.append(self._executor.prepare(preemptor.waiting, PreemptionPlan("", node, list(victims)), None, preemptor.pods.priority))
        return writes

    async def _release(self, gang: Gang, *, keep_nominations: bool) -> list[QueuedPodInfo]:
        """Give back the room of members that are reserved or nominated, and return these."""
        released = []
        for key in [*gang.reserved, *(gang.pending if gang.has_nominated and not keep_nominations else ())]:
            await self._pause()
            if (key in gang.reserved or self._nominations.node_of(key)) and (waiting := self._queue.take(key)):
                waiting.reserved = ()
                self._nominations.drop(key)
                self._parts.cache.forget_pod(key)
                gang.set_back(key)
                released.append(waiting)
        gang.has_nominated &= keep_nominations
        if released:
            self._parts.requeuer.pod_gave_way()
        return released

    def _say(self, gang: Gang, reason: str, message: str) -> None:
        gang.failure = reason, message
        self._groups.changed(gang)


def _post_filter_writes(decision: GangDecision) -> list[PendingWrites]:
    """Return what plugins want written for the first pod that they can help."""
    for failure in decision.failures:
        if writes := [write for each in failure.post_filter for write in each.writes]:
            return [PendingWrites(failure.waiting, "", writes, False, post_filter=True)]
    return []
