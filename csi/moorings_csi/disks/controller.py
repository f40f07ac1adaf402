"""The CSI Controller service for disks. What is asked for a disk is done by the cloud in the order in which it was asked for."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from typing import TypeVar

from moorings_core.base.protos import csi_pb2 as csi
from moorings_core.ports.disks import Disk, Disks, Feature
from moorings_csi import capabilities
from moorings_csi.encryption import ENCRYPTED
from moorings_csi.errors import InvalidRequest, NoSuchSnapshot, NoSuchVolume
from moorings_csi.failpoints import failpoint
from moorings_csi.messages import entries, require

from . import luks_volumes, noise, volume_request
from .operations import Operations, storage_call
from .volume_request import ZONE, volume

Rpc = csi.ControllerServiceCapability.RPC
OFFERED: Sequence[tuple[int, Feature | None]] = (
    (Rpc.CREATE_DELETE_VOLUME, None),
    (Rpc.PUBLISH_UNPUBLISH_VOLUME, None),
    (Rpc.PUBLISH_READONLY, None),
    (Rpc.LIST_VOLUMES, None),
    (Rpc.LIST_VOLUMES_PUBLISHED_NODES, None),
    (Rpc.GET_VOLUME, None),
    (Rpc.SINGLE_NODE_MULTI_WRITER, None),
    (Rpc.EXPAND_VOLUME, "resize"),
    (Rpc.MODIFY_VOLUME, "modify"),
    (Rpc.CREATE_DELETE_SNAPSHOT, "snapshots"),
    (Rpc.LIST_SNAPSHOTS, "snapshots"),
    (Rpc.GET_SNAPSHOT, "snapshots"),
    (Rpc.CLONE_VOLUME, "clones"),
)
ATTACHED = "attached"
"""What `Disks.attach` has said, in the publish context of a volume"""
READ_ONLY = capabilities.Mode.MULTI_NODE_READER_ONLY
T = TypeVar("T")


class Controller:
    """Manages the disks of one cloud."""

    def __init__(self, disks: Disks, operations: Operations, luks_switch: str = ENCRYPTED) -> None:
        self._luks_switch = luks_switch
        self._disks, self._operations = disks, operations
        self._features = volume_request.features(shared="multi_attach" in disks.features)

    async def CreateVolume(self, request: csi.CreateVolumeRequest) -> csi.CreateVolumeResponse:
        """Create a disk, empty or with the content of a snapshot or another disk."""
        require(request, "name")
        volume_request.check(request.volume_capabilities, self._features)
        is_block = capabilities.is_block(request.volume_capabilities)
        context = luks_volumes.take_parameters(request, self._luks_switch)
        least = await self._source_size(request.volume_content_source)
        wanted = volume_request.disk_request(request, (self._disks.topology_key, ZONE), least)
        topic = f"creation of {request.name}"
        made = await self._operations.run(topic, wanted, done(partial(self._disks.create, wanted), "create.ready"), request.name)
        created = volume(made)
        created.volume_context.update(context)
        if not is_block or luks_volumes.LUKS in context:
            created.volume_context.update(noise.context_of(made))
        return csi.CreateVolumeResponse(volume=created)

    async def DeleteVolume(self, request: csi.DeleteVolumeRequest) -> csi.DeleteVolumeResponse:
        """Delete a disk; succeeds for one that is gone."""
        require(request, "volume_id")
        disk = request.volume_id
        await self._operations.run(f"deletion of {disk}", None, done(partial(self._disks.delete, disk), "delete.forgotten"), disk)
        return csi.DeleteVolumeResponse()

    async def ControllerPublishVolume(self, request: csi.ControllerPublishVolumeRequest) -> csi.ControllerPublishVolumeResponse:
        """Attach a disk to a machine."""
        require(request, "volume_id", "node_id")
        volume_request.check([request.volume_capability] if request.volume_capability.ByteSize() else [], self._features)
        read_only = request.readonly or request.volume_capability.access_mode.mode == READ_ONLY
        disk, machine = request.volume_id, request.node_id
        work = done(partial(self._disks.attach, disk, machine, read_only=read_only), "attach.recorded")
        attached = await self._operations.run(_attachment(disk, machine), ("attached", read_only), work, disk)
        return csi.ControllerPublishVolumeResponse(publish_context={ATTACHED: attached})

    async def ControllerUnpublishVolume(self, request: csi.ControllerUnpublishVolumeRequest) -> csi.ControllerUnpublishVolumeResponse:
        """Detach a disk from a machine, or from all that have it; succeeds where it is not attached, or the machine is gone."""
        require(request, "volume_id")
        disk = request.volume_id
        for machine in [request.node_id] if request.node_id else await self._machines_of(disk):
            work = done(partial(self._disks.detach, disk, machine), "detach.recorded")
            await self._operations.run(_attachment(disk, machine), "detached", work, disk)
        return csi.ControllerUnpublishVolumeResponse()

    async def ValidateVolumeCapabilities(self, request: csi.ValidateVolumeCapabilitiesRequest) -> csi.ValidateVolumeCapabilitiesResponse:
        """Say whether a disk can be used in these ways."""
        require(request, "volume_id")
        capabilities.check(request.volume_capabilities)
        await storage_call(partial(self._disks.get, request.volume_id))
        if reason := volume_request.unsupported(request.volume_capabilities, self._features):
            return csi.ValidateVolumeCapabilitiesResponse(message=reason)
        return capabilities.confirmation(request, request.mutable_parameters)

    async def ListVolumes(self, request: csi.ListVolumesRequest) -> csi.ListVolumesResponse:
        """Return the disks of this cluster with the machines that have them."""
        page = await storage_call(partial(self._disks.list, request.starting_token, entries(request.max_entries)))
        Status, Entry = csi.ListVolumesResponse.VolumeStatus, csi.ListVolumesResponse.Entry
        listed = [Entry(volume=volume(disk), status=Status(published_node_ids=sorted(disk.attached))) for disk in page.items]
        return csi.ListVolumesResponse(entries=listed, next_token=page.token)

    async def ControllerGetVolume(self, request: csi.ControllerGetVolumeRequest) -> csi.ControllerGetVolumeResponse:
        """Return a disk with the machines that have it."""
        require(request, "volume_id")
        disk: Disk = await storage_call(partial(self._disks.get, request.volume_id))
        status = csi.ControllerGetVolumeResponse.VolumeStatus(published_node_ids=sorted(disk.attached))
        return csi.ControllerGetVolumeResponse(volume=volume(disk), status=status)

    async def ControllerExpandVolume(self, request: csi.ControllerExpandVolumeRequest) -> csi.ControllerExpandVolumeResponse:
        """Let a disk grow; the file system on it grows on the node."""
        require(request, "volume_id")
        if not request.capacity_range.required_bytes:
            raise InvalidRequest("capacity_range has no required_bytes")
        disk, size = request.volume_id, volume_request.size_of(request.capacity_range)
        work = done(partial(self._disks.resize, disk, size), "expand.done")
        grown = await self._operations.run(f"size of {disk}", size, work)
        return csi.ControllerExpandVolumeResponse(
            capacity_bytes=grown, node_expansion_required=True
        )  # also a raw device: it may be encrypted

    async def ControllerModifyVolume(self, request: csi.ControllerModifyVolumeRequest) -> csi.ControllerModifyVolumeResponse:
        """Change type, throughput and the like of a disk in use."""
        require(request, "volume_id")
        disk, wanted = request.volume_id, dict(request.mutable_parameters)
        work = done(partial(self._disks.modify, disk, wanted), "modify.applied")
        await self._operations.run(f"parameters of {disk}", wanted, work)  # beside a change of its size: a cloud may make one of both
        return csi.ControllerModifyVolumeResponse()

    async def ControllerGetCapabilities(self, _: csi.ControllerGetCapabilitiesRequest) -> csi.ControllerGetCapabilitiesResponse:
        """Return what the cloud has."""
        offered = [kind for kind, feature in OFFERED if feature is None or feature in self._disks.features]
        found = [csi.ControllerServiceCapability(rpc=Rpc(type=kind)) for kind in offered]  # type: ignore[arg-type]
        return csi.ControllerGetCapabilitiesResponse(capabilities=found)

    async def _machines_of(self, disk: str) -> Sequence[str]:
        """Return the machines that have a disk, none for one that is gone."""
        try:
            found: Disk = await storage_call(partial(self._disks.get, disk))
        except NoSuchVolume:
            return ()
        return found.attached

    async def _source_size(self, source: csi.VolumeContentSource) -> int:
        """Return the least size of a copy, 0 for an empty disk. Raises NoSuchSnapshot, NoSuchVolume."""
        kind = source.WhichOneof("type")
        if kind == "volume":
            disk: Disk = await storage_call(partial(self._disks.get, source.volume.volume_id))
            return disk.size
        if kind == "snapshot":
            name = source.snapshot.snapshot_id
            found = (await storage_call(partial(self._disks.snapshots, "", 1, snapshot=name))).items
            if not found:
                raise NoSuchSnapshot(f"no snapshot {name!r}")
            return int(found[0].size)
        return 0


def _attachment(disk: str, machine: str) -> str:
    return f"attachment of {disk} to {machine}"


def done(work: Callable[[], T], point: str) -> Callable[[], T]:
    """Return work that passes a failpoint when the cloud has done it and nobody knows yet."""

    def run() -> T:
        made = work()
        failpoint(point)
        return made

    return run
