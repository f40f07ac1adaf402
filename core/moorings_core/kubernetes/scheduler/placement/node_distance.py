"""How far nodes are from fitting a pod: one for each obstacle, and less than one for the share of the requests that is lacking. Pure."""

from __future__ import annotations

import numpy as np
from numpy.typing import NDArray

from moorings_core.kubernetes.scheduler.state.node_array_types import ALL, Selection
from moorings_core.kubernetes.scheduler.state.node_info import NodeInfoTable

from .equivalence_cache import CachedFilterResults
from .node_filters import INVALID, OTHER_NAME

BY_FAILURES = np.array([each.bit_count() + 256.0 * bool(each & (OTHER_NAME | INVALID)) for each in range(256)])
"""A malformed node, or another than the named one, comes last"""


def distances(columns: NodeInfoTable, row: CachedFilterResults, at: Selection = ALL) -> NDArray[np.float64]:
    """Return the distances by Node objects and resources; infinite where there is no node."""
    found, checked = BY_FAILURES.take(row.failures[at]), row.pods.checked
    for name, amount in checked.items():
        resource = columns.resource(name)
        lacking = columns.requested[resource][at] + amount - columns.allocatable[resource][at]
        if (is_short := lacking > 0).any():
            found += is_short + np.clip(lacking / amount, 0, 1) / (len(checked) + 1)
    return np.where(columns.present[at], found, np.inf)
