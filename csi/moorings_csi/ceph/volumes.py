"""What the controller needs of images and of directories, and the ids of both."""

from __future__ import annotations

import hashlib
import json
import re
from collections.abc import Mapping
from dataclasses import asdict, dataclass
from typing import Literal, NamedTuple, Protocol

from moorings_core.base.protos import csi_pb2 as csi
from moorings_csi.disks.volume_request import size_of
from moorings_csi.errors import DamagedRecord, NameTaken, SizeOutOfRange

from .connection import Ceph
from .parameters import NAME

FORMAT = 1
MIB = 1 << 20
MAX_SIZE = 1 << 50
Kind = Literal["volume", "snapshot", "group"]
GENERATED = re.compile(r"(pvc|snapshot)-(?P<uid>[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12})")


class Id(NamedTuple):
    """A volume or snapshot: PLACE/NAME, where the place is a pool or a file system."""

    place: str
    name: str

    def __str__(self) -> str:
        return f"{self.place}/{self.name}"

    def is_own(self, kind: Kind) -> bool:
        """Whether this driver has made it. Others can be mounted, and are never deleted."""
        return self.name.startswith(f"moorings-{kind}-")


def new_id(place: str, kind: Kind, name: str) -> Id:
    """Return the id for the name of a request. It has the UID of a claim or snapshot, so that administrators can find it."""
    generated = GENERATED.fullmatch(name)
    return Id(place, f"moorings-{kind}-{generated['uid'] if generated else hashlib.sha256(name.encode()).hexdigest()[:32]}")


def parse_id(text: str) -> Id | None:
    """Return an id, None for a text that names nothing."""
    place, _, name = text.partition("/")
    return Id(place, name) if NAME.fullmatch(place) and NAME.fullmatch(name) else None


@dataclass(frozen=True, slots=True)
class Record:
    """What a volume or snapshot was asked to be; it is stored before anything is made.

    size: bytes; source: an id or ""; created: seconds since the epoch; depth: of images, how many ancestors they would have.
    """

    size: int
    source: str = ""
    created: float = 0
    depth: int = 0

    def encode(self) -> str:
        """Return it as it is stored."""
        return json.dumps({"format": FORMAT, **asdict(self)})

    @classmethod
    def decode(cls, text: str | bytes, owner: Id) -> Record:
        """Return a stored record. Raises DamagedRecord."""
        try:
            fields = json.loads(text)
            if fields.pop("format") != FORMAT:
                raise DamagedRecord(f"{owner} was created by a later release of moorings")
            return cls(**fields)
        except (ValueError, TypeError, KeyError, AttributeError) as error:
            raise DamagedRecord(f"the record of {owner} can't be read: {error}") from error


class Listed(NamedTuple):
    """A volume in a scan. Its claim is JSON, and stored beside its Record."""

    id: Id
    size: int
    created: float
    claim: str | bytes


def whole_mebibytes(size: int, limit: int) -> int:
    """Return a size rounded up. Raises SizeOutOfRange where that is above the limit, unless that is 0."""
    rounded = -(-size // MIB) * MIB
    if rounded > min(limit or MAX_SIZE, MAX_SIZE):
        raise SizeOutOfRange(f"the volume would have {rounded} bytes, and may have {min(limit or MAX_SIZE, MAX_SIZE)}")
    return rounded


@dataclass(frozen=True, slots=True)
class NewVolume:
    """A request for a volume. required, limit: its capacity range in bytes, 0 where open; smallest: what its file system needs."""

    name: str
    parameters: Mapping[str, str]
    source: Id | None
    required: int
    limit: int
    smallest: int = 0

    def size(self, of_source: int) -> int:
        """Return the bytes that it gets. Raises SizeOutOfRange."""
        asked = size_of(csi.CapacityRange(required_bytes=self.required, limit_bytes=self.limit), of_source)
        return whole_mebibytes(max(asked, self.smallest), self.limit)

    def require_match(self, record: Record) -> None:
        """Raise NameTaken unless an earlier request with this name has asked for the same."""
        if record.source != str(self.source or "") or not self.required <= record.size <= (self.limit or record.size):
            raise NameTaken(f"{self.name} exists with {record.size} bytes and the source {record.source or 'none'}")


class Volumes(Protocol):
    """Volumes and snapshots in Ceph. Every call can be repeated after a crash, and raises StorageError."""

    def place(self, parameters: Mapping[str, str]) -> str:
        """Return where the volumes of a StorageClass are."""

    def create(self, ceph: Ceph, wanted: NewVolume) -> tuple[Id, int]:
        """Make a volume, and return it with its size."""

    def size(self, ceph: Ceph, volume: Id) -> int:
        """Return the bytes of a volume or snapshot. Raises NoSuchVolume."""

    def resize(self, ceph: Ceph, volume: Id, size: int) -> int:
        """Let a volume grow, and return its size."""

    def delete(self, ceph: Ceph, volume: Id) -> None:
        """Delete a volume; its snapshots and clones stay."""

    def snapshot(self, ceph: Ceph, volume: Id, name: str) -> tuple[Id, Record]:
        """Make a snapshot."""

    def delete_snapshot(self, ceph: Ceph, snapshot: Id) -> None:
        """Delete a snapshot; the volumes made from it stay."""

    def record_claim(self, ceph: Ceph, volume: Id, claim: str) -> None:
        """Store the record of a volume's claim. Raises NoSuchVolume."""

    def scan(self, ceph: Ceph, place: str) -> list[Listed]:
        """Return the volumes that this driver has created in a place, for any cluster."""
