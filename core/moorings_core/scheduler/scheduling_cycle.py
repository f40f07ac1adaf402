"""The scheduling cycle: decides for one pod, given the cache: a node, or why none fits and whom to preempt. It changes and writes nothing.

Source: schedulingCycle of kube-scheduler's pkg/scheduler/schedule_one.go. What follows a decision is in `binding_cycle`, or in
`failure_handler`.
"""

from __future__ import annotations

from collections.abc import Container, Mapping, Sequence
from dataclasses import dataclass
from random import Random

from moorings_core.client.large_objects import is_large, run_in_worker_thread
from moorings_core.ports.objects import Key, Object

from .affinity_terms import affinity_terms
from .default_selector import DefaultSelector
from .equivalence_cache import CachedFilterResults, EquivalenceCache
from .equivalence_class import EquivalenceClass, equivalence_class
from .framework import Plugin, PostFilterResult, Rejected, States
from .inter_pod_affinity import InterPodAffinity
from .node_array_types import Booleans
from .pod_info import pod_labels
from .preemption import PreemptionEvaluator
from .profile import DEFAULT_PROFILE, Profile
from .schedule_one import ScheduleResult, filter_nodes, schedule_pod
from .scheduler_cache import SchedulerCache
from .scheduling_queue import QueuedPodInfo
from .victim_selection import PreemptionPlan
from .volume_binding import PodClaims, Unschedulable, claims_of
from .volume_filter import VolumeFilter
from .volume_listers import VolumeListers

MAX_COMPARISONS = 5
"""How often a pod is compared with large nodes in a worker thread while they change"""


@dataclass(frozen=True, slots=True)
class Decision:
    """The result for one pod of the class `pods`; without a node also the preemption that would make room, if any."""

    waiting: QueuedPodInfo
    pods: EquivalenceClass
    result: ScheduleResult
    claims: PodClaims | None = None
    """None where they keep the pod from being scheduled anywhere"""
    preemption: PreemptionPlan | None = None
    awaited: Key | None = None
    """The claim that must be created or bound first"""
    states: States = ()
    post_filter: Sequence[PostFilterResult] = ()

    def message(self) -> str:
        """Return the text of the FailedScheduling event."""
        return self.result.message(self.preemption.message if self.preemption else "", [each.message for each in self.post_filter])


