"""Tells moorings' VXLAN device from those of other programs. Its name proves nothing where the parameter `device` chooses it."""

from __future__ import annotations

from collections.abc import Collection

from moorings_core.kernel import rtnetlink
from moorings_core.kernel.rtnetlink import Link

from .nat_rules import Tunnel

DEVICE = "moorings.vx"
ALIAS = "moorings pod network"


def is_ours(link: Link, macs: Collection[str] = ()) -> bool:
    """Whether moorings has made a link. macs: of this node's tunnel end, for a device that has no alias yet."""
    return link.kind == "vxlan" and (link.name == DEVICE or link.alias == ALIAS or link.mac in macs)


def find(name: str) -> Tunnel | None:
    """Return what our device of this name listens to, if there is one."""
    with rtnetlink.connect() as connection:
        link = connection.link(name)
    return Tunnel(int(str(link.vxlan["port"])), int(str(link.vxlan["vni"]))) if link and is_ours(link) else None
