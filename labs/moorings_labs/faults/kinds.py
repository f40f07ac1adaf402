"""The table of the kinds of faults."""

from . import (
    carrier,
    clocks,
    cloud,
    components,
    disks,
    drops,
    file_damage,
    freezing,
    impairments,
    memory,
    pod_clocks,
    pod_volumes,
    power,
    shaping,
    starvation,
    strikes,
    unix_sockets,
)
from .kind import Kind
from .records import FaultRecord

KINDS: dict[str, Kind] = {
    "partition": drops.Drop(),
    "loss": drops.Drop(),
    "reject": drops.Drop(),
    "reset": drops.Drop(),
    **impairments.KINDS,
    "link-down": carrier.LinkDown(),
    **shaping.KINDS,
    "kill": power.Kill(),
    "freeze": freezing.Freeze(),
    "clock": clocks.Clock(),
    "memory": memory.Memory(),
    "cpu": starvation.Starvation(),
    "bit-flip": file_damage.FileDamage(),
    "truncate": strikes.Truncate(),
    "flush": strikes.Flush(),
    **disks.KINDS,
    **cloud.KINDS,
}


def of(fault: FaultRecord) -> Kind:
    """Return what implements a fault. Some kinds have another mechanism for a part of a node."""
    match fault.kind:
        case "delay" | "rate" if fault.options.is_narrow:
            return impairments.Relayed()
        case "kill" if fault.options.program:
            return strikes.KillProgram()
        case "kill" if fault.target_type == "pods":
            return strikes.KillPods()
        case "clock" if fault.target_type == "pods":
            return pod_clocks.PodClock()
        case "truncate" if fault.target_type == "pods":
            return file_damage.FileDamage()
        case kind if kind in pod_volumes.KINDS and fault.target_type == "pods":
            return pod_volumes.KINDS[kind]
        case "freeze" if fault.options.program:
            return freezing.FreezeProgram()
        case "partition" if fault.options.component in components.SOCKETS:
            return unix_sockets.Cut()
    return KINDS[fault.kind]
