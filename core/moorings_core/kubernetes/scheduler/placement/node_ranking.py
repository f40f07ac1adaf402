"""The fast path for many pods of one class: a decision looks at the nodes that have changed and at groups of equal nodes. Pure.

It chooses among the same best nodes as `schedule_one`, each as likely. It gives no answer where it would not be quicker, or no node fits.
"""

from __future__ import annotations

from dataclasses import dataclass
from random import Random

import numpy as np

from moorings_core.base.bounded_cache import BoundedCache
from moorings_core.kubernetes.scheduler.state.node_info import NodeInfoTable
from moorings_core.kubernetes.scheduler.state.position_changes import LOGGED
from moorings_core.kubernetes.scheduler.volumes.volume_filter import VolumeFilter

from .equivalence_cache import CachedFilterResults
from .group_rules import GroupRules
from .inter_pod_affinity import InterPodAffinity
from .node_groups import NodeGroups
from .schedule_one import with_room

MAX_RANKINGS = 32
MAX_GROUPS = 96
# To take in so many changed nodes, and one more for every ONE_IN nodes, costs about as much as to evaluate all nodes at once
FEW_NODES = 24
ONE_IN = 128

# Pods of a class in close succession before a ranking is built, and before it is built again if it had too many groups
WARM_UP = 4
COOL_DOWN = 256

FURTHER = 8
"""For so many more pods a node is scored that was not as foreseen: a strategy that packs will choose it again"""
MAX_KNOWN = 4096


class ScoresAhead:
    """The scores by resources of single nodes, computed beforehand. Pure.

    Scores for one class, each with the numbers of the node that it holds for: a wrong forecast costs only time.
    A call of numpy costs as much for one node as for hundreds. So all nodes are scored once as they will be with one more pod of the class,
    and where a node is not as foreseen, one call looks further ahead for it and for all that have got a pod since.
    """

    def __init__(self, columns: NodeInfoTable, row: CachedFilterResults) -> None:
        self._columns, self._scores, self._resources = columns, row.resource_scores, row.pods.resources
        self._known: dict[bytes, int] = {}
        """By a node's numbers"""
        self._used: list[int] = []
        self._numbers, self._next = np.zeros((0, 0), np.int64), np.zeros(columns.capacity, np.int64)
        self._foresee_all()

    def of(self, position: int) -> int:
        """Return the score of a node."""
        numbers = self._columns.numbers[:, position].tobytes()
        score = self._known.get(numbers)
        if score is not None:
            return score
        if len(self._known) > MAX_KNOWN:
            self._known.clear()
        if numbers == self._numbers[:, position].tobytes():
            self._used.append(position)
            self._known[numbers] = self._next.item(position)
        else:
            self._foresee(position)
        return self._known[numbers]

    def prepare(self, positions: list[int]) -> None:
        """Score several nodes in one call: no forecast holds for what pods of other classes have changed."""
        if len(self._known) + len(positions) > MAX_KNOWN:
            self._known.clear()
        unknown = {numbers: each for each in positions if (numbers := self._columns.numbers[:, each].tobytes()) not in self._known}
        if len(unknown) > 1:
            self._known.update(zip(unknown, self._scores.at(self._columns, np.array([*unknown.values()])).tolist(), strict=True))

    def _foresee_all(self) -> None:
        positions = np.flatnonzero(self._columns.present)
        self._next[positions] = self._scores.at(self._columns, positions, 1)
        self._step = self._columns.step(self._resources)[:, None]
        self._numbers = self._columns.numbers + self._step
        self._numbers[:, ~self._columns.present] = -1

    def _foresee(self, position: int) -> None:
        if len(self._numbers) != len(self._columns.numbers):  # a new resource
            self._foresee_all()
        used, self._used, copies = self._used, [], np.arange(FURTHER + 1)
        positions = np.array([position] * len(copies) + used)
        scores = self._scores.at(self._columns, positions, np.concatenate([copies, np.ones(len(used), np.int64)]))
        ahead = self._columns.numbers[:, position, None] + self._step * copies
        self._known.update(zip([each.tobytes() for each in ahead.T], scores.tolist(), strict=False))
        self._next[used], self._numbers[:, used] = scores[len(copies) :], self._columns.numbers[:, used] + self._step


