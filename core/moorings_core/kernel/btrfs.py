"""btrfs subvolumes, snapshots and quota groups (qgroups) by ioctl: each takes a millisecond, where the btrfs program takes ten to start.

Calls block: run them in a thread. Paths are of directories on a btrfs file system. Source: linux/btrfs.h, linux/btrfs_tree.h.
"""

import ctypes
import errno
import fcntl
import struct
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from moorings_core.base.descriptors import opened
from moorings_core.kernel.libc import checked, libc

CREATE = 0x5000940E
DESTROY = 0x5000940F
SNAPSHOT = 0x50009417
ROOT_OF = 0xD0009412
QUOTA_CONTROL = 0xC0109428
QGROUP_CREATE = 0x4010942A
QGROUP_LIMIT = 0x8030942B
SYNC = 0x9408
FS_INFO = 0x8400941F
SUBVOLUME_INFO = 0x81F8943C
SET_FLAGS = 0x4008941A
# Of btrfs_ioctl_get_subvol_info_args: its length, and where `otransid` is in it
INFO_BYTES = 504
MADE_IN = 352

QUOTA_ENABLE = 1
READ_ONLY = 1 << 1
LIMIT_REFERENCED = 1
FIRST_OBJECT = 256
NAME_BYTES = 4088
SNAPSHOT_NAME_BYTES = 4040
SUBVOLUME_INODE = 256


def enable_quota(directory: Path) -> None:
    """Enable quotas; idempotent."""
    with opened(directory) as descriptor:
        fcntl.ioctl(descriptor, QUOTA_CONTROL, bytearray(struct.pack("=QQ", QUOTA_ENABLE, 0)))


def is_subvolume(path: Path) -> bool:
    """Whether the path is the root of a subvolume."""
    return path.is_dir() and path.stat().st_ino == SUBVOLUME_INODE


def create(path: Path) -> None:
    """Make an empty subvolume. Raises FileExistsError."""
    with opened(path.parent) as descriptor:
        _control(descriptor, CREATE, struct.pack(f"=q{NAME_BYTES}s", 0, path.name.encode()))


def snapshot(source: Path, path: Path, *, read_only: bool) -> None:
    """Make a subvolume with what source holds now, files that were not yet written out included; it is on disk then.

    The kernel makes copies as it commits, and copies the source's limit with them. Raises FileExistsError.
    """
    with copying(source, path, read_only=read_only) as copy:
        copy()


@contextmanager
def copying(source: Path, path: Path, *, read_only: bool) -> Iterator[Callable[[], None]]:
    """Yield what makes a snapshot, ready to do so without delay."""
    with opened(path.parent) as descriptor, opened(source) as origin:
        flags = READ_ONLY if read_only else 0
        argument = struct.pack(f"=qQQ32x{SNAPSHOT_NAME_BYTES}s", origin, 0, flags, path.name.encode())
        yield lambda: _control(descriptor, SNAPSHOT, argument)


def commit_of(path: Path) -> int:
    """Return the number of the commit that a subvolume was made in: snapshots of one commit are of one moment."""
    found = bytearray(INFO_BYTES)
    with opened(path) as descriptor:
        fcntl.ioctl(descriptor, SUBVOLUME_INFO, found)
    return int(struct.unpack_from("=Q", found, MADE_IN)[0])


def forbid_writes(path: Path) -> None:
    """Make a subvolume read-only."""
    with opened(path) as descriptor:
        fcntl.ioctl(descriptor, SET_FLAGS, struct.pack("=Q", READ_ONLY))


def delete(path: Path) -> None:
    """Delete a subvolume with its contents; a missing one is not an error."""
    if not path.exists():
        return
    with opened(path.parent) as descriptor:
        _control(descriptor, DESTROY, struct.pack(f"=q{NAME_BYTES}s", 0, path.name.encode()))


def limit(path: Path, size: int) -> None:
    """Limit a subvolume to `size` referenced bytes."""
    with opened(path) as descriptor:
        group = _root_of(descriptor)
        fcntl.ioctl(descriptor, QGROUP_LIMIT, struct.pack("=QQQQQQ", group, LIMIT_REFERENCED, size, 0, 0, 0))


def limit_of(path: Path) -> int:
    """Return the bytes that a subvolume may refer to, 0 where there is no limit; a copy begins with its source's."""
    with opened(path) as descriptor:
        directory = _qgroups(descriptor) / f"0_{_root_of(descriptor)}"
    limited = int((directory / "limit_flags").read_text(), 0) & LIMIT_REFERENCED
    return int((directory / "max_referenced").read_text()) if limited else 0


def referenced(path: Path) -> int:
    """Return the bytes that a subvolume refers to, as of the last commit, plus what is reserved for writes under way."""
    with opened(path) as descriptor:
        directory = _qgroups(descriptor) / f"0_{_root_of(descriptor)}"
    return int((directory / "referenced").read_text()) + int((directory / "rsv_data").read_text())


def commit(path: Path) -> None:
    """Write the whole file system out, so that its counts are of now."""
    with opened(path) as descriptor:
        fcntl.ioctl(descriptor, SYNC, 0)


def groups(directory: Path) -> set[int]:
    """Return the ids of the qgroups of subvolumes; the file system's own root is not among them."""
    with opened(directory) as descriptor:
        found = _qgroups(descriptor)
    return {int(p.name[2:]) for p in found.glob("0_*") if int(p.name[2:]) >= FIRST_OBJECT}


def group_of(path: Path) -> int:
    """Return the id of a subvolume's qgroup."""
    with opened(path) as descriptor:
        return _root_of(descriptor)


def remove_group(directory: Path, group: int) -> bool:
    """Remove the qgroup of a subvolume that is gone; return False while the kernel still frees the subvolume.

    One that still counts something stays: without it no sum is right any more, and the kernel would give up all limits.
    """
    with opened(directory) as descriptor:
        counts = _qgroups(descriptor) / f"0_{group}"
        try:
            if any(int((counts / name).read_text()) for name in ("referenced", "exclusive")):
                return False
            fcntl.ioctl(descriptor, QGROUP_CREATE, struct.pack("=QQ", 0, group))
        except OSError as error:
            if error.errno in (errno.ENOENT, errno.EINVAL, errno.ENODEV):  # the last: it went while it was read
                return True
            if error.errno == errno.EBUSY:
                return False
            raise
    return True


def _control(descriptor: int, request: int, argument: bytes) -> None:
    """Call ioctl(2) and let other threads run; with an argument over 1 KiB Python's own keeps them waiting, here for a whole commit."""
    checked(libc.ioctl(descriptor, ctypes.c_ulong(request), argument))


def _root_of(descriptor: int) -> int:
    found = bytearray(4096)
    struct.pack_into("=QQ", found, 0, 0, FIRST_OBJECT)
    fcntl.ioctl(descriptor, ROOT_OF, found)
    return int(struct.unpack_from("=Q", found)[0])


def _qgroups(descriptor: int) -> Path:
    info = bytearray(1024)
    fcntl.ioctl(descriptor, FS_INFO, info)
    raw = info[16:32].hex()
    uuid = "-".join((raw[:8], raw[8:12], raw[12:16], raw[16:20], raw[20:]))
    return Path("/sys/fs/btrfs") / uuid / "qgroups"
