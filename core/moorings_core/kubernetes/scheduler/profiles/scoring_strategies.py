"""The scoring strategies of NodeResourcesFit, as functions over many nodes at once. Pure.

Source: least_allocated.go, most_allocated.go and requested_to_capacity_ratio.go of kube-scheduler's plugins/noderesources.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from itertools import pairwise
from typing import NamedTuple

import numpy as np

from moorings_core.kubernetes.scheduler.state.node_array_types import Integers

MAX_SCORE = 100


class ResourceUsage(NamedTuple):
    """One resource on some nodes, an element for each. cpu is in millicores; a node that lacks the resource has allocatable 0."""

    name: str
    weight: int
    allocatable: Integers
    requested: Integers
    """With the pod that is being scheduled"""
    wanted: int
    """That pod's part of `requested`"""


ScoringStrategy = Callable[[Sequence[ResourceUsage]], Integers]
"""Returns 0..100 for each node. A node's score may depend on its own elements only: results are cached by them."""


def least_allocated(resources: Sequence[ResourceUsage]) -> Integers:
    """Prefer the nodes with the largest free share."""
    free = [np.maximum(each.allocatable - each.requested, 0) * MAX_SCORE // np.maximum(each.allocatable, 1) for each in resources]
    return _weighted_mean(resources, free)


def most_allocated(resources: Sequence[ResourceUsage]) -> Integers:
    """Prefer the nodes with the largest requested share."""
    return _weighted_mean(resources, [_utilization(each) for each in resources])


def requested_to_capacity_ratio(shape: Sequence[tuple[int, int]]) -> ScoringStrategy:
    """Return the strategy of a broken line through points (utilization 0..100, score 0..10), given by rising utilization."""
    table = np.array([broken_line(shape, utilization) for utilization in range(MAX_SCORE + 1)], np.int64)

    def strategy(resources: Sequence[ResourceUsage]) -> Integers:
        scores = [table[_utilization(each)] * (each.allocatable > 0) for each in resources]
        total = sum(score * each.weight for score, each in zip(scores, resources, strict=True))
        weights = np.maximum(sum((score > 0) * each.weight for score, each in zip(scores, resources, strict=True)), 1)
        rounded: Integers = (2 * total + weights) // (2 * weights)
        return rounded

    return strategy


def broken_line(shape: Sequence[tuple[int, int]], x: int) -> int:
    """Return 0..100 for a utilization x, by points (utilization, score 0..10)."""
    points = [(utilization, score * 10) for utilization, score in shape]
    if x <= points[0][0]:
        return points[0][1]
    found = (y0 + int((y1 - y0) * (x - x0) / (x1 - x0)) for (x0, y0), (x1, y1) in pairwise(points) if x <= x1)
    return next(found, points[-1][1])


def _utilization(resource: ResourceUsage) -> Integers:
    return np.minimum(resource.requested, resource.allocatable) * MAX_SCORE // np.maximum(resource.allocatable, 1)


def _weighted_mean(resources: Sequence[ResourceUsage], scores: Sequence[Integers]) -> Integers:
    """Resources that a node lacks are left out."""
    total = sum(score * each.weight for score, each in zip(scores, resources, strict=True))
    mean: Integers = total // np.maximum(sum((each.allocatable > 0) * each.weight for each in resources), 1)
    return mean
