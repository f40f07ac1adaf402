"""The unbound claims of one pod on all nodes at once: where they can have volumes, and each node's score. Pure.

It rejects as `volume_binding.filter_node` does for one node. The score is by how much the claims would use of their matching volumes,
else of the storage capacity. Source: Score of kube-scheduler's VolumeBinding plugin (KEP-4049, storage capacity scoring).
"""

from __future__ import annotations

import functools
from collections import defaultdict
from collections.abc import Iterator, Sequence

import numpy as np

from moorings_core.kubernetes.scheduler.profiles.scoring_strategies import broken_line
from moorings_core.kubernetes.scheduler.state.node_array_types import Booleans, Integers
from moorings_core.kubernetes.scheduler.state.node_info import NodeInfoTable
from moorings_core.kubernetes.scheduler.state.node_selector_masks import labels_mask, values_mask
from moorings_core.ports.objects import Object, name_of

from . import volume_binding as binding
from .available_volumes import claim_size


class UnboundClaims:
    """matched: for how many of the claims each node has an existing volume."""

    def __init__(self, claims: binding.PodClaims, columns: NodeInfoTable, view: binding.VolumeView) -> None:
        self._claims, self._columns = claims, columns
        self._none = np.full(columns.capacity, -1)
        self._sizes, self._unreachable = claims.existing.everywhere(columns)
        self.matched: Integers = sum(((sizes >= 0).astype(np.int64) for sizes in self._sizes.values()), self._none + 1)
        self._totals = {
            name_of(claim): view.capacities(name_of(storage_class)).totals(claim_size(claim), columns)
            for claim, storage_class in claims.waiting
            if binding.publishes_capacity(storage_class, view)
        }

    def rejected_nodes(self) -> Iterator[tuple[str, Booleans]]:
        """Yield (reason, nodes); a node's reason is the first."""
        for claim, _ in self._claims.waiting:
            if selected := binding.selected_node(claim):
                yield binding.NOT_AFFINE, np.arange(self._columns.capacity) != self._columns.index.get(selected, -1)
        yield binding.NO_VOLUME, self._unreachable
        for claim, storage_class in self._claims.waiting:
            unmatched: Booleans = self._sizes.get(name_of(claim), self._none) < 0
            yield from ((reason, nodes & unmatched) for reason, nodes in self._against_provisioning(claim, storage_class))

    def _against_provisioning(self, claim: Object, storage_class: Object) -> Iterator[tuple[str, Booleans]]:
        if not binding.can_be_provisioned(claim, storage_class):
            yield binding.NO_VOLUME, self._columns.present
            return
        if topologies := storage_class.get("allowedTopologies"):
            yield binding.NOT_TOPOLOGY, ~np.logical_or.reduce([self._within(each) for each in topologies])
        if source := binding.source_topology(claim):
            yield binding.NOT_SOURCE, ~labels_mask(self._columns, source)
        if name_of(claim) in self._totals:
            yield binding.NO_ROOM, self._totals[name_of(claim)] < 0

    def _within(self, topology: Object) -> Booleans:
        masks = (values_mask(self._columns, each["key"], each["values"]) for each in topology.get("matchLabelExpressions") or ())
        return functools.reduce(np.logical_and, masks, self._columns.present)

    def score(self, shape: Sequence[tuple[int, int]]) -> Integers:
        """Return 0..100 for each node: the mean over storage classes of the shape's score for their utilization."""
        by_class = defaultdict[str, list[Object]](list)
        for claim, storage_class in self._claims.waiting:
            by_class[name_of(storage_class)].append(claim)
        line, total, count = _line(tuple(shape)), self._none + 1, self._none + 1
        for utilization in map(self._utilization, by_class.values()):
            total += line[utilization]
            count += utilization >= 0
        mean: Integers = (2 * total + count) // np.maximum(2 * count, 1)
        return mean

    def _utilization(self, claims: Sequence[Object]) -> Integers:
        """Return the percentage for the claims of one class, -1 where none counts. Sums are floats, as volumes may claim exbibytes."""
        requested, capacity = np.zeros((2, self._columns.capacity))
        counted = np.zeros(self._columns.capacity, bool)
        for claim in claims:
            sizes, totals = self._sizes.get(name_of(claim), self._none), self._totals.get(name_of(claim), self._none)
            exists, provisioned = sizes >= 0, (totals >= 0) & (self.matched == 0)
            capacity = np.where(provisioned, totals, capacity + sizes * exists)
            requested += float(claim_size(claim)) * (exists | provisioned)
            counted |= exists | provisioned
        percent = np.where(capacity > 0, np.minimum(requested * 100 / np.maximum(capacity, 1), 100), 100)
        return np.where(counted, percent, -1).astype(np.int64)


@functools.lru_cache(maxsize=16)
def _line(shape: tuple[tuple[int, int], ...]) -> Integers:
    """Return the score for each utilization; the last, which -1 selects, is 0."""
    return np.array([*(broken_line(shape, percent) for percent in range(101)), 0])
