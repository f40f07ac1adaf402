"""Scores by resources: a node is better the less of it is requested, and the more evenly its CPU and memory are. Pure.

Source: kube-scheduler's NodeResourcesFit (LeastAllocated) and NodeResourcesBalancedAllocation plugins.
"""

from __future__ import annotations

import numpy as np

from .node_array_types import Integers
from .node_info import NodeInfoTable
from .pod_resources import CPU, MEMORY, PodResources
from .profile import Profile
from .scoring_strategies import ResourceUsage


class ResourceScores:
    """The sum of both scores for pods with the same requests: after a binding only that node is evaluated again."""

    def __init__(self, resources: PodResources, profile: Profile) -> None:
        self._resources, self._profile = resources, profile
        self._scores = np.zeros(0, np.int16)
        self._seen = 0

    def of(self, columns: NodeInfoTable) -> Integers:
        """Return the score of every node, 0..200."""
        changed = columns.usage_changes.since(self._seen)
        if len(self._scores) < columns.capacity:
            self._scores, changed = np.zeros(columns.capacity, np.int16), np.arange(columns.capacity)
        if len(changed):
            weight, wanted = self._profile.weight, self._resources
            fit = weight("NodeResourcesFit") * _fit(columns, wanted, self._profile, changed)
            self._scores[changed] = fit + weight("NodeResourcesBalancedAllocation") * _balanced(columns, wanted, changed)
        self._seen = columns.usage_changes.last
        return self._scores.astype(np.int64)


def _fit(columns: NodeInfoTable, wanted: PodResources, profile: Profile, positions: Integers) -> Integers:
    usage = []
    for name, weight in profile.scored_resources:
        row = columns.resource(name)
        amount = wanted.nonzero_requested[row] if name in (CPU, MEMORY) else wanted.requests.get(name, 0)
        requested = columns.nonzero_requested if name in (CPU, MEMORY) else columns.requested
        usage.append(ResourceUsage(name, weight, columns.allocatable[row, positions], requested[row, positions] + amount, amount))
    return profile.scoring_strategy(usage)


def _balanced(columns: NodeInfoTable, wanted: PodResources, positions: Integers) -> Integers:
    fractions = []
    for name in (CPU, MEMORY):
        row = columns.resource(name)
        capacity = np.maximum(columns.allocatable[row, positions], 1)
        fractions.append(np.minimum((columns.requested[row, positions] + wanted.requests.get(name, 0)) / capacity, 1))
    score: Integers = ((1 - np.abs(fractions[0] - fractions[1]) / 2) * 100).astype(np.int64)
    return score
