"""Matches the disks that the file names with a host's OSDs. Pure.

A path keeps meaning the disk that it was first used for, wherever the kernel has put that disk since. Only a path without such a disk is
judged by what is there now.
"""

from collections.abc import Collection
from dataclasses import dataclass
from enum import Enum, auto

from .host_state import Disk, HostState, LocalOsd

SMALLEST_DISK = 5 << 30
"""BlueStore needs about a gibibyte for itself"""


class Use(Enum):
    """What becomes of a path of the file."""

    KEPT = auto()
    """It has an OSD on this host"""
    FAILED = auto()
    """It had an OSD, whose disk is gone or can't be read"""
    NEW = auto()
    ADOPTED = auto()
    """It has an OSD of this Ceph, but the host lacks its directory, as after a new installation of the system"""
    REFUSED = auto()


@dataclass(frozen=True, slots=True)
class Slot:
    """osd: for KEPT and FAILED. reason: for REFUSED."""

    use: Use
    disk: Disk
    osd: LocalOsd | None = None
    reason: str = ""

    @property
    def osd_uuid(self) -> str:
        """The OSD that it keeps in the cluster, "" for none."""
        if self.osd:
            return self.osd.uuid
        return self.disk.osd_uuid if self.use is Use.ADOPTED else ""

    @property
    def size(self) -> int:
        """The bytes that it contributes."""
        return self.osd.size if self.osd else self.disk.size


def slots_of(state: HostState, fsid: str, members: Collection[str] | None) -> list[Slot]:
    """Return a slot for each disk of a host. members: the UUIDs of Ceph's OSDs; None while its monitors can't be asked."""
    osds = [osd for osd in state.osds if not osd.is_unfinished and (members is None or osd.uuid in members)]
    present = {osd.path: osd for osd in osds if osd.device}
    slots = {disk.path: Slot(Use.KEPT, disk, present[disk.path]) for disk in state.disks if disk.path in present}
    taken = {present[path].device: path for path in slots}
    for disk in state.disks:
        if disk.path in slots:
            continue
        former = next((osd for osd in osds if osd.path == disk.path), None)
        slot = _judge(disk, state, osds, fsid, members)
        if disk.device in taken:
            slot = Slot(Use.REFUSED, disk, reason=f"is the disk that the file has as {taken[disk.device]}: name disks by /dev/disk/by-id")
        if slot.use is Use.REFUSED and former and (not disk.device or disk.device in taken):
            slot = Slot(Use.FAILED, disk, former)
        if disk.device:
            taken.setdefault(disk.device, disk.path)
        slots[disk.path] = slot
    return [slots[disk.path] for disk in state.disks]


def _judge(disk: Disk, state: HostState, osds: Collection[LocalOsd], fsid: str, members: Collection[str] | None) -> Slot:
    if renamed := next((osd for osd in osds if disk.osd_uuid and osd.uuid == disk.osd_uuid), None):
        return Slot(Use.KEPT, disk, renamed)
    if any(osd.is_unfinished and osd.uuid == disk.osd_uuid for osd in state.osds):
        return Slot(Use.NEW, disk)
    if disk.fsid and disk.fsid == fsid and (members is None or disk.osd_uuid in members):
        return Slot(Use.ADOPTED, disk)
    if not disk.device:
        return Slot(Use.REFUSED, disk, reason=f"{disk.obstacle}: check the path with `lsblk` and `ls -l /dev/disk/by-id`")
    if disk.obstacle:
        owner = _owner(disk, fsid)
        return Slot(Use.REFUSED, disk, reason=f"{disk.obstacle}{owner}: moorings uses only empty disks, and never wipes one")
    if disk.size < SMALLEST_DISK:
        return Slot(Use.REFUSED, disk, reason=f"has {disk.size >> 20} MiB, and needs at least {SMALLEST_DISK >> 30} GiB")
    return Slot(Use.NEW, disk)


def _owner(disk: Disk, fsid: str) -> str:
    if not disk.fsid:
        return ""
    return ", from an OSD that this Ceph no longer has" if disk.fsid == fsid else f", from the Ceph of the cluster {disk.fsid}"
