"""Victim selection for preemption: the node whose lower-priority pods cost least to evict for a pod that fits nowhere. Pure.

Candidates are compared in this order: fewest PodDisruptionBudget violations, lowest priority of the most important victim, smallest sum of
priorities, fewest victims, latest start. Source: kube-scheduler's framework/preemption (Evaluator, pickOneNodeForPreemption).
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from random import Random

import numpy as np

from moorings_core.kubernetes.scheduler.placement.equivalence_class import EquivalenceClass
from moorings_core.kubernetes.scheduler.placement.schedule_one import (
    NO_PREEMPTION_VICTIMS,
    PREEMPTION_NOT_HELPFUL,
    ScheduleResult,
    fit_error,
    insufficient,
)
from moorings_core.kubernetes.scheduler.state.node_array_types import Integers
from moorings_core.kubernetes.scheduler.state.node_info import NodeInfoTable
from moorings_core.kubernetes.scheduler.state.pod_info import PodInfo
from moorings_core.ports.objects import Object, condition_of

from .candidate_cache import CandidateCache, cost
from .search_progress import TURN, SearchProgress
from .victims import Victims, VictimSearch

MAX_CANDIDATES = 100
"""Victims are searched on so many nodes at most for one pod; upstream takes more of more than a thousand, which would hold up the loop."""
PREEMPTED = "PreemptionByScheduler"
WAITING_FOR_VICTIMS = "not eligible due to a terminating pod on the nominated node."


@dataclass(frozen=True, slots=True)
class PreemptionPlan:
    """The node and its victims, or why there are none; said is that part of the event's message."""

    message: str
    node: str = ""
    victims: Sequence[PodInfo] = field(default_factory=tuple)
    awaited: bool = False
    """Victims of an earlier preemption for this pod are still terminating: wait for them"""
    candidates: Sequence[Victims] = ()
    """All that were compared, where extenders may have to choose among them"""


def plan_preemption(
    columns: NodeInfoTable,
    pods: EquivalenceClass,
    decision: ScheduleResult,
    search: VictimSearch,
    tie: Random,
    cache: CandidateCache | None = None,
    progress: SearchProgress | None = None,
) -> PreemptionPlan:
    """Return the victims for a pod of the class `pods` that `decision` found no node for; with a cache, also its nodes compete.

    With a progress it raises Unfinished.
    """
    resolvable, reasons = decision.resolvable, Counter[str]()
    reasons[PREEMPTION_NOT_HELPFUL] = decision.nodes - len(resolvable)
    if not len(resolvable):
        return PreemptionPlan(fit_error(decision.nodes, +reasons))
    possible = _with_room(columns, pods, resolvable, reasons)
    if cache is not None:
        possible = possible[~cache.known(search.identity)[possible]]
    profile = pods.profile
    wanted = max(len(resolvable) * profile.min_candidate_nodes_percentage // 100, profile.min_candidate_nodes_absolute, 1)
    found = _candidates(possible, search, tie, reasons, min(wanted, MAX_CANDIDATES), progress)
    if cache is not None:
        for each in found:
            cache.put(columns.index[each.node], each)
    best = min(found, key=cost, default=None) if cache is None else cache.best()
    if progress is not None:
        progress.end_turn({columns.index[each.node]: each for each in found}, has_result=best is not None)
    return plan_of(best, found) if best else PreemptionPlan(fit_error(decision.nodes, +reasons))


def plan_of(best: Victims, candidates: Sequence[Victims] = ()) -> PreemptionPlan:
    """Return the plan to preempt these victims."""
    message = f"found a potential placement for pod on node {best.node}, preempting {len(best.pods)} victims"
    return PreemptionPlan(message, best.node, best.pods, candidates=candidates)


def is_waiting_for_victims(
    columns: NodeInfoTable, pods: EquivalenceClass, decision: ScheduleResult, nominated: str, leaving: Callable[[PodInfo], bool]
) -> bool:
    """Whether victims are still terminating on the nominated node, which will be feasible without them."""
    position = columns.index.get(nominated)
    if position is None or position not in decision.resolvable:
        return False
    return any(pod.priority < pods.priority and not pod.nominated and leaving(pod) for pod in columns.pods_at(position))


def is_preempted(pod: Object) -> bool:
    """Whether a pod is terminating because it was preempted."""
    if "deletionTimestamp" not in pod["metadata"]:
        return False
    found = condition_of(pod, "DisruptionTarget")
    return found is not None and found["status"] == "True" and found.get("reason") == PREEMPTED


def _with_room(columns: NodeInfoTable, pods: EquivalenceClass, resolvable: Integers, reasons: Counter[str]) -> Integers:
    """Return the nodes that have lower-priority pods, and enough resources without them; count why the others don't."""
    below = columns.requested_below(pods.priority)
    positions = resolvable[below.any(axis=0).take(resolvable)]
    reasons[NO_PREEMPTION_VICTIMS] = len(resolvable) - len(positions)
    short = np.zeros(len(positions), bool)
    for name, amount in pods.checked.items():
        row = columns.resource(name)
        lacking = (columns.requested[row] - below[row] + amount > columns.allocatable[row])[positions]
        reasons[insufficient(name)] += int(np.count_nonzero(lacking))
        short |= lacking
    return positions[~short]


def _candidates(
    positions: Integers, search: VictimSearch, tie: Random, reasons: Counter[str], wanted: int, progress: SearchProgress | None
) -> list[Victims]:
    """Return candidate nodes with their victims, those without budget violations first; count the reasons against the others."""
    kept: list[Victims] = []
    breaking: list[Victims] = []
    positions = progress.remaining(positions) if progress else positions
    start = tie.randrange(len(positions)) if len(positions) else 0
    for position in np.roll(positions, -start):
        found = search.victims(int(position))
        if isinstance(found, str) or not found.pods:
            reasons[found if isinstance(found, str) else PREEMPTION_NOT_HELPFUL] += 1
            continue
        (breaking if found.violations else kept).append(found)
        if len(kept) + len(breaking) >= wanted if kept else progress and len(breaking) >= TURN:
            break
    return kept + breaking
