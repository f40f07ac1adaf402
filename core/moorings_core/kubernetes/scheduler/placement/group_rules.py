"""The filters and scores that depend on other nodes, evaluated for groups of nodes that are equal to them. Pure.

They decide as `schedule_one`, `topology_spread`, `inter_pod_affinity` and `node_images` do for all nodes. A group's key has the node's
untolerated PreferNoSchedule taints, the weight of its preferred affinity, a part for each DomainTally, and 0 or 1 for each image.
"""

import math
from collections.abc import Sequence

from moorings_core.kubernetes.scheduler.state.domain_tally import DomainCount, DomainTally
from moorings_core.kubernetes.scheduler.state.node_array_types import ALL, Integers, Selection
from moorings_core.kubernetes.scheduler.state.node_images import image_score
from moorings_core.kubernetes.scheduler.state.node_info import NodeInfoTable

from .equivalence_cache import CachedFilterResults
from .inter_pod_affinity import InterPodAffinity
from .node_groups import Group, GroupKey
from .topology_spread import Eligibility, domain_count

Parts = Sequence[tuple[int, ...]]
"""For each element of the keys, its value in each group"""
FIRST_TALLY = 2


def _domain_counts(
    columns: NodeInfoTable, row: CachedFilterResults, neighbours: InterPodAffinity | None, at: Selection = ALL
) -> list[DomainCount]:
    """Return what the rules count, in the order of the keys, with `counted` for some nodes."""
    eligible, spread = Eligibility(row.affine, row.tolerated), row.pods.spread
    of_terms = [each._replace(counted=each.counted[at]) for each in neighbours.domain_counts()] if neighbours else []
    return [*(domain_count(columns, each, spread, eligible, at) for each in spread), *of_terms]


