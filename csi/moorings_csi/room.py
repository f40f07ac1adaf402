"""What new volumes offer to their pods, computed without creating one. Pure.

The figures hold for `mkfs.MKFS` with the tools' default configuration. tests/contracts/storage/test_room.py compares them with real
file systems.
"""

from collections.abc import Mapping
from functools import partial
from typing import Any

from moorings_core.ports.volume_traits import BLOCK, Contents, Room, VolumeTraits

MIB = 1 << 20
GIB = 1 << 30
TIB = 1 << 40
MINIMUM = {"ext4": 4 * MIB, "xfs": 300 * MIB, "btrfs": 110 * MIB}
EXT4_BYTES_PER_INODE = ((16 * TIB, 65536), (4 * TIB, 32768), (512 * MIB, 16384), (0, 4096))
"""By the least size: the types huge, big, default and small of mke2fs.conf(5)"""
EXT4_JOURNAL_MIB = ((128 * GIB, 1024), (64 * GIB, 512), (32 * GIB, 256), (16 * GIB, 128), (2 * GIB, 64), (GIB, 32), (128 * MIB, 16))
EXT4_GROUP = 128 * MIB
EXT4_OWN_INODES = 10


def on_device(parameters: Mapping[str, Any], *, topology: str, unit: int = MIB) -> VolumeTraits:
    """Return the traits of volumes that each have a file system of their own. unit: what the size of a device is a multiple of."""
    fs_type = parameters.get("fsType") or "ext4"
    return VolumeTraits(topology, room=partial(of_file_system, fs_type, unit=unit) if fs_type in MINIMUM else None)


def of_file_system(fs_type: str, requested: int, unit: int = MIB) -> Room:
    """Return the room of a new file system."""
    size = -(-max(requested, MINIMUM[fs_type]) // unit) * unit
    return {"ext4": _ext4, "xfs": _xfs, "btrfs": _btrfs}[fs_type](size)


def of_subvolume(size: int) -> Room:
    """Return the room of a btrfs subvolume, whose quota also counts its metadata."""
    return Room(size, None, _on_btrfs)


def of_quota(size: int) -> Room:
    """Return the room of a directory whose quota counts only the contents of files."""
    return Room(size, None, _in_quota)


def _ext4(size: int) -> Room:
    inodes = size // next(ratio for least, ratio in EXT4_BYTES_PER_INODE if size >= least)
    journal = next((mib for least, mib in EXT4_JOURNAL_MIB if size >= least), 4 if size >= 8 * MIB else 0) * MIB
    groups = -(-size // EXT4_GROUP)
    superblocks = 1 + len({base**power for base in (3, 5, 7) for power in range(20) if base**power < groups})
    descriptors = min(size // (8 * MIB), 1024) + groups // 64 + 1  # with those that let it grow
    tables = inodes * 256 + (2 * groups + superblocks * (1 + descriptors)) * BLOCK
    reserved_by_kernel = min(size // 50, 16 * MIB)
    return Room(size - journal - tables - reserved_by_kernel, inodes - EXT4_OWN_INODES, _on_ext4)


def _xfs(size: int) -> Room:
    usable = size - min(max(64 * MIB, size // 2048), 2 * GIB)  # less the log
    reserved_by_kernel = min(usable // 20, 32 * MIB) + max(size * 7 // 1000, 6 * MIB)
    return Room(usable - reserved_by_kernel, size // 2048, _on_xfs)


def _btrfs(size: int) -> Room:
    metadata = 2 * GIB if size > 50 * GIB else 512 * MIB if size > 2560 * MIB else max(64 * MIB, size // 10)
    return Room(size - metadata - 17 * MIB, None, _on_btrfs)


def _in_quota(contents: Contents) -> int:
    return contents.data - contents.padding


def _on_ext4(contents: Contents) -> int:
    return contents.data + max(contents.directories * BLOCK, contents.names)


def _on_xfs(contents: Contents) -> int:
    return contents.data + contents.inodes * 512 + contents.names


def _on_btrfs(contents: Contents) -> int:
    return contents.data - contents.padding + contents.inodes * 400 + 3 * contents.names
