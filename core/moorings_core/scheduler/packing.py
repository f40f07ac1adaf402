"""The profile `packing`: the fewest machines for a load. Pure.

Best fit alone strands resources: it fills a node's CPU while half of its memory is left. So a node scores by how full it would be, less
how much the pod widens the gap between its most and its least requested resource.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from .node_array_types import Integers
from .profile import DEFAULT_PROFILE, DEFAULT_WEIGHTS
from .scoring_strategies import MAX_SCORE, ResourceUsage

STRANDING_WEIGHT = 8
NEUTRAL, SCALE = 42, 36
"""They map the square root of a worth of -1.4 to 2.6 onto 0..100"""


def least_stranded(resources: Sequence[ResourceUsage]) -> Integers:
    """Prefer full nodes on which the pod strands little.

    Scores are whole numbers, and ties are broken at random: the square root lets one small pod set its node apart from the empty ones.
    """
    after = np.array([each.requested / np.maximum(each.allocatable, 1) for each in resources]).clip(0, 1)
    before = np.array([(each.requested - each.wanted) / np.maximum(each.allocatable, 1) for each in resources]).clip(0, 1)
    worth = after.mean(axis=0) - STRANDING_WEIGHT * (np.ptp(after, axis=0) - np.ptp(before, axis=0))
    score: Integers = (NEUTRAL + SCALE * np.sign(worth) * np.sqrt(np.abs(worth))).clip(0, MAX_SCORE).astype(np.int64)
    return score


PACKING = replace(
    DEFAULT_PROFILE,
    name="packing",
    scoring_strategy=least_stranded,
    weights={name: weight for name, weight in DEFAULT_WEIGHTS.items() if name not in ("NodeResourcesBalancedAllocation", "ImageLocality")},
    default_constraints=(),
)
"""Replicas are spread only where they ask for it, and a node is no better for having an image"""
