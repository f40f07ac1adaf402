"""Volume filters for one pod: ReadWriteOncePod claims in use, attach limits of nodes, and where volumes are accessible; and its score.

Source: kube-scheduler's VolumeRestrictions, NodeVolumeLimits, VolumeBinding and VolumeZone plugins, in that order.
"""

from __future__ import annotations

from collections.abc import Container, Iterator

import numpy as np
import orjson

from moorings_core.base.component_helpers.node_affinity import matches_node_selector
from moorings_core.base.component_helpers.reclaimed import is_reclaimed
from moorings_core.kubernetes.scheduler.profiles.profile import DEFAULT_PROFILE, Profile
from moorings_core.kubernetes.scheduler.state.node_array_types import Booleans, Integers, Rejections
from moorings_core.kubernetes.scheduler.state.node_info import NodeInfoTable
from moorings_core.kubernetes.scheduler.state.node_selector_masks import only_candidate, selector_mask
from moorings_core.ports.objects import Key, Object, name_of

from . import node_volume_limits, volume_binding, volume_zone
from .attach_room import AttachRoom
from .available_volumes import required_nodes
from .reclaimed_pods import ATTACH_LIMITED
from .unbound_claims import UnboundClaims


class VolumeFilter:
    """Filters nodes by the claims of one pod."""

    def __init__(
        self,
        pod: Object,
        claims: volume_binding.PodClaims,
        columns: NodeInfoTable,
        view: volume_binding.VolumeView,
        nodes: node_volume_limits.NodeView,
        profile: Profile = DEFAULT_PROFILE,
        room: AttachRoom | None = None,
    ) -> None:
        self._claims, self._columns, self._view, self._nodes = claims, columns, view, nodes
        self._profile, self._room = profile, room or AttachRoom(columns, view, nodes)
        self._wanted = node_volume_limits.wanted_by(pod, view) if self and profile.runs("filter", "NodeVolumeLimits") else {}
        self._kept = self._room.limited(self._wanted) if self._wanted and is_reclaimed(pod) else None
        self._binds, self._exclusive = profile.runs("filter", "VolumeBinding"), profile.runs("filter", "VolumeRestrictions")
        self._zones = volume_zone.zones_of(claims.bound) if profile.runs("filter", "VolumeZone") else []
        self._required = list(filter(None, map(required_nodes, claims.bound))) if self._binds else []
        self._needs = self._room.needs(self._wanted)
        self._unbound = UnboundClaims(claims, columns, view) if volume_binding.depends_on_node(claims, view) else None

    def __bool__(self) -> bool:
        """Whether the pod has any claims: without them nodes need no check."""
        return bool(self._claims)

    def rejected_nodes(self) -> Rejections:
        """Return the rejected nodes by reason; each has that of the first filter that rejects it."""
        found, left = dict[str, Booleans](), self._columns.present
        for reason, nodes in self._masks():
            if (hit := nodes & left).any():
                found[reason], left = hit | found.get(reason, False), left & ~hit
        return found

    def _masks(self) -> Iterator[tuple[str, Booleans]]:
        if self._exclusive and self._claims.rivals:
            yield volume_binding.IN_USE, self._columns.present
            return
        if self._kept is not None:
            yield ATTACH_LIMITED, self._kept
        yield from self._room.rejected_nodes(self._wanted) if self._wanted else ()
        for required in self._required:
            yield volume_binding.NOT_AFFINE, ~selector_mask(self._columns, required)
        yield from self._unbound.rejected_nodes() if self._unbound and self._binds else ()
        if self._zones:
            yield volume_zone.OTHER_ZONE, volume_zone.rejected_nodes(self._columns, self._zones)

    @property
    def compares_nodes(self) -> bool:
        """Whether nodes may differ in what they have for the unbound claims."""
        return self._unbound is not None

    def only_node(self) -> str:
        """Return the one node from which a bound volume can be accessible, or ""."""
        return next(filter(None, (only_candidate(self._columns, each) for each in self._required)), "")

    def identity(self) -> bytes | None:
        """Return what is equal for pods whose volumes reject the same nodes; None if that depends on the volumes themselves."""
        if self._unbound or self._claims.rivals or self._kept is not None or self._room.full_holders(self._wanted):
            return None
        return orjson.dumps([self._required, self._zones, self._needs])

    def admits(self, position: int) -> bool:
        """Whether a node passes, for a pod that has an `identity`; unlike `reason` it counts no volumes."""
        node = self._columns.nodes[position] or {}
        is_near = all(matches_node_selector(each, node) for each in self._required) and not volume_zone.filter_node(self._zones, node)
        return is_near and self._room.admits(self._needs, position)

    def preferring_matching_volumes(self, against: Rejections) -> Rejections | None:
        """Return `against` and the nodes where volumes would be provisioned although others have matching ones; None without such nodes.

        Upstream leaves that to chance. A user who releases a volume in order to reuse its data would then get an empty one.
        """
        if self._unbound is None:
            return None
        left = np.logical_and.reduce([self._columns.present, *(~nodes for nodes in against.values())])
        fewer = left & (self._unbound.matched < self._unbound.matched[left].max(initial=0))
        return {**against, volume_binding.NO_VOLUME: fewer | against.get(volume_binding.NO_VOLUME, False)} if fewer.any() else None

    def reason(self, position: int, leaving: Container[Key] = ()) -> str:
        """Return why the node at `position` is rejected, or ""; pods in `leaving` (preemption victims) don't count."""
        node = self._columns.nodes[position]
        if node is None or not self:
            return ""
        if self._exclusive and self._claims.in_use(leaving):
            return volume_binding.IN_USE
        if self._kept is not None and self._kept[position]:
            return ATTACH_LIMITED
        reason = node_volume_limits.filter_node(self._wanted, name_of(node), self._view, self._nodes, leaving)
        reason = reason or (volume_binding.filter_node(self._claims, node, self._view) if self._binds else "")
        return reason or volume_zone.filter_node(self._zones, node)

    @property
    def has_scores(self) -> bool:
        """Whether nodes may differ in the volumes or the capacity that they have for the unbound claims."""
        return bool(self._profile.weight("VolumeBinding")) and self._unbound is not None

    def score(self, feasible: Booleans) -> Integers | None:
        """Return 0..100 for each node, or None if all are equal."""
        return self._unbound.score(self._profile.volume_shape) if self._unbound else None
