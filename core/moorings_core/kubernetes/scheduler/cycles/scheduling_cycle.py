"""The scheduling cycle: decides for one pod, given the cache: a node, or why none fits and whom to preempt. It changes and writes nothing.

Source: schedulingCycle of kube-scheduler's pkg/scheduler/schedule_one.go. What follows a decision is in `binding_cycle`, or in
`failure_handler`.
"""

from __future__ import annotations

import asyncio
from collections.abc import Container, Sequence
from dataclasses import dataclass, replace
from random import Random

from moorings_core.base.component_helpers import reclaimed
from moorings_core.client.large_objects import is_large, run_in_worker_thread
from moorings_core.kubernetes.scheduler.default_preemption.preemption import PreemptionEvaluator
from moorings_core.kubernetes.scheduler.default_preemption.search_progress import SearchProgress, Unfinished
from moorings_core.kubernetes.scheduler.default_preemption.victim_selection import PreemptionPlan
from moorings_core.kubernetes.scheduler.framework import Outdated, Plugin, PostFilterResult, Rejected, States
from moorings_core.kubernetes.scheduler.placement.equivalence_cache import CachedFilterResults, EquivalenceCache
from moorings_core.kubernetes.scheduler.placement.equivalence_class import EquivalenceClass, RecentTemplates, equivalence_class
from moorings_core.kubernetes.scheduler.placement.inter_pod_affinity import InterPodAffinity
from moorings_core.kubernetes.scheduler.placement.node_filters import only_node
from moorings_core.kubernetes.scheduler.placement.node_ranking import Rankings
from moorings_core.kubernetes.scheduler.placement.schedule_one import ScheduleResult, filter_nodes, fits_on, schedule_pod
from moorings_core.kubernetes.scheduler.placement.unschedulable_classes import UnschedulableClasses
from moorings_core.kubernetes.scheduler.profiles.profile import DEFAULT_PROFILE, Profile
from moorings_core.kubernetes.scheduler.scheduler_cache import SchedulerCache
from moorings_core.kubernetes.scheduler.scheduling_queue import QueuedPodInfo
from moorings_core.kubernetes.scheduler.state.default_selector import DefaultSelector
from moorings_core.kubernetes.scheduler.state.node_array_types import Booleans, Rejections
from moorings_core.kubernetes.scheduler.volumes import reclaimed_pods
from moorings_core.kubernetes.scheduler.volumes.volume_binding import NO_CLAIMS, PodClaims, Unschedulable, claims_of
from moorings_core.kubernetes.scheduler.volumes.volume_filter import VolumeFilter
from moorings_core.kubernetes.scheduler.volumes.volume_listers import VolumeListers
from moorings_core.ports.objects import Key, Object, labels_of

MAX_COMPARISONS = 5
"""How often a pod is compared with large nodes in a worker thread while they change"""


