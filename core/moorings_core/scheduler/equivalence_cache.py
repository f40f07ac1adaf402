"""Cached filter results: what Node objects alone decide for an equivalence class, per node; only changed nodes are evaluated again."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable

import numpy as np

from moorings_core.log import get_logger

from .equivalence_class import EquivalenceClass
from .node_array_types import Booleans, Integers
from .node_filters import FATAL_EFFECTS, filter_node, matches_affinity, preferred_weight
from .node_info import NodeInfoTable
from .resource_scores import ResourceScores

log = get_logger(__name__)
MAX_CLASSES = 1000
INVALID_NODE = "node(s) could not be understood"


class CachedFilterResults:
    """The results of one class: the reason against each node, and the raw scores of taints and preferred node affinity."""

    def __init__(self, pods: EquivalenceClass) -> None:
        self.pods, self.resource_scores = pods, ResourceScores(pods.resources, pods.profile)
        self._rejections: Counter[str] | None = None
        self._resize(0)

    def _resize(self, capacity: int) -> None:
        self.seen = 0
        self.reasons: list[str] = [""] * capacity
        self.fits: Booleans = np.zeros(capacity, bool)
        self.affine: Booleans = np.zeros(capacity, bool)
        self.tolerated: Booleans = np.zeros(capacity, bool)
        self.soft_taints: Integers = np.zeros(capacity, np.int64)
        self.preferred: Integers = np.zeros(capacity, np.int64)

    def refresh(self, columns: NodeInfoTable) -> None:
        """Evaluate the nodes that have changed."""
        seen, capacity = columns.node_changes.last, columns.capacity  # first: in a worker thread both may grow meanwhile
        changed: Iterable[int] = (position for position in columns.node_changes.since(self.seen).tolist() if position < capacity)
        if len(self.reasons) < capacity:
            self._resize(capacity)
            changed = range(capacity)
        for position in changed:
            self._rejections = None
            try:
                self._set(position, columns)
            except Exception:
                log.exception("node filters failed", node=str((columns.nodes[position] or {}).get("metadata", {}).get("name")))
                self.reasons[position], self.fits[position] = INVALID_NODE, False
        self.seen = seen

    def rejections(self, present: Booleans) -> Counter[str]:
        """Return the number of rejected nodes by reason, counted once for all pods of the class until a node changes."""
        if self._rejections is None:
            self._rejections = Counter(self.reasons[position] for position in np.flatnonzero(present & ~self.fits))
        return self._rejections.copy()

    def _set(self, position: int, columns: NodeInfoTable) -> None:
        node = columns.nodes[position]
        if node is None:
            self.fits[position] = self.affine[position] = self.tolerated[position] = False
            return
        hostile = [t["effect"] for t in node.get("spec", {}).get("taints", ()) if not self.pods.tolerations.cover(t)]
        self.reasons[position] = filter_node(self.pods, node)
        self.fits[position] = not self.reasons[position]
        self.affine[position] = matches_affinity(self.pods, node)
        self.tolerated[position] = not any(effect in FATAL_EFFECTS for effect in hostile)
        self.soft_taints[position] = hostile.count("PreferNoSchedule")
        self.preferred[position] = preferred_weight(self.pods, node)


class EquivalenceCache:
    """The results of recently used classes (LRU)."""

    def __init__(self) -> None:
        self._rows: dict[bytes, CachedFilterResults] = {}

    def of(self, pods: EquivalenceClass, columns: NodeInfoTable) -> CachedFilterResults:
        """Return the up-to-date results of a class."""
        row = self._rows.pop(pods.name, None) or CachedFilterResults(pods)
        row.refresh(columns)
        self._rows[pods.name] = row
        if len(self._rows) > MAX_CLASSES:
            del self._rows[next(iter(self._rows))]
        return row
