"""The CSI Node service of `ceph`: maps an image, and treats its device like any disk."""

import asyncio
from contextlib import suppress
from functools import partial
from pathlib import Path

from moorings_core.base.log import get_logger
from moorings_core.base.protos import csi_pb2 as csi
from moorings_core.kernel import filesystems, mounts
from moorings_csi import health, luks, target_path
from moorings_csi.disks.node import DeviceNode
from moorings_csi.disks.operations import Operations, storage_call
from moorings_csi.errors import FailedPrecondition, NoSuchVolume, StorageError
from moorings_csi.messages import require

from .connection import Ceph
from .controller import volume_id
from .credentials import Credentials
from .images import Images
from .mappings import Mappings
from .rbd_controller import FEATURES, NODE_PREFIX
from .volumes import Id, parse_id

log = get_logger(__name__)
LIFT_SECONDS = 60.0


class RbdNode(DeviceNode):
    """Stages the images that are attached to this node."""

    def __init__(self, node: str, mappings: Mappings, credentials: Credentials, operations: Operations) -> None:
        super().__init__(node, operations, FEATURES)
        self._mappings = mappings
        self._credentials = credentials

    async def lift_fences(self) -> None:
        """Take this node's ended clients off the blocklist, until cancelled."""
        while True:
            try:
                for image, client in await asyncio.to_thread(self._mappings.ended_clients):
                    await self._lift(image, client)
            except (OSError, ValueError, LookupError) as error:
                log.warning("reading the notes of ended clients failed", error=str(error))
            await asyncio.sleep(LIFT_SECONDS)

    def mount_point(self, volume: str) -> str:
        """Return where the file system of an image is mounted. Blocks. Raises StorageError."""
        mapping = self._mappings.find(volume_id(volume))
        device = mapping and (luks.find(self._mapping(volume)) or mapping.device())
        for mount in mounts.mount_table():
            if device is not None and mount.source == str(device):
                return mount.path
        raise FailedPrecondition(f"{volume} is in use without a mounted file system; raw block volumes can't be frozen")

    def thaw(self, directory: Path) -> None:
        """Thaw what was left frozen when a driver with its notes in this directory was killed together with its guard. Blocks."""
        filesystems.calm()
        for _, image in Mappings.listed(directory):
            with suppress(FailedPrecondition, OSError):  # it is not mounted, or dead
                if filesystems.thaw(self.mount_point(str(image))):
                    log.warning("file system was left frozen by an interrupted snapshot, thawed", volume=str(image))

    async def NodeGetInfo(self, _: csi.NodeGetInfoRequest) -> csi.NodeGetInfoResponse:
        """Return this node's id. Every node reaches every image."""
        return csi.NodeGetInfoResponse(node_id=f"{NODE_PREFIX}{self._node}")

    async def NodeGetVolumeStats(self, request: csi.NodeGetVolumeStatsRequest) -> csi.NodeGetVolumeStatsResponse:
        """Return the usage, and whether the image's client still runs."""
        require(request, "volume_id", "volume_path")
        mapping = await storage_call(partial(self._mappings.find, volume_id(request.volume_id)))
        if mapping is not None and not await storage_call(mapping.is_serving):
            return health.abnormal(health.dead("the process that maps it has exited"))
        return await super().NodeGetVolumeStats(request)

    async def _lift(self, image: Id, client: str) -> None:
        try:
            await storage_call(partial(self._mappings.lift_fence, await self._credentials.for_call({}, image.place), image, client))
        except StorageError as error:
            log.info("a client that has ended stays on the blocklist", client=client, error=str(error))

    def _stage(self, request: csi.NodeStageVolumeRequest) -> None:
        image = volume_id(request.volume_id)
        ceph = self._credentials.of(request.secrets, image.place)
        _discard_by_default(request.volume_capability)
        is_new = not self._mappings.is_usable(ceph, image)
        if is_new:
            self._release(ceph, image, Path(request.staging_target_path))
            Images().size(ceph, image)
            self._mappings.map(ceph, image, read_only=request.volume_capability.access_mode.mode in target_path.READERS)
        try:
            super()._stage(request)
        except (StorageError, OSError):
            if is_new and not mounts.is_mount_point(request.staging_target_path):
                self._mappings.unmap(ceph, image)  # after a final error the kubelet does not unstage
            raise
        if request.volume_capability.HasField("mount") and (mapping := self._mappings.find(image)):
            mapping.mounted()

    def _release(self, ceph: Ceph, image: Id, staging: Path) -> None:
        """Remove what is left of a client that was fenced or has ended. Its device must not go while a pod can open it by number."""
        mapping = self._mappings.find(image)
        if mapping is None:
            return
        health.unmount_if_dead(staging)
        device = luks.find(self._mapping(str(image))) or mapping.device()
        if device is not None and target_path.other_targets(staging if mounts.is_mount_point(staging) else device, staging):
            raise FailedPrecondition(
                health.dead(f"{image} was fenced or its client has exited: it is mapped again once its current pods are deleted")
            )
        mounts.unmount_all(staging)
        luks.close(self._mapping(str(image)))
        self._mappings.unmap(ceph, image)

    def _device(self, request: csi.NodeStageVolumeRequest | csi.NodePublishVolumeRequest) -> Path:
        mapping = self._mappings.find(volume_id(request.volume_id))
        device = mapping.device() if mapping else None
        if device is None:
            raise FailedPrecondition(f"{request.volume_id} is not staged on this node")
        return device

    def _unstage(self, request: csi.NodeUnstageVolumeRequest) -> None:
        super()._unstage(request)
        if image := parse_id(request.volume_id):
            self._mappings.unmap(self._credentials.last(image.place), image)

    def _expand(self, request: csi.NodeExpandVolumeRequest) -> int:
        image = volume_id(request.volume_id)
        mapping = self._mappings.find(image)
        if mapping is None:
            raise NoSuchVolume(f"{image} is not mapped on this node")
        last = None if request.secrets else self._credentials.last(image.place)
        mapping.grow(Images().size(last or self._credentials.of(request.secrets, image.place), image))
        return super()._expand(request)


def _discard_by_default(capability: csi.VolumeCapability) -> None:
    """Ceph gets the space of deleted files back only if the file system tells it."""
    if capability.HasField("mount") and not any("discard" in flag for flag in capability.mount.mount_flags):
        capability.mount.mount_flags.append("discard")
