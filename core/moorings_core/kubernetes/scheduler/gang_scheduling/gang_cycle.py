"""Gang scheduling: the first member that the queue yields is decided together with the others, and no Binding is sent before minCount
members have a node and are ready for theirs. Members beyond these, and pods of the policy basic, are scheduled like any pod.

Source: KEP-4671, as kube-scheduler's pkg/scheduler/schedule_one_podgroup.go has it.
"""

import asyncio
import time
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import replace

from moorings_core.base.component_helpers.pod_group import min_count
from moorings_core.base.log import get_logger
from moorings_core.base.time_slice import TimeSlice
from moorings_core.kubernetes.scheduler.components import Components
from moorings_core.kubernetes.scheduler.cycles.binding_cycle import BindingCycle
from moorings_core.kubernetes.scheduler.cycles.pending_writes import PendingWrites
from moorings_core.kubernetes.scheduler.cycles.scheduling_cycle import Decision
from moorings_core.kubernetes.scheduler.extender_cycle import ExtenderCycle
from moorings_core.kubernetes.scheduler.scheduling_queue import QueuedPodInfo
from moorings_core.ports.objects import Key

from .gang_failure import SCHEDULER_ERROR, GangFailure
from .gang_live_trial import LiveTrial, with_companions
from .gang_members import Gang, GangMembers
from .gang_reports import PodReports
from .gang_trial import GangDecision, Member, unplace

log = get_logger(__name__)
VICTIM_SECONDS = 1.0
"""While victims terminate, a gang is tried once in so long, and when the last has gone"""
Alone = Callable[[QueuedPodInfo], Awaitable[PendingWrites | None]]


class GangPermit:
    """The barrier before a gang's Bindings: members wait there until enough have their volumes and devices (upstream's Permit).

    Moves members from reserved to sent.
    """

    def __init__(self, parts: Components, time_slice: TimeSlice) -> None:
        self._queue, self._cache, self._time_slice = parts.queue, parts.cache, time_slice
        self._sent: list[tuple[Gang, Key]] = []

    async def permit(self, gang: Gang, writes: Sequence[PendingWrites]) -> list[PendingWrites]:
        """Hold Bindings back until there are enough of them, then return all; other writes pass."""
        for one in writes:
            await self._time_slice.maybe_yield()
            if one.binds and one.waiting.key in gang.reserved:
                gang.reserved[one.waiting.key], gang.ready = one, gang.ready + 1
                self._queue.hold(one.waiting, time.monotonic())
        passing = [one for one in writes if not one.binds]
        if gang.group is None or not gang.ready or gang.ready < gang.missing:
            return passing
        ready = [one for key, one in gang.reserved.items() if one is not None and self._cache.is_assumed_pod(key)]
        gang.ready = len(ready)
        return [*passing, *await self._send(gang, ready)] if len(ready) >= gang.missing else passing

    def note_sent(self, gang: Gang, member: Key) -> None:
        """Count a member whose Binding is in the batch."""
        gang.remove(member)
        gang.sent.add(member)
        self._sent.append((gang, member))

    async def _send(self, gang: Gang, ready: Sequence[PendingWrites]) -> Sequence[PendingWrites]:
        gang.ready = 0
        for one in ready:
            await self._time_slice.maybe_yield()
            if self._queue.has(one.waiting) and self._queue.take(one.waiting.key):
                self.note_sent(gang, one.waiting.key)
        for key in list(gang.pending):
            await self._time_slice.maybe_yield()
            self._queue.release(key)
        return ready

    def written(self) -> None:
        """Follow the commit of a batch: members whose Binding failed are pending again."""
        sent, self._sent = self._sent, []
        for gang, key in sent:
            if not self._cache.is_assumed_pod(key):
                gang.set_back(key)


