"""The smallest MTU that nodes of several sites announce. The WireGuard link has it, so pods must not send more, even within a site."""

from __future__ import annotations

from moorings_core.ports.objects import Object
from moorings_core.ports.sites import WIREGUARD_MTU

from .pod_mtu import IPV6_MINIMUM

LARGEST = 65535


class SiteMtus:
    """Follows the Nodes' annotations."""

    def __init__(self) -> None:
        self._by_node: dict[str, int] = {}
        self.smallest = LARGEST

    def update(self, name: str, node: Object | None) -> bool:
        """Note a changed or deleted Node; return whether the smallest MTU has changed."""
        mtu = _announced(node)
        if mtu == self._by_node.get(name, LARGEST):
            return False
        if mtu == LARGEST:
            del self._by_node[name]
        else:
            self._by_node[name] = mtu
        before = self.smallest
        self.smallest = min(self._by_node.values(), default=LARGEST)
        return self.smallest != before


def _announced(node: Object | None) -> int:
    text = (node["metadata"].get("annotations") or {}).get(WIREGUARD_MTU, "") if node else ""
    is_valid = text.isascii() and text.isdecimal() and len(text) <= len(str(LARGEST)) and 0 < int(text) < LARGEST
    return max(int(text), IPV6_MINIMUM) if is_valid else LARGEST
