"""The nodes as load balancers see them, and how much a change of them makes necessary."""

from collections import Counter
from collections.abc import Callable, Hashable, Mapping
from typing import Any

from moorings_cloud.engine.provider import ClusterView
from moorings_core.ports.objects import Object, name_of

from .context import Cloud
from .member_lists import MemberLists
from .nodes import NodeSet, balanced_facts


class BalancedNodes:
    """Passes changed nodes on to the member lists. changed: as for `NodeSet`; it has to call `settle`."""

    def __init__(self, cloud: Cloud, facts: Any, members: MemberLists, changed: Callable[[], None]) -> None:
        self._cloud, self._facts, self._members = cloud, facts, members
        self._nodes = NodeSet(cloud.nodes, balanced_facts(cloud.provider.name), changed, cloud.timing.pause)
        self.close = self._nodes.close
        self._built: ClusterView | None = None
        self._kinds: dict[str, Hashable] = {}
        self._counts = Counter[Hashable]()
        self._kinds_changed = False
        self.has_unknown = False
        """Whether a node has come whose machine the facts don't have"""

    def view(self) -> ClusterView:
        """Return the view, built on demand: only whole plans need the sorted nodes."""
        if self._built is None:
            self._take_changes()  # a plan may see a state that is over by the next `settle`
            self._built = ClusterView(self._cloud.cluster, self._cloud.name, self._nodes.nodes, self._facts)
        return self._built

    def reset(self, facts: Any) -> None:
        """Start from these facts. The caller plans all load balancers."""
        self._facts, self._built = facts, None
        self._take_changes()
        self._count({name_of(node): node for node in self._nodes.nodes})
        self._kinds_changed = False

    def settle(self) -> bool:
        """Take in the changes of nodes; return whether all load balancers have to be planned."""
        self._take_changes()
        changed, self._kinds_changed, self._built = self._kinds_changed, False, None
        return changed

    def _take_changes(self) -> None:
        changes, before = self._nodes.take_changes(), self._summary()
        self._members.note(changes)
        self._count(changes)
        self._kinds_changed |= before != self._summary()

    def _count(self, nodes: Mapping[str, Object | None]) -> None:
        provider, view = self._cloud.provider, ClusterView(self._cloud.cluster, self._cloud.name, (), self._facts)
        self.has_unknown |= any(provider.lacks_machine(node, view) for node in nodes.values() if node is not None)
        kinds = {name: provider.node_kind(node, view) for name, node in nodes.items() if node is not None}
        self._counts -= Counter(self._kinds.pop(name) for name in nodes if name in self._kinds)
        self._counts.update(kinds.values())
        self._kinds.update(kinds)

    def _summary(self) -> tuple[bool, set[Hashable]]:
        return bool(self._kinds), self._counts.keys() - {None}
