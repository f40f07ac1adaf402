"""The image pool: volumes are files behind loop devices. Thick ones reserve every block; the file system enforces the size.

root/volumes/DATA     the file of a volume or snapshot
root/lost+found/      files without a record, kept for the administrator

Snapshots and clones share blocks and are offered where the file system below root can do that (XFS, btrfs).
"""

from collections.abc import Sequence
from pathlib import Path

from moorings_csi.pool import Pool, space_of

from . import encryption, mkfs, room
from .loop_files import LIMITS, READ_AHEAD, LoopFiles
from .pool import Features, Space

MIN_SIZE = 1 << 20


class ImagePool(LoopFiles, Pool):
    """One directory of files."""

    def __init__(self, root: Path, fs_type: str = "", io_cgroup: Path | None = None) -> None:
        super().__init__(root / "volumes", io_cgroup)
        self._lost = root / "lost+found"
        self._fs_type = fs_type

    def probe(self) -> Features:
        """Attach a loop to a file of this pool. Raises StorageError where that fails."""
        direct, types = self.probe_loop(), mkfs.available_types()
        grows = growing_types(types)
        shares = self.shares_blocks()
        mutable = (READ_AHEAD, *(LIMITS if self.probe_limits() else ()))
        return Features(
            types, True, direct, snapshots=shares, groups=shares, grows=grows, mutable=mutable, class_parameters=encryption.CLASS_PARAMETERS
        )

    def default_fs_type(self) -> str:
        """Return the configured file system, or ext4."""
        return self._fs_type or "ext4"

    def minimum_size(self, fs_type: str, *, block: bool) -> int:
        """Return what mkfs needs."""
        return MIN_SIZE if block else max(room.MINIMUM[fs_type], MIN_SIZE)

    def space(self) -> Space:
        """Return the room below the pool."""
        return space_of(self.directory)

    def move_to_lost_found(self, data: str) -> None:
        """Move a file to lost+found."""
        self._lost.mkdir(exist_ok=True, mode=0o700)
        (self.directory / data).rename(self._lost / data)


def growing_types(fs_types: Sequence[str]) -> frozenset[str]:
    """Return the file systems that this process can grow while they are mounted."""
    return frozenset(fs_type for fs_type in fs_types if fs_type != "ext4" or _may_resize_ext4())


def _may_resize_ext4() -> bool:
    """Whether this process has CAP_SYS_RESOURCE, without which the kernel refuses to grow a mounted ext4."""
    status = dict(line.split(":\t", 1) for line in Path("/proc/self/status").read_text().splitlines() if ":\t" in line)
    return bool(int(status["CapEff"], 16) & (1 << 24))
