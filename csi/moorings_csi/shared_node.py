"""The CSI Node service for network file systems: a volume is mounted once per node, and bound to its pods.

A server that does not answer blocks any access to its files. So mounts are looked up in the mount table, and all else runs in
processes that are killed when their time is over (`kernel.remote_mounts`).
"""

from collections.abc import Awaitable, Callable
from dataclasses import replace
from functools import partial
from pathlib import Path

from moorings_core.base.protos import csi_pb2 as csi
from moorings_core.base.threads import in_thread
from moorings_core.kernel import mounts, remote_mounts
from moorings_core.kernel.remote_mounts import ClientEnded, RemoteMountError
from moorings_csi.pool import usage_from

from . import capabilities, health, target_path
from .errors import FailedPrecondition, NameTaken, NoSuchVolume, Unavailable
from .messages import require
from .pool import Features
from .volume_locks import VolumeLocks

Rpc = csi.NodeServiceCapability.RPC
OFFERED = (Rpc.STAGE_UNSTAGE_VOLUME, Rpc.GET_VOLUME_STATS, Rpc.VOLUME_CONDITION, Rpc.SINGLE_NODE_MULTI_WRITER)
FEATURES = Features((), block=False, direct_io=True, shared_access=True)
UNMOUNT_SECONDS = 20.0
Mount = Callable[[csi.NodeStageVolumeRequest], Awaitable[None]]
"""Mounts a volume at the request's staging path, an empty directory, in bounded time. Raises StorageError, RemoteMountError."""


class SharedNode:
    """Mounts the volumes of a network file system on this node. limits_inodes: whether its count of free inodes means anything."""

    def __init__(self, node: str, mount: Mount, *, limits_inodes: bool = True) -> None:
        self._limits_inodes = limits_inodes
        self._node = node
        self._mount = mount
        self._locks = VolumeLocks()

    async def NodeGetInfo(self, _: csi.NodeGetInfoRequest) -> csi.NodeGetInfoResponse:
        """Return the node's id. It has no topology: every node reaches every volume."""
        return csi.NodeGetInfoResponse(node_id=self._node)

    async def NodeGetCapabilities(self, _: csi.NodeGetCapabilitiesRequest) -> csi.NodeGetCapabilitiesResponse:
        """Return what this service offers."""
        return csi.NodeGetCapabilitiesResponse(capabilities=[csi.NodeServiceCapability(rpc=Rpc(type=kind)) for kind in OFFERED])

    async def NodeStageVolume(self, request: csi.NodeStageVolumeRequest) -> csi.NodeStageVolumeResponse:
        """Mount the volume at the staging path; if it is mounted, check that its server answers and its client runs."""
        require(request, "volume_id", "staging_target_path")
        _check(request.volume_capability)
        await self._run(partial(self._stage, request), request.volume_id)
        return csi.NodeStageVolumeResponse()

    async def NodeUnstageVolume(self, request: csi.NodeUnstageVolumeRequest) -> csi.NodeUnstageVolumeResponse:
        """Unmount the volume, by force if its server does not answer."""
        require(request, "volume_id", "staging_target_path")
        await self._run(partial(_unmount, request.staging_target_path), request.volume_id)
        return csi.NodeUnstageVolumeResponse()

    async def NodePublishVolume(self, request: csi.NodePublishVolumeRequest) -> csi.NodePublishVolumeResponse:
        """Bind the staged volume to the target path."""
        require(request, "volume_id", "target_path")
        _check(request.volume_capability)
        await self._run(partial(_publish, request), request.volume_id)
        return csi.NodePublishVolumeResponse()

    async def NodeUnpublishVolume(self, request: csi.NodeUnpublishVolumeRequest) -> csi.NodeUnpublishVolumeResponse:
        """Undo publish. Files under an unmounted target are the user's, and are kept."""
        require(request, "volume_id", "target_path")
        await self._run(partial(_unmount, request.target_path), request.volume_id)
        return csi.NodeUnpublishVolumeResponse()

    async def NodeGetVolumeStats(self, request: csi.NodeGetVolumeStatsRequest) -> csi.NodeGetVolumeStatsResponse:
        """Return the space that the server reports, or why it does not."""
        require(request, "volume_id", "volume_path")
        mount = await in_thread(partial(remote_mounts.mount_at, request.volume_path))
        if mount is None:
            raise NoSuchVolume(f"{request.volume_path} is not a mount of {request.volume_id}")
        try:
            space = await remote_mounts.statvfs(request.volume_path)
            if not space.f_blocks:  # as from an evicted ceph-fuse
                await remote_mounts.require_answer(request.volume_path)
        except ClientEnded as error:
            return health.abnormal(health.dead(f"{mount.source}: {error}"))
        except RemoteMountError as error:
            return health.abnormal(f"{mount.source}: {error}")
        healthy = csi.VolumeCondition(abnormal=False, message="healthy")
        usage = usage_from(space) if self._limits_inodes else replace(usage_from(space), inodes=0, inodes_used=0)
        return csi.NodeGetVolumeStatsResponse(usage=target_path.usage_message(usage), volume_condition=healthy)

    async def _stage(self, request: csi.NodeStageVolumeRequest) -> None:
        staging = request.staging_target_path
        if await in_thread(partial(remote_mounts.is_mounted, staging)):
            try:
                await remote_mounts.require_answer(staging)
                return
            except ClientEnded:  # the kubelet never unstages while a new pod waits for the volume
                await _unmount(staging)
        target_path.make(Path(staging), block=False)
        await self._mount(request)

    async def _run(self, work: Callable[[], Awaitable[None]], volume: str) -> None:
        try:
            await self._locks.complete(work, volume)
        except RemoteMountError as error:
            raise Unavailable(f"{volume}: {error}") from error


