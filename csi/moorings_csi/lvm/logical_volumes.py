"""The logical volumes of the driver's records. Calls block.

Each has the tag moorings.data=DATA from its creation on, as has the temporary one that a call may need beside it. Only logical volumes
with a record's tag are ever changed or removed. Source: lvcreate(8), lvextend(8), lvmthin(7).
"""

import re
import threading
from collections.abc import Iterator
from contextlib import contextmanager

from moorings_csi.errors import FailedPrecondition, PoolFull
from moorings_csi.failpoints import failpoint
from moorings_csi.records import Record, SnapshotRecord, VolumeRecord

from . import copying, freezing, thin_pools
from .volume_group import LogicalVolume, VolumeGroup

# While a thick volume is copied, a fifth of it can be overwritten, and at least so many bytes
CHANGES_SHARE = 5
CHANGES_MINIMUM = 64 << 20


def name_of(record: Record) -> str:
    """Return the name of a record's logical volume. It is short, as the device-mapper limits it together with the group's."""
    return f"moorings_{record.data[-36:].replace('-', '')}"


def find(group: VolumeGroup, record: Record) -> LogicalVolume:
    """Return a record's logical volume. Raises FailedPrecondition."""
    volume = group.volumes().get(name_of(record))
    if volume is None or _data_tag(record) not in volume.tags:
        raise FailedPrecondition(f"the logical volume {group.path(name_of(record))} with the tag {_data_tag(record)} is missing")
    return volume


def allocate(group: VolumeGroup, record: Record, thin_pool: str) -> None:
    """Create a record's logical volume. A thick one still holds whatever was in its extents. Raises PoolFull."""
    size = ("--thinpool", thin_pool, "--virtualsize") if thin_pool else ("--size",)
    group.run("lvcreate", "--yes", *_identity(record), *size, f"{record.size}b", group.name)
    failpoint("lvm.allocated")


def share_blocks(group: VolumeGroup, source: Record, record: Record) -> None:
    """Create a record's logical volume as a thin snapshot of another's, of that one's size."""
    _snapshot(group, source, *_identity(record))
    failpoint("lvm.allocated")


@contextmanager
def point_in_time(group: VolumeGroup, source: Record, user: Record) -> Iterator[str]:
    """Yield the name of a logical volume with the present content of `source`, which does not change during the body."""
    if isinstance(source, SnapshotRecord):
        yield name_of(source)
        return
    room = () if source.thin else ("--size", f"{max(source.size // CHANGES_SHARE, CHANGES_MINIMUM) >> 20}m", "--chunksize", "64k")
    try:
        _snapshot(group, source, *_identity(user, temporary=True), *room)
        failpoint("lvm.temporary")
        yield _temporary_name(user)
    finally:
        remove(group, user, only_temporary=True)


def extend_thick(group: VolumeGroup, record: VolumeRecord, size: int, stopping: threading.Event) -> None:
    """Add extents that were zeroed beforehand: the volume's user can read them from the moment they are added."""
    remove(group, record, only_temporary=True)
    missing = size - find(group, record).size
    if missing <= 0:
        return
    temporary = _temporary_name(record)
    try:
        group.run("lvcreate", "--yes", *_identity(record, temporary=True), "--size", f"{missing}b", group.name)
        copying.fill(group.activate(temporary), None, stopping, is_zeroed=False)
        failpoint("lvm.zeroed")
        with group.locked():
            segments = group.report("lvs", "seg_pe_ranges", "--segments", group.path(temporary))
            extents = [extent for segment in segments for extent in segment["seg_pe_ranges"].split()]
            group.run("lvremove", "--yes", group.path(temporary))
            group.run("lvextend", "--size", f"{size}b", group.path(name_of(record)), *extents)
    except PoolFull as error:
        raise PoolFull(f"{missing} more bytes requested: {error}") from error
    finally:
        remove(group, record, only_temporary=True)


def extend_thin(group: VolumeGroup, record: Record, size: int) -> None:
    """Raise the size of a thin volume, which must be smaller."""
    group.run("lvextend", "--size", f"{size}b", group.path(name_of(record)))


def remove(group: VolumeGroup, record: Record, *, only_temporary: bool = False) -> None:
    """Remove what exists of a record's logical volumes. Raises FailedPrecondition if that would take others' snapshots with them."""
    names = (_temporary_name(record),) if only_temporary else (_temporary_name(record), name_of(record))
    with group.locked():
        volumes = group.volumes()
        for volume in (volumes[name] for name in names if name in volumes):
            path = group.path(volume.name)
            if _data_tag(record) not in volume.tags:
                raise FailedPrecondition(f"{path} has lost its tag {_data_tag(record)}, so it is not removed")
            if volume.has_thick_snapshots:
                raise FailedPrecondition(f"{path} has snapshots that LVM would remove with it: remove them first")
            group.run("lvremove", "--yes", path)


def _snapshot(group: VolumeGroup, source: Record, *options: str) -> None:
    with group.locked(), freezing.frozen(group, source, name_of(source)):
        group.run("lvcreate", "--yes", "--snapshot", *options, group.path(name_of(source)))


def _identity(record: Record, *, temporary: bool = False) -> list[str]:
    """Return the options that name and tag a logical volume. The tag moorings.name is for an operator who has lost the journal."""
    tags = [_data_tag(record), f"moorings.name={re.sub(r'[^A-Za-z0-9_.-]', '_', record.name)[:128]}"]
    if temporary or isinstance(record, SnapshotRecord):
        tags.append(thin_pools.SNAPSHOT_TAG)
    return ["--name", _temporary_name(record) if temporary else name_of(record), *(word for tag in tags for word in ("--addtag", tag))]


def _temporary_name(record: Record) -> str:
    return f"{name_of(record)}_t"


def _data_tag(record: Record) -> str:
    return f"moorings.data={record.data}"