class SchedulingCycle:
    """Decides for one pod after the other."""

    def __init__(
        self,
        cache: SchedulerCache,
        volumes: VolumeListers,
        default_selector: DefaultSelector,
        preemption: PreemptionEvaluator,
        tie: Random,
        profiles: Sequence[Profile] = (DEFAULT_PROFILE,),
        plugins: Sequence[Plugin] = (),
    ) -> None:
        self._cache, self._nodes, self._volumes, self._default_selector = cache, cache.nodes, volumes, default_selector
        self._preemption, self._nominations, self._tie = preemption, preemption.nominations, tie
        self._rows, self._plugins = EquivalenceCache(), plugins
        self._profiles, self._first_profile = {each.name: each for each in profiles}, profiles[0]

    def profile_of(self, pod: Object) -> Profile:
        """Return the profile that a pod names, else the first."""
        return self._profiles.get(pod["spec"].get("schedulerName", ""), self._first_profile)

    def may_enqueue(self, pod: Object) -> bool:
        """Whether no plugin's PreEnqueue keeps the pod from being scheduled."""
        for plugin in self._plugins:
            if plugin.concerns(pod) and self.profile_of(pod).runs("preEnqueue", plugin.name) and not plugin.pre_enqueue(pod):
                return False
        return True

    def class_of(self, waiting: QueuedPodInfo) -> EquivalenceClass:
        """Return the equivalence class of a pod, however long that takes."""
        selector = self._default_selector.of(waiting.pod, waiting.key.namespace)
        return equivalence_class(waiting.pod, waiting.key, selector, self.profile_of(waiting.pod))

    async def classify(self, waiting: QueuedPodInfo) -> EquivalenceClass:
        """Return the equivalence class of a pod; with a large pod, selector or node, the node filters run in a worker thread first.

        So does the parsing of large selectors of PodDisruptionBudgets.
        """
        await self._preemption.budgets.parse_large()
        selector = self._default_selector.of(waiting.pod, waiting.key.namespace)
        if not (self._cache.has_large_nodes or is_large(waiting.pod["spec"]) or is_large(selector)):
            return equivalence_class(waiting.pod, waiting.key, selector, self.profile_of(waiting.pod))
        for _ in range(MAX_COMPARISONS):
            before = self._cache.large_node_changes
            pods = await run_in_worker_thread(self._compared, waiting, selector)
            if self._cache.large_node_changes == before:
                break  # else `schedule` would compare the changed one on the event loop
        return pods

    def _compared(self, waiting: QueuedPodInfo, default_selector: Object) -> EquivalenceClass:
        pods = equivalence_class(waiting.pod, waiting.key, default_selector, self.profile_of(waiting.pod))
        self._rows.of(pods, self._nodes)
        return pods

    def schedule(self, waiting: QueuedPodInfo, pods: EquivalenceClass) -> Decision:
        """Decide for a pod of the class `pods`; it must not count on a node any more."""
        try:
            claims = claims_of(waiting.pod, self._volumes.view)
            concerned = [each for each in self._plugins if each.concerns(waiting.pod) and pods.profile.runs("preFilter", each.name)]
            states = [(each.name, each.pre_filter(waiting.pod, pods.profile)) for each in concerned]
            with self._nominations.ignoring_lower_priority(waiting.key, pods.priority):
                return self._schedule(waiting, pods, claims, states)
        except (Unschedulable, Rejected) as reason:
            nowhere = ScheduleResult("", len(self._nodes.index), never=pods.never_preempts, detail=str(reason))
            return Decision(waiting, pods, nowhere, awaited=reason.awaited if isinstance(reason, Unschedulable) else None)

    def _schedule(self, waiting: QueuedPodInfo, pods: EquivalenceClass, claims: PodClaims, states: States) -> Decision:
        row = self._rows.of(pods, self._nodes)
        places = VolumeFilter(waiting.pod, claims, self._nodes, self._volumes.view, self._volumes.node_view)
        neighbours = InterPodAffinity(self._nodes, affinity_terms(waiting.pod), waiting.key.namespace, pod_labels(waiting.pod)) or None
        result = self._choose_node(waiting.key, row, places, neighbours, states)
        if result.node:
            return Decision(waiting, pods, result, claims, states=states)
        outcomes = [found for name, state in states if pods.profile.runs("postFilter", name) and (found := state.post_filter())]
        if any(each.writes for each in outcomes):
            return Decision(waiting, pods, result, claims, post_filter=outcomes)

        def reason(position: int, leaving: Container[Key]) -> str:
            return places.reason(position, leaving) or next(filter(None, (state.reason(position, leaving) for _, state in states)), "")

        plan = self._preemption.plan(waiting.key, row, result, reason if places or states else None, neighbours)
        return Decision(waiting, pods, result, claims, plan, post_filter=outcomes)

    def _choose_node(
        self, key: Key, row: CachedFilterResults, places: VolumeFilter, neighbours: InterPodAffinity | None, states: States
    ) -> ScheduleResult:
        """Select among the nodes that have matching volumes for the pod, else among all feasible ones."""
        against, nominated = places.rejected_nodes(), self._nominations.node_of(key)

        def choose(against: Mapping[int, str]) -> ScheduleResult:
            also = self._without_nominated(row, against, neighbours)
            return schedule_pod(self._nodes, row, self._tie, against, nominated=nominated, also=also, neighbours=neighbours, states=states)

        if second := places.nodes_without_matching_volumes(against):
            decision = choose({**against, **second})
            if decision.node:
                return decision
        return choose(against)

    def _without_nominated(
        self, row: CachedFilterResults, against: Mapping[int, str], neighbours: InterPodAffinity | None
    ) -> Booleans | None:
        """Return the nodes feasible without nominated pods where that can differ: they can satisfy a hard spread or an affinity."""
        hard = neighbours is not None or any(constraint.hard for constraint in row.pods.spread)
        if not self._nominations or not hard:
            return None
        with self._nominations.ignoring_all():
            return filter_nodes(self._nodes, row, against, neighbours).feasible
