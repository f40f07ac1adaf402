"""Mounted file systems: freeze, grow, trim, and reflinks between files. Every call is one system call, no process is spawned.

Calls block: run them in a thread. Source: ioctl_fsfreeze(2) (linux/fs.h), ioctl_ficlone(2), xfs_fs.h, linux/btrfs.h, ext4.h.
"""

import ctypes
import errno
import fcntl
import os
import struct
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from moorings_core.base.descriptors import opened
from moorings_core.kernel.libc import checked, libc

FIFREEZE = 0xC0045877
FITHAW = 0xC0045878
FICLONE = 0x40049409
FITRIM = 0xC0185879
SHUTDOWN = 0x8004587D
NO_LOG_FLUSH = 2
XFS_GEOMETRY_V1 = 0x80705864
XFS_GROW_DATA = 0x4010586E
BTRFS_RESIZE = 0x50009403
BTRFS_NAME_BYTES = 4088
EXT4_RESIZE = 0x40086610
XFS_FD_TO_HANDLE = 0xC038586A
XFS_OPEN_BY_HANDLE = 0xC038586B
XFS_HANDLE_BYTES = 64
FSOPEN = 430
FSOPEN_CLOEXEC = 1
# A switch that any value but 0 turns on, and the value that we write: it shows who left it on
HURRY = Path("/sys/kernel/rcu_expedited")
OURS = "2"

_HANDLE_REQUEST = struct.Struct("=I4xQI4xQI4xQQ")


def is_known(fs_type: str) -> bool:
    """Whether the kernel can mount a type of file system; its module is loaded where there is one, as mount(2) does.

    Source: fsopen(2), Linux 5.2. Without the rights for that the types that are loaded count.
    """
    descriptor = libc.syscall(FSOPEN, fs_type.encode(), FSOPEN_CLOEXEC)
    if descriptor >= 0:
        os.close(descriptor)
        return True
    return ctypes.get_errno() != errno.ENODEV and fs_type in Path("/proc/filesystems").read_text().split()


def open_unstamped(path: str | Path, flags: int) -> int:
    """Open a file so that writes through the descriptor leave its times as they are, where the file system can do that (XFS); else as ever.

    A file whose only change is its data is synced without a word in the file system's log. Source: XFS_IOC_OPEN_BY_HANDLE, xfsctl(3).
    """
    descriptor = os.open(path, flags | os.O_CLOEXEC)
    handle, length = ctypes.create_string_buffer(XFS_HANDLE_BYTES), ctypes.c_uint32(XFS_HANDLE_BYTES)
    asked = _HANDLE_REQUEST.pack(descriptor, 0, 0, 0, 0, ctypes.addressof(handle), ctypes.addressof(length))
    try:
        fcntl.ioctl(descriptor, XFS_FD_TO_HANDLE, asked)
        asked = _HANDLE_REQUEST.pack(0, 0, flags | os.O_LARGEFILE, ctypes.addressof(handle), length.value, 0, 0)
        with opened(os.path.dirname(os.path.realpath(path)), os.O_RDONLY | os.O_DIRECTORY) as directory:
            unstamped: int = fcntl.ioctl(directory, XFS_OPEN_BY_HANDLE, bytearray(asked))
    except OSError:
        return descriptor
    os.close(descriptor)
    os.set_inheritable(unstamped, False)
    return unstamped


def freeze(mount_point: str | Path) -> bool:
    """Freeze a file system: flush it and block writes; return False if it was frozen already."""
    with opened(mount_point) as descriptor, _hurried():
        try:
            fcntl.ioctl(descriptor, FIFREEZE, 0)
        except OSError as error:
            if error.errno == errno.EBUSY:
                return False
            raise
    return True


