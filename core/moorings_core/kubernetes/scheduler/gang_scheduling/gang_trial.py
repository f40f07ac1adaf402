"""The trial placement of a gang: its pods are assumed one after the other on the scheduler's own node table, and taken off again unless
enough of them fit. To plan a preemption, victims are taken out of the table for as long as the trial lasts. It writes nothing.

Source: kube-scheduler's pkg/scheduler/schedule_one_podgroup.go. As there the placement is greedy, so it can miss one that exists for
pods that differ from each other.
"""

from collections.abc import Hashable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import NamedTuple

from moorings_core.kubernetes.scheduler.components import Components
from moorings_core.kubernetes.scheduler.cycles.scheduling_cycle import Decision
from moorings_core.kubernetes.scheduler.framework import Outdated, Rejected
from moorings_core.kubernetes.scheduler.placement.equivalence_class import EquivalenceClass
from moorings_core.kubernetes.scheduler.placement.schedule_one import ScheduleResult
from moorings_core.kubernetes.scheduler.scheduler_cache import assigned_pod, unassigned_pod
from moorings_core.kubernetes.scheduler.scheduling_queue import QueuedPodInfo
from moorings_core.kubernetes.scheduler.state.pod_info import PodInfo
from moorings_core.kubernetes.scheduler.state.pod_resources import finished
from moorings_core.kubernetes.scheduler.volumes.volume_binding import claim_names
from moorings_core.ports.objects import Key, Object, labels_of, name_of

MAX_PASSES = 3
"""A pod that did not fit is tried again, as its affinity or spread may need the members after it"""
Member = tuple[QueuedPodInfo, EquivalenceClass]


class Placement(NamedTuple):
    """A member on a node, with the existing volumes that it takes there."""

    decision: Decision
    volumes: Mapping[str, Object]


@dataclass(slots=True)
class GangDecision:
    """fitting: how many pods fit without preemption, at most `needed`.

    placements is empty unless `needed` pods fit. Without victims these pods are assumed; with victims nothing has changed, and the
    placements say where the pods fit once the victims are gone. failures: why pods did not fit, once for equal ones.
    """

    needed: int
    fitting: int = 0
    placements: list[Placement] = field(default_factory=list)
    victims: list[PodInfo] = field(default_factory=list)
    failures: list[Decision] = field(default_factory=list)

    @property
    def fits(self) -> bool:
        """Whether the gang may be bound now."""
        return len(self.placements) >= self.needed and not self.victims

    def why(self) -> str:
        """Return why the first pod that did not fit did not."""
        return replace(self.failures[0].result, lower=True, never=False).message() if self.failures else ""


