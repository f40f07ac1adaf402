"""Says on its Node that a node behind NAT has a transport that can't cross it. Pure."""

from collections.abc import Iterable

from moorings_core.ports.objects import Object
from moorings_core.ports.sites import nat_address, site_of

TOPIC = "NAT"
NEED_DIRECT_REACH = frozenset({"vxlan", "routed", "underlay"})


def problem(backend: str, own: Object | None, nodes: Iterable[Object]) -> str:
    """Return why this node's pods are cut off from other sites, "" if they are not."""
    if own is None or backend not in NEED_DIRECT_REACH or not nat_address(own):
        return ""
    if all(site_of(node) == site_of(own) for node in nodes):
        return ""
    return (
        f"this node is behind NAT (its connections arrive from {nat_address(own)}), which the network backend {backend} can't cross: "
        "its pods and those of other sites don't reach each other. Use `moorings swap network wireguard`"
    )
