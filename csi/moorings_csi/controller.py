"""The CSI Controller service: creates, lists, changes and deletes volumes. Every method is idempotent and may be killed at any point."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial

from moorings_core.base.protos import csi_pb2 as csi
from moorings_core.base.threads import in_thread

from . import capabilities, encryption
from .errors import InvalidRequest, NoSuchVolume, PoolFull
from .ledger import id_of
from .messages import paged, require
from .pool import Features, VolumeRequest
from .records import VolumeRecord
from .snapshots import Snapshots
from .volume_locks import VolumeLocks
from .volumes import Volumes

Rpc = csi.ControllerServiceCapability.RPC
BASIC = (
    Rpc.CREATE_DELETE_VOLUME,
    Rpc.PUBLISH_UNPUBLISH_VOLUME,
    Rpc.LIST_VOLUMES,
    Rpc.GET_CAPACITY,
    Rpc.PUBLISH_READONLY,
    Rpc.EXPAND_VOLUME,
    Rpc.LIST_VOLUMES_PUBLISHED_NODES,
    Rpc.VOLUME_CONDITION,
    Rpc.GET_VOLUME,
    Rpc.SINGLE_NODE_MULTI_WRITER,
)
WITH_SNAPSHOTS = (Rpc.CREATE_DELETE_SNAPSHOT, Rpc.LIST_SNAPSHOTS, Rpc.CLONE_VOLUME, Rpc.GET_SNAPSHOT)


@dataclass(frozen=True, slots=True)
class DriverTopology:
    """The driver's node id, topology and features."""

    node: str
    topology: csi.Topology
    features: Features