class GangTrial:
    """One trial. No method of this class suspends; the live scheduler overrides those that may."""

    def __init__(self, parts: Components, needed: int) -> None:
        self._parts, self._cache, self._nominations = parts, parts.cache, parts.preemption.nominations
        self._result = GangDecision(needed)
        self._nominated: list[PodInfo] = []

    async def pause(self) -> None:
        """Called between steps."""

    async def decide(self, member: Member, *, preempt: bool) -> Decision:
        """Decide for one member."""
        while True:
            with suppress(Outdated):
                return self._parts.cycle.schedule(*member, post_filter=preempt)

    def with_companions(self, victims: Sequence[PodInfo]) -> Sequence[PodInfo]:
        """Return victims with the pods that must go with them."""
        return victims

    async def run(self, members: Sequence[Member], *, preempt: bool = True) -> GangDecision:
        """Place members, the largest first, until enough fit. They must not count on a node, except as nominated."""
        result, left = self._result, sorted(members, key=self._urgency, reverse=True)
        try:
            left = await self._fill(left)
            result.fitting = len(result.placements)
            if preempt and self._lacking:
                await self._preempt(left)
        finally:
            if not result.fits:
                await self._undo()
        if self._lacking:
            result.placements, result.victims = [], []
        return result

    def _urgency(self, member: Member) -> tuple[int, ...]:
        """Of equal members those with claims go first: another could take the only node that their volumes allow."""
        waiting, pods = member
        return bool(self._nominations.node_of(waiting.key)), *pods.resources.nonzero_requested, bool(claim_names(waiting.pod))

    @property
    def _lacking(self) -> int:
        return max(self._result.needed - len(self._result.placements), 0)

    async def _fill(self, left: list[Member]) -> list[Member]:
        for _ in range(MAX_PASSES):
            before, left = len(left), await self._pass(left)
            if not self._lacking or len(left) == before:
                break
        return left

    async def _pass(self, members: Sequence[Member]) -> list[Member]:
        """Place those that fit as things are, and return the others."""
        left, hopeless, self._result.failures = [], set[Hashable](), []
        for member in members:
            await self.pause()
            if not self._lacking:
                break
            likeness = member[1].name, *labels_of(member[0].pod).items(), self._nominations.node_of(member[0].key)
            if likeness not in hopeless:
                decision = await self.decide(member, preempt=False)
                if self._place(decision):
                    hopeless.clear()
                    continue
                self._result.failures.append(decision)
                if decision.claims is not None and not decision.claims and not decision.states:
                    hopeless.add(likeness)
            left.append(member)
        return left

    async def _preempt(self, members: Sequence[Member]) -> None:
        """Make room for one member after the other, as for a single pod, while enough are left to complete the gang."""
        for waiting, _ in members:
            await self.pause()
            self._drop_nomination(waiting.key)
        for done, member in enumerate(members):
            await self.pause()
            if not 0 < self._lacking <= len(members) - done:
                return
            decision = await self.decide(member, preempt=True)
            if decision.preemption is not None and decision.preemption.node:
                await self._place_instead_of(member, self.with_companions(decision.preemption.victims))
            elif not self._place(decision) and any(each.writes for each in decision.post_filter):
                self._result.failures.append(decision)

    async def _place_instead_of(self, member: Member, victims: Sequence[PodInfo]) -> None:
        before = len(self._result.victims)
        for victim in victims:
            await self.pause()
            self._result.victims += filter(None, [self._cache.nodes.remove_pod(victim.key)])
        if not self._place(await self.decide(member, preempt=False)):
            while len(self._result.victims) > before:
                await self.pause()
                self._restore(self._result.victims.pop())

    def _place(self, decision: Decision) -> bool:
        waiting, node = decision.waiting, decision.result.node
        if decision.claims is None or not node:
            return False
        self._drop_nomination(waiting.key)
        try:
            self._cache.assume_pod(unassigned_pod(waiting.key, waiting.pod, decision.pods, node), decision.states, waiting.pod)
        except Rejected as reason:
            decision.result = ScheduleResult("", len(self._cache.nodes.index), detail=str(reason))
            return False
        self._result.placements.append(Placement(decision, self._parts.volumes.assume(decision.claims, node) if decision.claims else {}))
        return True

    def _drop_nomination(self, key: Key) -> None:
        if self._nominations.node_of(key):
            self._nominated += filter(None, [self._cache.nodes.pod(key)])
            self._nominations.drop(key)

    async def _undo(self) -> None:
        for victim in self._result.victims:  # first, so that their room is never seen free
            await self.pause()
            self._restore(victim)
        for placement in reversed(self._result.placements):
            await self.pause()
            unplace(self._parts, placement)
        for pod in self._nominated:
            await self.pause()
            if self.is_pending(pod.key):
                self._nominations.put(pod)

    def is_pending(self, key: Key) -> bool:
        """Whether a member still waits for a node."""
        return True

    def _restore(self, victim: PodInfo) -> None:
        """Count a victim again, as it is now: it may have changed or gone during a pause."""
        pod = self._parts.informers.pod(victim.key)
        if self._cache.is_assumed_pod(victim.key):
            self._cache.nodes.add_pod(victim)
        elif pod is not None and pod["spec"].get("nodeName") and not finished(pod):
            self._cache.nodes.add_pod(assigned_pod(victim.key, pod))
        else:
            self._parts.requeuer.pod_gave_way()


def unplace(parts: Components, placement: Placement) -> None:
    """Give back the node, the volumes and what plugins have reserved for a member."""
    if parts.cache.is_assumed_pod(placement.decision.waiting.key):
        parts.cache.forget_pod(placement.decision.waiting.key)
    parts.volumes.available.revert_assumed(name_of(volume) for volume in placement.volumes.values())
