"""The CSI Controller service of both backends. Calls for one volume take turns, and a repeated call joins the one under way."""

import json
from collections.abc import Sequence
from functools import partial

from moorings_core.base.protos import csi_pb2 as csi
from moorings_core.base.values.lenient import json_object
from moorings_csi import capabilities, inventory, room
from moorings_csi.disks import luks_volumes, volume_request
from moorings_csi.disks.operations import Operations, storage_call
from moorings_csi.encryption import CLASS_PARAMETERS, ENCRYPTED, HEADER
from moorings_csi.errors import InvalidRequest, NoSuchSnapshot, NoSuchVolume
from moorings_csi.messages import require, timestamp
from moorings_csi.pool import Features

from .credentials import Credentials
from .volumes import Id, NewVolume, Volumes, parse_id, whole_mebibytes

Rpc = csi.ControllerServiceCapability.RPC


class Controller:
    """Makes, grows, snapshots and deletes volumes."""

    offered: Sequence[int] = (
        *(Rpc.CREATE_DELETE_VOLUME, Rpc.EXPAND_VOLUME, Rpc.SINGLE_NODE_MULTI_WRITER),
        *(Rpc.CREATE_DELETE_SNAPSHOT, Rpc.CLONE_VOLUME),
    )

    def __init__(self, volumes: Volumes, features: Features, credentials: Credentials, operations: Operations) -> None:
        self._volumes = volumes
        self._features = features
        self._credentials = credentials
        self._operations = operations

    async def ControllerGetCapabilities(self, _: csi.ControllerGetCapabilitiesRequest) -> csi.ControllerGetCapabilitiesResponse:
        """Return what this service offers."""
        offered = [csi.ControllerServiceCapability(rpc=Rpc(type=kind)) for kind in self.offered]  # type: ignore[arg-type]
        return csi.ControllerGetCapabilitiesResponse(capabilities=offered)

    async def CreateVolume(self, request: csi.CreateVolumeRequest) -> csi.CreateVolumeResponse:
        """Create a volume, empty or with the content of a snapshot or another volume."""
        require(request, "name")
        capabilities.check(request.volume_capabilities)
        if reason := self._unsupported(request.volume_capabilities) or self._unknown(request):
            raise InvalidRequest(reason)
        context = luks_volumes.take_parameters(request, ENCRYPTED)
        is_formatted = self._features.block and not capabilities.is_block(request.volume_capabilities)
        smallest = room.MINIMUM[capabilities.fs_type(request.volume_capabilities) or "ext4"] if is_formatted else 0
        sizes = (request.capacity_range.required_bytes, request.capacity_range.limit_bytes, smallest + (2 * HEADER if context else 0))
        wanted = NewVolume(request.name, dict(request.parameters), _source(request.volume_content_source), *sizes)
        ceph = await self._credentials.for_call(request.secrets, self._volumes.place(wanted.parameters))
        work = partial(self._volumes.create, ceph, wanted)
        volume, size = await self._operations.run(f"creation of {request.name}", wanted, work)
        source = request.volume_content_source if wanted.source else None
        return csi.CreateVolumeResponse(
            volume=csi.Volume(volume_id=str(volume), capacity_bytes=size, content_source=source, volume_context=context)
        )

    async def DeleteVolume(self, request: csi.DeleteVolumeRequest) -> csi.DeleteVolumeResponse:
        """Delete a volume; succeeds for one that is gone."""
        require(request, "volume_id")
        volume = parse_id(request.volume_id)
        if volume is not None:
            if not volume.is_own("volume"):
                raise InvalidRequest(f"{volume} was not created by this driver: set its reclaim policy to Retain, and delete it in Ceph")
            ceph = await self._credentials.for_call(request.secrets, volume.place)
            await self._operations.run(f"deletion of {volume}", None, partial(self._volumes.delete, ceph, volume), str(volume))
        return csi.DeleteVolumeResponse()

    async def ValidateVolumeCapabilities(self, request: csi.ValidateVolumeCapabilitiesRequest) -> csi.ValidateVolumeCapabilitiesResponse:
        """Say whether a volume can be used in these ways."""
        require(request, "volume_id")
        capabilities.check(request.volume_capabilities)
        volume = volume_id(request.volume_id)
        await storage_call(partial(self._volumes.size, await self._credentials.for_call(request.secrets, volume.place), volume))
        if reason := self._unsupported(request.volume_capabilities):
            return csi.ValidateVolumeCapabilitiesResponse(message=reason)
        return capabilities.confirmation(request)

    async def ControllerExpandVolume(self, request: csi.ControllerExpandVolumeRequest) -> csi.ControllerExpandVolumeResponse:
        """Let a volume grow."""
        require(request, "volume_id")
        if not request.capacity_range.required_bytes:
            raise InvalidRequest("capacity_range has no required_bytes")
        volume = volume_id(request.volume_id)
        size = whole_mebibytes(volume_request.size_of(request.capacity_range), request.capacity_range.limit_bytes)
        work = partial(self._volumes.resize, await self._credentials.for_call(request.secrets, volume.place), volume, size)
        grown = await self._operations.run(f"size of {volume}", size, work, str(volume))
        return csi.ControllerExpandVolumeResponse(capacity_bytes=grown, node_expansion_required=self._features.block)

    async def CreateSnapshot(self, request: csi.CreateSnapshotRequest) -> csi.CreateSnapshotResponse:
        """Keep what a volume holds now."""
        require(request, "name", "source_volume_id")
        volume = volume_id(request.source_volume_id)
        work = partial(self._volumes.snapshot, await self._credentials.for_call(request.secrets, volume.place), volume, request.name)
        snapshot, record = await self._operations.run(f"snapshot {request.name}", volume, work)
        message = csi.Snapshot(snapshot_id=str(snapshot), source_volume_id=str(volume), size_bytes=record.size, ready_to_use=True)
        message.creation_time.CopyFrom(timestamp(record.created))
        return csi.CreateSnapshotResponse(snapshot=message)

    async def DeleteSnapshot(self, request: csi.DeleteSnapshotRequest) -> csi.DeleteSnapshotResponse:
        """Delete a snapshot; succeeds for one that is gone."""
        require(request, "snapshot_id")
        snapshot = parse_id(request.snapshot_id)
        if snapshot is not None and snapshot.is_own("snapshot"):
            ceph = await self._credentials.for_call(request.secrets, snapshot.place)
            await self._operations.run(f"deletion of {snapshot}", None, partial(self._volumes.delete_snapshot, ceph, snapshot))
        return csi.DeleteSnapshotResponse()

    async def RecordClaim(self, request: csi.ControllerModifyVolumeRequest) -> csi.ControllerModifyVolumeResponse:
        """Replace the record of a volume's claim. What the driver has not created gets none."""
        claim = json.dumps(inventory.claim_of(request))
        volume = volume_id(request.volume_id)
        if volume.is_own("volume"):
            ceph = await self._credentials.for_call(request.secrets, volume.place)
            await self._operations.run(f"claim of {volume}", claim, partial(self._volumes.record_claim, ceph, volume, claim), str(volume))
        return csi.ControllerModifyVolumeResponse()

    async def ScanVolumes(self, request: csi.CreateVolumeRequest) -> csi.ListVolumesResponse:
        """List the volumes in a class' pool or directory."""
        place = self._volumes.place(request.parameters)
        ceph = await self._credentials.for_call(request.secrets, place)
        entries = []
        for listed in await storage_call(partial(self._volumes.scan, ceph, place)):
            volume = csi.Volume(volume_id=str(listed.id), capacity_bytes=listed.size)
            entries.append(inventory.entry(volume, json_object(listed.claim), listed.created))
        return csi.ListVolumesResponse(entries=entries)

    def _unsupported(self, wanted: Sequence[csi.VolumeCapability]) -> str:
        return (volume_request.unsupported if self._features.block else capabilities.unsupported)(wanted, self._features)

    def _unknown(self, request: csi.CreateVolumeRequest) -> str:
        known = ("pool", "fsType", *CLASS_PARAMETERS) if self._features.block else ()
        for name in request.parameters:
            if name not in known and not name.startswith(capabilities.PREFIX):
                return f"parameter {name!r} of the StorageClass is unknown; {capabilities.hint(name, known)}"
        return "Ceph volumes do not support VolumeAttributesClass" if request.mutable_parameters else ""


def volume_id(text: str) -> Id:
    """Return the id of a volume. Raises NoSuchVolume."""
    volume = parse_id(text)
    if volume is None or volume.is_own("snapshot"):
        raise NoSuchVolume(f"no volume {text[:130]!r}: its id would be POOL/IMAGE or FILESYSTEM/DIRECTORY")
    return volume


def _source(source: csi.VolumeContentSource) -> Id | None:
    if source.HasField("volume"):
        return volume_id(source.volume.volume_id)
    if not source.HasField("snapshot"):
        return None
    snapshot = parse_id(source.snapshot.snapshot_id)
    if snapshot is None or not snapshot.is_own("snapshot"):
        raise NoSuchSnapshot(f"no snapshot {source.snapshot.snapshot_id[:130]!r}")
    return snapshot