class GroupRules:
    """The rules of one class, and the tallies that they read."""

    def __init__(self, columns: NodeInfoTable, row: CachedFilterResults, neighbours: InterPodAffinity | None) -> None:
        self._columns, self._row, self._weight = columns, row, row.pods.profile.weight
        spread = list(enumerate(row.pods.spread, FIRST_TALLY))
        self._hard, soft = [(at, each) for at, each in spread if each.hard], [(at, each) for at, each in spread if not each.hard]
        near, far, liked = (len(neighbours.near), len(neighbours.far), neighbours.liked) if neighbours else (0, 0, [])
        first = FIRST_TALLY + len(spread)
        self._near, self._far = range(first, first + near), range(first + near, first + near + far)
        self._liked = [(at, weight) for at, (_, _, weight) in enumerate(liked, self._far.stop)]
        self._is_own_kind = bool(neighbours and neighbours.is_own_kind)
        totals = {*self._near, *(at for at, _ in self._hard)}
        counts = enumerate(_domain_counts(columns, row, neighbours), FIRST_TALLY)
        self.tallies = {at: DomainTally(count, totals=at in totals) for at, count in counts}
        self._soft = [(at, each.max_skew - 1, None if self.tallies[at].is_local else self.tallies[at].sums) for at, each in soft]
        self._labelled = [at for at, each in soft if each.require_labels]
        self.images = columns.images.known(row.pods.images)

    def keys(self) -> list[Integers]:
        """Return a column for each element of the keys."""
        images = (image.column(self._columns.capacity).astype(int) for image in self.images)
        return [self._row.soft_taints, self._row.preferred, *(tally.parts() for tally in self.tallies.values()), *images]

    def refresh_domains(self, neighbours: InterPodAffinity | None, changed: Integers) -> bool:
        """Take in changed Node objects, before `update`; return False if the tallies have to be built again instead."""
        for tally, count in zip(self.tallies.values(), _domain_counts(self._columns, self._row, neighbours, changed), strict=True):
            if count.domains is not tally.count.domains or tally.is_local != (count.by_node or count.domains.is_local):
                return False
            tally.count.counted[changed] = count.counted
        return True

    def update(self, position: int) -> GroupKey:
        """Take in the changes of a node; return its key."""
        key = [self._row.soft_taints.item(position), self._row.preferred.item(position)]
        for tally in self.tallies.values():
            key.append(tally.update(position))
        for image in self.images:
            key.append(position in image.nodes)
        return tuple(key)

    def feasible(self, groups: dict[GroupKey, Group]) -> dict[GroupKey, Group]:
        """Return the groups that pass the filters."""
        for at, constraint in self._hard:
            tally = self.tallies[at]
            fewest = min(tally.histogram, default=0) if len(tally.sums) >= constraint.min_domains else 0
            groups = self._within(groups, at, 0, constraint.max_skew + fewest - constraint.matches_itself)
        if self._near:
            is_first = self._is_own_kind and not any(any(self.tallies[at].histogram) for at in self._near)
            for at in self._near:
                groups = self._within(groups, at, 0 if is_first else 1, math.inf)
        for at in self._far:
            groups = self._within(groups, at, -1, 0)
        return groups

    def _within(self, groups: dict[GroupKey, Group], at: int, least: int, most: float) -> dict[GroupKey, Group]:
        values = self.tallies[at].values(tuple([key[at] for key in groups]))
        return {key: group for (key, group), value in zip(groups.items(), values, strict=True) if least <= value <= most}

    def scores(self, groups: dict[GroupKey, Group]) -> list[int]:
        """Return the total score of each feasible group's best nodes, less what all have in common."""
        totals = self._with_spread(groups) if self._soft else [group.top for group in groups.values()]
        highest = max(groups)
        if not (self._liked or self.images or highest[0] or highest[1]):
            return totals
        parts = list(zip(*groups, strict=True))
        if most := max(parts[0]):
            totals = self._added(totals, "TaintToleration", [100 - raw * 100 // most for raw in parts[0]])
        if most := max(parts[1]):
            totals = self._added(totals, "NodeAffinity", [raw * 100 // most for raw in parts[1]])
        if self._liked:
            totals = self._added(totals, "InterPodAffinity", self._affinity(parts))
        return self._added(totals, "ImageLocality", self._image_locality(parts)) if self.images else totals

    def _added(self, totals: list[int], plugin: str, scores: Sequence[int]) -> list[int]:
        weight = self._weight(plugin)
        return [total + weight * score for total, score in zip(totals, scores, strict=True)]

    def _with_spread(self, groups: dict[GroupKey, Group]) -> list[int]:
        """Return the groups' scores by resources plus those of the soft constraints."""
        scored = groups
        for at in self._labelled:
            scored = {key: group for key, group in scored.items() if key[at] >= 0}
        rules = [(at, self._spread_weight(at, scored), offset, sums) for at, offset, sums in self._soft]
        raw = {}
        for key in scored:
            total = 0.0
            for at, weight, offset, sums in rules:
                if (part := key[at]) >= 0:
                    total += (part if sums is None else sums.get(part, 0)) * weight + offset
            raw[key] = int(total + 0.5)
        high, factor = max(raw.values(), default=0), self._weight("PodTopologySpread")
        if not high:
            return [group.top + 100 * factor * (key in raw) for key, group in groups.items()]
        both = high + min(raw.values())
        return [group.top + factor * (100 * (both - raw.get(key, both)) // high) for key, group in groups.items()]

    def _spread_weight(self, at: int, scored: dict[GroupKey, Group]) -> float:
        tally = self.tallies[at]
        if tally.count.by_node:
            return math.log(sum([group.size for group in scored.values()]) + 2)
        parts = {key[at] for key in scored}
        domains = sum(group.size for key, group in scored.items() if key[at] >= 0) + (-1 in parts) if tally.is_local else len(parts)
        return math.log(domains + 2)

    def _affinity(self, parts: Parts) -> list[int]:
        raw = [0] * len(parts[0])
        for at, weight in self._liked:
            raw = [so_far + weight * max(pods, 0) for so_far, pods in zip(raw, self.tallies[at].values(parts[at]), strict=True)]
        low, high = min(raw), max(raw)
        return [int(100 * ((each - low) / (high - low))) if high > low else 0 for each in raw]

    def _image_locality(self, parts: Parts) -> list[int]:
        scaled = [image.scaled(len(self._columns.index)) for image in self.images]
        flags = list(zip(*parts[-len(scaled) :], strict=True))
        scores = {own: image_score(sum(map(int.__mul__, scaled, own)), len(self._row.pods.images)) for own in set(flags)}
        return [scores[own] for own in flags]
