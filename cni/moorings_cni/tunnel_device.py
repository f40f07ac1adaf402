"""Tells moorings' VXLAN device from those of other programs. Its name proves nothing where the parameter `device` chooses it."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Any

from moorings_core.kernel import rtnetlink
from moorings_core.kernel.rtnetlink import Link

from .nat_rules import Tunnel

DEVICE = "moorings.vx"
VNI = 1
PORT = 8472
ALIAS = "moorings pod network"


def is_ours(link: Link, macs: Collection[str] = ()) -> bool:
    """Whether moorings has made a link. macs: of this node's tunnel end, for a device that has no alias yet."""
    return link.kind == "vxlan" and (link.name == DEVICE or link.alias == ALIAS or link.mac in macs)


def to_guard(parameters: Mapping[str, Any], *, is_expected: bool) -> Tunnel | None:
    """Return what our device listens to, or will once it is created. Without a device, the port may be another program's."""
    with rtnetlink.connect() as connection:
        link = connection.link(str(parameters.get("device", DEVICE)))
    if link and is_ours(link):
        return Tunnel(int(str(link.vxlan["port"])), int(str(link.vxlan["vni"])))
    return Tunnel(int(parameters.get("port", PORT)), int(parameters.get("vni", VNI))) if is_expected else None
