"""The smallest MTU that nodes of several sites announce. The WireGuard link has it, so pods must not send more, even within a site."""

from moorings_core.ports.objects import Object

from .wireguard_annotations import announced_mtu

LARGEST = 65535


class SiteMtus:
    """Follows the Nodes' annotations."""

    def __init__(self) -> None:
        self._by_node: dict[str, int] = {}
        self.smallest = LARGEST

    def update(self, name: str, node: Object | None) -> bool:
        """Note a changed or deleted Node; return whether the smallest MTU has changed."""
        annotations = node["metadata"].get("annotations") if node else None
        mtu = announced_mtu(annotations or {}) or LARGEST
        if mtu == self._by_node.get(name, LARGEST):
            return False
        if mtu == LARGEST:
            del self._by_node[name]
        else:
            self._by_node[name] = mtu
        before = self.smallest
        self.smallest = min(self._by_node.values(), default=LARGEST)
        return self.smallest != before
