"""Holds a volume's writers while LVM takes a snapshot. Source: dmsetup(8), suspend."""

import os
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from moorings_core.base.descriptors import opened
from moorings_core.base.log import get_logger
from moorings_core.kernel import device_mapper, filesystems, mounts
from moorings_csi import luks
from moorings_csi.failpoints import failpoint
from moorings_csi.records import Record, VolumeRecord

from .volume_group import VolumeGroup

log = get_logger(__name__)


@contextmanager
def frozen(group: VolumeGroup, record: Record, name: str) -> Iterator[None]:
    """Freeze a file system on LUKS, or flush a raw device.

    The device-mapper itself freezes a file system that is directly on the logical volume, and fails if it is frozen already.
    """
    device = luks.find(record.data) if record.encryption else device_mapper.find(group.mapping(name))
    with ExitStack() as stack:
        if device is not None and record.block:
            with opened(device) as descriptor:
                os.fsync(descriptor)
        elif mount_point := _mount_point(device):
            filesystems.sync(mount_point)  # writers would be held for as long as that takes
            if record.encryption and filesystems.freeze(mount_point):
                stack.callback(filesystems.thaw, mount_point)
        failpoint("snapshot.quiet")
        yield


def thaw(group: VolumeGroup, record: VolumeRecord, name: str) -> None:
    """Undo what was left when the driver, or an LVM command with it, was killed."""
    device = device_mapper.find(group.mapping(name))
    if device is not None and device_mapper.is_suspended(device):
        log.warning("logical volume was left suspended, resuming it", volume=record.id)
        group.run("lvchange", "--refresh", group.path(name))
    mount_point = _mount_point(luks.find(record.data)) if record.encryption else None
    if mount_point and filesystems.thaw(mount_point):
        log.warning("file system was left frozen by an interrupted snapshot, thawed", volume=record.id)


def _mount_point(device: Path | None) -> str | None:
    return next((mount.path for mount in mounts.mount_table() if mount.source == str(device)), None) if device else None
