"""The CSI Node service for disks: stages an attached disk once, and publishes it to pods by bind mounts.

Every step can be entered again after a crash at any point, on this node or another.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import TypeVar

from google.protobuf.message import Message

from moorings_core.base.protos import csi_pb2 as csi
from moorings_core.kernel import block_devices, device_mapper, mounts
from moorings_core.ports.disks import NodeDisks
from moorings_core.ports.errors import ApiError
from moorings_csi import capabilities, health, luks, target_path
from moorings_csi.errors import FailedPrecondition, NoSuchVolume, Unavailable
from moorings_csi.failpoints import failpoint
from moorings_csi.messages import require
from moorings_csi.mkfs import available_types
from moorings_csi.pool import Features, usage_of

from . import devices, disk_filesystem, noise, volume_request
from .controller import ATTACHED
from .luks_volumes import LUKS
from .machine_records import RecordedMachine
from .node_machine import NodeMachine
from .operations import Operations, storage_call
from .volume_request import ZONE

Rpc = csi.NodeServiceCapability.RPC
T = TypeVar("T")
OFFERED = (Rpc.STAGE_UNSTAGE_VOLUME, Rpc.GET_VOLUME_STATS, Rpc.EXPAND_VOLUME, Rpc.VOLUME_CONDITION, Rpc.SINGLE_NODE_MULTI_WRITER)


class DeviceNode(ABC):
    """Mounts volumes that are block devices of this machine. A driver says in `_device` which device a volume is."""

    def __init__(self, node: str, operations: Operations, features: Features) -> None:
        self._node = node
        self._operations = operations
        self._features = features

    async def NodeGetCapabilities(self, _: csi.NodeGetCapabilitiesRequest) -> csi.NodeGetCapabilitiesResponse:
        """Return what this service offers."""
        found = [csi.NodeServiceCapability(rpc=Rpc(type=kind)) for kind in OFFERED]
        return csi.NodeGetCapabilitiesResponse(capabilities=found)

    async def NodeStageVolume(self, request: csi.NodeStageVolumeRequest) -> csi.NodeStageVolumeResponse:
        """Wait for the disk's device, and mount its file system at the staging path, making it on an empty disk."""
        require(request, "volume_id", "staging_target_path")
        self._check(request.volume_capability)
        await self._run(request.volume_id, "staging", request, partial(self._stage, request))
        return csi.NodeStageVolumeResponse()

    async def NodeUnstageVolume(self, request: csi.NodeUnstageVolumeRequest) -> csi.NodeUnstageVolumeResponse:
        """Unmount the disk; whatever is not there any more is done already."""
        require(request, "volume_id", "staging_target_path")
        await self._run(request.volume_id, "staging", request, partial(self._unstage, request))
        return csi.NodeUnstageVolumeResponse()

    async def NodePublishVolume(self, request: csi.NodePublishVolumeRequest) -> csi.NodePublishVolumeResponse:
        """Bind the staged file system, or the device, to the target path."""
        require(request, "volume_id", "target_path")
        self._check(request.volume_capability)
        if not request.staging_target_path:
            raise FailedPrecondition("staging_target_path is missing: the volume must be staged first")
        await self._run(request.volume_id, request.target_path, request, partial(self._publish, request))
        return csi.NodePublishVolumeResponse()

    async def NodeUnpublishVolume(self, request: csi.NodeUnpublishVolumeRequest) -> csi.NodeUnpublishVolumeResponse:
        """Undo publish. Files found under an unmounted target are the user's: then nothing is removed."""
        require(request, "volume_id", "target_path")
        work = partial(target_path.unpublish, Path(request.target_path))
        await self._run(request.volume_id, request.target_path, request, work)
        return csi.NodeUnpublishVolumeResponse()

    async def NodeExpandVolume(self, request: csi.NodeExpandVolumeRequest) -> csi.NodeExpandVolumeResponse:
        """Let the file system fill what the cloud has made of the disk."""
        require(request, "volume_id", "volume_path")
        size = await self._run(request.volume_id, "size", request, partial(self._expand, request))
        return csi.NodeExpandVolumeResponse(capacity_bytes=size)

    async def NodeGetVolumeStats(self, request: csi.NodeGetVolumeStatsRequest) -> csi.NodeGetVolumeStatsResponse:
        """Return bytes and inodes of the mounted file system, or the size of the device; and whether all is well."""
        require(request, "volume_id", "volume_path")
        return await storage_call(partial(_usage, request.volume_id, Path(request.volume_path)))

    def _check(self, capability: csi.VolumeCapability) -> None:
        capabilities.check([capability] if capability.ByteSize() else [])
        reason = volume_request.unsupported([capability], self._features)
        if not reason and capability.mount.fs_type not in ("", *available_types()):
            reason = f"this node can't create or mount {capability.mount.fs_type}"
        if reason:
            raise FailedPrecondition(reason)

    def _stage(self, request: csi.NodeStageVolumeRequest) -> None:
        disk = self._device(request)
        failpoint("stage.attached")
        volume = request.volume_id
        if request.volume_capability.HasField("mount") or request.volume_context.get(LUKS):
            noise.clear_if_unused(disk, volume, request.volume_context)
        with luks.unlocked(disk, self._mapping(volume), request.secrets, request.volume_context.get(LUKS, ""), discard=True) as device:
            if request.volume_capability.HasField("mount"):
                wanted = request.volume_capability.mount
                disk_filesystem.mount(device, Path(request.staging_target_path), wanted.fs_type, list(wanted.mount_flags), volume)
                failpoint("stage.mounted")

    def _mapping(self, volume: str) -> str:
        return f"{self._node}/{volume}"

    def _publish(self, request: csi.NodePublishVolumeRequest) -> None:
        target, staging = Path(request.target_path), Path(request.staging_target_path)
        mode = request.volume_capability.access_mode.mode
        if request.volume_capability.HasField("block"):
            source = luks.require_open(self._mapping(request.volume_id)) if LUKS in request.volume_context else self._device(request)
        elif not mounts.is_mount_point(staging):
            raise FailedPrecondition(f"{request.volume_id} is not staged at {staging}")
        else:
            source = staging
        read_only = request.readonly or mode in target_path.READERS
        alone = mode == capabilities.Mode.SINGLE_NODE_SINGLE_WRITER
        target_path.publish(source, target, staging, read_only=read_only, alone=alone)

    @abstractmethod
    def _device(self, request: csi.NodeStageVolumeRequest | csi.NodePublishVolumeRequest) -> Path:
        """Return the device of a volume, below any encryption. Blocks."""

    def _unstage(self, request: csi.NodeUnstageVolumeRequest) -> None:
        _unstage(Path(request.staging_target_path), self._mapping(request.volume_id))

    def _expand(self, request: csi.NodeExpandVolumeRequest) -> int:
        return _expand(request, self._mapping(request.volume_id))

    async def _run(self, volume: str, topic: str, request: Message, work: Callable[[], T]) -> T:
        """Do what a request asks for, one after the other for each volume; the same one again joins the first."""
        wanted = (type(request), request.SerializeToString(deterministic=True))
        return await self._operations.run(f"{topic} of {volume} here", wanted, work, f"{volume} here")


