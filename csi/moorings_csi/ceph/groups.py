"""The steps of a group snapshot in Ceph, each for all of its images at once. They raise StorageError."""

import asyncio
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import TypeVar

from moorings_core.base.protos import csi_pb2 as csi
from moorings_core.base.threads import in_thread
from moorings_csi.messages import timestamp

from . import attachments, images
from .connection import Ceph
from .images import Images
from .volumes import Id, new_id

T = TypeVar("T")


class Group:
    """A group snapshot in Ceph. Its members are ordinary snapshots, whose names follow from the group's."""

    def __init__(self, ceph: Ceph, group_id: Id, volumes: Sequence[Id]) -> None:
        self.ceph = ceph
        self.id = group_id
        self.volumes = volumes

    def member(self, volume: Id) -> Id:
        """Return the id of a volume's snapshot."""
        return new_id(volume.place, "snapshot", f"{self.id}/{volume}")

    async def clients(self) -> Mapping[Id, frozenset[tuple[str, str]]]:
        """Return the nodes and clients that can write to each volume."""
        return await self._for_each(lambda volume: attachments.read(self.ceph, volume).clients)

    async def prepare(self) -> None:
        """Check the volumes, and discard what an earlier attempt has captured."""
        await self.discard()
        await self._for_each(lambda volume: images.require_room(self.ceph, volume, needed=2))  # `finish` counts the capture

    async def capture(self) -> None:
        """Take the RBD snapshots from which the members are cloned."""
        await self._for_each(lambda volume: images.capture(self.ceph, volume, self.member(volume)))

    async def discard(self) -> None:
        """Undo `capture`."""
        await self._for_each(lambda volume: images.discard_capture(self.ceph, volume, self.member(volume)))

    async def finish(self) -> None:
        """Create the members."""
        await self._for_each(lambda volume: Images().snapshot(self.ceph, volume, f"{self.id}/{volume}"))

    async def delete_members(self) -> None:
        """Undo `finish`."""
        await self._for_each(lambda volume: Images().delete_snapshot(self.ceph, self.member(volume)))

    async def message(self, created: float) -> csi.VolumeGroupSnapshot:
        """Return a finished group as CSI describes it."""
        sizes = await self._for_each(lambda volume: Images().size(self.ceph, self.member(volume)))
        message = csi.VolumeGroupSnapshot(group_snapshot_id=str(self.id), creation_time=timestamp(created), ready_to_use=True)
        for volume, size in sizes.items():
            message.snapshots.add(
                snapshot_id=str(self.member(volume)),
                source_volume_id=str(volume),
                size_bytes=size,
                creation_time=timestamp(created),
                ready_to_use=True,
                group_snapshot_id=str(self.id),
            )
        return message

    async def _for_each(self, work: Callable[[Id], T]) -> dict[Id, T]:
        tasks = {volume: asyncio.ensure_future(in_thread(partial(work, volume))) for volume in self.volumes}
        await asyncio.gather(*tasks.values(), return_exceptions=True)  # no command may outlast the clean-up after another's failure
        return {volume: task.result() for volume, task in tasks.items()}
