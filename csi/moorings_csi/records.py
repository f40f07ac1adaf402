"""Records of the journal: volumes, snapshots, groups of snapshots, and formatted file systems."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Literal

from .encryption import HEADER

State = Literal["creating", "ready", "deleting"]


@dataclass(frozen=True, slots=True)
class VolumeRecord:
    """A volume: size in bytes; digest stands for the request that made it; data is its name in the pool's directory.

    target: the size that an expansion under way leads to, else 0. published: node id to whether it is read-only there.
    born: the bytes of the file system that it was made with, 0 without one. encryption: the key derivation of an encrypted volume,
    whose size includes the LUKS header. location, source_location: where a `VolumeManager` keeps it and its source.
    """

    id: str
    name: str
    size: int
    fs_type: str
    thin: bool
    digest: str
    data: str
    state: State = "creating"
    block: bool = False
    source: str = ""
    target: int = 0
    born: int = 0
    parameters: Mapping[str, str] = field(default_factory=dict)
    published: Mapping[str, bool] = field(default_factory=dict)
    encryption: str = ""
    location: str = ""
    source_location: str = ""
    created: float = 0

    @property
    def capacity(self) -> int:
        """The bytes that its users can have."""
        return self.size - overhead(self.encryption)

    @property
    def promised(self) -> int:
        """The bytes that the pool must be able to hold for this volume."""
        return 0 if self.thin else max(self.size, self.target)


@dataclass(frozen=True, slots=True)
class SnapshotRecord:
    """A snapshot; created: seconds since the epoch. It outlives its volume."""

    id: str
    name: str
    volume: str
    size: int
    fs_type: str
    thin: bool
    block: bool
    data: str
    formatted: bool = False
    fs_size: int = 0
    group: str = ""
    created: float = 0
    state: State = "creating"
    encryption: str = ""
    location: str = ""

    @property
    def capacity(self) -> int:
        """The bytes that the users of its volume could have."""
        return self.size - overhead(self.encryption)

    @property
    def promised(self) -> int:
        """The bytes that the pool must be able to hold when every block of the volume is rewritten."""
        return 0 if self.thin else self.size


@dataclass(frozen=True, slots=True)
class GroupRecord:
    """Snapshots of several volumes at one point in time."""

    id: str
    name: str
    volumes: Sequence[str]
    snapshots: Sequence[str]
    created: float = 0
    state: State = "creating"


@dataclass(frozen=True, slots=True)
class FormatRecord:
    """The file system on a volume that its node has made or grown; size: the bytes that it was made or grown to."""

    id: str
    state: Literal["formatting", "formatted"]
    size: int


@dataclass(frozen=True, slots=True)
class VolumeClaim:
    """The fields of a volume's `ClaimRecord`. They have a file of their own, which any driver of the pool may write."""

    id: str
    claim: Mapping[str, str]


Record = VolumeRecord | SnapshotRecord


def overhead(encryption: str) -> int:
    """Return the bytes of a volume that its users can't have."""
    return HEADER if encryption else 0


def is_data_name(name: str) -> bool:
    """Whether a file or directory is named like the data of a record: its id and a UUID. All others in a pool are not the driver's."""
    return re.fullmatch(r"(vol|snap)-.+-[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}", name) is not None