class Node(DeviceNode):
    """Mounts the disks that are attached to this machine. attach_limit: how many volumes a node takes, 0 leaves it to the cloud."""

    def __init__(self, disks: NodeDisks, machine: NodeMachine | RecordedMachine, operations: Operations, attach_limit: int = 0) -> None:
        super().__init__(machine.node, operations, volume_request.features(shared="multi_attach" in disks.features))
        self._disks, self._machine, self._attach_limit = disks, machine, attach_limit

    async def NodeGetInfo(self, _: csi.NodeGetInfoRequest) -> csi.NodeGetInfoResponse:
        """Return the machine's id and zone, and how many disks it takes."""
        try:
            machine = await self._machine.get()
        except ApiError as error:
            raise Unavailable(f"this machine can't be identified: {error}") from error
        place = csi.Topology(segments=dict.fromkeys((self._disks.topology_key, ZONE), machine.zone))
        limit = min(self._attach_limit or machine.limit, machine.limit)
        return csi.NodeGetInfoResponse(node_id=machine.id, accessible_topology=place, max_volumes_per_node=limit)

    def _device(self, request: csi.NodeStageVolumeRequest | csi.NodePublishVolumeRequest) -> Path:
        disk, attached = request.volume_id, request.publish_context.get(ATTACHED, "")
        return devices.wait_for(partial(self._disks.device_paths, disk, attached), disk)


def _unstage(staging: Path, mapping: str) -> None:
    mounts.unmount_all(staging)
    failpoint("unstage.unmounted")
    luks.close(mapping)
    target_path.remove_empty(staging)


def _expand(request: csi.NodeExpandVolumeRequest, mapping: str) -> int:
    path, volume = Path(request.volume_path), request.volume_id
    device = _mounted_device(path, volume)
    is_encrypted = luks.find(mapping) is not None
    disk = block_devices.of_number(min(device_mapper.lower_devices(device))) if is_encrypted else device
    size = devices.wait_for_size(disk, request.capacity_range.required_bytes, volume)
    if is_encrypted:
        luks.grow(mapping)
    failpoint("grow.device")
    if path.is_dir():
        try:
            disk_filesystem.grow(path, device)
        except PermissionError as error:
            text = "ext4 can't grow here while it is mounted: it will be grown when the volume is staged next"
            raise FailedPrecondition(text) from error
        failpoint("grow.grown")
    return size


def _usage(volume: str, path: Path) -> csi.NodeGetVolumeStatsResponse:
    wrong = health.problem(path)
    if health.is_dead(wrong):
        return health.abnormal(wrong)
    device = _mounted_device(path, volume)
    if not path.is_dir():
        usage = [csi.VolumeUsage(total=block_devices.size(device), unit=csi.VolumeUsage.BYTES)]
    else:
        usage = target_path.usage_message(usage_of(path))
    condition = csi.VolumeCondition(abnormal=bool(wrong), message=wrong or "healthy")
    return csi.NodeGetVolumeStatsResponse(usage=usage, volume_condition=condition)


def _mounted_device(path: Path, volume: str) -> Path:
    """Return the device of a published volume. Raises NoSuchVolume."""
    if not path.exists():
        raise NoSuchVolume(f"{path} does not exist")
    found = mounts.mount_at(path)
    if found is None:
        raise NoSuchVolume(f"{path} is not a mount of {volume}")
    number = path.stat().st_rdev if path.is_block_device() else path.stat().st_dev
    return block_devices.of_number(number) if found.fs_type != "btrfs" else Path(found.source)
