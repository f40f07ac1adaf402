"""The CSI Controller service for directories on NFS exports."""

from collections.abc import Mapping
from dataclasses import replace
from functools import partial

from moorings_core.base.protos import csi_pb2 as csi
from moorings_csi import capabilities, inventory
from moorings_csi.errors import InvalidRequest, NameTaken, NoSuchVolume, SizeOutOfRange
from moorings_csi.messages import require
from moorings_csi.shared_node import FEATURES
from moorings_csi.volume_locks import VolumeLocks

from . import handle
from .exports import Exports

Rpc = csi.ControllerServiceCapability.RPC
OFFERED = (Rpc.CREATE_DELETE_VOLUME, Rpc.EXPAND_VOLUME, Rpc.SINGLE_NODE_MULTI_WRITER)


class Controller:
    """defaults: server and path of StorageClasses that name none."""

    def __init__(self, exports: Exports, defaults: Mapping[str, str], locks: VolumeLocks) -> None:
        self._exports = exports
        self._defaults = defaults
        self._locks = locks

    async def CreateVolume(self, request: csi.CreateVolumeRequest) -> csi.CreateVolumeResponse:
        """Make a directory on the export."""
        require(request, "name")
        capabilities.check(request.volume_capabilities)
        if reason := capabilities.unsupported(request.volume_capabilities, FEATURES):
            raise InvalidRequest(reason)
        if request.HasField("volume_content_source"):
            raise InvalidRequest("nfs has no snapshots or clones")
        capabilities.check_mutable(request.mutable_parameters, FEATURES)
        volume = handle.of_request(request.name, {**self._defaults, **request.parameters})
        wanted = _size(request.capacity_range)
        size = await self._locks.complete(partial(self._exports.perform, "create", volume, wanted), volume.id)
        if size != wanted:
            raise NameTaken(f"{request.name!r} is a volume of {size} bytes created for another request")
        return csi.CreateVolumeResponse(volume=csi.Volume(volume_id=volume.id, capacity_bytes=wanted))

    async def DeleteVolume(self, request: csi.DeleteVolumeRequest) -> csi.DeleteVolumeResponse:
        """Remove a directory that the driver made; succeeds for one that is gone."""
        require(request, "volume_id")
        if volume := handle.parse(request.volume_id):
            await self._locks.complete(partial(self._exports.perform, "delete", volume), volume.id)
        return csi.DeleteVolumeResponse()

    async def ValidateVolumeCapabilities(self, request: csi.ValidateVolumeCapabilitiesRequest) -> csi.ValidateVolumeCapabilitiesResponse:
        """Say whether a volume can be used in these ways."""
        require(request, "volume_id")
        capabilities.check(request.volume_capabilities)
        await self._require_volume(request.volume_id)
        if reason := capabilities.unsupported(request.volume_capabilities, FEATURES):
            return csi.ValidateVolumeCapabilitiesResponse(message=reason)
        return capabilities.confirmation(request)

    async def ControllerExpandVolume(self, request: csi.ControllerExpandVolumeRequest) -> csi.ControllerExpandVolumeResponse:
        """Accept a larger size, so that manifests work unchanged: nothing enforces it."""
        require(request, "volume_id")
        if not request.capacity_range.required_bytes:
            raise InvalidRequest("capacity_range has no required_bytes")
        size = _size(request.capacity_range)
        await self._amend(request.volume_id, {"grown": size})
        return csi.ControllerExpandVolumeResponse(capacity_bytes=size)

    async def RecordClaim(self, request: csi.ControllerModifyVolumeRequest) -> csi.ControllerModifyVolumeResponse:
        """Replace the record of a volume's claim."""
        await self._amend(request.volume_id, {"claim": inventory.claim_of(request)})
        return csi.ControllerModifyVolumeResponse()

    async def ScanVolumes(self, request: csi.CreateVolumeRequest) -> csi.ListVolumesResponse:
        """List the volumes on a class' export."""
        export = handle.of_request("", {**self._defaults, **request.parameters})
        entries = []
        for listed in await self._exports.scan(export):
            volume = csi.Volume(volume_id=replace(export, directory=listed["directory"]).id, capacity_bytes=listed["size"])
            entries.append(inventory.entry(volume, listed["claim"], listed["created"]))
        return csi.ListVolumesResponse(entries=entries)

    async def ControllerGetCapabilities(self, _: csi.ControllerGetCapabilitiesRequest) -> csi.ControllerGetCapabilitiesResponse:
        """Return what this service offers."""
        offered = [csi.ControllerServiceCapability(rpc=Rpc(type=kind)) for kind in OFFERED]
        return csi.ControllerGetCapabilitiesResponse(capabilities=offered)

    async def _amend(self, volume_id: str, changes: Mapping[str, object]) -> None:
        volume = handle.parse(volume_id)
        if volume is None or await self._locks.complete(partial(self._exports.perform, "amend", volume, changes), volume.id) is None:
            raise NoSuchVolume(f"no volume {volume_id!r}")

    async def _require_volume(self, volume_id: str) -> None:
        volume = handle.parse(volume_id)
        if volume is None or await self._exports.perform("size", volume) is None:
            raise NoSuchVolume(f"no volume {volume_id!r}")


def _size(wanted: csi.CapacityRange) -> int:
    if wanted.required_bytes < 0 or 0 < wanted.limit_bytes < wanted.required_bytes:
        raise SizeOutOfRange(f"no size is at least {wanted.required_bytes} and at most {wanted.limit_bytes} bytes")
    return wanted.required_bytes
