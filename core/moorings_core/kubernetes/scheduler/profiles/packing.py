"""The profile `packing`: the fewest machines for a load. Pure.

Best fit alone strands resources: it fills a node's CPU while half of its memory is left. So a node scores by how full it would be, less
how much the pod widens the gap between its most and its least requested resource.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from moorings_core.kubernetes.scheduler.state.node_array_types import Integers

from .profile import DEFAULT_PROFILE, DEFAULT_WEIGHTS
from .scoring_strategies import ResourceUsage

# Points for a full node; and what a pod gains or loses by narrowing or widening the gap by LARGE_GAP or more
FULLNESS = 40
STRANDING = 30

LARGE_GAP = 0.25


def least_stranded(resources: Sequence[ResourceUsage]) -> Integers:
    """Prefer full nodes on which the pod strands little.

    Scores are whole numbers, and ties are broken at random: the square root lets one small pod set its node apart from the empty ones.
    """
    after = np.array([each.requested / np.maximum(each.allocatable, 1) for each in resources]).clip(0, 1)
    before = np.array([(each.requested - each.wanted) / np.maximum(each.allocatable, 1) for each in resources]).clip(0, 1)
    widening = ((np.ptp(after, axis=0) - np.ptp(before, axis=0)) / LARGE_GAP).clip(-1, 1)
    score: Integers = (FULLNESS * np.sqrt(after.mean(axis=0)) + STRANDING * (1 - widening)).astype(np.int64)
    return score


PACKING = replace(
    DEFAULT_PROFILE,
    name="packing",
    scoring_strategy=least_stranded,
    weights={name: weight for name, weight in DEFAULT_WEIGHTS.items() if name not in ("NodeResourcesBalancedAllocation", "ImageLocality")},
    default_constraints=(),
)
"""Replicas are spread only where they ask for it, and a node is no better for having an image"""
