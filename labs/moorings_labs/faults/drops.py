"""`partition` and `loss`: each fault has nftables tables of its own, with a counter."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress

from moorings_core.kernel.namespaces import is_netns
from moorings_core.kernel.nftables import libnftables
from moorings_labs.lab import Lab
from moorings_labs.links.ends import LinkGone, disable_offload

from . import components, drop_rules, wires
from .processes import FaultError
from .records import FaultRecord
from .wires import NetworkKind, Wire


class Drop(NetworkKind):
    """Drops all packets, or a share. A later fault that differs only in its share replaces an earlier one while it lasts."""

    def prepare(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> FaultRecord:
        """Refuse a peer that is part of the target."""
        if fault.options.component:
            return fault
        if set(fault.devices) & set(fault.peer_devices) or (fault.kind == "loss" and set(fault.pods) & set(fault.peer_pods)):
            raise FaultError(f"--peer {fault.options.peer}: expected a node other than {fault.target}, or pods that it does not select")
        return super().prepare(lab, fault, others)

    def inputs(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> list[drop_rules.Rule]:
        """Return the fault's rules."""
        is_replaced = any(other.number > fault.number and _scope(other) == _scope(fault) for other in others)
        return [] if is_replaced else drop_rules.plan(lab, fault)

    def apply(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> None:
        """Write the rules."""
        if fault.kind == "loss" and not fault.options.component:
            for end in (end for wire in _wires(lab, fault) for end in (wire.inner, wire.outer) if end.netns):
                with suppress(LinkGone):
                    disable_offload(end)
        rules = self.inputs(lab, fault, others)
        for netns, family in {*_tables(lab, fault), *((rule.netns, rule.family) for rule in rules)}:
            table_rules = [rule for rule in rules if (rule.netns, rule.family) == (netns, family)]
            libnftables.run_sync(drop_rules.render(fault, family, table_rules), netns=netns)

    def counters(self, lab: Lab, fault: FaultRecord) -> Mapping[str, int]:
        """Return the dropped packets of each table."""
        counters = {}
        for netns, family in _tables(lab, fault):
            listing = libnftables.run_sync(f"list counter {family} {drop_rules.table_name(fault)} hits", netns=netns)
            counters[f"{netns} {family}"] = sum(map(int, re.findall(r"packets (\d+)", listing)))
        return counters

    def heal(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> None:
        """Delete the tables, after a fault that this one has replaced is back: nothing may pass in between."""
        for other in others:
            if _scope(other) == _scope(fault):
                self.apply(lab, other, others)
        for netns, family in _tables(lab, fault):
            libnftables.run_sync(f"delete table {family} {drop_rules.table_name(fault)}", netns=netns)


def _scope(fault: FaultRecord) -> tuple[object, ...]:
    return fault.kind, fault.target, fault.namespace, fault.options.peer, fault.options.one_way, fault.options.component


def _wires(lab: Lab, fault: FaultRecord) -> list[Wire]:
    topology = lab.topology
    return [*wires.of(topology, fault), *wires.around(topology, fault.peer_devices, fault.peer_pods)]


def _tables(lab: Lab, fault: FaultRecord) -> Iterator[tuple[str, str]]:
    """Yield namespace and family of the fault's tables. The end of a fault looks everywhere: its nodes and pods may have been removed."""
    places = {wire.port.netns for wire in _wires(lab, fault)}
    if fault.options.component:
        places = {str(components.netns(lab, node)) for node in fault.nodes}
    if fault.phase == "healing":
        places |= {device.netns for device in lab.topology.devices if device.netns and (device.kind != "node" or fault.pods)}
    for netns in filter(is_netns, places):
        for line in libnftables.run_sync("list tables", netns=netns).splitlines():
            if line.endswith(f" {drop_rules.table_name(fault)}"):
                yield netns, line.split()[1]
