"""Tells moorings' VXLAN device from those of other programs. Its name proves nothing where the parameter `device` chooses it."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from typing import Any

from moorings_core.kernel import rtnetlink
from moorings_core.kernel.rtnetlink import Link

from .nat_rules import Tunnel

DEVICE = "moorings.vx"
SPARE_DEVICES = ("moorings.vx1", "moorings.vx2")
"""For a new tunnel while the old one has the configured name"""
VNI = 1
PORT = 8472
ALIAS = "moorings pod network"


def is_ours(link: Link, macs: Collection[str] = ()) -> bool:
    """Whether moorings has made a link. macs: of this node's tunnel end, for a device that has no alias yet."""
    return link.kind == "vxlan" and (link.name in (DEVICE, *SPARE_DEVICES) or link.alias == ALIAS or link.mac in macs)


def configured(parameters: Mapping[str, Any]) -> Tunnel:
    """Return the tunnel that parameters ask for."""
    return Tunnel(int(parameters.get("port", PORT)), int(parameters.get("vni", VNI)))


def tunnel_of(link: Link) -> Tunnel:
    """Return what a VXLAN device listens to."""
    return Tunnel(int(str(link.vxlan["port"])), int(str(link.vxlan["vni"])))


def to_guard(expected: Iterable[Mapping[str, Any]]) -> frozenset[Tunnel]:
    """Return what our devices listen to, or will with the expected parameters. Any other port may be another program's."""
    with rtnetlink.connect() as connection:
        return frozenset({*(tunnel_of(link) for link in connection.links() if is_ours(link)), *map(configured, expected)})
