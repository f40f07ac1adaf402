"""`storage[].parameters` of the storage backends: those of the pool, the StorageClass and the CSIDriver."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any

from moorings_core.config import parameter_types
from moorings_core.config.parameter_types import CLASS_TEXT, shaped
from moorings_core.ports.parameters import Capability, Check, Declaration, Parameter
from moorings_core.ports.shapes import Either, Field, Flag, Record
from moorings_core.ports.volume_traits import NODE, VolumeTraits

from . import encryption, room
from .needs import FILE_SYSTEMS, LOOP, device_needs, is_on

FS_TYPES = ("ext4", "xfs", "btrfs")
SMALLEST_POOL = 512 << 20
PREFIX = "csi.storage.k8s.io/"
CLASS = (
    Parameter("driver", "text", "provisioner of the StorageClass", "BACKEND.csi.moorings.dev", parameter_types.text),
    Parameter(
        "reclaimPolicy",
        "Delete or Retain",
        "what happens to a volume when its claim is deleted",
        "Delete",
        parameter_types.one_of("Delete", "Retain"),
    ),
    Parameter(
        "volumeBindingMode",
        "Immediate or WaitForFirstConsumer",
        "when volumes are created",
        "WaitForFirstConsumer",
        parameter_types.one_of("Immediate", "WaitForFirstConsumer"),
    ),
    Parameter("allowVolumeExpansion", parameter_types.TRUE_OR_FALSE, "claims may grow", "true", parameter_types.flag),
)
CSI_DRIVER = (
    Parameter("attach", parameter_types.TRUE_OR_FALSE, "volumes are attached to nodes before they are mounted", "", parameter_types.flag),
    Parameter("storageCapacity", parameter_types.TRUE_OR_FALSE, "the scheduler considers free capacity", "", parameter_types.flag),
)
CLASS_VALUE = Either((CLASS_TEXT, Record(others=CLASS_TEXT)))


def class_shape(*switches: str) -> Record:
    """Return the shape of the parameter `class`: text, except for the switches."""
    return Record([Field(name, Flag(reads_text=True)) for name in switches], others=CLASS_VALUE)


def class_parameter(*known: str) -> Parameter:
    """Return the parameter `class` of a backend whose StorageClasses have these parameters."""

    @shaped(class_shape(*(name for name in known if name in ("thin", encryption.ENCRYPTED))))
    def check(value: Any) -> str:
        if wrong := parameter_types.mapping(value):
            return wrong
        unknown = [name for name in value or () if name not in known and not str(name).startswith(PREFIX)]
        return f"{unknown[0]!r} is not a parameter of its StorageClasses; known: {', '.join(known)}" if unknown else ""

    return Parameter("class", "mapping", f"parameters of the StorageClass, in place of {', '.join(known[:-1])} and {known[-1]}", "", check)


def class_capabilities(
    parameters: Mapping[str, Any], *, offered: Sequence[Capability], encrypted_by: Sequence[str] = ()
) -> set[Capability]:
    """Return what a driver offers, with growth if the class allows it, and encryption if one of the parameters `encrypted_by` is true."""
    found = set(offered)
    if parameters.get("allowVolumeExpansion", True):
        found.add(Capability.GROWTH)
    if any(is_on(parameters, switch) for switch in encrypted_by):
        found.add(Capability.ENCRYPTION)
    return found


def device_capabilities(parameters: Mapping[str, Any], *, encrypted_by: Sequence[str] = (encryption.ENCRYPTED,)) -> set[Capability]:
    """Return the capabilities of a driver whose volumes can be block devices and have snapshots."""
    return class_capabilities(parameters, offered=(Capability.BLOCK_VOLUMES, Capability.SNAPSHOTS), encrypted_by=encrypted_by)


def group_capabilities(parameters: Mapping[str, Any]) -> set[Capability]:
    """Return the capabilities of a driver for devices that also takes snapshots of several volumes at one instant."""
    return device_capabilities(parameters) | {Capability.GROUP_SNAPSHOTS}


def _image_capabilities(parameters: Mapping[str, Any]) -> set[Capability]:
    """Snapshots need reflinks. The host's file system may have them, but only `poolFsType` guarantees one that does."""
    found = group_capabilities(parameters)
    if parameters.get("poolFsType") not in ("xfs", "btrfs"):
        found -= {Capability.SNAPSHOTS, Capability.GROUP_SNAPSHOTS}
    return found


def _hostpath_capabilities(parameters: Mapping[str, Any]) -> set[Capability]:
    found = class_capabilities(parameters, offered=(Capability.SNAPSHOTS,))
    if is_on(parameters, "shared"):
        found.add(Capability.SHARED_VOLUMES)
    return found


def _hostpath_traits(parameters: Mapping[str, Any]) -> VolumeTraits:
    return VolumeTraits("" if is_on(parameters, "shared") else NODE, is_open=True)


