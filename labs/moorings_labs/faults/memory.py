"""`memory`: cgroups are limited to about what they use, and the OOM killer acts.

Without CAP_SYS_RESOURCE no oom_score_adj protects the agent, which is larger than most pods. So the pods' limit is reached first.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace

from moorings_labs.host import cgroups
from moorings_labs.lab import Lab

from .kind import Kind
from .processes import FaultError
from .records import FaultRecord

POD_ROOM = 16 << 20
"""The OOM killer chooses by size: a pod that allocates has to outgrow small, idle neighbours"""
SYSTEM_ROOM = 96 << 20
"""For the agent and containerd to restart what was killed, as a kubelet's systemReserved"""


class Memory(Kind):
    """Notes: the former limit of each cgroup."""

    unit = "allocations"
    targets = ("node", "rack", "pods")

    def prepare(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> FaultRecord:
        """Note the limits that hold without any fault."""
        if fault.pods and fault.options.system:
            raise FaultError("--system is for nodes, not pods")
        limits = {group: limit for other in others if other.kind == fault.kind for group, limit in other.notes.items()}
        notes = {group: limits.get(group, str(cgroups.memory_limit(lab.layout.cgroup, group) or 0)) for group in _rooms(lab, fault)}
        return replace(fault, notes=notes)

    def apply(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> None:
        """Limit the groups; that of all pods may not exist before the first pod."""
        for group, room in _rooms(lab, fault).items():
            if group in fault.nodes or cgroups.memory_limit(lab.layout.cgroup, group) is not None:
                cgroups.limit_memory_to_usage(lab.layout.cgroup, group, room)

    def counters(self, lab: Lab, fault: FaultRecord) -> Mapping[str, int]:
        """Return how often each limit was met. Cgroup v1 counts OOM kills only in the container's group, which goes with it."""
        return {group: cgroups.memory_limit_hits(lab.layout.cgroup, group) for group in fault.notes}

    def heal(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> None:
        """Restore the limits that no other fault has set."""
        for group, limit in fault.notes.items():
            rooms = [_rooms(lab, other)[group] for other in others if other.kind == fault.kind and group in _rooms(lab, other)]
            if not rooms or min(rooms) > _rooms(lab, fault).get(group, 0):
                cgroups.limit_memory(lab.layout.cgroup, group, int(limit))
                if rooms and cgroups.memory_limit(lab.layout.cgroup, group) is not None:
                    cgroups.limit_memory_to_usage(lab.layout.cgroup, group, min(rooms))


def _rooms(lab: Lab, fault: FaultRecord) -> dict[str, int]:
    """Return by how much each cgroup may still grow."""
    rooms = {pod.cgroup: POD_ROOM for pod in fault.pods}
    for node in fault.nodes:
        spares_system = lab.plan(node).is_node and not fault.options.system
        rooms |= {f"{node}/kubepods": POD_ROOM, node: POD_ROOM + SYSTEM_ROOM} if spares_system else {node: 0}
    return rooms
