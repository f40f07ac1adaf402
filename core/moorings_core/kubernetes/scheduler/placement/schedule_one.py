"""Scheduling of one pod: filter the nodes, score the feasible ones, select the best, or report why there is none. Pure.

All nodes are evaluated, also on large clusters; the given random generator breaks ties.
The profile says which filters and scores there are. `node_ranking` is the quicker way to the same choice.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from random import Random
from types import MappingProxyType
from typing import Protocol

import numpy as np

from moorings_core.kubernetes.scheduler.framework import States
from moorings_core.kubernetes.scheduler.state.node_array_types import Booleans, Integers, Rejections
from moorings_core.kubernetes.scheduler.state.node_info import NodeInfoTable
from moorings_core.kubernetes.scheduler.state.pod_resources import PODS
from moorings_core.kubernetes.scheduler.state.position_changes import NO_POSITIONS
from moorings_core.kubernetes.scheduler.volumes.node_volume_limits import TOO_MANY
from moorings_core.kubernetes.scheduler.volumes.volume_binding import IN_USE

from .equivalence_cache import CachedFilterResults
from .equivalence_class import EquivalenceClass
from .inter_pod_affinity import InterPodAffinity
from .node_distance import distances
from .node_filters import filter_node
from .topology_spread import NOT_SPREAD, Eligibility, soft_score, violations

PORTS_TAKEN = "node(s) didn't have free ports for the requested pod ports"
NO_PREEMPTION_VICTIMS = "No preemption victims found for incoming pod"
PREEMPTION_NOT_HELPFUL = "Preemption is not helpful for scheduling"
OF_PODS = frozenset({IN_USE, TOO_MANY})
"""Volume-related reasons that preemption can resolve."""
NOTHING: Rejections = MappingProxyType({})


class Scorer(Protocol):
    """A score plugin's part in one attempt."""

    def score(self, feasible: Booleans) -> Integers | None:
        """Return 0..100 for each node, or None if all are equal."""


class Diagnosis(Protocol):
    """Why a pod fits nowhere; the members are those of `FilterResults`."""

    row: CachedFilterResults
    failed: list[tuple[str, Booleans]]

    @property
    def by_nodes_alone(self) -> bool:
        """Whether the Node objects alone reject all nodes."""

    def closest(self, columns: NodeInfoTable) -> int:
        """Return the position of the node that comes closest."""


@dataclass(slots=True, eq=False)
class ScheduleResult:
    """The node chosen, or "" with the reasons counted over nodes.

    resolvable are the nodes, by position, where preemption might help. lower: there are pods of lower priority, so the outcome of
    preemption is not known. never is preemptionPolicy: Never.
    """

    node: str
    nodes: int = 0
    reasons: Mapping[str, int] = field(default_factory=dict)
    resolvable: Integers = field(default_factory=lambda: NO_POSITIONS)
    lower: bool = False
    never: bool = False
    detail: str = ""
    sieve: Diagnosis | None = None
    unlisted: int = 0
    """Resolvable nodes that are only counted, as no preemption will be tried"""

    def message(self, preemption: str = "", others: Sequence[str] = ()) -> str:
        """Return the text of the FailedScheduling event, in upstream's form (FitError.Error, DefaultPreemption.PostFilter).

        preemption is the outcome of preemption, if it was tried; others are those of the plugins that ran before it.
        """
        if not self.nodes:
            return "no nodes available to schedule pods"
        said = preemption or self._no_preemption()
        return " ".join(
            filter(
                None,
                (fit_error(self.nodes, self.reasons, self.detail), ", ".join([*others, *filter(None, [said and f"preemption: {said}"])])),
            )
        )

    def _no_preemption(self) -> str:
        if self.never:
            return "not eligible due to preemptionPolicy=Never."
        if self.lower:
            return ""
        hopeful = len(self.resolvable) + self.unlisted
        return fit_error(self.nodes, +Counter({NO_PREEMPTION_VICTIMS: hopeful, PREEMPTION_NOT_HELPFUL: self.nodes - hopeful}))


