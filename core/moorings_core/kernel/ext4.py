"""Errors of ext4, which unlike XFS and btrfs mounts and goes on writing when it is damaged. Calls block.

Source: Documentation/filesystems/ext4/super.rst, Documentation/admin-guide/ext4.rst, e2fsck(8).
"""

import os
import struct
from collections.abc import Sequence
from pathlib import Path

from moorings_core.base import programs
from moorings_core.base.descriptors import opened
from moorings_core.base.log import get_logger

from . import block_devices
from .open_file_limit import with_initial_limit

log = get_logger(__name__)
STOP_ON_ERRORS = "errors=remount-ro"
SUPERBLOCK_AT = 1024
SUPERBLOCK = struct.Struct("<56xHH36xI304xI")
"""s_magic, s_state, s_feature_incompat, s_error_count"""
MAGIC = 0xEF53
STATE_CLEAN = 1
NEEDS_RECOVERY = 4
UNCORRECTED = 4
"""The lowest exit code of e2fsck that is a failure"""
OPERATIONAL_ERROR = 8
"""The bit of its exit code for a check that could not be made"""
UNKNOWN_FEATURE = "has unsupported feature(s)"
PORTABLE_FEATURES = (
    "none,64bit,dir_index,dir_nlink,ext_attr,extent,extra_isize,filetype,flex_bg,has_journal,huge_file,large_file,metadata_csum,"
    "resize_inode,sparse_super"
)
"""For `mkfs.ext4 -O`. A newer mkfs would add features, such as orphan_file, that the e2fsck of another node does not know"""


class Damaged(OSError):
    """A file system has errors whose repair could lose data, so a person has to decide."""


def prepare_mount(device: Path, options: Sequence[str]) -> list[str]:
    """Check a file system that is to be written, if it needs that, and return the options to mount it with. Raises Damaged, OSError."""
    if "ro" in options or block_devices.is_read_only(device):
        return list(options)
    _check(device)
    is_chosen = any("errors=" in option for option in options)
    return list(options) if is_chosen else [*options, STOP_ON_ERRORS]


def error_count(device_number: int) -> int:
    """Return the errors of a mounted ext4 since its last check; 0 for any other file system."""
    try:
        device = Path(f"/sys/dev/block/{os.major(device_number)}:{os.minor(device_number)}").readlink()
        return int(Path("/sys/fs/ext4", device.name, "errors_count").read_text())
    except FileNotFoundError:
        return 0


def _check(device: Path) -> None:
    with opened(device) as descriptor:
        magic, state, features, errors = SUPERBLOCK.unpack(os.pread(descriptor, SUPERBLOCK.size, SUPERBLOCK_AT))
    # An error may be noted only in the journal, so e2fsck replays that too. It then reads no further if all is well.
    if magic != MAGIC or (state == STATE_CLEAN and not errors and not features & NEEDS_RECOVERY):
        return
    if block_devices.is_claimed(device):
        return  # it is mounted elsewhere
    command = [programs.find("e2fsck") or "e2fsck", "-pf" if errors else "-p", str(device)]
    result = programs.run(with_initial_limit(command), timeout=programs.NO_LIMIT, check=False)  # its time grows with the files
    report = " ".join(f"{result.stdout} {result.stderr}".split())[-400:]
    if result.returncode > 0 and result.returncode & OPERATIONAL_ERROR:
        if errors or state != STATE_CLEAN or UNKNOWN_FEATURE not in report:
            raise OSError(f"the file system on {device} needs a check that e2fsck could not make, and was not mounted ({report})")
        log.warning("e2fsck is too old for a file system, so the kernel replays its journal", device=str(device), report=report)
        return
    if not 0 <= result.returncode < UNCORRECTED:
        raise Damaged(f"the file system on {device} is damaged, and was not mounted: copy it, then run `e2fsck -f` on it ({report})")
    if result.returncode or errors or state != STATE_CLEAN:
        log.warning("file system checked and repaired", device=str(device), report=report)