def _check(capability: csi.VolumeCapability) -> None:
    capabilities.check([capability] if capability.ByteSize() else [])
    if capability.HasField("block"):
        raise FailedPrecondition("this backend has directories, not block devices")


async def _publish(request: csi.NodePublishVolumeRequest) -> None:
    target = request.target_path
    staged = await in_thread(partial(remote_mounts.mount_at, request.staging_target_path)) if request.staging_target_path else None
    if staged is None:
        raise FailedPrecondition(f"{request.volume_id} is not staged at {request.staging_target_path!r}")
    read_only = request.readonly or request.volume_capability.access_mode.mode in target_path.READERS or staged.read_only
    bound = await in_thread(partial(remote_mounts.mount_at, target))
    if bound and _is_earlier_mount(bound, staged):  # the kubelet publishes again before it restarts a container
        await _unmount(target)
        bound = None
    if bound is None:
        if request.volume_capability.access_mode.mode == capabilities.Mode.SINGLE_NODE_SINGLE_WRITER:
            await in_thread(partial(_refuse_second, staged))
        target_path.make(Path(target), block=False)
        await remote_mounts.bind(request.staging_target_path, target, read_only=read_only)
    elif not _is_same_volume(bound, staged) or (bound.read_only and not read_only):
        raise NameTaken(f"{target} is published with another volume or other options")
    elif read_only and not bound.read_only:  # a read-only bind takes two system calls
        await remote_mounts.make_read_only(target)


def _is_same_volume(one: mounts.Mount, other: mounts.Mount) -> bool:
    """The directories of an NFS export share a device, and differ in their source."""
    return (one.device, one.root, one.source) == (other.device, other.root, other.source)


def _is_earlier_mount(bound: mounts.Mount, staged: mounts.Mount) -> bool:
    """Whether a pod has the volume from a mount that staging has since replaced."""
    return bound.device != staged.device and (bound.fs_type, bound.root, bound.source) == (staged.fs_type, staged.root, staged.source)


def _refuse_second(staged: mounts.Mount) -> None:
    """Raise FailedPrecondition if a volume is published. Where the kubelet's directory has two names, so has the staging path."""
    for mount in mounts.mount_table():
        if _is_same_volume(mount, staged) and Path(mount.path).parts[-2:] != Path(staged.path).parts[-2:]:
            raise FailedPrecondition(f"the volume is for one writer and is published at {mount.path} already")


async def _unmount(path: str) -> None:
    while await in_thread(partial(remote_mounts.is_mounted, path)):
        await remote_mounts.unmount(path, UNMOUNT_SECONDS)
    target_path.remove_empty(Path(path))
