"""`link-down`: one end of a veth is set down, and the other loses its carrier. Source: drivers/net/veth.c, veth_close."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial

from moorings_core.kernel import rtnetlink
from moorings_labs.lab import Lab
from moorings_labs.links.ends import End
from moorings_labs.networking import network

from . import wires
from .processes import wait_until
from .records import FaultRecord
from .wires import NetworkKind, Wire


class LinkDown(NetworkKind):
    """Pulls the cables of a target. Not for pods: only their CNI plugin could restore the routes to them."""

    unit = "links"
    targets = ("node", "router", "switch", "rack", "link")

    def apply(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> int:
        """Return how many links had a carrier."""
        hits = 0
        for wire in wires.of(lab.topology, fault):
            if port := wire.port.find():
                hits += port.carrier
                wire.port.configure(rtnetlink.set_link(port.index, up=False))
        return hits

    def heal(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> None:
        """Set the ends up that no other fault holds down. The kernel has deleted the routes over them."""
        topology = lab.topology
        held = [wire for other in others if other.kind == fault.kind for wire in wires.of(topology, other)]
        released = [wire for wire in filter(Wire.exists, wires.of(topology, fault)) if all(wire.port != other.port for other in held)]
        for wire in released:
            wire.port.configure(rtnetlink.set_link(wire.port.require().index, up=True))
        for wire in released:
            if all(wire.link != other.link for other in held):
                for end in (wire.inner, wire.outer):
                    wait_until(partial(_is_back, end), f"{end} has no carrier")
        if topology.of_kind("router"):
            network.restore_routes(lab.layout, topology)


def _is_back(end: End) -> bool:
    """Asking for a link also runs the kernel's deferred work on its carrier. Source: net/core/rtnetlink.c, rtnl_getlink."""
    link = end.find() if end.netns else None
    return link is None or link.carrier