class NodeRanking:
    """The nodes that pass the filters of a node alone, in groups by what the other rules read, and by their scores by resources."""

    def __init__(
        self, columns: NodeInfoTable, row: CachedFilterResults, neighbours: InterPodAffinity | None, volumes: VolumeFilter | None
    ) -> None:
        self._columns, self._row, self._rules = columns, row, GroupRules(columns, row, neighbours)
        members = with_room(columns, row)
        for rejected in volumes.rejected_nodes().values() if volumes else ():
            members &= ~rejected
        self._nodes = NodeGroups(members, self._rules.keys(), row.resource_scores.of(columns))
        self._checked = [(columns.resource(name), amount) for name, amount in row.pods.checked.items()]
        self._scores = ScoresAhead(columns, row)
        self._selectors = list(
            {each.selector_text: (each.namespace, each.selector_text, each.selector) for each in row.pods.spread}.values()
        )
        self._sources = self._sources_now(neighbours)
        self.seen, self._seen_nodes = columns.usage_changes.last, columns.node_changes.last

    @property
    def groups(self) -> int:
        """How many there are."""
        return len(self._nodes.groups)

    def refresh(self, row: CachedFilterResults, neighbours: InterPodAffinity | None, volumes: VolumeFilter | None) -> bool:
        """Take in what has changed; return False if the ranking has to be built again instead."""
        columns = self._columns
        if row is not self._row or columns.usage_changes.last - self.seen > LOGGED or self._sources != self._sources_now(neighbours):
            return False
        if self._seen_nodes != columns.node_changes.last:
            if not self._rules.refresh_domains(neighbours, columns.node_changes.since(self._seen_nodes)):
                return False
            self._seen_nodes = columns.node_changes.last
        self._move(columns.usage_changes.recent(self.seen), volumes)
        self.seen = columns.usage_changes.last
        return True

    def _move(self, changed: set[int], volumes: VolumeFilter | None) -> None:
        if len(changed) > 1:
            self._scores.prepare(list(filter(self._has_room, changed)))
        for position in changed:
            key, fits = self._rules.update(position), self._has_room(position) and (volumes is None or volumes.admits(position))
            self._nodes.move(position, (key, self._scores.of(position)) if fits else None)

    def best(self, tie: Random) -> int | None:
        """Return the position of one of the best nodes, None if none is feasible."""
        groups = self._rules.feasible(self._nodes.groups)
        if not groups:
            return None
        totals = self._rules.scores(groups) if len(groups) > 1 else [0]
        highest = max(totals)
        best = [group.by_score[group.top] for group, total in zip(groups.values(), totals, strict=True) if total == highest]
        if len(best) == 1:
            return best[0][int(tie.random() * len(best[0]))]
        number = int(tie.random() * sum(map(len, best)))
        for equals in best:
            if number < len(equals):
                break
            number -= len(equals)
        return equals[number]

    def _sources_now(self, neighbours: InterPodAffinity | None) -> object:
        """Return what says whether the rules are the same, and read the same arrays; the tallies keep those, so an id is not reused."""
        columns, pods = self._columns, self._row.pods
        spread = [id(columns.matching_pods(*each)) for each in self._selectors]
        return columns.capacity, spread, neighbours and neighbours.identity(), columns.images.known(pods.images)

    def _has_room(self, position: int) -> bool:
        columns, ports = self._columns, self._row.pods.ports
        for row, amount in self._checked:
            if columns.requested.item(row, position) + amount > columns.allocatable.item(row, position):
                return False
        return self._row.fits.item(position) and not (ports and columns.has_conflict(position, ports))


@dataclass(slots=True)
class Use:
    """How a class has been used: the change at its last decision, its decisions in close succession, and its ranking."""

    change: int
    streak: int = 0
    ranking: NodeRanking | None = None


class Rankings:
    """The rankings of recently used classes (LRU); a class has one for each set of nodes that its pods' volumes allow."""

    def __init__(self, columns: NodeInfoTable) -> None:
        self._columns = columns
        self._uses = BoundedCache[bytes, Use](MAX_RANKINGS, long_keys=True)

    def best(self, row: CachedFilterResults, neighbours: InterPodAffinity | None, volumes: VolumeFilter | None, tie: Random) -> int | None:
        """Return the position of one of the best nodes; None: all nodes have to be evaluated."""
        identity = volumes.identity() if volumes else b""
        if identity is None or not self._is_worthwhile(use := self._use(row.pods.name + identity)):
            return None
        if use.ranking is not None and not use.ranking.refresh(row, neighbours, volumes):
            use.ranking, use.streak = None, 0  # pods of one class may differ in their neighbours: don't build one for each
            return None
        ranking = use.ranking = use.ranking or NodeRanking(self._columns, row, neighbours, volumes)
        if ranking.groups > MAX_GROUPS:
            use.ranking, use.streak = None, -COOL_DOWN
            return None
        return ranking.best(tie)

    def _is_worthwhile(self, use: Use) -> bool:
        """Count a decision; return whether a ranking is likely to be the quicker way to it."""
        changes, few = self._columns.usage_changes, FEW_NODES + len(self._columns.index) // ONE_IN
        use.streak, use.change = use.streak + 1 if changes.are_few(use.change, few) else min(use.streak, 0), changes.last
        return use.streak >= WARM_UP or (use.ranking is not None and changes.are_few(use.ranking.seen, few))

    def _use(self, name: bytes) -> Use:
        known = self._uses.get(name)
        use = self._uses[name] = known or Use(self._columns.usage_changes.last)
        return use
