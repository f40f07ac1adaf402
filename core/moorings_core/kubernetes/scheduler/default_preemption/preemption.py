"""Preemption evaluator: plans preemptions, given the nominated pods and the victims that are still terminating. It writes nothing.

Source: the Evaluator of kube-scheduler's pkg/scheduler/framework/preemption. `preemption_executor` applies the plans.
"""

from collections.abc import Callable, Iterable
from random import Random

from moorings_core.kubernetes.scheduler.placement.equivalence_cache import CachedFilterResults
from moorings_core.kubernetes.scheduler.placement.inter_pod_affinity import InterPodAffinity
from moorings_core.kubernetes.scheduler.placement.schedule_one import ScheduleResult
from moorings_core.kubernetes.scheduler.state.node_info import NodeInfoTable
from moorings_core.kubernetes.scheduler.state.pod_info import PodInfo
from moorings_core.ports.objects import Key, Object, status_of

from .candidate_cache import CandidateCache
from .disruption_budgets import DisruptionBudgets
from .nominator import Nominator
from .search_progress import SearchProgress
from .victim_selection import WAITING_FOR_VICTIMS, PreemptionPlan, is_preempted, is_waiting_for_victims, plan_preemption
from .victims import NOT_STARTED, VictimSearch, VolumeReason


class PreemptionEvaluator:
    """Plans preemptions, and remembers the victims until the API shows them terminating."""

    def __init__(self, columns: NodeInfoTable, pod: Callable[[Key], Object | None], tie: Random) -> None:
        """pod: returns a pod as the API shows it."""
        self.nominations, self.budgets = Nominator(columns), DisruptionBudgets()
        self._columns, self.pod, self._tie = columns, pod, tie
        self._victims: set[Key] = set()
        self._candidates = CandidateCache(columns)

    def plan(
        self,
        key: Key,
        row: CachedFilterResults,
        decision: ScheduleResult,
        volumes: VolumeReason | None,
        neighbours: InterPodAffinity | None = None,
        progress: SearchProgress | None = None,
    ) -> PreemptionPlan | None:
        """Return the preemption for a pod that fits nowhere; None without pods of lower priority, or with preemptionPolicy Never."""
        if decision.never or not decision.lower or not row.pods.profile.runs("postFilter", "DefaultPreemption"):
            return None
        if is_waiting_for_victims(self._columns, row.pods, decision, self.nominations.node_of(key), self.is_victim):
            return PreemptionPlan(WAITING_FOR_VICTIMS, awaited=True)
        search = VictimSearch(self._columns, row, self.budgets, self._started, volumes, neighbours)
        return plan_preemption(
            self._columns, row.pods, decision, search, self._tie, self._candidates if search.is_local else None, progress
        )

    def pod_started(self, node: str) -> None:
        """Note a new start time, by which victims are ordered."""
        if node in self._columns.index:
            self._candidates.forget(self._columns.index[node])

    def is_victim(self, pod: PodInfo) -> bool:
        """Whether a pod is a victim that has been or is being deleted."""
        found = self.pod(pod.key)
        return pod.key in self._victims or (found is not None and is_preempted(found))

    def nominated_without_victims(self, node: str) -> list[Key]:
        """Return the pods nominated to a node whose victims there are all gone: they can be scheduled now."""
        return [pod.key for pod in self.nominations.on(node) if not self._has_terminating_victims(pod)]

    def _has_terminating_victims(self, pod: PodInfo) -> bool:
        there = self._columns.pods_at(self._columns.index[pod.node]) if pod.node in self._columns.index else ()
        return any(each.priority < pod.priority and not each.nominated and self.is_victim(each) for each in there)

    def mark_victims(self, victims: Iterable[Key]) -> None:
        """Remember victims whose deletion is being requested."""
        self._victims.update(victims)

    def forget_victim(self, key: Key) -> None:
        """Forget a victim: the API shows it terminating, or its deletion failed."""
        self._victims.discard(key)

    def lower_priority_nominations(self, node: str, priority: int) -> list[Key]:
        """Return the pods of lower priority nominated to a node: they may not fit there any more."""
        return [each.key for each in self.nominations.on(node) if each.priority < priority]

    def _started(self, key: Key) -> str:
        pod = self.pod(key)
        return str(status_of(pod or {}).get("startTime") or NOT_STARTED)
