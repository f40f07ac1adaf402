"""Which disks a machine can have, and the performance that a hyperdisk must have for its size.

Sources: machine-pd-compatibility.json of gcp-compute-persistent-disk-csi-driver, except that N4 takes no Persistent Disk
(DataBiosphere/dsub#301); the driver's #1816, #2054 and #2182 for IOPS; the wording of the refusal from astronomer/astronomer#2463.
"""

from .documents import Json
from .errors import GceError

PERSISTENT = ("pd-standard", "pd-balanced", "pd-ssd", "pd-extreme")
HYPERDISKS = ("hyperdisk-balanced", "hyperdisk-throughput", "hyperdisk-extreme")
SUPPORTED = {
    **dict.fromkeys(("a2", "c2", "c2d", "e2", "g2", "n1", "n2d", "t2a", "t2d"), PERSISTENT),
    "n2": PERSISTENT + HYPERDISKS,
    **dict.fromkeys(("a3", "c3", "c3d", "h3", "z3"), PERSISTENT[1:] + HYPERDISKS),
    **dict.fromkeys(("c4", "c4a", "c4d"), HYPERDISKS),
    **dict.fromkeys(("n4", "n4a", "n4d"), HYPERDISKS[:2]),
}
"""Disk types by machine series, the default of boot disks first"""
MOST_IOPS = 160_000


def default_type(machine_type: str) -> str:
    """Return the type of a boot disk for which none is named. machine_type: a link."""
    return SUPPORTED[_name(machine_type).partition("-")[0]][0]


def check_compatible(machine_type: str, disk: Json) -> None:
    """Raise GceError if a machine can't have a disk. Google reports this in the operation."""
    machine = _name(machine_type)
    if _name(disk["type"]) not in SUPPORTED[machine.partition("-")[0]]:
        raise GceError(
            400, "unsupportedOperation", f"[{_name(disk['type'])}, {machine}] features are not compatible for creating instance."
        )


def default_iops(disk: Json, source_disk: Json) -> Json:
    """Return the field for a new disk that names no IOPS. A clone has those of its source, whatever its own size is."""
    size = int(disk["sizeGb"])
    if "provisionedIops" in source_disk:
        return {"provisionedIops": source_disk["provisionedIops"]}
    if _name(disk["type"]) == "hyperdisk-balanced":
        return {"provisionedIops": str(min(500 * size, 3000 + 6 * size, MOST_IOPS))}
    return {}


def check_iops(disk: Json) -> None:
    """Raise GceError if the IOPS of a disk don't fit its size."""
    size = int(disk["sizeGb"])
    limits = {"hyperdisk-balanced": (min(500 * size, 3000), min(500 * size, MOST_IOPS)), "hyperdisk-extreme": (2 * size, 1200 * size)}
    if "provisionedIops" not in disk or _name(disk["type"]) not in limits:
        return
    least, most = limits[_name(disk["type"])]
    if int(disk["provisionedIops"]) < least:
        raise GceError(400, "badRequest", f"Requested provisioned IOPS cannot be smaller than {least}.")
    if int(disk["provisionedIops"]) > most:
        raise GceError(400, "badRequest", f"Requested provisioned IOPS cannot be greater than {most}.")


def _name(link: str) -> str:
    return link.rpartition("/")[2]