@contextmanager
def _hurried() -> Iterator[None]:
    """Have the whole kernel's grace periods take microseconds meanwhile, at the price of an interrupt on each core.

    A freeze waits for three of them, tens of milliseconds in which writers are held. Only who finds the switch off turns it off again, so
    whatever is done at the same moment, it ends as it was. Where it cannot be written a freeze takes longer.
    Source: rcu_expedited, Documentation/admin-guide/kernel-parameters.txt.
    """
    found = None
    with suppress(OSError):
        found = HURRY.read_text().strip()
        if found == "0":
            HURRY.write_text(OURS)
    try:
        yield
    finally:
        if found == "0":
            with suppress(OSError):
                HURRY.write_text("0")


def calm() -> None:
    """Turn the switch off if a process was killed that had turned it on for a freeze."""
    with suppress(OSError):
        if HURRY.read_text().strip() == OURS:
            HURRY.write_text("0")


def thaw(mount_point: str | Path) -> bool:
    """Thaw a file system; return False if it was not frozen."""
    with opened(mount_point) as descriptor:
        try:
            fcntl.ioctl(descriptor, FITHAW, 0)
        except OSError as error:
            if error.errno in (errno.EINVAL, errno.EOPNOTSUPP):
                return False
            raise
    return True


def share(source: int, target: int) -> None:
    """Let the file behind descriptor target have the blocks of source. Raises OSError (EOPNOTSUPP: no such file system)."""
    fcntl.ioctl(target, FICLONE, source)


def shares_blocks(one: Path, other: Path) -> bool:
    """Whether a file can be given the blocks of another, whatever they hold: it is tried, and both are written to."""
    one.write_bytes(bytes(4096))
    try:
        with opened(one) as source, opened(other, os.O_RDWR) as target:
            share(source, target)
    except OSError as error:
        if error.errno in (errno.EOPNOTSUPP, errno.ENOTTY, errno.EINVAL, errno.EXDEV):
            return False
        raise
    return True


def sync(path: str | Path) -> None:
    """Write a whole file system out."""
    with opened(path) as descriptor:
        checked(libc.syncfs(descriptor), str(path))


def shut_down(descriptor: int) -> None:
    """Stop the whole file system of a descriptor without writing anything out; all I/O fails until it is mounted again.

    Source: ioctl_xfs_goingdown(2); ext4 has the same request.
    """
    fcntl.ioctl(descriptor, SHUTDOWN, struct.pack("=I", NO_LOG_FLUSH))


def trim(mount_point: str | Path) -> None:
    """Tell the device which blocks are free. Raises OSError (EOPNOTSUPP: the device refuses)."""
    with opened(mount_point) as descriptor:
        fcntl.ioctl(descriptor, FITRIM, struct.pack("=QQQ", 0, (1 << 64) - 1, 0))


def grow(mount_point: str | Path, fs_type: str, size: int) -> None:
    """Let a mounted file system fill its device of `size` bytes. Raises OSError (EPERM: this kernel or process may not)."""
    with opened(mount_point) as descriptor:
        _GROW[fs_type](descriptor, size)


def _grow_xfs(descriptor: int, size: int) -> None:
    """Grow as xfs_growfs does: the share of inodes stays. EINVAL means that the size is the present one."""
    geometry = bytearray(112)
    fcntl.ioctl(descriptor, XFS_GEOMETRY_V1, geometry)
    block_size, max_inodes = struct.unpack_from("=I", geometry, 0)[0], struct.unpack_from("=I", geometry, 28)[0]
    present = struct.unpack_from("=Q", geometry, 32)[0]
    if size // block_size > present:
        fcntl.ioctl(descriptor, XFS_GROW_DATA, struct.pack("=QI4x", size // block_size, max_inodes))


def _grow_btrfs(descriptor: int, size: int) -> None:
    fcntl.ioctl(descriptor, BTRFS_RESIZE, bytearray(struct.pack(f"=q{BTRFS_NAME_BYTES}s", 0, b"max")))


def _grow_ext4(descriptor: int, size: int) -> None:
    fcntl.ioctl(descriptor, EXT4_RESIZE, struct.pack("=Q", size // os.fstatvfs(descriptor).f_bsize))


_GROW = {"xfs": _grow_xfs, "btrfs": _grow_btrfs, "ext4": _grow_ext4}
