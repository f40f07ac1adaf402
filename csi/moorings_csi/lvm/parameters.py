"""`storage[].parameters` of the backend `lvm`."""

import re
from collections.abc import Mapping
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

from moorings_core.config import parameter_types
from moorings_core.config.parameter_types import TEXT, TEXTS, shaped
from moorings_core.ports.needs import Need
from moorings_core.ports.parameters import Declaration, Parameter
from moorings_core.ports.shapes import Either, Record
from moorings_core.ports.volume_traits import NODE
from moorings_csi import encryption, room
from moorings_csi.needs import LOOP, device_needs, is_on
from moorings_csi.parameters import CLASS, CSI_DRIVER, SMALLEST_POOL, class_parameter, device_capabilities

FS_TYPES = ("ext4", "xfs")
"""Not btrfs: before Linux 6.7 a clone can't be mounted beside its source"""
VOLUME_GROUP = "volumeGroup"
THIN_POOL = "thinPool"
CLASS_PARAMETERS = (VOLUME_GROUP, THIN_POOL, *encryption.CLASS_PARAMETERS)
DEFAULT_GROUP = "moorings"
DEFAULT_THIN_POOL = "moorings_thin"
DEFAULT_LAB_SIZE = "10Gi"
DEFAULT_OVERCOMMIT = "4"


@shaped(TEXT)
def check_name(value: Any) -> str:
    """Take the name of a volume group or logical volume. Source: lvm(8), VALID NAMES."""
    if re.fullmatch(r"[A-Za-z0-9+_][A-Za-z0-9+_.-]{0,39}", str(value)):
        return ""
    return f"expected a name of up to 40 letters, digits and + _ . - (without /dev/), got {str(value)[:100]!r}"


def devices_by_group(parameters: Mapping[str, Any]) -> dict[str, list[Path]]:
    """Return the parameter `devices`: a mapping, or a list (on the command line separated by commas) for `volumeGroup`."""
    devices = parameters.get("devices") or {}
    if not isinstance(devices, Mapping):
        devices = {parameters.get(VOLUME_GROUP, DEFAULT_GROUP): devices.split(",") if isinstance(devices, str) else devices}
    return {str(group): [Path(path) for path in paths] for group, paths in devices.items()}


@shaped(Either((TEXTS, Record(others=TEXTS))))
def _check_devices(value: Any) -> str:
    groups = value if isinstance(value, Mapping) else {DEFAULT_GROUP: value}
    for group, paths in groups.items():
        if not isinstance(paths, list) or not all(isinstance(path, str) and path.startswith("/dev/") for path in paths):
            return f"expected a list such as [/dev/sdb], or one for each volume group, such as {{data: [/dev/sdb]}}; got {value!r}"
        if wrong := check_name(group):
            return wrong
    return ""


TOOLS = Need("lvm", ["lvm"], ["lvm2"], kernel_module="dm_mod")
THIN_TOOLS = Need(
    "thin_check",
    ["thin_check"],
    ["thin-provisioning-tools"],
    when=partial(is_on, switch="thin"),
    purpose="thin volumes",
    kernel_module="dm_mod",
)
_FLAG = parameter_types.TRUE_OR_FALSE
LVM = Declaration(
    (
        Parameter(VOLUME_GROUP, "text", "volume group of the volumes", DEFAULT_GROUP, check_name, in_class=True),
        Parameter("fsType", " or ".join(FS_TYPES), "file system of volumes", "ext4", parameter_types.one_of(*FS_TYPES, ""), in_class=True),
        Parameter("thin", _FLAG, "volumes take space only as they fill", "false", parameter_types.word_flag, in_class=True),
        Parameter(THIN_POOL, "text", "an existing thin pool", f"{DEFAULT_THIN_POOL}, created on first use", check_name, in_class=True),
        *encryption.declared_parameters(),
        Parameter(
            "devices", "list of paths", "blank devices from which to create the volume group", "", _check_devices, shared=True, live=True
        ),
        Parameter(
            "overcommit",
            "whole number",
            "the maximum total size of thin volumes, as a multiple of their pool's size",
            DEFAULT_OVERCOMMIT,
            parameter_types.whole(1, 1000),
            shared=True,
            live=True,
        ),
        Parameter(
            "everyNode",
            _FLAG,
            "report a problem if a node does not have the volume group",
            "true",
            parameter_types.word_flag,
            shared=True,
            live=True,
        ),
        Parameter(
            "poolSize",
            parameter_types.AMOUNT,
            "in a lab: size of each node's volume group",
            DEFAULT_LAB_SIZE,
            parameter_types.amount(SMALLEST_POOL),
            shared=True,
        ),
        *CLASS,
        *CSI_DRIVER,
        class_parameter("fsType", "thin", *CLASS_PARAMETERS),
    ),
    "a volume is a logical volume of LVM",
    capabilities=device_capabilities,
    volume_traits=partial(room.on_device, topology=NODE, unit=4 * room.MIB),
    needs=[TOOLS, THIN_TOOLS, *device_needs(FS_TYPES), replace(LOOP, roles=(), purpose="a lab's volume groups")],
    csi_driver={"volumeLifecycleModes": ["Persistent"]},
    real_root_for="block devices",
    implementation="moorings_csi.backends:lvm",
)
