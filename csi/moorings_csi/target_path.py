"""Target paths of volumes: inspects, mounts, binds and removes, reports usage."""

import errno
import os
import stat
from collections.abc import Sequence
from contextlib import suppress
from itertools import islice
from pathlib import Path

from moorings_core.base.protos import csi_pb2 as csi
from moorings_core.kernel import ext4, mounts

from .capabilities import Mode
from .errors import FailedPrecondition, NameTaken
from .failpoints import failpoint
from .pool import Pool, Usage
from .records import VolumeRecord

READERS = (Mode.SINGLE_NODE_READER_ONLY, Mode.MULTI_NODE_READER_ONLY)
LOST_FOUND = "lost+found"
UNREADABLE = (errno.EINVAL, errno.EUCLEAN, errno.EBADMSG, errno.EIO)


def is_mounted(target: Path, source: Path) -> bool:
    """Whether the volume at source, a device or a directory, is what is mounted at target."""
    present = mounts.mount_at(target)
    if present is None:
        return False
    if source.is_dir():
        return os.path.samestat(target.stat(), source.stat())
    return os.path.exists(present.source) and os.stat(present.source).st_rdev == os.stat(source).st_rdev


def is_published(target: Path, source: Path) -> bool:
    """Whether source, a staged directory or a device, is bound to target."""
    if not target.exists() or not mounts.is_mount_point(target):
        return False
    if stat.S_ISBLK(source.stat().st_mode):
        return target.stat().st_rdev == source.stat().st_rdev
    return os.path.samestat(target.stat(), source.stat())


def is_read_only(target: Path) -> bool:
    """Whether writes through the mount at target are refused, by it or by its file system."""
    return mounts.is_mount_point(target) and _refuses_writes(target)


def _refuses_writes(path: Path) -> bool:
    return bool(os.statvfs(path).f_flag & os.ST_RDONLY)


def publish(source: Path, target: Path, staging: Path, *, read_only: bool, alone: bool) -> None:
    """Bind source, a staged directory or a device, to target. alone: it may be at no other path. Raises NameTaken, FailedPrecondition."""
    block = stat.S_ISBLK(source.stat().st_mode)
    if is_published(target, source):
        if not block and is_read_only(target) != read_only:
            raise NameTaken(f"{target} is published with other options")
        return
    if alone:
        refuse_second(target, source, staging)
    make(target, block=block)
    failpoint("publish.target")
    mounts.bind(source, target, read_only=read_only)
    failpoint("publish.bound")


def unpublish(target: Path) -> None:
    """Undo publish. Raises FailedPrecondition where files are found under an unmounted target: they are the user's."""
    mounts.unmount_all(target)
    failpoint("unpublish.unbound")
    remove_empty(target)


def mount_device(device: Path, target: Path, fs_type: str, options: Sequence[str], volume: str) -> None:
    """Mount a file system, also beside a copy of it. Raises FailedPrecondition where it is damaged."""
    options = [*options, *(["nouuid"] if fs_type == "xfs" else [])]
    try:
        if fs_type == "ext4":
            options = ext4.prepare_mount(device, options)
        mounts.mount(device, target, fs_type, options)
    except ext4.Damaged as error:
        raise FailedPrecondition(f"{volume}: {error}") from error
    except OSError as error:
        if error.errno == errno.EROFS and "ro" in options:  # to skip the journal (noload, norecovery) would hide synced writes
            reason = f"{volume} was copied or detached while mounted, and its journal can't be replayed on a read-only device"
            advice = "mount it, or a copy, once through a ReadWriteOnce claim, and give readers that volume or a clone of it"
            raise FailedPrecondition(f"{reason}: {advice}") from error
        if error.errno in UNREADABLE:
            reason = f"{volume} does not mount as {fs_type} with {','.join(options) or 'defaults'} ({os.strerror(error.errno)})"
            raise FailedPrecondition(f"{reason}; it was not touched: check {device} with the file system's own tool") from error
        raise
    if fs_type == "ext4":
        _remove_lost_found(target)


