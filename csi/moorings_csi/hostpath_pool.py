"""The hostpath pool: volumes are plain directories, for tests on one node. Sizes are not enforced."""

import os
import shutil
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from moorings_core.base import programs
from moorings_core.base.atomic_files import sync_directory
from moorings_core.kernel import filesystems
from moorings_core.kernel.parent_death_signal import tied
from moorings_csi.pool import Pool, space_of

from .errors import StorageError
from .failpoints import failpoint
from .image_pool import MIN_SIZE
from .pool import Features, Space
from .records import Record, SnapshotRecord, VolumeRecord, is_data_name


class HostPathPool(Pool):
    """Directories of one directory; snapshots are copies."""

    def __init__(self, root: Path) -> None:
        self._directory, self._lost = root / "directories", root / "lost+found"
        self._directory.mkdir(parents=True, exist_ok=True, mode=0o700)

    def probe(self) -> Features:
        """Directories always work."""
        return Features((), False, False, snapshots=True, enforces_size=False, shared_access=True)

    def default_fs_type(self) -> str:
        """Return none: there is no file system of its own."""
        return ""

    def minimum_size(self, fs_type: str, *, block: bool) -> int:
        """Return one MiB."""
        return MIN_SIZE

    def create(self, record: VolumeRecord, source: Record | None) -> bool:
        """Make a directory, empty or a copy of source."""
        if record.block:
            raise StorageError("hostpath has no block volumes")
        self._fill(record, source)
        if source is not None:
            failpoint("clone.data")
        return False

    def remove(self, record: Record) -> None:
        """Remove a directory with all it holds."""
        path = self._path(record)
        if path.exists():
            shutil.rmtree(path)
        sync_directory(self._directory)

    def snapshot(self, volume: VolumeRecord, snapshot: SnapshotRecord) -> None:
        """Copy the directory; writers are not held, so that what they write meanwhile may be there or not."""
        self._fill(snapshot, volume)

    @contextmanager
    def freeze(self, volumes: Sequence[VolumeRecord]) -> Iterator[None]:
        """Nothing holds the writers of a directory."""
        failpoint("snapshot.quiet")
        yield

    def resize(self, record: VolumeRecord, size: int) -> None:
        """Nothing enforces the size."""

    def attach(self, record: VolumeRecord) -> Path:
        """Return the directory."""
        return self._path(record)

    def detach(self, record: VolumeRecord) -> bool:
        """A directory has no device."""
        return True

    def space(self) -> Space:
        """Return the room of the file system below."""
        return space_of(self._directory)

    def stored(self) -> Sequence[str]:
        """Return the names of all directories."""
        return [name for name in os.listdir(self._directory) if not name.startswith(".")]

    def remove_temporary_files(self) -> None:
        """Remove copies that were never finished."""
        for copy in self._directory.glob(".*"):
            if is_data_name(copy.name[1:]):
                shutil.rmtree(copy)

    def move_to_lost_found(self, data: str) -> None:
        """Move a directory to lost+found."""
        self._lost.mkdir(exist_ok=True, mode=0o700)
        (self._directory / data).rename(self._lost / data)

    def _fill(self, record: Record, source: Record | None) -> None:
        path = self._path(record)
        if source is None:
            path.mkdir(mode=0o777)
            path.chmod(0o777)
        else:
            half = path.with_name(f".{path.name}")
            if half.exists():
                shutil.rmtree(half)
            _copy_tree(self._path(source), half)
            half.rename(path)
        sync_directory(self._directory)

    def _path(self, record: Record) -> Path:
        return self._directory / record.data


def _copy_tree(source: Path, target: Path) -> None:
    """Copy durably, with the owners, hard links, holes and special files that shutil.copytree would lose. Raises StorageError."""
    command = tied(["cp", "-a", "--", str(source), str(target)])
    result = programs.run(command, timeout=programs.NO_LIMIT, check=False)  # its time grows with the data
    if result.returncode:
        shutil.rmtree(target, ignore_errors=True)
        raise StorageError(f"copying {source} failed: {result.stderr[:300].strip()}")
    filesystems.sync(target)
