"""`partition`, `loss`, `reject` and `reset`: each fault has nftables tables of its own, with a counter."""

from collections.abc import Mapping, Sequence
from contextlib import suppress

from moorings_labs.lab import Lab
from moorings_labs.links.ends import LinkGone, disable_offload

from . import drop_rules, selection, tables, wires
from .processes import FaultError
from .records import FaultRecord
from .wires import NetworkKind, Wire


class Drop(NetworkKind):
    """Drops all packets, or a share. A later fault that differs only in its share replaces an earlier one while it lasts."""

    def prepare(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> FaultRecord:
        """Refuse a peer that is part of the target."""
        if fault.options.component:
            return fault
        if set(fault.devices) & set(fault.peer_devices):
            raise FaultError(f"--peer {fault.options.peer}: expected a node other than {fault.target}")
        fault = super().prepare(lab, fault, others)
        if (fault.peer_ranges or fault.kind in selection.ANSWERING_KINDS) and not selection.plan(lab, fault):
            raise FaultError(f"{fault.kind} would match no packet of {fault.target}: name a device or pods, and a peer of their IP version")
        return fault

    def inputs(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> list[drop_rules.Rule]:
        """Return the fault's rules."""
        is_replaced = any(other.number > fault.number and _scope(other) == _scope(fault) for other in others)
        return [] if is_replaced else selection.plan(lab, fault)

    def apply(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> None:
        """Write the rules."""
        if fault.kind == "loss" and not fault.options.component:
            for end in (end for wire in _wires(lab, fault) for end in (wire.inner, wire.outer) if end.netns):
                with suppress(LinkGone):
                    disable_offload(end)
        tables.write(lab, fault, self.inputs(lab, fault, others))

    def counters(self, lab: Lab, fault: FaultRecord) -> Mapping[str, int]:
        """Return the packets of each table."""
        return tables.counters(lab, fault)

    def heal(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> None:
        """Delete the tables, after a fault that this one has replaced is back: nothing may pass in between."""
        for other in others:
            if _scope(other) == _scope(fault):
                self.apply(lab, other, others)
        tables.delete(lab, fault)


def _scope(fault: FaultRecord) -> tuple[object, ...]:
    options = fault.options
    target = (fault.target, fault.namespace, options.replica, options.share, options.clients)
    return fault.kind, target, options.peer, options.one_way, options.component, options.port, options.domain


def _wires(lab: Lab, fault: FaultRecord) -> list[Wire]:
    topology = lab.topology
    return [*wires.of(topology, fault), *wires.around(topology, fault.peer_devices, fault.peer_pods)]