def _remove_lost_found(root: Path) -> None:
    """Leave a new volume empty, as programs such as initdb demand. e2fsck creates the directory again when it runs."""
    with suppress(OSError), os.scandir(root) as entries:  # it stays if it has files, or the mount is read-only
        if [entry.name for entry in islice(entries, 2)] == [LOST_FOUND]:
            (root / LOST_FOUND).rmdir()


def refuse_second(target: Path, source: Path, staging: Path) -> None:
    """Raise WrongState where source is bound to another path than target already."""
    for path in other_targets(source, target, staging):
        raise FailedPrecondition(f"the volume is for one writer and is published at {path} already")


def other_targets(source: Path, *known: Path) -> list[str]:
    """Return where source, a staged directory or a device, is bound besides some paths."""
    allowed = {os.path.realpath(path) for path in known}
    return [mount.path for mount in _binds_of(source) if mount.path not in allowed]


def _binds_of(source: Path) -> list[mounts.Mount]:
    if stat.S_ISBLK(source.stat().st_mode):
        return [m for m in mounts.mount_table() if m.root == f"/{source.name}" and m.fs_type in ("devtmpfs", "tmpfs")]
    staged = mounts.mount_at(source)
    return [m for m in mounts.mount_table() if staged and (m.device, m.root) == (staged.device, staged.root)]


def make(target: Path, *, block: bool) -> None:
    """Make the directory, or for a device the file, that is bound over."""
    if block:
        target.parent.mkdir(parents=True, exist_ok=True, mode=0o750)
        target.touch(mode=0o660)
    else:
        target.mkdir(parents=True, exist_ok=True, mode=0o750)


def remove_empty(target: Path) -> None:
    """Remove an empty directory or file; what holds data is kept, as it is not a mount point of this driver."""
    try:
        if target.is_dir():
            target.rmdir()
        elif target.exists() and target.stat().st_size == 0:
            target.unlink()
    except OSError as error:
        if error.errno not in (errno.ENOTEMPTY, errno.ENOENT):
            raise
        raise FailedPrecondition(f"{target} is not a mount and not empty; its files were kept") from error


def apply_fs_group(root: Path, group: int) -> None:
    """Let a group own everything below root, new files included; a root that it owns is taken as done."""
    if root.stat().st_gid == group and root.stat().st_mode & stat.S_ISGID:
        return
    for directory, _, files in os.walk(root, topdown=False):
        for name in files:
            _give(Path(directory, name), group)
        _give(Path(directory), group)


def _give(path: Path, group: int) -> None:
    os.chown(path, -1, group, follow_symlinks=False)
    mode = path.lstat().st_mode
    if stat.S_ISDIR(mode):
        path.chmod(stat.S_IMODE(mode) | 0o2070)
    elif stat.S_ISREG(mode):
        path.chmod(stat.S_IMODE(mode) | 0o060)


def usage(pool: Pool, record: VolumeRecord, path: Path) -> list[csi.VolumeUsage]:
    """Return bytes and inodes of a volume, or the size of a device."""
    if not path.is_dir():
        return [csi.VolumeUsage(total=record.capacity, unit=csi.VolumeUsage.BYTES)]
    return usage_message(pool.usage(record, path))


def usage_message(found: Usage) -> list[csi.VolumeUsage]:
    """Return what a file system holds as the specification words it."""
    return [_bytes(found), *([_inodes(found)] if found.inodes else [])]


def _bytes(found: Usage) -> csi.VolumeUsage:
    return csi.VolumeUsage(available=found.available, total=found.total, used=found.used, unit=csi.VolumeUsage.BYTES)


def _inodes(found: Usage) -> csi.VolumeUsage:
    free = found.inodes - found.inodes_used
    return csi.VolumeUsage(available=free, total=found.inodes, used=found.inodes_used, unit=csi.VolumeUsage.INODES)
