"""`freeze`: nodes and pods by the cgroup freezer, programs by SIGSTOP."""

import signal
from collections.abc import Sequence
from dataclasses import replace
from functools import partial

from moorings_labs.host import cgroups
from moorings_labs.lab import Lab
from moorings_labs.node import node_processes

from . import containers, processes
from .kind import Kind
from .records import FaultRecord


class Freeze(Kind):
    """Stops all processes of nodes, pods or containers. Notes: the name of each container, by its cgroup."""

    unit = "processes"
    targets = ("node", "rack", "pods")

    def prepare(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> FaultRecord:
        """Find the containers."""
        if not fault.options.container:
            return fault
        return replace(fault, notes={container.cgroup: container.name for container in containers.running(lab, fault)})

    def apply(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> int:
        """Return the number of frozen processes."""
        for group in _groups(fault):
            cgroups.freeze(lab.layout.cgroup, group)
        for group in _groups(fault):
            processes.wait_until(partial(cgroups.is_frozen, lab.layout.cgroup, group), f"{group} is not frozen")
        return sum(len(cgroups.members(lab.layout.cgroup, group)) for group in _groups(fault))

    def heal(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> None:
        """Thaw what no other fault has frozen."""
        held = {group for other in others if other.kind == fault.kind and not other.options.program for group in _groups(other)}
        for group in _groups(fault) - held:
            cgroups.thaw(lab.layout.cgroup, group)


class FreezeProgram(Kind):
    """Stops one program. Notes: its process on each node."""

    unit = "processes"

    def prepare(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> FaultRecord:
        """Find the processes."""
        pids = {node: processes.process_of(lab, node, fault.options.program) for node in fault.nodes}
        return replace(fault, notes={node: node_processes.identity(pid) for node, pid in pids.items()})

    def apply(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> int:
        """Stop them."""
        pids = _pids(fault)
        for pid in pids:
            node_processes.send(pid, signal.SIGSTOP)
        return len(pids)

    def is_over(self, lab: Lab, fault: FaultRecord) -> bool:
        """Whether they have been killed."""
        return not _pids(fault)

    def heal(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> None:
        """Resume those that no other fault has stopped."""
        held = [_pids(other) for other in others if other.kind == fault.kind and other.options.program]
        for pid in _pids(fault).difference(*held):
            node_processes.send(pid, signal.SIGCONT)


def _groups(fault: FaultRecord) -> set[str]:
    if fault.options.container:
        return set(fault.notes)
    return {*fault.nodes, *(pod.cgroup for pod in fault.pods)}


def _pids(fault: FaultRecord) -> set[int]:
    return set(map(node_processes.pid_with, fault.notes.values())) - {0}
