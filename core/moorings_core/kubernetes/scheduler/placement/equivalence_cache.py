"""Cached filter results: what Node objects alone decide for an equivalence class, per node; only changed nodes are evaluated again."""

from __future__ import annotations

from collections import Counter
from weakref import WeakValueDictionary

import numpy as np

from moorings_core.base.bounded_cache import BoundedCache
from moorings_core.base.log import get_logger
from moorings_core.kubernetes.scheduler.state.node_array_types import Booleans, Integers
from moorings_core.kubernetes.scheduler.state.node_info import NodeInfoTable
from moorings_core.kubernetes.scheduler.state.node_selector_masks import labels_mask, selector_mask, term_mask

from . import node_filters as filters
from .equivalence_class import EquivalenceClass
from .resource_scores import ResourceScores

log = get_logger(__name__)
MAX_CLASSES = 400
ONE_BY_ONE = 24
"""Up to so many changed nodes are evaluated singly; for more it is quicker to evaluate all at once"""
MAX_EXPRESSIONS = 32
"""Each label that a selector names gets a column: with more of them, nodes are evaluated singly"""


class CachedFilterResults:
    """The results of one class: the failures of each node (`node_filters`), and the raw scores of taints and preferred node affinity."""

    def __init__(self, pods: EquivalenceClass, resource_scores: ResourceScores) -> None:
        self.pods, self.resource_scores = pods, resource_scores
        self._enabled = filters.enabled_filters(pods)
        self._rejections: Counter[str] | None = None
        self._resize(0)

    def _resize(self, capacity: int) -> None:
        self.seen = 0
        self.failures = np.zeros(capacity, np.uint8)
        self.fits: Booleans = np.zeros(capacity, bool)
        self.affine: Booleans = np.zeros(capacity, bool)
        self.tolerated: Booleans = np.zeros(capacity, bool)
        self.soft_taints: Integers = np.zeros(capacity, np.int64)
        self.preferred: Integers = np.zeros(capacity, np.int64)

    def refresh(self, columns: NodeInfoTable, *, singly: bool = False) -> None:
        """Evaluate the nodes that have changed. singly: use none of the table's cached columns, as a worker thread must not."""
        seen, capacity = columns.node_changes.last, columns.capacity  # first: in a worker thread both may grow meanwhile
        if len(self.fits) < capacity:
            self._resize(capacity)
        elif seen == self.seen:
            return
        changed, self._rejections = (columns.node_changes.scan if singly else columns.node_changes.since)(self.seen), None
        if singly or len(changed) <= ONE_BY_ONE or not self._set_all(columns):
            for position in changed[changed < capacity].tolist():
                self._set(position, columns)
        self.seen = seen

    def rejections(self, present: Booleans) -> Counter[str]:
        """Return the number of rejected nodes by reason, counted once for all pods of the class until a node changes."""
        if self._rejections is None:
            self._rejections, counts = Counter(), np.bincount(self.failures[present & ~self.fits])
            for failures in np.flatnonzero(counts).tolist():
                self._rejections[filters.first_reason(failures)] += int(counts[failures])
        return self._rejections.copy()

    def _set(self, position: int, columns: NodeInfoTable) -> None:
        node, failures = columns.nodes[position], filters.INVALID | filters.NOT_AFFINE | filters.TAINTED
        try:
            if node is not None:
                own, self.soft_taints[position] = filters.own_failures(self.pods, node)
                self.preferred[position] = filters.preferred_weight(self.pods, node)
                failures = own | filters.selection_failures(self.pods, node)
        except Exception:
            log.exception("node filters failed", node=str((node or {}).get("metadata", {}).get("name")))
        self.failures[position] = filters.INVALID if failures & filters.INVALID else failures & self._enabled
        self.fits[position] = not failures & self._enabled
        self.affine[position], self.tolerated[position] = not failures & filters.NOT_AFFINE, not failures & filters.TAINTED

    def _set_all(self, columns: NodeInfoTable) -> bool:
        """Evaluate all nodes at once; return whether that was possible."""
        pods = self.pods
        if pods.node_name or len(pods.node_selector) + str(pods.affinity).count("'operator'") > MAX_EXPRESSIONS:
            return False
        try:
            failures = self._own_failures(columns) | self._selection_failures(columns)
            self.preferred[:] = sum(term["weight"] * term_mask(columns, term["preference"]) for term in filters.preferred_terms(pods))
        except (KeyError, TypeError, ValueError, AttributeError, IndexError):
            return False  # the evaluation of single nodes finds the malformed one, and logs it
        self.failures[:] = failures & self._enabled
        self.fits[:] = columns.present & (self.failures == 0)
        self.affine[:] = columns.present & (failures & filters.NOT_AFFINE == 0)
        self.tolerated[:] = columns.present & (failures & filters.TAINTED == 0)
        return True

    def _own_failures(self, columns: NodeInfoTable) -> Integers:
        """Evaluate one node of each set that has the same taints and features; also set `soft_taints`."""
        kinds = columns.kinds()
        examples, results = np.zeros(kinds.size + 1, np.int64), np.zeros((kinds.size + 1, 2), np.int64)
        examples[kinds.column] = np.arange(columns.capacity)
        for number in kinds.numbers.values():
            results[number] = filters.own_failures(self.pods, columns.nodes[examples[number]] or {})
        self.soft_taints[:] = results[:, 1][kinds.column]
        return results[:, 0][kinds.column]

    def _selection_failures(self, columns: NodeInfoTable) -> Integers:
        pods = self.pods
        affine = labels_mask(columns, pods.node_selector) & selector_mask(columns, pods.affinity.get(filters.REQUIRED))
        enforced = selector_mask(columns, pods.profile.added_affinity.get(filters.REQUIRED))
        failures: Integers = filters.NOT_AFFINE * (~affine).astype(np.int64) | filters.NOT_ENFORCED * ~enforced
        return failures


class EquivalenceCache:
    """The results of recently used classes (LRU)."""

    def __init__(self) -> None:
        self._rows = BoundedCache[bytes, CachedFilterResults](MAX_CLASSES, long_keys=True)
        self._scores = WeakValueDictionary[object, ResourceScores]()

    def of(self, pods: EquivalenceClass, columns: NodeInfoTable, *, singly: bool = False) -> CachedFilterResults:
        """Return the up-to-date results of a class."""
        row = self._rows.pop(pods.name, None) or CachedFilterResults(pods, self._scores_of(pods))
        row.refresh(columns, singly=singly)
        self._rows[pods.name] = row
        return row

    def _scores_of(self, pods: EquivalenceClass) -> ResourceScores:
        """Classes with equal requests share their scores, as the revisions of a Deployment mostly can."""
        name = pods.profile.name, frozenset(pods.resources.requests.items()), pods.resources.nonzero_requested
        return self._scores.setdefault(name, ResourceScores(pods.resources, pods.profile))