@dataclass(slots=True)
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
        self._templates, self._rankings = RecentTemplates(), Rankings(cache.nodes)
        self._unschedulable = UnschedulableClasses(cache.nodes)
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
        return self._templates.get(waiting.pod, selector) or self._new_class(waiting, selector)

    def _new_class(self, waiting: QueuedPodInfo, default_selector: Object) -> EquivalenceClass:
        pods = equivalence_class(waiting.pod, waiting.key, default_selector, self.profile_of(waiting.pod))
        self._templates.put(waiting.pod, default_selector, pods)
        return pods

    async def classify(self, waiting: QueuedPodInfo) -> EquivalenceClass:
        """Return the equivalence class of a pod; with a large pod, selector or node, the node filters run in a worker thread first.

        So does the parsing of large selectors of PodDisruptionBudgets.
        """
        if self._preemption.budgets.has_unparsed:
            await self._preemption.budgets.parse_large()
        selector = self._default_selector.of(waiting.pod, waiting.key.namespace)
        if not self._cache.has_large_nodes:
            if known := self._templates.get(waiting.pod, selector):
                return known
            if not (is_large(waiting.pod["spec"]) or is_large(selector)):
                return self._new_class(waiting, selector)
        for _ in range(MAX_COMPARISONS):
            before = self._cache.large_node_changes
            pods = await run_in_worker_thread(self._compared, waiting, selector)
            if self._cache.large_node_changes == before:
                break  # else `schedule` would compare the changed one on the event loop
        return pods

    def _compared(self, waiting: QueuedPodInfo, default_selector: Object) -> EquivalenceClass:
        pods = equivalence_class(waiting.pod, waiting.key, default_selector, self.profile_of(waiting.pod))
        self._rows.of(pods, self._nodes, singly=True)
        return pods

    async def decide(self, waiting: QueuedPodInfo, pods: EquivalenceClass, last: States = (), *, post_filter: bool = True) -> Decision:
        """Do as `schedule` on an event loop: plugins do their long work first, and a long search for victims takes turns."""
        progress = SearchProgress()
        while True:
            for plugin in self._plugins:
                if plugin.concerns(waiting.pod) and pods.profile.runs("preFilter", plugin.name):
                    await plugin.prepare(waiting.pod, pods.profile)
            try:
                return self.schedule(waiting, pods, last, post_filter=post_filter, progress=progress)
            except Outdated:
                continue
            except Unfinished:
                await asyncio.sleep(0)

    def schedule(
        self,
        waiting: QueuedPodInfo,
        pods: EquivalenceClass,
        last: States = (),
        *,
        post_filter: bool = True,
        progress: SearchProgress | None = None,
    ) -> Decision:
        """Decide for a pod of the class `pods`; it must not count on a node any more. last: run after the plugins.

        Raises Outdated, and with a progress Unfinished.
        """
        try:
            if reclaimed.PODS in pods.resources.requests:
                reclaimed_pods.check_claims(waiting.pod, self._volumes.view)
            claims = claims_of(waiting.pod, self._volumes.view)
            if claims.waiting and not pods.profile.runs("preBind", "VolumeBinding"):
                claims = replace(claims, waiting=(), existing=NO_CLAIMS.existing)
            states = [*self._pre_filter(waiting.pod, pods.profile), *last]
            if not self._nominations:
                return self._schedule(waiting, pods, claims, states, post_filter, progress)
            with self._nominations.ignoring_lower_priority(waiting.key, pods.priority):
                return self._schedule(waiting, pods, claims, states, post_filter, progress)
        except (Unschedulable, Rejected) as reason:
            nowhere = ScheduleResult("", len(self._nodes.index), never=pods.never_preempts, detail=str(reason))
            return Decision(waiting, pods, nowhere, awaited=reason.awaited if isinstance(reason, Unschedulable) else None)

    def _pre_filter(self, pod: Object, profile: Profile) -> States:
        return [
            (each.name, each.pre_filter(pod, profile))
            for each in self._plugins
            if each.concerns(pod) and profile.runs("preFilter", each.name)
        ]

    def _schedule(
        self,
        waiting: QueuedPodInfo,
        pods: EquivalenceClass,
        claims: PodClaims,
        states: States,
        post_filter: bool,
        progress: SearchProgress | None,
    ) -> Decision:
        neighbours = self._neighbours(waiting, pods)
        places = None if claims is NO_CLAIMS else self._volumes.filter(waiting.pod, claims, pods.profile)
        if not states and (node := self._quick_choice(waiting.key, pods, neighbours, places)):
            return Decision(waiting, pods, ScheduleResult(node), claims)
        result = self._evaluate(waiting.key, self._rows.of(pods, self._nodes), places, neighbours, states)
        for _, state in states if result.node else ():
            state.confirm(result.node)
        decision = Decision(waiting, pods, result, claims, states=states)
        return self._post_filter(decision, places, neighbours, progress) if post_filter and not result.node else decision

    def _post_filter(
        self, decision: Decision, places: VolumeFilter | None, neighbours: InterPodAffinity | None, progress: SearchProgress | None
    ) -> Decision:
        """Add what plugins or a preemption can do for a pod that fits nowhere."""
        pods, states = decision.pods, decision.states
        decision.post_filter = [found for name, state in states if pods.profile.runs("postFilter", name) and (found := state.post_filter())]
        filters = [each.reason for each in (places, *(state for _, state in states)) if each]

        def reason(position: int, leaving: Container[Key]) -> str:
            return next(filter(None, (each(position, leaving) for each in filters)), "")

        if not any(each.writes for each in decision.post_filter):
            row = self._rows.of(pods, self._nodes)
            decision.preemption = self._preemption.plan(
                decision.waiting.key, row, decision.result, reason if filters else None, neighbours, progress
            )
        return decision

    def _neighbours(self, waiting: QueuedPodInfo, pods: EquivalenceClass) -> InterPodAffinity | None:
        if not (pods.terms or self._nodes.affinity_index):
            return None
        return InterPodAffinity(self._nodes, pods.terms, waiting.key.namespace, labels_of(waiting.pod), pods.profile) or None

    def _quick_choice(self, key: Key, pods: EquivalenceClass, neighbours: InterPodAffinity | None, places: VolumeFilter | None) -> str:
        """Return a node without evaluating all nodes, or "": the one that the pod is nominated or tied to, or the best of a ranking."""
        named = self._nominations.node_of(key) or (only_node(pods) if pods.affinity else "") or (places.only_node() if places else "")
        if (places and places.compares_nodes) or ((named or self._nominations) and _has_rules_across_nodes(pods, neighbours)):
            return ""
        if named:
            at = self._nodes.index.get(named)
            return named if at is not None and fits_on(self._nodes, pods, at) and not (places and places.reason(at)) else ""
        position = self._rankings.best(self._rows.of(pods, self._nodes), neighbours, places, self._tie)
        return "" if position is None else self._nodes.name_at(position)

    def _evaluate(
        self, key: Key, row: CachedFilterResults, places: VolumeFilter | None, neighbours: InterPodAffinity | None, states: States
    ) -> ScheduleResult:
        """Evaluate all nodes, unless the changed ones show that the class still fits nowhere."""
        is_plain = not (places or states or _has_rules_across_nodes(row.pods, neighbours))
        if is_plain and (known := self._unschedulable.result(row)):
            return known
        result = self._choose_node(key, row, places, neighbours, states)
        if is_plain and not result.node:
            self._unschedulable.add(row)
        return result

    def _choose_node(
        self, key: Key, row: CachedFilterResults, places: VolumeFilter | None, neighbours: InterPodAffinity | None, states: States
    ) -> ScheduleResult:
        """Select among the nodes that have matching volumes for the pod, else among all feasible ones."""
        against = places.rejected_nodes() if places else {}
        nominated, scorers = self._nominations.node_of(key), [("VolumeBinding", places)] if places and places.has_scores else []

        def choose(against: Rejections) -> ScheduleResult:
            also = self._without_nominated(row, against, neighbours)
            return schedule_pod(
                self._nodes, row, self._tie, against, nominated=nominated, also=also, neighbours=neighbours, states=states, scorers=scorers
            )

        if places and (stricter := places.preferring_matching_volumes(against)):
            decision = choose(stricter)
            if decision.node:
                return decision
        return choose(against)

    def _without_nominated(self, row: CachedFilterResults, against: Rejections, neighbours: InterPodAffinity | None) -> Booleans | None:
        """Return the nodes feasible without nominated pods where that can differ: they can satisfy a hard spread or an affinity."""
        if not self._nominations or not _has_rules_across_nodes(row.pods, neighbours):
            return None
        with self._nominations.ignoring_all():
            return filter_nodes(self._nodes, row, against, neighbours).feasible


def _has_rules_across_nodes(pods: EquivalenceClass, neighbours: InterPodAffinity | None) -> bool:
    """Whether a filter looks at the pods of other nodes."""
    return bool(neighbours and (neighbours.near or neighbours.far)) or any(constraint.hard for constraint in pods.spread)
