"""Selected nodes in shards of a bounded size, so that a node's change rewrites few entries. Pure.

Each shard has its own EndpointSlices and RoleBinding. These are the only record: a start reads from them where each node is.
"""

from collections import OrderedDict
from collections.abc import Collection, Iterable

MAX_NODES = 100
"""As kube-controller-manager's --max-endpoints-per-slice"""


class Shards:
    """A node stays in its shard, and a new one fills a gap."""

    def __init__(self) -> None:
        self.nodes: dict[int, set[str]] = {}
        self.of: dict[str, int] = {}
        self._with_room = OrderedDict[int, None]()

    def restore(self, selected: Collection[str], listed: Iterable[tuple[int, str]]) -> None:
        """Put nodes where objects list them, as far as there is room. Of two shards the later one is where a node was moving."""
        for shard, name in sorted(listed, reverse=True):
            if name in selected and name not in self.of and len(self.nodes.get(shard, ())) < MAX_NODES:
                self._put(name, shard)
        for name in sorted(selected):
            self.add(name)

    def add(self, name: str) -> int:
        """Return a node's shard, which it gets if it has none."""
        if name not in self.of:
            self._put(name, next(iter(self._with_room)) if self._with_room else self._unused())
        return self.of[name]

    def remove(self, name: str) -> int | None:
        """Take a node out, and return the shard that it had."""
        shard = self.of.pop(name, None)
        if shard is not None:
            self.nodes[shard].remove(name)
            self._with_room[shard] = None
        return shard

    def _unused(self) -> int:
        return next(shard for shard in range(len(self.nodes), -1, -1) if shard not in self.nodes)

    def _put(self, name: str, shard: int) -> None:
        self.of[name], self._with_room[shard] = shard, None
        self.nodes.setdefault(shard, set()).add(name)
        if len(self.nodes[shard]) >= MAX_NODES:
            del self._with_room[shard]
