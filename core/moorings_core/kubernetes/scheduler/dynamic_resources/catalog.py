"""The devices of the cluster: which pools each node sees, what is taken of them, and for which nodes either has changed.

A change is only noted; slices are parsed when a pod with claims needs them.
"""

from collections.abc import Collection, Hashable, Iterable, Iterator, Sequence
from typing import NamedTuple

from moorings_core.kubernetes.scheduler.state.node_info import NodeInfoTable
from moorings_core.kubernetes.scheduler.state.position_changes import PositionChanges
from moorings_core.ports.objects import Object, labels_of, name_of

from .structured.devices import PoolID
from .structured.pools import Pool, PoolView, pool_id, selects_pool, views_of
from .structured.usage import PoolUsage, count_results

MAX_NOTED_NODES = 16
"""A pool that more nodes see is a wide one: its changes are noted once, not for each node"""


class _Seen(NamedTuple):
    node: Object
    epoch: int
    pools: Collection[PoolID]
    views: Sequence[PoolView]


class DeviceCatalog:
    """ResourceSlices and DeviceTaintRules by pool, and pools by the position of a node."""

    def __init__(self, nodes: NodeInfoTable) -> None:
        self.nodes, self._capacity = nodes, nodes.capacity
        self.usage: dict[PoolID, PoolUsage] = {}
        self.changes = PositionChanges(nodes.capacity)
        self.epoch = 0
        """Counts the changes that may concern any node"""
        self.wide_releases: dict[PoolID, int] = {}
        """How often devices of each wide pool were released"""
        self._slices: dict[PoolID, dict[str, Object]] = {}
        self._rules: dict[str, Object] = {}
        self._pools: dict[PoolID, Pool] = {}
        self._by_clue: dict[Hashable, dict[str, PoolID]] = {}
        self._seen: dict[int, _Seen] = {}
        self._viewers: dict[PoolID, set[int]] = {}

    def slice_changed(self, old: Object | None, new: Object | None) -> None:
        """Take in a change of a ResourceSlice."""
        if old is not None:
            self._remove_slice(name_of(old), old)
        if new is not None:
            self._add_slice(name_of(new), new)

    def rule_changed(self, old: Object | None, new: Object | None) -> None:
        """Take in a change of a DeviceTaintRule."""
        if old is not None:
            self._rule_concerns(self._rules.pop(name_of(old)))
        if new is not None:
            self._rules[name_of(new)] = new["spec"]
            self._rule_concerns(new["spec"])

    def count(self, results: Iterable[Object], sign: int) -> None:
        """Count the results of an allocation as taken (1) or released (-1)."""
        for pool in count_results(self.usage, results, sign):
            if len(self.viewers(pool)) <= MAX_NOTED_NODES:
                for position in self.viewers(pool):
                    self._note(position)
            elif sign < 0:
                self.wide_releases[pool] = self.wide_releases.get(pool, 0) + 1

    def viewers(self, pool: PoolID) -> Collection[int]:
        """Return the positions of the nodes that may see a pool, of those that `views_at` was asked about."""
        return self._viewers.get(pool, ())

    def views_at(self, position: int) -> Sequence[PoolView]:
        """Return the pools that a node sees."""
        node, seen = self.nodes.nodes[position], self._seen.get(position)
        if node is None:
            return ()
        if seen is None or seen.node is not node or seen.epoch != self.epoch:
            clues = (None, name_of(node), *labels_of(node).items())
            pools = {pool for clue in clues if clue in self._by_clue for pool in self._by_clue[clue].values()}
            self._move_viewer(position, seen.pools if seen else (), pools)
            seen = self._seen[position] = _Seen(node, self.epoch, pools, views_of(map(self._pool, pools), node))
        return seen.views

    def _move_viewer(self, position: int, before: Iterable[PoolID], now: Iterable[PoolID]) -> None:
        for pool in before:
            self._viewers[pool].discard(position)
            if not self._viewers[pool]:
                del self._viewers[pool]
        for pool in now:
            self._viewers.setdefault(pool, set()).add(position)

    def _pool(self, pool: PoolID) -> Pool:
        if pool not in self._pools:
            self._pools[pool] = Pool(pool, self._slices[pool].values(), self._rules.values())
        return self._pools[pool]

    def _add_slice(self, name: str, added: Object) -> None:
        pool = pool_id(added)
        self._slices.setdefault(pool, {})[name] = added
        self._pool_changed(pool)
        for clue in set(_clues(added["spec"])):
            self._by_clue.setdefault(clue, {})[name] = pool
            if not isinstance(clue, str):
                self.epoch += 1
            elif clue in self.nodes.index:
                self._look_again(self.nodes.index[clue])

    def _remove_slice(self, name: str, removed: Object) -> None:
        pool = pool_id(removed)
        del self._slices[pool][name]
        if not self._slices[pool]:
            del self._slices[pool]
            self.wide_releases.pop(pool, None)
        self._pool_changed(pool)
        for clue in set(_clues(removed["spec"])):
            del self._by_clue[clue][name]
            if not self._by_clue[clue]:
                del self._by_clue[clue]

    def _rule_concerns(self, rule: Object) -> None:
        selector = rule.get("deviceSelector") or {}
        if "driver" in selector and "pool" in selector:
            self._pool_changed(PoolID(selector["driver"], selector["pool"]))
        else:
            self._pools = {id: pool for id, pool in self._pools.items() if not selects_pool(rule, id)}
            self.epoch += 1

    def _pool_changed(self, pool: PoolID) -> None:
        self._pools.pop(pool, None)
        if len(self.viewers(pool)) > MAX_NOTED_NODES:
            self.epoch += 1
            return
        for position in self.viewers(pool):
            self._look_again(position)

    def _look_again(self, position: int) -> None:
        if position in self._seen:
            self._seen[position] = self._seen[position]._replace(epoch=-1)
            self._note(position)

    def _note(self, position: int) -> None:
        if self._capacity < self.nodes.capacity:
            self._capacity = self.nodes.capacity
            self.changes.grow(self._capacity)
        self.changes.note(position)


def _clues(spec: Object) -> Iterator[Hashable]:
    """Yield node names and labels of which every node that sees a slice has one; None stands for all nodes."""
    for place in spec.get("devices") or () if spec.get("perDeviceNodeSelection") else (spec,):
        if place.get("nodeName"):
            yield place["nodeName"]
            continue
        for term in (place.get("nodeSelector") or {}).get("nodeSelectorTerms") or [{}]:
            listed = next((each for each in term.get("matchExpressions") or () if each["operator"] == "In"), None)
            yield from ((listed["key"], value) for value in listed["values"]) if listed else (None,)
