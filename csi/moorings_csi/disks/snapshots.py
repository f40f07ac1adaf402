"""Snapshot methods of the CSI Controller service for disks."""

from functools import partial

from moorings_core.base.protos import csi_pb2 as csi
from moorings_core.ports.disks import DiskSnapshot
from moorings_csi.errors import NoSuchSnapshot
from moorings_csi.messages import entries, require, timestamp

from .controller import Controller, done
from .operations import storage_call


class SnapshottingController(Controller):
    """A Controller that also keeps disks as they were."""

    async def CreateSnapshot(self, request: csi.CreateSnapshotRequest) -> csi.CreateSnapshotResponse:
        """Keep what a disk holds now; it may take the cloud a while until volumes can be made of it."""
        require(request, "name", "source_volume_id")
        name, disk, parameters = request.name, request.source_volume_id, dict(request.parameters)
        work = done(partial(self._disks.snapshot, disk, name, {}, parameters), "snapshot.ready")
        made = await self._operations.run(f"snapshot {name}", (disk, parameters), work, disk)
        return csi.CreateSnapshotResponse(snapshot=message(made))

    async def DeleteSnapshot(self, request: csi.DeleteSnapshotRequest) -> csi.DeleteSnapshotResponse:
        """Delete a snapshot; an unknown one is gone already."""
        require(request, "snapshot_id")
        name = request.snapshot_id
        await self._operations.run(f"deletion of {name}", None, done(partial(self._disks.delete_snapshot, name), "snapshot.removed"), name)
        return csi.DeleteSnapshotResponse()

    async def ListSnapshots(self, request: csi.ListSnapshotsRequest) -> csi.ListSnapshotsResponse:
        """Return all snapshots, or those of a disk, or the one that was named."""
        most, disk, name = entries(request.max_entries), request.source_volume_id, request.snapshot_id
        page = await storage_call(partial(self._disks.snapshots, request.starting_token, most, disk=disk, snapshot=name))
        listed = [csi.ListSnapshotsResponse.Entry(snapshot=message(each)) for each in page.items]
        return csi.ListSnapshotsResponse(entries=listed, next_token=page.token)

    async def GetSnapshot(self, request: csi.GetSnapshotRequest) -> csi.GetSnapshotResponse:
        """Return one snapshot."""
        require(request, "snapshot_id")
        found = (await storage_call(partial(self._disks.snapshots, "", 1, snapshot=request.snapshot_id))).items
        if not found:
            raise NoSuchSnapshot(f"no snapshot {request.snapshot_id!r}")
        return csi.GetSnapshotResponse(snapshot=message(found[0]))


def message(snapshot: DiskSnapshot) -> csi.Snapshot:
    """Return a snapshot as the specification words it."""
    return csi.Snapshot(
        size_bytes=snapshot.size,
        snapshot_id=snapshot.id,
        source_volume_id=snapshot.disk,
        creation_time=timestamp(snapshot.created),
        ready_to_use=snapshot.ready,
    )