class FilterResults:
    """The nodes still feasible while filters run, and why the others are not; each node keeps the reason of the first filter that failed.

    Reasons are counted on demand: most pods fit, and then they are not needed.
    """

    def __init__(self, columns: NodeInfoTable, row: CachedFilterResults) -> None:
        self._present, self.row = columns.present, row
        self._dropped: list[tuple[str, Booleans]] = []
        self.failed: list[tuple[str, Booleans]] = []
        """What each filter but that of resources rejects, whatever the others say"""
        self.feasible: Booleans = columns.present & row.fits
        self.resolvable: Booleans = np.zeros(columns.capacity, bool)

    def drop(self, against: Booleans, reason: str, *, resolvable: bool | Booleans) -> None:
        """Reject nodes; resolvable: for which of them preemption could help."""
        self.failed.append((reason, against))
        hit = self.feasible & against
        self.note(hit, reason)
        self.resolvable |= hit & resolvable
        self.feasible = self.feasible & ~hit

    def note(self, hit: Booleans, reason: str) -> None:
        """Record the reason why nodes are rejected."""
        self._dropped.append((reason, hit))

    @property
    def by_nodes_alone(self) -> bool:
        """Whether the Node objects alone reject all nodes, so that no change of a pod can help."""
        return not (self._present & self.row.fits).any()

    def closest(self, columns: NodeInfoTable) -> int:
        """Return the position of the node that comes closest."""
        return int(sum((nodes for _, nodes in self.failed), distances(columns, self.row)).argmin())

    def reasons(self) -> Counter[str]:
        """Return the number of rejected nodes by reason."""
        found = self.row.rejections(self._present)
        for reason, hit in self._dropped:
            found[reason] += int(np.count_nonzero(hit))
        return +found


def schedule_pod(
    columns: NodeInfoTable,
    row: CachedFilterResults,
    tie: Random,
    against: Rejections = NOTHING,
    *,
    nominated: str = "",
    also: Booleans | None = None,
    neighbours: InterPodAffinity | None = None,
    states: States = (),
    scorers: Sequence[tuple[str, Scorer]] = (),
) -> ScheduleResult:
    """Choose a node for one pod of the row's class; `against` holds the nodes that its volumes reject.

    nominated is the pod's nominated node, which is chosen if it is feasible. also: the nodes feasible without nominated pods, where that
    can make a difference: a node must be feasible both with and without them.
    """
    sieve, pods = filter_nodes(columns, row, against, neighbours), row.pods
    if also is not None:
        sieve.drop(~also, NOT_SPREAD, resolvable=True)
    for name, state in states:
        for reason, unfit, may_help in state.filter(sieve.feasible) if pods.profile.runs("filter", name) else ():
            sieve.drop(unfit, reason, resolvable=may_help)
    if not sieve.feasible.any():
        resolvable = np.flatnonzero(sieve.resolvable)
        lower = columns.lowest_priority() < pods.priority
        return ScheduleResult("", len(columns.index), sieve.reasons(), resolvable, lower, pods.never_preempts, sieve=sieve)
    if nominated in columns.index and sieve.feasible[columns.index[nominated]]:
        return ScheduleResult(nominated)
    if np.count_nonzero(sieve.feasible) == 1:
        return ScheduleResult(columns.name_at(int(sieve.feasible.argmax())))
    eligible = Eligibility(row.affine, row.tolerated)
    total = score_nodes(columns, row, eligible, sieve.feasible)
    others: list[tuple[str, Scorer]] = [*scorers, *states]
    for name, scorer in [*([("InterPodAffinity", neighbours)] if neighbours else []), *others]:
        if (weight := pods.profile.weight(name)) and (scores := scorer.score(sieve.feasible)) is not None:
            total += weight * scores
    return ScheduleResult(columns.name_at(_best(total, sieve.feasible, tie)))


