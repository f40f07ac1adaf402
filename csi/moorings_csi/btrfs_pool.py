"""The btrfs pool: volumes are subvolumes, limited by qgroups; block volumes are files behind loop devices.

root/subvolumes/DATA  a volume or snapshot      root/volumes/DATA  the file of a block volume or of its snapshot

A subvolume's file system is the pool's, so its usage is read from the qgroup: statfs(2) would show the whole pool.
"""

import os
import threading
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from uuid import uuid4

from moorings_core.base.atomic_files import sync_directory
from moorings_core.kernel import btrfs
from moorings_csi.pool import Pool, space_of

from .consistent_copies import consistent_copies
from .consistent_copies import remove as remove_copies
from .errors import StorageError
from .failpoints import failpoint
from .image_pool import MIN_SIZE
from .loop_files import LoopFiles
from .pool import COMPRESSION, Features, Space, Usage
from .records import Record, SnapshotRecord, VolumeRecord

PROPERTY = "btrfs.compression"


class _Copies(threading.local):
    """Consistent copies made for the call that this thread is processing."""

    def __init__(self) -> None:
        self.of_volume: dict[str, Path] = {}


class BtrfsPool(Pool):
    """Subvolumes of one directory."""

    def __init__(self, root: Path) -> None:
        self._files, self._subvolumes, self._lost = LoopFiles(root / "volumes"), root / "subvolumes", root / "lost+found"
        self._subvolumes.mkdir(exist_ok=True, mode=0o700)
        self._together, self._gone = root / "together", set[int]()
        self._copies = _Copies()

    def probe(self) -> Features:
        """Make a limited subvolume and remove it. Raises StorageError where btrfs or its quota is missing."""
        trial = self._subvolumes / f".probe-{uuid4()}"
        try:
            btrfs.enable_quota(self._subvolumes)
            btrfs.create(trial)
            btrfs.limit(trial, MIN_SIZE)
            btrfs.referenced(trial)
        except OSError as error:
            raise StorageError(f"{self._subvolumes} offers no btrfs subvolumes with limits: {error}") from error
        finally:
            if trial.exists():
                btrfs.delete(trial)
        direct = self._files.probe_loop()
        return Features(("btrfs",), True, direct, snapshots=True, grows=frozenset({"btrfs"}), mutable=(COMPRESSION,), groups=True)

    def default_fs_type(self) -> str:
        """Return btrfs."""
        return "btrfs"

    def minimum_size(self, fs_type: str, *, block: bool) -> int:
        """Return one MiB: nothing is formatted."""
        return MIN_SIZE

    def create(self, record: VolumeRecord, source: Record | None) -> bool:
        """Make a subvolume, empty or a copy of source."""
        if record.block:
            return self._files.create(record, source)
        path = self._path(record)
        if source is None:
            btrfs.create(path)
            path.chmod(0o755)  # as mkfs makes a root directory, whatever the umask
        else:
            btrfs.snapshot(self._path(source), path, read_only=False)
            failpoint("clone.data")
            if COMPRESSION not in record.parameters and btrfs.limit_of(path) == record.size:
                return False  # all of it is on disk with the copy: each commit more is one more that writers wait for
        btrfs.limit(path, record.size)
        self.modify(record)
        btrfs.commit(self._subvolumes)
        return False

    def remove(self, record: Record) -> None:
        """Remove a subvolume; the kernel frees its blocks, and then its qgroup, in the background."""
        if record.block:
            self._files.remove(record)
            return
        path = self._path(record)
        if path.exists():
            self._gone.add(btrfs.group_of(path))
            btrfs.delete(path)
            btrfs.commit(self._subvolumes)
        self._sweep(set(self._gone))

    def snapshot(self, volume: VolumeRecord, snapshot: SnapshotRecord) -> None:
        """Keep a read-only copy; the kernel takes in what writers have not yet written out."""
        if volume.block:
            self._files.snapshot(volume, snapshot)
            return
        copy = self._copies.of_volume.get(volume.id)
        if copy is None:
            btrfs.snapshot(self._path(volume), self._path(snapshot), read_only=True)
        else:
            copy.rename(self._path(snapshot))
            btrfs.forbid_writes(self._path(snapshot))

    @contextmanager
    def freeze(self, volumes: Sequence[VolumeRecord]) -> Iterator[None]:
        """One subvolume's snapshot is of one moment without; several are copied before the body. Block volumes are written out."""
        several = [v for v in volumes if not v.block]
        with self._files.freeze([v for v in volumes if v.block]):
            if len(several) < 2:
                yield
                return
            with consistent_copies([self._path(v) for v in several], self._together / str(uuid4()), self._gone) as made:
                failpoint("group.copied")
                self._copies.of_volume = {volume.id: copy for volume, copy in zip(several, made, strict=True)}
                try:
                    yield
                finally:
                    self._copies.of_volume = {}
            btrfs.commit(self._subvolumes)
            self._sweep(set(self._gone))

    def resize(self, record: VolumeRecord, size: int) -> None:
        """Raise the limit; the pods see it at once."""
        if record.block:
            self._files.resize(record, size)
            return
        btrfs.limit(self._path(record), size)
        btrfs.commit(self._subvolumes)

    def modify(self, record: VolumeRecord) -> None:
        """Set the compression of new data."""
        if record.block or COMPRESSION not in record.parameters:
            return
        os.setxattr(self._path(record), PROPERTY, record.parameters[COMPRESSION].encode())
        sync_directory(self._path(record))

    def attach(self, record: VolumeRecord) -> Path:
        """Return the subvolume, or the loop device of a block volume."""
        return self._files.attach(record) if record.block else self._path(record)

    def detach(self, record: VolumeRecord) -> bool:
        """Detach the loop device; a subvolume has none."""
        return self._files.detach(record) if record.block else True

    def usage(self, record: VolumeRecord, path: Path) -> Usage:
        """Return what the qgroup counts; the pool may be fuller than the volume."""
        subvolume = self._path(record)
        btrfs.commit(subvolume)
        used = min(btrfs.referenced(subvolume), record.size)
        return Usage(record.size, used, min(record.size - used, self.space().free))

    def space(self) -> Space:
        """Return the room of the btrfs."""
        return space_of(self._subvolumes)

    def stored(self) -> Sequence[str]:
        """Return the names of subvolumes and files."""
        return [*self._files.stored(), *(name for name in os.listdir(self._subvolumes) if not name.startswith("."))]

    def remove_temporary_files(self) -> None:
        """Remove temporary files and subvolumes, and the qgroups of deleted subvolumes."""
        self._files.remove_temporary_files()
        for trial in self._subvolumes.glob(".probe-*"):
            btrfs.delete(trial)
        for left in self._together.iterdir() if self._together.exists() else ():
            remove_copies(left, self._gone)
        self._sweep(self.groups())

    def move_to_lost_found(self, data: str) -> None:
        """Move a subvolume or file to lost+found."""
        self._lost.mkdir(exist_ok=True, mode=0o700)
        for directory in (self._subvolumes, self._files.directory):
            if (directory / data).exists():
                (directory / data).rename(self._lost / data)
        sync_directory(self._lost)

    def groups(self) -> set[int]:
        """Return the qgroups of subvolumes that are gone but not yet forgotten by the kernel."""
        found = btrfs.groups(self._subvolumes)  # first: what is made meanwhile is not among them
        return found - {btrfs.group_of(path) for path in self._subvolumes.iterdir()}

    def _sweep(self, gone: set[int]) -> None:
        """Remove qgroups whose subvolume is gone; newer kernels do it themselves, and what is busy now goes another time."""
        for group in gone:
            if btrfs.remove_group(self._subvolumes, group):
                self._gone.discard(group)

    def _path(self, record: Record) -> Path:
        return self._subvolumes / record.data
