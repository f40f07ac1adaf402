"""A full disk: takes all free room of a node's disk and of the volumes on it, and none of the machine's.

ext4 is told to keep every block for itself, so that a program gains nothing by deleting a file. Other file systems get a file without
a name, which goes with this process or at the next mount. Source: admin-guide/ext4.rst, reserved_clusters; open(2), O_TMPFILE.
"""

import errno
import os
from contextlib import ExitStack, suppress
from pathlib import Path

from moorings_core.kernel import block_devices, filesystems
from moorings_core.kernel.mounts import Mount

from . import volumes
from .disk import Disk

BLOCK = 4096
USUAL_RESERVE_SHARE = 0.02
USUAL_RESERVE_BLOCKS = 4096
"""ext4 keeps the smaller of the two"""
GONE_OR_FULL = (errno.ENOENT, errno.ESTALE, errno.EINVAL, errno.EIO, errno.EROFS, errno.ENOSPC)


class Filler:
    """Holds the files that fill volumes."""

    def __init__(self, disk: Disk) -> None:
        self._disk = disk
        self._files: dict[int, int] = {}
        """descriptors by the id of the mount"""

    def fill(self) -> None:
        """Take what is free now. The volumes come first: filling them writes to the disk. Raises DiskError, OSError."""
        with self._disk.opened() as root:
            current = {mount.id: mount for mount in volumes.mounted(self._disk)}
            for mount_id in self._files.keys() - current.keys():
                os.close(self._files.pop(mount_id))
            for mount in current.values():
                try:
                    self._fill_volume(mount)
                except OSError as error:
                    if error.errno not in GONE_OR_FULL:
                        raise
            reserve(root, everything=True)

    def _fill_volume(self, mount: Mount) -> None:
        if mount.id not in self._files:
            with volumes.opened(self._disk, mount) as root:
                if mount.fs_type == "ext4":
                    reserve(root, everything=True)
                    return
                self._files[mount.id] = os.open(".", os.O_TMPFILE | os.O_WRONLY, 0o600, dir_fd=root)
        _grow(self._files[mount.id])


def give_back(disk: Disk) -> None:
    """Undo what outlasts a Filler's process."""
    with ExitStack() as stack:
        roots = [stack.enter_context(disk.opened())]
        for mount in volumes.mounted(disk):
            if mount.fs_type == "ext4":
                with suppress(OSError):  # unmounted meanwhile
                    roots.append(stack.enter_context(volumes.opened(disk, mount)))
        for root in roots:
            reserve(root, everything=False)


def reserve(root: int, *, everything: bool) -> None:
    """Have the ext4 of a descriptor keep all its blocks, or the usual few."""
    blocks = os.fstatvfs(root).f_blocks
    reserve = blocks if everything else min(int(blocks * USUAL_RESERVE_SHARE), USUAL_RESERVE_BLOCKS)
    Path("/sys/fs/ext4", block_devices.of_number(os.fstat(root).st_dev).name, "reserved_clusters").write_text(str(reserve))


def _grow(descriptor: int) -> None:
    room = os.fstatvfs(descriptor)
    size_before = os.fstat(descriptor).st_size
    step = room.f_bavail * room.f_frsize // BLOCK
    while step:
        try:
            os.posix_fallocate(descriptor, os.fstat(descriptor).st_size, step * BLOCK)
        except OSError as error:
            if error.errno != errno.ENOSPC:
                raise
            step //= 2
    if os.fstat(descriptor).st_size > size_before:
        filesystems.sync(f"/proc/self/fd/{descriptor}")
