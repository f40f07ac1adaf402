"""Faults that happen at once and leave nothing to heal: `kill` of programs and pods, `truncate` and `flush`."""

from collections.abc import Sequence
from dataclasses import replace

from moorings_labs.lab import Lab
from moorings_labs.node import node_processes

from . import containers, flushing, processes
from .kind import Kind
from .records import FaultRecord


class Strike(Kind):
    """With a duration it is repeated every second."""

    def repeat(self, lab: Lab, fault: FaultRecord) -> int:
        """Strike again, and return the hits."""
        return self.apply(lab, fault, ()) or 0

    def maintain(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> FaultRecord:
        """Repeat the fault."""
        return replace(fault, hits=fault.hits + self.repeat(lab, fault))

    def is_over(self, lab: Lab, fault: FaultRecord) -> bool:
        """Whether it has no duration."""
        return fault.expires is None


class KillProgram(Strike):
    """Kills a program, which its node starts again."""

    unit = "processes"

    def apply(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> int:
        """Kill it on each node."""
        for node in fault.nodes:
            processes.kill(lab, node, fault.options.program)
        return len(fault.nodes)

    def repeat(self, lab: Lab, fault: FaultRecord) -> int:
        """Kill it where it runs again."""
        pids = [pid for node in fault.nodes if (pid := node_processes.program_of(lab.layout, node, fault.options.program))]
        for pid in pids:
            node_processes.send(pid)
        return len(pids)


class KillPods(Strike):
    """Kills the containers of pods. Their sandboxes stay, and so do their addresses."""

    unit = "processes"
    targets = ("pods",)

    def apply(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> int:
        """Return the number of killed processes."""
        pids = {pid for container in containers.running(lab, fault) for pid in container.pids}
        for pid in pids:
            node_processes.send(pid)
        return len(pids)


class Truncate(KillProgram):
    """Cuts a file once; only the kill of its program is repeated."""

    targets = ("node",)

    def prepare(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> FaultRecord:
        """Refuse a file that is not the node's."""
        processes.state_file(lab, fault.target, fault.options.file)
        return fault

    def apply(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> int:
        """Cut the file and kill the program."""
        processes.truncate(lab, fault.target, fault.options.program, fault.options.file)
        return 1


class Flush(Strike):
    """Deletes a component's tables and sockets."""

    unit = "tables and sockets"
    targets = ("node",)

    def apply(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> int:
        """Return how many there were."""
        return flushing.flush(lab, fault.target, fault.options.component)
