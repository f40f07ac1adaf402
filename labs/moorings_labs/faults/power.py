"""`kill` of whole nodes: they are off until the fault heals."""

import asyncio
from collections.abc import Sequence

from moorings_core.ports.errors import MooringsError
from moorings_labs.lab import Lab, LabError
from moorings_labs.lifecycle import lab_lifecycle
from moorings_labs.node import node_processes

from . import records
from .kind import Kind
from .records import FaultRecord


class Kill(Kind):
    """Powers nodes off."""

    unit = "nodes"
    needs_power = False

    def apply(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> int:
        """Return how many nodes were running."""
        running = sum(bool(node_processes.pid_of(lab.layout, node)) for node in fault.nodes)
        asyncio.run(lab_lifecycle.power_off_at_once(lab, fault.nodes))
        return running

    def is_over(self, lab: Lab, fault: FaultRecord) -> bool:
        """Whether `up` or `node start` has started them all."""
        return all(node_processes.pid_of(lab.layout, node) for node in fault.nodes)

    def heal(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> None:
        """Start the nodes that no other fault keeps off."""
        held = {node for other in others if _is_power_off(other) for node in other.nodes}
        problems = []
        for node in fault.nodes:
            if node not in held and not node_processes.pid_of(lab.layout, node):
                try:
                    asyncio.run(lab_lifecycle.power_off(lab, node))  # `apply` may have been interrupted
                    asyncio.run(lab_lifecycle.power_on(lab, node))
                except (MooringsError, OSError) as error:  # one full disk must not keep a rack off
                    problems.append(f"{node} does not start: {str(error) or repr(error)}")
        if problems:
            raise LabError("; ".join(problems))

    def wait_until_healed(self, lab: Lab, fault: FaultRecord, timeout: float) -> None:
        """Wait until the nodes are Ready, unless another fault prevents that."""
        others = records.active(lab)
        for node in fault.nodes:
            if node_processes.pid_of(lab.layout, node) and not any(keeps_from_server(lab, other, node) for other in others):
                asyncio.run(lab_lifecycle.wait_until_started(lab, node, timeout))


def reboot(lab: Lab, node: str) -> None:
    """Power a node off and on, without waiting for it."""
    asyncio.run(lab_lifecycle.power_off(lab, node))
    asyncio.run(lab_lifecycle.power_on(lab, node))


def keeps_from_server(lab: Lab, fault: FaultRecord, node: str) -> bool:
    """Whether a fault stops a node or the server, or cuts a link of either."""
    if fault.options.component or fault.ports or not (fault.kind in ("partition", "reject", "link-down", "freeze") or _is_power_off(fault)):
        return False
    pair = {node, *lab.servers}
    touched = {*fault.nodes, *(device for link in fault.links for device in link.split(":"))}
    return bool(pair & touched) and (not fault.options.peer or bool(pair & set(fault.peer_devices)))


def _is_power_off(fault: FaultRecord) -> bool:
    return fault.kind in ("kill", "power-cut") and not fault.options.program
