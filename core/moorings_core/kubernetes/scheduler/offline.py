"""A scheduler over plain objects: synchronous, without client or event loop. It decides as the live one does, and writes nothing."""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from contextlib import suppress

from moorings_core.client.resources import NODES, PODS
from moorings_core.ports.objects import Key, Object, Resource, key_of

from .components import Components
from .cycles.scheduling_cycle import Decision
from .framework import Outdated
from .gang_scheduling.gang_trial import GangDecision, GangTrial
from .profiles.built_in_profiles import BUILT_IN
from .profiles.profile import Profile
from .scheduler_cache import unassigned_pod
from .scheduling_queue import QueuedPodInfo, SchedulingQueue
from .state.listers import StaticLister
from .state.node_info import NodeInfoTable


class OfflineScheduler:
    """The caller is its queue: it says which pod is next. Objects need no `kind`, and are never changed."""

    def __init__(self, profiles: Sequence[Profile] = BUILT_IN, *, seed: int = 0) -> None:
        """A pod whose schedulerName names none of the profiles gets the first."""
        self._listers = defaultdict[Resource, StaticLister](StaticLister)
        self._parts = Components(self._listers.__getitem__, profiles, SchedulingQueue(), seed, is_live=False)

    @property
    def resources(self) -> Sequence[Resource]:
        """Everything that the scheduler reads."""
        return list(self._listers)

    @property
    def nodes(self) -> NodeInfoTable:
        """The nodes with what their pods request; only to be read."""
        return self._parts.cache.nodes

    def add(self, resource: Resource, objects: Iterable[Object]) -> None:
        """Add or update objects. A pod with spec.nodeName counts there."""
        for each in objects:
            self._listers[resource].put(each)

    def remove(self, resource: Resource, key: Key) -> None:
        """Remove an object."""
        self._listers[resource].remove(key)

    def remove_pod(self, key: Key) -> None:
        """Remove a pod, be it assigned, assumed or nominated."""
        self._parts.preemption.nominations.drop(key)
        self._parts.cache.forget_pod(key)
        self.remove(PODS, key)

    def remove_node(self, name: str) -> None:
        """Remove a node; its pods stay until they are removed, and count again if it returns."""
        self.remove(NODES, Key("", name))

    def schedule(self, pod: Object) -> Decision:
        """Decide for a pod that has no spec.nodeName and counts on no node; nothing changes."""
        waiting = QueuedPodInfo(key_of(pod), pod, 0)
        while True:
            with suppress(Outdated):
                return self._parts.cycle.schedule(waiting, self._parts.cycle.class_of(waiting))

    def assume(self, decision: Decision) -> None:
        """Count a pod on the node that was found for it, with the volumes and devices that it takes. Raises framework.Rejected."""
        waiting, node, parts = decision.waiting, decision.result.node, self._parts
        parts.preemption.nominations.drop(waiting.key)
        parts.cache.assume_pod(unassigned_pod(waiting.key, waiting.pod, decision.pods, node), decision.states, waiting.pod)
        if decision.claims:
            parts.volumes.assume(decision.claims, node)

    def schedule_gang(self, pods: Sequence[Object], needed: int) -> GangDecision:
        """Decide for pods of which `needed` must fit together; if they do, so many are assumed, and the caller schedules the others.

        Else nothing changes; if the decision has victims, the caller removes them and decides again.
        """
        queued = [QueuedPodInfo(key_of(pod), pod, 0) for pod in pods]
        trial = GangTrial(self._parts, needed).run([(each, self._parts.cycle.class_of(each)) for each in queued])
        try:
            trial.send(None)
        except StopIteration as done:
            decision: GangDecision = done.value
            return decision
        raise AssertionError("an offline trial never suspends")

    def nominate(self, decision: Decision) -> None:
        """Keep the room for a pod that its preemption will make; the caller removes the victims and schedules it again."""
        assert decision.preemption is not None
        waiting, node = decision.waiting, decision.preemption.node
        self._parts.preemption.nominations.put(unassigned_pod(waiting.key, waiting.pod, decision.pods, node, nominated=True))