class Controller:
    """Manages the volumes of one pool, which are accessible from the given topology."""

    def __init__(self, volumes: Volumes, snapshots: Snapshots, locks: VolumeLocks, place: DriverTopology) -> None:
        self._volumes, self._snapshots, self._locks = volumes, snapshots, locks
        self._place, self._features = place, place.features

    async def CreateVolume(self, request: csi.CreateVolumeRequest) -> csi.CreateVolumeResponse:
        """Create a volume by name, empty or with the content of a snapshot or another volume."""
        require(request, "name")
        wanted = self._wanted(request)
        self._check_topology(request)
        kind, _, source = wanted.source.partition(":")
        record = await self._locks.run(partial(self._volumes.create, wanted), id_of("vol", request.name), shared=[source] if kind else [])
        volume = self._volume(record)
        if request.HasField("volume_content_source"):
            volume.content_source.CopyFrom(request.volume_content_source)
        return csi.CreateVolumeResponse(volume=volume)

    async def DeleteVolume(self, request: csi.DeleteVolumeRequest) -> csi.DeleteVolumeResponse:
        """Delete a volume; succeeds for an unknown one."""
        require(request, "volume_id")
        await self._locks.run(partial(self._volumes.delete, request.volume_id), request.volume_id)
        return csi.DeleteVolumeResponse()

    async def ControllerPublishVolume(self, request: csi.ControllerPublishVolumeRequest) -> csi.ControllerPublishVolumeResponse:
        """Attach the volume to a node; volumes for one writer only to one."""
        require(request, "volume_id", "node_id")
        capabilities.check([request.volume_capability] if request.volume_capability.ByteSize() else [])
        self._volumes.get(request.volume_id)
        if self._place.topology.segments and request.node_id != self._place.node:
            raise NoSuchVolume(f"no node {request.node_id!r}: the volumes of this driver are on {self._place.node}")
        exclusive = request.volume_capability.access_mode.mode in capabilities.SINGLE_NODE
        publish = partial(self._volumes.publish, request.volume_id, request.node_id, read_only=request.readonly, exclusive=exclusive)
        await self._locks.run(publish, request.volume_id)
        return csi.ControllerPublishVolumeResponse()

    async def ControllerUnpublishVolume(self, request: csi.ControllerUnpublishVolumeRequest) -> csi.ControllerUnpublishVolumeResponse:
        """Detach the volume from a node; succeeds if it is not attached."""
        require(request, "volume_id")
        await self._locks.run(partial(self._volumes.unpublish, request.volume_id, request.node_id), request.volume_id)
        return csi.ControllerUnpublishVolumeResponse()

    async def ValidateVolumeCapabilities(self, request: csi.ValidateVolumeCapabilitiesRequest) -> csi.ValidateVolumeCapabilitiesResponse:
        """Say whether a volume can be used in these ways."""
        require(request, "volume_id")
        capabilities.check(request.volume_capabilities)
        record = self._volumes.get(request.volume_id)
        reason = capabilities.unsupported(request.volume_capabilities, self._features)
        if not reason and any(c.HasField("block") != record.block for c in request.volume_capabilities):
            reason = f"{record.id} is a {'block' if record.block else 'file system'} volume"
        if reason:
            return csi.ValidateVolumeCapabilitiesResponse(message=reason)
        return capabilities.confirmation(request, request.mutable_parameters)

    async def ListVolumes(self, request: csi.ListVolumesRequest) -> csi.ListVolumesResponse:
        """Return volumes by id; the token is the last id of the page before."""
        page, token = paged(self._volumes.list(), request.starting_token, request.max_entries)
        statuses = await in_thread(partial(self._statuses, page))
        entries = [csi.ListVolumesResponse.Entry(volume=self._volume(r), status=status) for r, status in zip(page, statuses, strict=True)]
        return csi.ListVolumesResponse(entries=entries, next_token=token)

    async def ControllerGetVolume(self, request: csi.ControllerGetVolumeRequest) -> csi.ControllerGetVolumeResponse:
        """Return a volume and its condition."""
        require(request, "volume_id")
        record = self._volumes.get(request.volume_id)
        (found,) = await in_thread(partial(self._statuses, [record]))
        status = csi.ControllerGetVolumeResponse.VolumeStatus(
            published_node_ids=found.published_node_ids, volume_condition=found.volume_condition
        )
        return csi.ControllerGetVolumeResponse(volume=self._volume(record), status=status)

    async def GetCapacity(self, request: csi.GetCapacityRequest) -> csi.GetCapacityResponse:
        """Return the bytes available for new volumes here; 0 for another topology."""
        elsewhere = request.HasField("accessible_topology") and not self._is_here(request.accessible_topology)
        if elsewhere or capabilities.unsupported(request.volume_capabilities, self._features):
            return csi.GetCapacityResponse(available_capacity=0)
        parameters = dict(request.parameters)
        try:
            _, thin = capabilities.class_parameters(parameters, self._features.class_parameters)
            available = await in_thread(partial(self._volumes.available, parameters, thin, encryption.requested(parameters)))
        except InvalidRequest:  # with some capacity, a claim gets as far as CreateVolume, whose refusal its user sees
            available = await in_thread(self._volumes.available)
        return csi.GetCapacityResponse(available_capacity=available)

    async def ControllerExpandVolume(self, request: csi.ControllerExpandVolumeRequest) -> csi.ControllerExpandVolumeResponse:
        """Expand a volume; its device and file system are grown on the node."""
        require(request, "volume_id")
        if not request.capacity_range.required_bytes:
            raise InvalidRequest("capacity_range has no required_bytes")
        size = request.capacity_range
        record = await self._locks.run(
            partial(self._volumes.expand, request.volume_id, size.required_bytes, size.limit_bytes), request.volume_id
        )
        return csi.ControllerExpandVolumeResponse(capacity_bytes=record.capacity, node_expansion_required=self._features.block)

    async def ControllerModifyVolume(self, request: csi.ControllerModifyVolumeRequest) -> csi.ControllerModifyVolumeResponse:
        """Change parameters of a volume in use."""
        require(request, "volume_id")
        self._volumes.get(request.volume_id)
        capabilities.check_mutable(request.mutable_parameters, self._features)
        await self._locks.run(partial(self._volumes.modify, request.volume_id, dict(request.mutable_parameters)), request.volume_id)
        return csi.ControllerModifyVolumeResponse()

    async def ControllerGetCapabilities(self, _: csi.ControllerGetCapabilitiesRequest) -> csi.ControllerGetCapabilitiesResponse:
        """Return what this service offers on this machine."""
        offered = [*BASIC, *(WITH_SNAPSHOTS if self._features.snapshots else ()), *((Rpc.MODIFY_VOLUME,) if self._features.mutable else ())]
        found = [csi.ControllerServiceCapability(rpc=Rpc(type=kind)) for kind in offered]
        return csi.ControllerGetCapabilitiesResponse(capabilities=found)

    def _wanted(self, request: csi.CreateVolumeRequest) -> VolumeRequest:
        capabilities.check(request.volume_capabilities)
        reason = capabilities.unsupported(request.volume_capabilities, self._features)
        if reason:
            raise InvalidRequest(reason)
        fs_type, thin = capabilities.class_parameters(request.parameters, self._features.class_parameters)
        derivation = encryption.requested(request.parameters)
        if derivation and request.secrets:
            encryption.passphrase(request.secrets)  # reported on the claim, before a pod is bound to this node
        asked = capabilities.fs_type(request.volume_capabilities) or fs_type
        if asked and asked not in self._features.fs_types:
            raise InvalidRequest(f"fsType {asked!r} can't be created here; available: {', '.join(self._features.fs_types) or 'none'}")
        capabilities.check_mutable(request.mutable_parameters, self._features)
        size = request.capacity_range
        return VolumeRequest(
            request.name,
            size.required_bytes,
            size.limit_bytes,
            asked,
            thin,
            capabilities.is_block(request.volume_capabilities),
            self._source(request),
            dict(request.mutable_parameters),
            derivation,
            dict(request.parameters),
        )

    def _source(self, request: csi.CreateVolumeRequest) -> str:
        kind = request.volume_content_source.WhichOneof("type")
        if kind is None:
            return ""
        if not self._features.snapshots:
            raise InvalidRequest("the file system of this pool has no reflinks: volumes can't be created from snapshots or other volumes")
        source = request.volume_content_source
        return f"snapshot:{source.snapshot.snapshot_id}" if kind == "snapshot" else f"volume:{source.volume.volume_id}"

    def _check_topology(self, request: csi.CreateVolumeRequest) -> None:
        wanted = request.accessibility_requirements
        asked = [*wanted.requisite, *wanted.preferred]
        if asked and not any(self._is_here(t) for t in asked):
            raise PoolFull(f"the volumes of this driver are on {self._place.node}, another topology was requested")

    def _is_here(self, topology: csi.Topology) -> bool:
        return all(self._place.topology.segments.get(k) == v for k, v in topology.segments.items())

    def _volume(self, record: VolumeRecord) -> csi.Volume:
        here = [self._place.topology] if self._place.topology.segments else []
        volume = csi.Volume(volume_id=record.id, capacity_bytes=record.capacity, accessible_topology=here)
        kind, _, source = record.source.partition(":")
        if kind == "snapshot":
            volume.content_source.snapshot.snapshot_id = source
        elif kind == "volume":
            volume.content_source.volume.volume_id = source
        return volume

    def _statuses(self, records: Sequence[VolumeRecord]) -> list[csi.ListVolumesResponse.VolumeStatus]:
        stored = self._volumes.stored()
        return [self._status(record, stored) for record in records]

    def _status(self, record: VolumeRecord, stored: frozenset[str]) -> csi.ListVolumesResponse.VolumeStatus:
        wrong = self._volumes.condition(record, stored)
        condition = csi.VolumeCondition(abnormal=bool(wrong), message=wrong or "healthy")
        return csi.ListVolumesResponse.VolumeStatus(published_node_ids=sorted(record.published), volume_condition=condition)
