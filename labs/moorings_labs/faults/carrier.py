"""`link-down`: one end of a veth is set down, and the other loses its carrier. Source: drivers/net/veth.c, veth_close."""

import asyncio
from collections.abc import Collection, Sequence
from contextlib import suppress
from functools import partial

from moorings_core.kernel import rtnetlink
from moorings_core.kernel.wiring import lost_routes
from moorings_labs.lab import Lab, LabError
from moorings_labs.lifecycle import convergence
from moorings_labs.links.ends import End
from moorings_labs.networking import network, wiring_plan
from moorings_labs.topology.routing import Routing

from . import wires
from .processes import wait_until
from .records import FaultRecord
from .wires import NetworkKind, Wire

DOWNLINK_SECONDS = 10.0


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
        if fault.target_type == "router" and topology.device(fault.target).asn:
            _restore_downlinks(lab, fault.target, released)
        _set_up(released)
        for wire in released:
            if all(wire.link != other.link for other in held):
                for end in (wire.inner, wire.outer):
                    wait_until(partial(_is_back, end), f"{end} has no carrier")
        if topology.of_kind("router"):
            _restore_routes(lab, {end.netns for wire in released for end in (wire.inner, wire.outer)})


def _restore_routes(lab: Lab, places: Collection[str]) -> None:
    topology = lab.topology
    devices = {device.name for device in topology.devices if network.exists(device)}
    for namespace in wiring_plan.plan(lab.layout, topology, devices, {}):
        if (netns := str(network.NETNS / namespace.name)) in places:
            lost_routes.restore(netns, namespace.routes)


def _restore_downlinks(lab: Lab, router: str, released: Sequence[Wire]) -> None:
    """A spine that gets traffic while it knows only some leaves sends a load balancer's flows to other nodes, which reset them."""
    routing = Routing(lab.layout, lab.topology)
    downlinks = [wire for wire in released if wire.outer_device.asn and routing.depth(wire.outer_device.name) > routing.depth(router)]
    if downlinks:
        _set_up(downlinks)
        with suppress(LabError):  # another fault may keep a session down
            asyncio.run(convergence.of_interfaces(lab, router, {wire.inner.interface for wire in downlinks}, DOWNLINK_SECONDS))


def _set_up(released: Sequence[Wire]) -> None:
    for wire in released:
        wire.port.configure(rtnetlink.set_link(wire.port.require().index, up=True))


def _is_back(end: End) -> bool:
    """Asking for a link also runs the kernel's deferred work on its carrier. Source: net/core/rtnetlink.c, rtnl_getlink."""
    link = end.find() if end.netns else None
    return link is None or link.carrier
