"""mkfs: creates file systems on volumes, without discard, which would release the space that a thick volume has reserved."""

import os
import shutil
import threading
from collections.abc import Sequence
from pathlib import Path

from moorings_core.base import programs
from moorings_core.base.bounded_cache import BoundedCache
from moorings_core.base.descriptors import opened
from moorings_core.kernel import filesystems
from moorings_core.kernel.ext4 import PORTABLE_FEATURES
from moorings_core.kernel.open_file_limit import with_initial_limit

from .errors import FailedPrecondition, StorageError
from .temporary_files import temporary_file

EXT4_OPTIONS = "nodiscard,lazy_itable_init=1,lazy_journal_init=1"
MKFS = {
    "ext4": ("mkfs.ext4", "-q", "-F", "-b", "4096", "-m", "0", "-O", PORTABLE_FEATURES, "-E", EXT4_OPTIONS),
    "xfs": ("mkfs.xfs", "-q", "-f", "-K", "-s", "size=4096"),
    "btrfs": ("mkfs.btrfs", "-q", "-f", "-K"),
}
TEMPLATED = ("ext4", "xfs")
"""File systems of which many copies with one UUID can be mounted at once (xfs by `nouuid`)."""
BLANK_CHECK = 1 << 20
BLOCK = 4096
TEMPLATES = 16
E2FSCK_DAMAGED = 4


def available_types() -> tuple[str, ...]:
    """Return the file systems that this machine can make and mount."""
    return tuple(name for name, command in MKFS.items() if shutil.which(command[0]) and filesystems.is_known(name))


def make(fs_type: str, device: Path) -> None:
    """Make a file system on a device or a file and wait until it is on disk. Raises StorageError with the tool's words."""
    _run([*MKFS[fs_type], str(device)])
    with opened(device, os.O_RDWR) as descriptor:
        os.fsync(descriptor)


def is_blank(device: Path) -> bool:
    """Whether nothing was ever written where file systems keep their first superblock."""
    with device.open("rb") as file:
        return not any(file.read(BLANK_CHECK))


def grow_unmounted(fs_type: str, device: Path) -> None:
    """Let an ext4 file system that is not mounted fill its device. Raises FailedPrecondition where it is damaged."""
    if fs_type != "ext4":
        return  # the others grow once they are mounted
    checked = _run(["e2fsck", "-f", "-p", str(device)], check=False)
    if checked >= E2FSCK_DAMAGED:
        raise FailedPrecondition(f"the file system on {device} is damaged: e2fsck -p answered {checked}")
    _run(["resize2fs", str(device)])


class Templates:
    """What mkfs writes, kept in memory per file system and size: the blocks that are not zero, a few hundred KiB.

    Writing them into the file of a new volume takes a few milliseconds, before there is a device at all.
    """

    def __init__(self, directory: Path) -> None:
        self._directory = directory
        self._known = BoundedCache[tuple[str, int], Sequence[tuple[int, bytes]]](TEMPLATES)
        self._lock = threading.Lock()

    def write(self, fs_type: str, size: int, descriptor: int) -> bool:
        """Write the file system into a file of zeros; return False for a file system that must be made one by one."""
        if fs_type not in TEMPLATED:
            return False
        for offset, block in self._blocks(fs_type, size):
            os.pwrite(descriptor, block, offset)
        return True

    def _blocks(self, fs_type: str, size: int) -> Sequence[tuple[int, bytes]]:
        key = (fs_type, size)
        with self._lock:
            self._known[key] = self._known.get(key) or self._make(fs_type, size)
            return self._known[key]

    def _make(self, fs_type: str, size: int) -> Sequence[tuple[int, bytes]]:
        with temporary_file(self._directory, "template") as file:
            os.truncate(file, size)
            _run([*MKFS[fs_type], str(file)])
            return _written(file)


def _written(file: Path) -> Sequence[tuple[int, bytes]]:
    """Return the blocks of a sparse file that are not zero, neighbours joined."""
    found: list[tuple[int, bytearray]] = []
    zero = bytes(BLOCK)
    with file.open("rb", buffering=0) as opened:
        descriptor, end = opened.fileno(), file.stat().st_size
        position = 0
        while position < end:
            try:
                position = os.lseek(descriptor, position, os.SEEK_DATA) // BLOCK * BLOCK
            except OSError:  # ENXIO: no data behind this point
                break
            hole = os.lseek(descriptor, position, os.SEEK_HOLE)
            while position < hole:
                block = os.pread(descriptor, BLOCK, position)
                if block != zero[: len(block)]:
                    _append(found, position, block)
                position += BLOCK
    return [(offset, bytes(data)) for offset, data in found]


def _append(found: list[tuple[int, bytearray]], offset: int, block: bytes) -> None:
    if found and found[-1][0] + len(found[-1][1]) == offset:
        found[-1][1].extend(block)
    else:
        found.append((offset, bytearray(block)))


def _run(command: Sequence[str], *, check: bool = True) -> int:
    """The time of these tools grows with the device, and one that is killed can leave a damaged file system."""
    try:
        return programs.run(with_initial_limit(command), timeout=programs.NO_LIMIT, check=check).returncode
    except programs.ProgramError as error:
        raise StorageError(f"{' '.join(command)}: {error.reason}") from error