class GangCycle:
    """Decides for the pods that name a PodGroup."""

    def __init__(
        self,
        parts: Components,
        members: GangMembers,
        binding: BindingCycle,
        extenders: ExtenderCycle,
        failure: GangFailure,
        reports: PodReports,
        time_slice: TimeSlice,
        deciding: asyncio.Lock,
    ) -> None:
        """deciding: held during an attempt, in which the node table shows what may never be."""
        self._parts, self._queue, self._cache, self._members, self._binding = parts, parts.queue, parts.cache, members, binding
        self._extenders, self._failure, self._reports, self._time_slice, self._deciding = extenders, failure, reports, time_slice, deciding
        self._barrier = GangPermit(parts, time_slice)

    async def schedule(self, waiting: QueuedPodInfo, alone: Alone) -> list[PendingWrites]:
        """Return the writes that follow from a member's turn. alone: schedules a pod by itself."""
        gang = self._members.of(waiting.pod)
        self._reports.messages.pop(waiting.key, None)
        if gang is None or not gang.has(waiting.key):  # it is being deleted
            self._queue.drop(waiting.key)
            self._cache.forget_pod(waiting.key)
            return []
        if waiting.key in gang.sent:  # an extender has failed to bind it
            gang.set_back(waiting.key)
        if gang.group is not None and gang.missing <= 0:
            return await self._schedule_alone(gang, waiting, alone)
        return await self._schedule_together(gang, waiting)

    async def _schedule_alone(self, gang: Gang, waiting: QueuedPodInfo, alone: Alone) -> list[PendingWrites]:
        gang.set_back(waiting.key)
        one = await alone(waiting)
        if one is not None and one.binds:
            self._barrier.note_sent(gang, waiting.key)
        return [*filter(None, [one]), *await self._barrier.permit(gang, [])]

    async def _schedule_together(self, gang: Gang, waiting: QueuedPodInfo) -> list[PendingWrites]:
        if gang.group is not None and waiting.key in gang.pending and len(gang.reserved) >= gang.missing:
            self._spare(gang, waiting)
            return []
        async with self._deciding:
            gang.has_changed = False
            writes = await self._attempt(gang, waiting)
        if gang.has_changed:  # a member that was woken meanwhile may have been parked again
            self._members.wake(gang)
        return writes

    async def resume_interrupted(self, alone: Alone) -> list[PendingWrites]:
        """Decide first for the gangs of which an earlier scheduler has bound too few, before other pods take the room of the rest."""
        writes = []
        for gang in [each for each in self._members.gangs.values() if each.group and each.bound and each.missing > 0]:
            if gang.pending and (waiting := self._queue.take(next(iter(gang.pending)))):
                writes += await self.schedule(waiting, alone)
        return writes

    async def written(self) -> None:
        """Follow the commit of a batch, and say why pods wait."""
        self._barrier.written()
        await self._reports.write()

    def add_companions(self, decision: Decision) -> None:
        """Add the pods that must go with them to the victims of a single pod."""
        if (plan := decision.preemption) is not None and plan.victims:
            decision.preemption = replace(plan, victims=with_companions(plan.victims, self._members, self._parts))

    async def _attempt(self, gang: Gang, waiting: QueuedPodInfo) -> list[PendingWrites]:
        was_reserved = waiting.key in gang.reserved
        goes_on = was_reserved and bool(waiting.reserved) and self._cache.is_assumed_pod(waiting.key)
        if goes_on:
            gang.reserved[waiting.key] = None  # its plugins are asked again
        elif self._queue.has(waiting):
            self._set_back(gang, waiting)
        if gang.group is None:
            await self._failure.hold(gang, waiting, f'PodGroup "{gang.key.name}" does not exist')
        elif gang.size < min_count(gang.group):
            message = f'PodGroup "{gang.key.name}" needs {min_count(gang.group)} pods and has fewer'
            await self._failure.hold(gang, waiting, message, f": {gang.size}")
        elif goes_on and len(gang.reserved) >= gang.missing:
            return await self._barrier.permit(gang, list(filter(None, [self._binding.bind_when_ready(waiting)])))
        elif self._has_victims(gang) and time.monotonic() < gang.tried + VICTIM_SECONDS:
            self._queue.retry(waiting, time.monotonic())
        elif was_reserved and not goes_on and len(gang.reserved) + 1 >= gang.missing:  # no spare member is to take its place
            return await self._try(gang, [waiting])
        else:
            return await self._try(gang, await self._take(gang, waiting))
        return []

    def _set_back(self, gang: Gang, waiting: QueuedPodInfo) -> None:
        waiting.reserved = ()
        gang.set_back(waiting.key)
        if self._cache.is_assumed_pod(waiting.key):
            self._cache.forget_pod(waiting.key)

    def _has_victims(self, gang: Gang) -> bool:
        while gang.victims and not self._cache.nodes.node_of(gang.victims[-1]):
            gang.victims.pop()
        return bool(gang.victims)

    async def _try(self, gang: Gang, taken: Sequence[QueuedPodInfo]) -> list[PendingWrites]:
        if gang.group is None:
            return self._resume(taken)
        gang.tried, priority = time.monotonic(), gang.group["spec"].get("priority") or 0
        if (other := next((each for each in taken if (each.pod["spec"].get("priority") or 0) != priority), None)) is not None:
            message = f'PodGroup "{gang.key.name}" has the priority {priority}, and its pod {other.key.name} has another'
            await self._failure.park(gang, taken, message, SCHEDULER_ERROR)
            return []
        try:
            return await self._decide(gang, taken)
        except Exception as error:
            log.exception("error scheduling pod group; retrying", group=gang.key)
            await self._failure.park(gang, taken, f'PodGroup "{gang.key.name}": {type(error).__name__}: {error}', SCHEDULER_ERROR)
            return []

    async def _take(self, gang: Gang, first: QueuedPodInfo) -> list[QueuedPodInfo]:
        """Take the pending members out of the queue, but for those that are with extenders."""
        taken = []
        if first.key in gang.reserved:
            self._queue.resume(first)
        for key in list(gang.pending):
            await self._time_slice.maybe_yield()
            is_free = key == first.key or not self._queue.is_deciding(key)
            if key in gang.pending and is_free and (waiting := first if key == first.key else self._queue.take(key)):
                self._set_back(gang, waiting)
                taken.append(waiting)
        return taken

    async def _decide(self, gang: Gang, taken: Sequence[QueuedPodInfo]) -> list[PendingWrites]:
        members: list[Member] = []
        for waiting in taken:
            await self._time_slice.maybe_yield()
            if self._parts.cycle.may_enqueue(waiting.pod):
                members.append((waiting, await self._parts.cycle.classify(waiting)))
        await self._failure.find_victims(gang, taken)
        if gang.group is None:
            return self._resume(taken)
        needed, trial = min_count(gang.group), LiveTrial(self._parts, gang, self._members, self._extenders, self._time_slice)
        decision = await trial.run(members, preempt=not (gang.victims or gang.reserved))
        return (
            await self._reserve(gang, taken, decision)
            if decision.fits
            else await self._failure.unschedulable(gang, taken, decision, needed)
        )

    def _resume(self, members: Sequence[QueuedPodInfo]) -> list[PendingWrites]:
        for waiting in members:
            self._queue.resume(waiting)
        return []

    async def _reserve(self, gang: Gang, taken: Sequence[QueuedPodInfo], decision: GangDecision) -> list[PendingWrites]:
        """Begin the binding cycles of the placed members; the others go back to the queue."""
        writes: list[PendingWrites] = []
        gang.failure, gang.victims = None, []
        placed = [each for each in decision.placements if self._queue.has(each.decision.waiting)]
        for placement in placed:
            gang.remove(placement.decision.waiting.key)
            gang.reserved[placement.decision.waiting.key] = None
        for placement in decision.placements:
            await self._time_slice.maybe_yield()
            waiting, claims = placement.decision.waiting, placement.decision.claims
            self._reports.messages.pop(waiting.key, None)
            if claims is not None and self._queue.has(waiting):
                writes += filter(None, [self._binding.begin(placement.decision, claims, placement.volumes)])
            else:
                unplace(self._parts, placement)
        writes = await self._barrier.permit(gang, writes)
        for waiting in taken:
            await self._time_slice.maybe_yield()
            if waiting.key in gang.pending:
                self._spare(gang, waiting)
        return writes

    def _spare(self, gang: Gang, waiting: QueuedPodInfo) -> None:
        """A member beyond minCount is scheduled by itself once the others are bound."""
        if gang.reserved:
            self._queue.hold(waiting, time.monotonic())
        else:
            self._queue.resume(waiting)
