"""Scores by resources: by the profile's scoring strategy, and by how much a pod evens out the use of a node's resources. Pure.

Source: kube-scheduler's NodeResourcesFit and NodeResourcesBalancedAllocation plugins.
"""

from __future__ import annotations

import numpy as np
from numpy.typing import NDArray

from moorings_core.kubernetes.scheduler.profiles.profile import Profile
from moorings_core.kubernetes.scheduler.profiles.scoring_strategies import ResourceUsage
from moorings_core.kubernetes.scheduler.state.node_array_types import Integers
from moorings_core.kubernetes.scheduler.state.node_info import NodeInfoTable
from moorings_core.kubernetes.scheduler.state.pod_resources import CPU, MEMORY, PODS, STORAGE, PodResources


class ResourceScores:
    """The weighted sum of both scores for pods with the same requests: after a binding only that node is evaluated again."""

    def __init__(self, resources: PodResources, profile: Profile) -> None:
        self._resources, self._profile = resources, profile
        self._scores: Integers = np.zeros(0, np.int64)
        self._seen = 0

    def of(self, columns: NodeInfoTable) -> Integers:
        """Return the score of every node, in an array of the caller's own."""
        changed = columns.usage_changes.since(self._seen)
        if len(self._scores) < columns.capacity:
            self._scores, changed = np.zeros(columns.capacity, np.int64), np.flatnonzero(columns.present)
        if len(changed):
            self._scores[changed] = self.at(columns, changed)
        self._seen = columns.usage_changes.last
        return self._scores.copy()

    def at(self, columns: NodeInfoTable, positions: Integers, copies: Integers | int = 0) -> Integers:
        """Return the scores of some nodes, as they will be with so many more of these pods on each."""
        total, profile = np.zeros(len(positions), np.int64), self._profile
        if weight := profile.weight("NodeResourcesFit"):
            total += weight * _fit(columns, self._resources, positions, copies, profile)
        if weight := profile.weight("NodeResourcesBalancedAllocation"):
            total += weight * _balanced(columns, self._resources, positions, copies, profile)
        return total


def _is_scored(name: str, wanted: PodResources) -> bool:
    """Extended resources count only for pods that request them."""
    return name in (CPU, MEMORY, STORAGE) or (name != PODS and bool(wanted.requests.get(name)))


def _fit(columns: NodeInfoTable, wanted: PodResources, positions: Integers, copies: Integers | int, profile: Profile) -> Integers | int:
    usage = []
    for name, weight in (each for each in profile.scored_resources if _is_scored(each[0], wanted)):
        row = columns.resource(name)
        amount = wanted.nonzero_requested[row] if name in (CPU, MEMORY) else wanted.requests.get(name, 0)
        requested = (columns.nonzero_requested if name in (CPU, MEMORY) else columns.requested)[row][positions]
        usage.append(ResourceUsage(name, weight, columns.allocatable[row][positions], requested + (copies + 1) * amount, amount))
    return profile.scoring_strategy(usage) if usage else 0


def _balanced(
    columns: NodeInfoTable, wanted: PodResources, positions: Integers, copies: Integers | int, profile: Profile
) -> Integers | int:
    """Return 50..100: 75 where the pod leaves the balance as it is; 0 for a pod without requests."""
    names = [name for name in profile.balanced_resources if _is_scored(name, wanted)]
    amounts = np.array([[wanted.requests.get(name, 0)] for name in names], np.int64)
    if not amounts.any():
        return 0
    rows = [columns.resource(name) for name in names]
    allocatable, before = (np.array([each[row][positions] for row in rows]) for each in (columns.allocatable, columns.requested))
    before += copies * amounts
    return 50 + (50 + _balance(before + amounts, allocatable) - _balance(before, allocatable)) // 2


def _balance(requested: Integers, allocatable: Integers) -> Integers:
    """Return 100 times (1 - the standard deviation of the requested fractions), of the resources (rows) that a node has."""
    there = allocatable > 0
    fractions: NDArray[np.float64] = np.minimum(requested / np.maximum(allocatable, 1), 1) * there
    if len(fractions) == 2:
        deviation = np.abs((fractions[0] - fractions[1]) / 2) * (there[0] & there[1])
    else:
        count = np.maximum(there.sum(0), 1)
        deviation = np.sqrt(((fractions - fractions.sum(0) / count) ** 2 * there).sum(0) / count)
        of_two = (fractions.max(0) - np.where(there, fractions, 1).min(0)) / 2
        deviation = np.where(count == 2, of_two, deviation)
    scores: Integers = ((1 - deviation) * 100).astype(np.int64)
    return scores
