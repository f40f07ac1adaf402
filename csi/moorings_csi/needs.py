"""What several storage backends need of a machine, depending on their parameters."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any

from moorings_core.ports.needs import Need

LOOP = Need("loop", kernel_module="loop", device="/dev/loop-control")
CRYPTSETUP = Need("cryptsetup", ["cryptsetup"], ["cryptsetup-bin"], purpose="encrypted volumes", kernel_module="dm_mod")
FILE_SYSTEMS = {
    "ext4": Need("ext4", ["mkfs.ext4"], ["e2fsprogs"], kernel_module="ext4"),
    "xfs": Need("xfs", ["mkfs.xfs"], ["xfsprogs"], kernel_module="xfs"),
    "btrfs": Need("btrfs", ["mkfs.btrfs"], ["btrfs-progs"], kernel_module="btrfs"),
}


def is_on(parameters: Mapping[str, Any], switch: str) -> bool:
    """Whether an entry of `storage` sets a parameter of its StorageClass to true, in `class` or else beside it."""
    of_class = parameters.get("class") or {}
    return str(of_class.get(switch, parameters.get(switch))).lower() == "true"


def device_needs(fs_types: Sequence[str], luks_switch: str = "encrypted") -> list[Need]:
    """Return the needs of a backend that puts file systems on block devices. luks_switch: "" if it can't encrypt them."""
    needs = [replace(FILE_SYSTEMS[name], when=partial(_has_file_system, name), purpose=f"volumes on {name}") for name in fs_types]
    if luks_switch:
        needs.append(replace(CRYPTSETUP, when=partial(is_on, switch=luks_switch)))
    return needs


def _has_file_system(name: str, parameters: Mapping[str, Any]) -> bool:
    """ext4 is always needed: a StorageClass that a user creates gets it by default."""
    of_class = parameters.get("class") or {}
    of_volumes = (parameters.get("fsType"), of_class.get("fsType"), of_class.get("csi.storage.k8s.io/fstype"))
    return name in ("ext4", parameters.get("poolFsType"), *of_volumes)