def filter_nodes(
    columns: NodeInfoTable, row: CachedFilterResults, against: Rejections = NOTHING, neighbours: InterPodAffinity | None = None
) -> FilterResults:
    """Return which nodes are feasible for one pod of the row's class, and why the others are not."""
    sieve, pods = FilterResults(columns, row), row.pods
    if pods.ports:
        sieve.drop(columns.port_conflicts(pods.ports), PORTS_TAKEN, resolvable=True)
    _enough(columns, pods, sieve)
    for reason in sorted(against):
        sieve.drop(against[reason], reason, resolvable=reason in OF_PODS)
    eligible = Eligibility(row.affine, row.tolerated)
    for reason, broken in violations(columns, pods.spread, eligible):
        sieve.drop(broken, reason, resolvable=reason == NOT_SPREAD)
    for reason, unfit, resolvable in neighbours.rejected_nodes() if neighbours else ():
        sieve.drop(unfit, reason, resolvable=resolvable)
    return sieve


def with_room(columns: NodeInfoTable, row: CachedFilterResults) -> Booleans:
    """Return the nodes that pass the filters which look at no other node and no volume."""
    sieve = FilterResults(columns, row)
    _enough(columns, row.pods, sieve)
    return sieve.feasible & ~columns.port_conflicts(row.pods.ports)


def fits_on(columns: NodeInfoTable, pods: EquivalenceClass, position: int) -> bool:
    """Whether one node passes these filters."""
    rows = [(columns.resource(name), amount) for name, amount in pods.checked.items()]
    room = all(columns.requested[row, position] + amount <= columns.allocatable[row, position] for row, amount in rows)
    return room and not columns.has_conflict(position, pods.ports) and not filter_node(pods, columns.nodes[position] or {})


def score_nodes(columns: NodeInfoTable, row: CachedFilterResults, eligible: Eligibility, feasible: Booleans) -> Integers:
    """Return the weighted score of every node; only those of feasible nodes are meaningful."""
    total = row.resource_scores.of(columns)
    weight = row.pods.profile.weight
    if row.soft_taints.any():
        total += weight("TaintToleration") * _normalised(row.soft_taints, feasible, reverse=True)
    if row.preferred.any():
        total += weight("NodeAffinity") * _normalised(row.preferred, feasible, reverse=False)
    spread = soft_score(columns, row.pods.spread, eligible, feasible)
    if spread is not None:
        total += weight("PodTopologySpread") * spread
    if (images := columns.images.scores(row.pods.images, len(columns.index), columns.capacity)) is not None:
        total += weight("ImageLocality") * images
    return total


def fit_error(nodes: int, reasons: Mapping[str, int], detail: str = "") -> str:
    """Return upstream's FitError message: the reasons, each with its number of nodes, or one detail that holds for all."""
    listed = detail or ", ".join(sorted(f"{count} {reason}" for reason, count in reasons.items()))
    return f"0/{nodes} nodes are available:" + (f" {listed}." if listed else "")


def insufficient(resource: str) -> str:
    """Return the reason against a node that lacks a resource."""
    return "Too many pods" if resource == PODS else f"Insufficient {resource}"


def _enough(columns: NodeInfoTable, pods: EquivalenceClass, sieve: FilterResults) -> None:
    """Resources are one filter: a node that lacks two of them is counted under both."""
    before, short = sieve.feasible, np.zeros(columns.capacity, bool)
    hopeless = short.copy()
    for name, amount in pods.checked.items():
        row = columns.resource(name)
        lacking = before & (columns.requested[row] + amount > columns.allocatable[row])
        if not lacking.any():
            continue
        sieve.note(lacking, insufficient(name))
        short |= lacking
        if name != PODS:
            hopeless |= lacking & (amount > columns.allocatable[row])
    sieve.resolvable |= short & ~hopeless
    sieve.feasible = before & ~short


def _normalised(raw: Integers, feasible: Booleans, *, reverse: bool) -> Integers:
    highest = int(raw[feasible].max(initial=0))
    if highest == 0:
        return np.full(len(raw), 100 if reverse else 0, np.int64)
    scaled: Integers = raw * 100 // highest
    return 100 - scaled if reverse else scaled


def _best(total: Integers, feasible: Booleans, tie: Random) -> int:
    among = np.where(feasible, total, np.iinfo(np.int64).min)
    best = np.flatnonzero(among == among.max())
    return int(best[tie.randrange(len(best))]) if len(best) > 1 else int(best[0])
