"""Ends faults without a record: those of release 06c70b10, and of programs that call `processes.freeze` and the like themselves."""

from collections.abc import Collection

from moorings_core.kernel.namespaces import is_netns
from moorings_core.kernel.nftables import libnftables
from moorings_labs.host import cgroups
from moorings_labs.lab import Lab
from moorings_labs.topology.derivation import port_name

from . import clocks, components, disk_tracers, processes, unix_sockets

DISK_KINDS = ("disk-full", "io-error", "slow-disk")
KINDS = ("memory", "freeze", "partition", "loss", *DISK_KINDS, "clock", "kill")


def heal(lab: Lab, node: str, kinds: Collection[str]) -> None:
    """End some kinds, but for `kill`. The order matters: a frozen program can't be restarted, nor left by its tracer."""
    plan = lab.plan(node)
    if "memory" in kinds:
        cgroups.limit_memory(lab.layout.cgroup, node, plan.node.memory)
    if "freeze" in kinds:
        processes.thaw(lab, node)
    for kind in {"partition", "loss"}.intersection(kinds):
        _delete_table(f"/run/netns/{lab.layout.switch}", f"table bridge fault_{kind}_{port_name(plan.address)}")
        _delete_table(str(components.netns(lab, node)), f"table inet fault_{kind}_dns")
    if "partition" in kinds:
        unix_sockets.heal(lab, node)
    for kind in set(DISK_KINDS).intersection(kinds):
        disk_tracers.heal(lab, kind, node)
    if "clock" in kinds:
        clocks.heal(lab, node)


def _delete_table(netns: str, table: str) -> None:
    if is_netns(netns) and table in libnftables.run_sync("list tables", netns=netns).splitlines():
        libnftables.run_sync(f"delete {table}", netns=netns)
