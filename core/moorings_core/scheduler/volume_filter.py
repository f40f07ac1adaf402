"""Volume filters for one pod: ReadWriteOncePod claims in use, attach limits of nodes, and where volumes are accessible; and its score.

Source: kube-scheduler's VolumeRestrictions, NodeVolumeLimits, VolumeBinding and VolumeZone plugins, in that order.
"""

from __future__ import annotations

from collections.abc import Callable, Container, Iterator, Mapping

import numpy as np

from moorings_core.ports.objects import Key, Object

from . import node_volume_limits, volume_binding, volume_zone
from .node_array_types import Booleans, Integers
from .node_info import NodeInfoTable
from .node_selector_masks import selector_mask
from .profile import DEFAULT_PROFILE, Profile
from .volume_scores import capacity_score

NearLimits = Callable[[node_volume_limits.Volumes], Booleans]
"""Wanted volumes to the nodes that may be unable to attach them"""


class VolumeFilter:
    """Filters nodes by the claims of one pod. Bound claims are evaluated for all nodes at once, unbound ones node by node."""

    def __init__(
        self,
        pod: Object,
        claims: volume_binding.PodClaims,
        columns: NodeInfoTable,
        view: volume_binding.VolumeView,
        nodes: node_volume_limits.NodeView,
        profile: Profile = DEFAULT_PROFILE,
        near_limits: NearLimits | None = None,
    ) -> None:
        self._claims, self._columns, self._view, self._nodes = claims, columns, view, nodes
        self._profile, self._near_limits = profile, near_limits or (lambda _wanted: columns.present)
        self._wanted = node_volume_limits.wanted_by(pod, view) if self and profile.runs("filter", "NodeVolumeLimits") else {}
        self._binds, self._exclusive = profile.runs("filter", "VolumeBinding"), profile.runs("filter", "VolumeRestrictions")
        self._zones = volume_zone.zones_of(claims.bound) if profile.runs("filter", "VolumeZone") else []

    def __bool__(self) -> bool:
        """Whether the pod has any claims: without them nodes need no check."""
        return bool(self._claims)

    def rejected_nodes(self) -> Mapping[int, str]:
        """Return the rejected nodes, by position, with their reasons."""
        if not self:
            return {}
        found: dict[int, str] = {}
        singly = self._singly()
        for reason, nodes in self._masks():
            found |= dict.fromkeys(np.flatnonzero(nodes & self._columns.present & ~singly).tolist(), reason)
        return found | {position: reason for position in np.flatnonzero(singly).tolist() if (reason := self.reason(position))}

    def _singly(self) -> Booleans:
        """Return the nodes that have to be evaluated one by one."""
        if self._claims.rivals or volume_binding.depends_on_node(self._claims, self._view):
            return self._columns.present
        return self._near_limits(self._wanted) if self._wanted else np.zeros(self._columns.capacity, bool)

    def _masks(self) -> Iterator[tuple[str, Booleans]]:
        """Yield (reason, rejected nodes), the last filter first."""
        if self._zones:
            yield volume_zone.OTHER_ZONE, volume_zone.rejected_nodes(self._columns, self._zones)
        for volume in self._claims.bound if self._binds else ():
            if required := volume["spec"].get("nodeAffinity", {}).get("required"):
                yield volume_binding.NOT_AFFINE, ~selector_mask(self._columns, required)

    def nodes_without_matching_volumes(self, against: Mapping[int, str]) -> Mapping[int, str]:
        """Return the nodes, by position, where volumes would have to be provisioned although other nodes have matching ones.

        Upstream leaves that to chance. A user who releases a volume in order to reuse its data would then get an empty one.
        """
        if not self._claims.existing:
            return {}
        nodes = {position: self._columns.nodes[position] for position in self._columns.index.values() if position not in against}
        counts = {position: len(self._claims.existing.on(node) or ()) for position, node in nodes.items() if node is not None}
        most = max(counts.values(), default=0)
        return {position: volume_binding.NO_VOLUME for position, count in counts.items() if count < most}

    def reason(self, position: int, leaving: Container[Key] = ()) -> str:
        """Return why the node at `position` is rejected, or ""; pods in `leaving` (preemption victims) don't count."""
        node = self._columns.nodes[position]
        if node is None or not self:
            return ""
        if self._exclusive and self._claims.in_use(leaving):
            return volume_binding.IN_USE
        reason = node_volume_limits.filter_node(self._wanted, node["metadata"]["name"], self._view, self._nodes, leaving)
        reason = reason or (volume_binding.filter_node(self._claims, node, self._view) if self._binds else "")
        return reason or volume_zone.filter_node(self._zones, node)

    @property
    def has_scores(self) -> bool:
        """Whether nodes may differ in the volumes or the capacity that they have for the unbound claims."""
        return bool(self._profile.weight("VolumeBinding")) and volume_binding.depends_on_node(self._claims, self._view)

    def score(self, feasible: Booleans) -> Integers:
        """Return 0..100 for each feasible node."""
        scores = np.zeros(len(feasible), np.int64)
        for position in np.flatnonzero(feasible).tolist():
            scores[position] = capacity_score(self._claims, self._columns.nodes[position] or {}, self._view, self._profile.volume_shape)
        return scores
