"""A gang's trial in the live scheduler: it shares the event loop, asks extenders, and knows the PodGroups of victims."""

from collections.abc import Sequence

from moorings_core.base.time_slice import TimeSlice
from moorings_core.kubernetes.scheduler.components import Components
from moorings_core.kubernetes.scheduler.cycles.scheduling_cycle import Decision
from moorings_core.kubernetes.scheduler.extender import ExtenderError
from moorings_core.kubernetes.scheduler.extender_cycle import ExtenderCycle
from moorings_core.kubernetes.scheduler.state.pod_info import PodInfo
from moorings_core.ports.objects import Key

from .gang_members import Gang, GangMembers
from .gang_trial import GangTrial, Member

MAX_EXTENDER_ROUNDS = 3


class LiveTrial(GangTrial):
    """Informers run during its pauses; no other pod is decided."""

    def __init__(self, parts: Components, gang: Gang, members: GangMembers, extenders: ExtenderCycle, time_slice: TimeSlice) -> None:
        super().__init__(parts, max(gang.missing - len(gang.reserved), 1))
        self._gang, self._members, self._extenders, self._time_slice = gang, members, extenders, time_slice

    async def pause(self) -> None:
        """Yield if the slice is used up."""
        await self._time_slice.maybe_yield()

    async def decide(self, member: Member, *, preempt: bool) -> Decision:
        """Decide for one member. Raises ExtenderError."""
        for _ in range(MAX_EXTENDER_ROUNDS):
            asks = self._extenders.with_verb(member[0].pod, "filterVerb", "prioritizeVerb", "preemptVerb")
            decision = await self._extenders.schedule(member[0]) if asks else await self._parts.cycle.decide(*member, post_filter=preempt)
            if decision is not None:
                if not self._parts.queue.has(member[0]):
                    decision.claims = decision.preemption = None  # deleted or bound meanwhile
                return decision
        raise ExtenderError("nodes kept changing while extenders were asked")

    def is_pending(self, key: Key) -> bool:
        """Whether a member still waits for a node."""
        return key in self._gang.pending

    def with_companions(self, victims: Sequence[PodInfo]) -> Sequence[PodInfo]:
        """Return victims with the pods that must go with them."""
        return with_companions(victims, self._members, self._parts)


def with_companions(victims: Sequence[PodInfo], members: GangMembers, parts: Components) -> Sequence[PodInfo]:
    """Add the other pods of the victims' PodGroups that have the disruptionMode `all`, unless these are more important."""
    found, seen = {victim.key: victim for victim in victims}, set[Gang]()
    for victim in victims:
        gang = members.of(pod) if (pod := parts.informers.pod(victim.key)) else None
        if gang and gang not in seen and gang.group and "all" in gang.group["spec"].get("disruptionMode", ()):
            seen.add(gang)
            others = filter(None, map(parts.cache.nodes.pod, (*gang.bound, *gang.sent, *gang.reserved)))
            found |= {each.key: each for each in others if each.priority <= victim.priority}
    return list(found.values())
