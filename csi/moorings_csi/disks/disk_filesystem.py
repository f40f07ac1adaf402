"""The file system on a disk: made once, mounted, grown. All functions block.

Disks move between nodes, so only the disk can say whether it is formatted. Before mkfs begins, marks are written where it is unlikely to
write: a disk that has no whole file system and one of them was left by a driver that died, and is formatted again. One that has anything
else on it is never written to. Superblocks: ext4 (Documentation/filesystems/ext4), xfs_format.h, btrfs' ondisk format; each tool completes
its own last.
"""

import os
import struct
from collections.abc import Iterator, Sequence
from pathlib import Path

from moorings_core.base.descriptors import opened
from moorings_core.base.log import get_logger
from moorings_core.kernel import block_devices, filesystems, mounts
from moorings_csi import direct_io, health, mkfs, target_path
from moorings_csi.errors import FailedPrecondition
from moorings_csi.failpoints import failpoint

log = get_logger(__name__)
HEAD = 1 << 20
BLOCK = 4096
MARKS = 8
MARK = b"moorings: mkfs has begun here and has not ended\n".ljust(BLOCK, b"\0")
EXT4_MAGIC = 1080
EXT4_BLOCKS = 1028
EXT4_BLOCK_SIZE = 1048
EXT4_BLOCKS_HIGH = 1360
XFS_IN_PROGRESS = 126
BTRFS_MAGIC = 0x10040
SLACK = 16 << 20
"""Bytes at the end of a device that ext4 may have no use for"""


def recognize(head: bytes) -> str:
    """Return the type of a whole file system by the first bytes of its device, "" for anything else."""
    if head[EXT4_MAGIC : EXT4_MAGIC + 2] == b"\x53\xef":
        return "ext4"
    if head.startswith(b"XFSB") and not head[XFS_IN_PROGRESS]:
        return "xfs"
    return "btrfs" if head[BTRFS_MAGIC : BTRFS_MAGIC + 8] == b"_BHRfS_M" else ""


def prepare(device: Path, fs_type: str, volume: str) -> str:
    """Make a file system on an empty disk; return the type of the one that is there. Raises FailedPrecondition for other data."""
    with opened(device) as descriptor:
        head, samples = os.pread(descriptor, HEAD, 0), dict(_samples(device, descriptor))
    marked = [offset for offset, content in samples.items() if content == MARK]
    found = recognize(head)
    if not found and block_devices.is_read_only(device):
        raise FailedPrecondition(f"{volume} has no file system, and is attached read-only")
    if not found:
        if not marked and (any(head) or any(map(any, samples.values()))):
            raise FailedPrecondition(f"{volume} has data and no file system that is known here; refusing to overwrite it")
        log.info("formatting a disk", volume=volume, type=fs_type)
        _write(device, dict.fromkeys(samples, MARK))
        failpoint("format.recorded")
        mkfs.make(fs_type, device)
        failpoint("format.made")
        with opened(device) as descriptor:
            marked = [offset for offset, content in _samples(device, descriptor) if content == MARK]
    if marked and not block_devices.is_read_only(device):
        _write(device, dict.fromkeys(marked, bytes(BLOCK)))
        failpoint("format.done")
    return found or fs_type


def mount(device: Path, target: Path, fs_type: str, flags: Sequence[str], volume: str) -> None:
    """Mount the file system of a disk at target, and let it fill the disk. fs_type "": whatever there is. Raises FailedPrecondition."""
    health.unmount_if_dead(target)
    target.mkdir(parents=True, exist_ok=True, mode=0o750)
    if mounts.is_mount_point(target):
        if not target_path.is_mounted(target, device):
            raise FailedPrecondition(f"something else is mounted at {target}")
        return
    found = prepare(device, fs_type or "ext4", volume)
    if fs_type not in ("", found):
        raise FailedPrecondition(f"{volume} holds {found}, not {fs_type}")
    read_only = block_devices.is_read_only(device) or "ro" in flags
    options = [*flags, *(["ro"] if read_only and "ro" not in flags else [])]
    target_path.mount_device(device, target, found, options, volume)
    if read_only:
        return
    try:
        grow(target, device)
    except PermissionError:  # this kernel or process may grow ext4 only while it is not mounted
        mounts.unmount(target)
        mkfs.grow_unmounted(found, device)
        target_path.mount_device(device, target, found, options, volume)


def grow(path: Path, device: Path) -> None:
    """Let the file system that is mounted at path fill its device. Raises OSError (EPERM: this kernel or process may not)."""
    found = mounts.mount_at(path)
    if found is None:
        raise FailedPrecondition(f"{path} is not a mount")
    size = block_devices.size(device)
    if found.fs_type != "ext4" or size - _ext4_size(device) > SLACK:
        filesystems.grow(path, found.fs_type, size)


def _ext4_size(device: Path) -> int:
    """Return the bytes of an ext4 by its superblock."""
    with opened(device) as descriptor:
        head = os.pread(descriptor, BLOCK, 0)
    low, high = (struct.unpack_from("<I", head, offset)[0] for offset in (EXT4_BLOCKS, EXT4_BLOCKS_HIGH))
    return int((low | high << 32) * (1024 << struct.unpack_from("<I", head, EXT4_BLOCK_SIZE)[0]))


def _samples(device: Path, descriptor: int) -> Iterator[tuple[int, bytes]]:
    """Yield blocks from all over a device: offset and content."""
    for offset in direct_io.sample_offsets(block_devices.size(device), MARKS):
        yield offset, os.pread(descriptor, BLOCK, offset)


def _write(device: Path, blocks: dict[int, bytes]) -> None:
    with opened(device, os.O_RDWR) as descriptor:
        for offset, content in blocks.items():
            os.pwrite(descriptor, content, offset)
        os.fsync(descriptor)
