"""How many disks a machine can have beside its boot disk, by its type. Pure.

Sources: machine families, in the Compute Engine docs; pkg/constants and pkg/gce-pd-csi-driver of gcp-compute-persistent-disk-csi-driver,
v1.28.1.
"""

from collections.abc import Mapping, Sequence

SMALL = ("f1-micro", "g1-small", "e2-micro", "e2-small", "e2-medium")
SMALL_LIMIT = 15
LIMIT = 127
BY_SIZE: Mapping[str, Sequence[tuple[int, int]]] = {
    "c4": ((2, 7), (4, 15), (24, 31), (48, 63), (96, 127)),
    "c4a": ((2, 7), (8, 15), (48, 31), (72, 63)),
    "c4d": ((2, 3), (4, 7), (8, 15), (96, 31), (192, 63), (384, 127)),
    "n4": ((8, 15), (80, 31)),
    "n4a": ((8, 15), (64, 31)),
    "n4d": ((8, 15), (96, 31)),
    "a4x": ((1, 63), (2, 127)),
}
"""Limits up to a number of CPUs, for a4x of GPUs"""
BY_FAMILY = {"x4": 39, "a4": 127}
METAL = {"a4x": 31, "c3": 15}


def limit_of(machine_type: str) -> int:
    """Return the limit for a type such as "n4-standard-8"."""
    if machine_type in SMALL:
        return SMALL_LIMIT
    family, _, rest = machine_type.partition("-")
    if rest.endswith("metal") and family in METAL:
        return METAL[family]
    if family in BY_SIZE:
        sizes = [int(part.rstrip("g")) for part in rest.split("-") if part.rstrip("g").isdecimal()]
        size = sizes[0] if sizes else 1 << 30
        return next((limit for most, limit in BY_SIZE[family] if size <= most), BY_SIZE[family][-1][1])
    return BY_FAMILY.get(family, LIMIT)
