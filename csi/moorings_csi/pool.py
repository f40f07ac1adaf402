"""The pool interface; contract suite: tests/contracts/storage. Calls block and are made from threads, one per volume.

A pool holds data and knows nothing of requests, names or journals: `volumes` decides, records that in the journal, and then calls here.
Every method can be called again after a crash in the middle of it.
"""

import os
from abc import abstractmethod
from collections.abc import Mapping, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Protocol

from .journal import Journal
from .records import Record, SnapshotRecord, VolumeRecord

COMPRESSION = "compression"
"""The parameter of volumes that pools with `mutable` may know"""
COMPRESSIONS = ("none", "zstd", "lzo", "zlib")


@dataclass(frozen=True, slots=True)
class VolumeRequest:
    """A volume to make; sizes in bytes, limit 0: none. fs_type "" leaves the choice to the pool; block: no file system.

    source: "snapshot:ID", "volume:ID" or "". thin None leaves the choice to the pool. parameters: the mutable ones.
    encryption: the key derivation, "" for none.
    """

    name: str
    required: int
    limit: int
    fs_type: str = ""
    thin: bool | None = None
    block: bool = False
    source: str = ""
    parameters: Mapping[str, str] | None = None
    encryption: str = ""
    class_parameters: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Features:
    """Features of the pool on this machine, as found by `probe`.

    grows: the file systems that grow while they are mounted; mutable: parameters that can be changed while a volume is in use;
    shared_access: several nodes, or pods that do not know of each other, may write at once; groups: the writers of several volumes
    can be held, so that snapshots of them are of one moment. class_parameters: those of StorageClasses beyond fsType and thin.
    """

    fs_types: tuple[str, ...]
    block: bool
    direct_io: bool
    snapshots: bool = False
    grows: frozenset[str] = frozenset()
    mutable: tuple[str, ...] = ()
    enforces_size: bool = True
    shared_access: bool = False
    groups: bool = False
    class_parameters: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Space:
    """The bytes of the file system that the pool is on."""

    total: int
    free: int


@dataclass(frozen=True, slots=True)
class Usage:
    """What a volume holds; inodes are 0 where they have no limit."""

    total: int
    used: int
    available: int
    inodes: int = 0
    inodes_used: int = 0


class Pool(Protocol):
    """Volumes of one kind in one place. A pool derives from this class, and has to implement the methods without a default."""

    def probe(self) -> Features:
        """Try what the pool needs. Raises StorageError naming the missing feature."""

    def default_fs_type(self) -> str:
        """Return the file system of volumes that ask for none."""

    def minimum_size(self, fs_type: str, *, block: bool) -> int:
        """Return the least size of a volume."""

    def create(self, record: VolumeRecord, source: Record | None) -> bool:
        """Make durable data, with the content of source; return whether a file system was made on a device for it. Raises PoolFull."""

    def remove(self, record: Record) -> None:
        """Remove durably whatever there is of a volume's or snapshot's data."""

    def snapshot(self, volume: VolumeRecord, snapshot: SnapshotRecord) -> None:
        """Keep durably what the volume holds now."""

    def thaw(self, volumes: Sequence[VolumeRecord]) -> None:
        """Thaw file systems that a driver left frozen when it died within `quiet`."""
        return

    def freeze(self, volumes: Sequence[VolumeRecord]) -> AbstractContextManager[None]:
        """Freeze the volumes for the body, so that snapshots taken in it are consistent with each other."""

    def resize(self, record: VolumeRecord, size: int) -> None:
        """Let the volume hold `size` bytes, durably. Raises PoolFull."""

    def modify(self, record: VolumeRecord) -> None:
        """Make the record's parameters true for a volume that is attached."""
        return

    def attach(self, record: VolumeRecord) -> Path:
        """Return the volume's block device or its directory, making the device where there is none, of the present size."""

    def detach(self, record: VolumeRecord) -> bool:
        """Detach the device; return whether it is gone."""

    def usage(self, record: VolumeRecord, path: Path) -> Usage:
        """Return what a volume that is mounted at path holds."""
        return usage_of(path)

    def space(self) -> Space:
        """Return total and free space of the pool's file system."""

    def stored(self) -> Sequence[str]:
        """Return the names of all data in the pool."""

    def remove_temporary_files(self) -> None:
        """Remove temporary files of a driver that died. Nothing else uses the pool meanwhile."""

    def move_to_lost_found(self, data: str) -> None:
        """Move data without a record to lost+found."""

    def close(self) -> None:
        """Let another process open the pool."""
        return


class VolumeManager(Pool):
    """A pool that is not a file system, and allocates space itself in several locations: `create` and `resize` raise PoolFull.

    Its data is on other disks than its journal, and can outlive it.
    """

    @abstractmethod
    def locate(self, parameters: Mapping[str, str], *, thin: bool) -> str:
        """Return the location of a StorageClass' volumes. Changes nothing. Raises InvalidRequest; PoolFull if this node lacks it."""

    @abstractmethod
    def extent_size(self, location: str) -> int:
        """Return the bytes that sizes are a multiple of."""

    @abstractmethod
    def available(self, location: str) -> int:
        """Return the size of the largest volume that can be created."""

    @abstractmethod
    def condition(self, record: VolumeRecord) -> str:
        """Return what is wrong with a volume, or ""."""

    @abstractmethod
    async def monitor(self) -> None:
        """Report problems of the locations until cancelled, and then interrupt the calls that take long."""

    @abstractmethod
    def describe(self, record: VolumeRecord, claim: Mapping[str, str]) -> None:
        """Store a volume's claim with its data."""

    @abstractmethod
    def rediscover(self, parameters: Mapping[str, str], journal: Journal[VolumeRecord]) -> Mapping[str, Mapping[str, str]]:
        """Enter the volumes in a class' location that the journal lacks. Return the claims of all volumes that exist, by id."""


def space_of(directory: Path) -> Space:
    """Return the room of a directory's file system."""
    found = os.statvfs(directory)
    return Space(found.f_blocks * found.f_frsize, found.f_bavail * found.f_frsize)


def usage_of(path: Path) -> Usage:
    """Return what the file system at a path says of itself."""
    return usage_from(os.statvfs(path))


def usage_from(found: os.statvfs_result) -> Usage:
    """Return the usage in a file system's statistics."""
    unit = found.f_frsize
    used = (found.f_blocks - found.f_bfree) * unit
    return Usage(found.f_blocks * unit, used, found.f_bavail * unit, found.f_files, found.f_files - found.f_ffree)
