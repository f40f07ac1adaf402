"""Which disk type a machine series takes when none is named. Pure.

Source: machine-pd-compatibility.json of gcp-compute-persistent-disk-csi-driver. It lists Persistent Disk for N4 and C4A, which refuse it
(DataBiosphere/dsub#301, linux-kdevops/kdevops#77). Series that are not listed here are newer, and take hyperdisks.
"""

STANDARD = frozenset({"a2", "c2", "c2d", "custom", "e2", "f1", "g1", "g2", "m1", "m2", "n1", "n2", "n2d", "t2a", "t2d"})
"""Series that take pd-standard and pd-balanced. Custom types without a series are N1"""
BALANCED = frozenset({"a3", "c3", "c3d", "h3", "m3", "z3"})
"""Series that take pd-balanced, but not pd-standard"""
HYPERDISK_ONLY = ("-metal", "a3-ultragpu-8g")
"""Endings of types in those series that take no Persistent Disk"""


def boot_disk_type(machine_type: str) -> str:
    """Return the balanced type for a machine type such as "n4-standard-8"."""
    persistent = machine_type.partition("-")[0] in STANDARD | BALANCED and not machine_type.endswith(HYPERDISK_ONLY)
    return "pd-balanced" if persistent else "hyperdisk-balanced"


def data_disk_type(machine_type: str) -> str:
    """Return pd-standard, the default of Google's driver, if the machine takes it or is not known; else the balanced type."""
    return "pd-standard" if not machine_type or machine_type.partition("-")[0] in STANDARD else boot_disk_type(machine_type)
