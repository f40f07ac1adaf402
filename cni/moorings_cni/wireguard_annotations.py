"""Reads the numbers in Nodes' WireGuard annotations. Pure."""

from collections.abc import Mapping

from moorings_core.ports.sites import WIREGUARD_MTU

from .pod_mtu import IPV6_MINIMUM


def announced_mtu(annotations: Mapping[str, str]) -> int:
    """Return the MTU that a node announces, 0 without a valid one."""
    mtu = uint16(annotations.get(WIREGUARD_MTU, ""))
    return max(mtu, IPV6_MINIMUM) if mtu else 0


def uint16(text: str) -> int:
    """Return a number below 65,536, or 0 if the text is not one."""
    return int(text) if text.isascii() and text.isdigit() and len(text) <= 5 and int(text) < 1 << 16 else 0
