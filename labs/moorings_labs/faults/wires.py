"""The veth pairs that a fault of the network acts on: those that lead out of its target."""

import hashlib
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass, replace

from moorings_labs.lab import Lab
from moorings_labs.links.ends import End
from moorings_labs.node import node_processes
from moorings_labs.topology.model import Device, Link, Topology

from .kind import Kind
from .processes import FaultError
from .records import FaultRecord, Pod, TargetType


@dataclass(frozen=True, slots=True)
class Wire:
    """A link, or a pod's veth. The inner end is the target's; of a link A:B it is A's."""

    inner: End
    outer: End
    inner_device: Device | None
    """None for a pod"""
    outer_device: Device
    link: str = ""

    def exists(self) -> bool:
        """Whether the pair is there: it goes with its pod, or with its node's power."""
        return all(end.find() for end in (self.inner, self.outer) if end.netns)

    @property
    def port(self) -> End:
        """The end that a fault changes: a switch's, else a router's, so that nodes, pods and the machine keep their own settings."""
        is_inner = self.inner_device is not None and self.inner_device.kind == "switch"
        return self.inner if is_inner else self.outer

    def directions(self, *, one_way: bool) -> list[tuple[End, End]]:
        """Return senders and receivers."""
        return [(self.inner, self.outer), (self.outer, self.inner)][: 1 if one_way else 2]


class NetworkKind(Kind):
    """A kind whose `apply` can be repeated, and is whenever its wires have changed."""

    unit = "packets"
    targets: tuple[TargetType, ...] = ("node", "router", "switch", "rack", "link", "pods")
    is_network = True

    def prepare(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> FaultRecord:
        """Refuse targets without wires."""
        for pod in (*fault.pods, *fault.peer_pods):
            if not pod.port:
                cause = "is not wired by a veth" if pod.netns else "uses its node's network"
                raise FaultError(f"pod {pod.name} {cause}: name its node, {pod.node}, perhaps with --port, or narrow the selector")
        wires = of(lab.topology, fault)
        if not any(wire.exists() for wire in wires):
            raise FaultError(f"{fault.target} has no link at the moment: `moorings status {lab.state.name}` shows what is off")
        return replace(fault, links=tuple(wire.link for wire in wires if wire.link), notes=self._notes(lab, fault, others))

    def maintain(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> FaultRecord:
        """Apply the fault to new pods, and to the links of nodes that were started again."""
        notes = self._notes(lab, fault, others)
        hits = self.apply(lab, fault, others) if notes != fault.notes else 0
        return replace(fault, notes=notes, hits=fault.hits + (hits or 0))

    def inputs(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> object:
        """Return what `apply` depends on besides the wires."""
        return None

    def _notes(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> dict[str, str]:
        """A node's process starts after its link has been given its own properties, so a new one means that the link is finished."""
        wires = [wire for wire in of(lab.topology, fault) if wire.exists()]
        devices = [device for wire in wires for device in (wire.inner_device, wire.outer_device) if device]
        boots = [node_processes.pid_of(lab.layout, device.name) for device in devices]
        return {"applied": hashlib.sha256(repr((wires, boots, self.inputs(lab, fault, others))).encode()).hexdigest()}


def of(topology: Topology, fault: FaultRecord) -> list[Wire]:
    """Return the wires of a fault's target, including those that are gone."""
    if fault.target_type == "link":
        return [_wire(topology, link, fault.target.partition(":")[0]) for link in topology.links if link.name in fault.links]
    return around(topology, fault.devices, fault.pods)


def around(topology: Topology, devices: Collection[str], pods: Iterable[Pod]) -> list[Wire]:
    """Return the links with exactly one end among some devices, and the veths of pods."""
    wires = []
    for link in topology.links:
        inside = [end.device for end in link.ends if end.device in devices]
        if len(inside) == 1:
            wires.append(_wire(topology, link, inside[0]))
    nodes = {device.name: device for device in topology.devices}
    for pod in pods:
        if pod.port and (node := nodes.get(pod.node)):
            wires.append(Wire(End(pod.netns, "eth0"), End(node.netns or "", pod.port), None, node))
    return wires


def _wire(topology: Topology, link: Link, device: str) -> Wire:
    inner = topology.device(device)
    outer = topology.device(link.peer(device).device)
    ends = (End(inner.netns or "", link.end(device).name), End(outer.netns or "", link.peer(device).name))
    return Wire(*ends, inner, outer, link.name)
