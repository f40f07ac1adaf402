"""The Inventory service for disks."""

from functools import partial

from moorings_core.base.protos import csi_pb2 as csi
from moorings_core.ports.disks import RecordsClaims
from moorings_csi import inventory

from .operations import Operations, storage_call
from .volume_request import volume


class DiskInventory:
    """Keeps the claims of a cloud's disks, and lists both."""

    def __init__(self, disks: RecordsClaims, operations: Operations) -> None:
        self._disks = disks
        self._operations = operations

    async def RecordClaim(self, request: csi.ControllerModifyVolumeRequest) -> csi.ControllerModifyVolumeResponse:
        """Replace the record of a disk's claim."""
        claim = inventory.claim_of(request)
        disk = request.volume_id
        await self._operations.run(f"claim of {disk}", claim, partial(self._disks.record_claim, disk, claim))
        return csi.ControllerModifyVolumeResponse()

    async def ScanVolumes(self, _: csi.CreateVolumeRequest) -> csi.ListVolumesResponse:
        """List the disks of this cluster, whatever their class."""
        scanned = await storage_call(self._disks.scan)
        entries = [inventory.entry(volume(disk), claim, created, disk.attached) for disk, claim, created in scanned]
        return csi.ListVolumesResponse(entries=entries)