@shaped(Flag(reads_text=True))
def _not_shared(value: Any) -> str:
    return (
        "only hostpath can be shared: these volumes have a file system that only one node can mount"
        if str(value).lower() == "true"
        else parameter_types.word_flag(value)
    )


def _pool(shared: Check, of_class: Sequence[str] = ()) -> tuple[Parameter, ...]:
    return (
        *CLASS,
        *CSI_DRIVER,
        class_parameter("fsType", "thin", *of_class),
        Parameter(
            "root",
            parameter_types.PATH,
            "directory of the pool; a relative one is below the node's own",
            "volumes/BACKEND",
            parameter_types.text,
            shared=True,
        ),
        Parameter(
            "thin",
            parameter_types.TRUE_OR_FALSE,
            "thin provisioning: volumes take space only as they fill",
            "false",
            parameter_types.word_flag,
            in_class=True,
            inherited=True,
        ),
        Parameter(
            "capacity", parameter_types.AMOUNT, "maximum size of all volumes together", "", parameter_types.amount(), shared=True, live=True
        ),
        Parameter(
            "attachLimit",
            "whole number",
            "maximum number of volumes per node",
            "",
            parameter_types.whole(0, 1 << 31),
            shared=True,
            live=True,
        ),
        Parameter("shared", parameter_types.TRUE_OR_FALSE, "root is a directory that every node sees", "false", shared, shared=True),
    )


def _file_pool(fs_types: Sequence[str], size_only_with: str = "") -> tuple[Parameter, ...]:
    own = "the pool's own file system, created in a file of size poolSize"
    return (
        Parameter(
            "fsType",
            " or ".join(fs_types),
            "file system of volumes",
            fs_types[0],
            parameter_types.one_of(*fs_types, ""),
            in_class=True,
            inherited=True,
        ),
        Parameter("poolFsType", " or ".join(fs_types), own, "", parameter_types.one_of(*fs_types, ""), shared=True),
        Parameter(
            "poolSize",
            parameter_types.AMOUNT,
            "size of the file that holds the pool's own file system",
            "",
            parameter_types.amount(SMALLEST_POOL),
            only_with=size_only_with,
            shared=True,
            live=True,
        ),
    )


IMAGE = Declaration(
    (
        *_file_pool(FS_TYPES, size_only_with="poolFsType"),
        *_pool(_not_shared, encryption.CLASS_PARAMETERS),
        *encryption.declared_parameters(),
        Parameter(
            "ioCgroup",
            parameter_types.PATH,
            "with cgroup v2: the cgroup of the node's pods, below /sys/fs/cgroup, to limit I/O",
            "",
            parameter_types.text,
            shared=True,
            live=True,
        ),
    ),
    "a volume is a file behind a loop device",
    capabilities=_image_capabilities,
    volume_traits=partial(room.on_device, topology=NODE),
    needs=[LOOP, *device_needs(FS_TYPES)],
    real_root_for="loop devices",
    implementation="moorings_csi.backends:image",
)
BTRFS = Declaration(
    (*_file_pool(("btrfs",)), *_pool(_not_shared)),
    "a volume is a btrfs subvolume",
    capabilities=group_capabilities,
    volume_traits=lambda _parameters: VolumeTraits(NODE, room=room.of_subvolume),
    needs=[FILE_SYSTEMS["btrfs"], replace(LOOP, when=lambda parameters: parameters.get("poolSize"), purpose="a pool in a file")],
    real_root_for="loop devices",
    implementation="moorings_csi.backends:btrfs",
)
HOSTPATH = Declaration(
    _pool(parameter_types.word_flag),
    meaning="a volume is a directory, whose size is not enforced",
    capabilities=_hostpath_capabilities,
    volume_traits=_hostpath_traits,
    implementation="moorings_csi.backends:hostpath",
)
EXTERNAL = Declaration(
    (
        Parameter("driver", "text", "name of the CSI driver", "", parameter_types.text, required=True),
        Parameter(
            "command",
            "list",
            "the driver's command; {socket}, {node} and {root} are substituted",
            "",
            parameter_types.texts,
            required=True,
            shared=True,
            live=True,
        ),
        *CLASS[1:],
        *CSI_DRIVER,
        Parameter("class", "mapping", "parameters of the StorageClass", "", parameter_types.mapping, shape=class_shape()),
        Parameter(
            "fsType", "text", "the StorageClass' parameter fsType, where `class` is not given", "", parameter_types.text, in_class=True
        ),
        Parameter("thin", "text", "the StorageClass' parameter thin, where `class` is not given", "", parameter_types.text, in_class=True),
    ),
    meaning="any CSI driver's program",
    takes_driver_name=True,
    needs=device_needs(FS_TYPES),
    implementation="moorings_csi.external",
)


def driver_name(backend: str, parameters: Mapping[str, Any]) -> str:
    """Return the name of a backend's driver; another one is given where the volumes of a vendor's driver are taken over."""
    return str(parameters.get("driver") or f"{backend}.csi.moorings.dev")
