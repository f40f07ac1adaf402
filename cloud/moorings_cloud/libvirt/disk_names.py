"""What volumes of storage pools are called. Volumes have no metadata, so their names say whose they are and what they were made from. Pure.

A name: moorings_OWNER_KIND_NAME, followed by _KIND_POOL_NAME of the source where there is one. A copy is complete as soon as there is a
volume of the same name with ".done" after it.
"""

import hashlib
from typing import Literal, NamedTuple
from urllib.parse import quote, unquote

from moorings_core.ports.disks import DiskNotFound

Kind = Literal["disk", "snapshot"]
DONE = ".done"
LONGEST = 80
SERIAL_LENGTH = 20
"""Bytes of a virtio disk's serial number. Source: VIRTIO_BLK_ID_BYTES in linux/virtio_blk.h"""
_KINDS: dict[str, Kind] = {"disk": "disk", "snapshot": "snapshot"}


class VolumeId(NamedTuple):
    """A disk or snapshot. name: encoded."""

    host: str
    pool: str
    name: str

    def __str__(self) -> str:
        return "/".join((quote(self.host, safe=""), quote(self.pool, safe=""), self.name))

    @property
    def serial(self) -> str:
        """The serial number by which a guest knows the disk."""
        return hashlib.sha256(str(self).encode()).hexdigest()[:SERIAL_LENGTH]


class VolumeName(NamedTuple):
    """What the name of a volume says. source: kind, pool and encoded name of what it is a copy of."""

    owner: str
    kind: Kind
    name: str
    source: tuple[Kind, str, str] | None = None

    def __str__(self) -> str:
        kind, pool, name = self.source or ("", "", "")
        return "_".join(("moorings", self.owner, self.kind, self.name, *((kind, _escaped(pool), name) if self.source else ())))


def parse_id(text: str) -> VolumeId:
    """Read an id. Raises DiskNotFound."""
    parts = text.split("/")
    if len(parts) != 3 or not all(parts):
        raise DiskNotFound(f"{text!r} is not HYPERVISOR/POOL/NAME")
    return VolumeId(unquote(parts[0]), unquote(parts[1]), parts[2])


def parse_name(text: str) -> VolumeName | None:
    """Read the name of a volume, None for those of others."""
    mark, *parts = text.split("_")
    if mark != "moorings" or len(parts) not in (3, 6) or parts[1] not in _KINDS or text.endswith(DONE):
        return None
    source = (_KINDS[parts[3]], decode(parts[4]), parts[5]) if len(parts) == 6 and parts[3] in _KINDS else None
    return VolumeName(parts[0], _KINDS[parts[1]], parts[2], source)


def owner_of(cluster: str) -> str:
    """Return how a cluster is called in names of volumes."""
    return hashlib.sha256(cluster.encode()).hexdigest()[:12]


def encode(name: str) -> str:
    """Return a name as a part of another one; names too long for a file's become their digest."""
    found = _escaped(name)
    if found.endswith(DONE):  # it would pass for the mark of another volume
        found = found.replace(".", "%2E")
    return found if len(found) <= LONGEST else hashlib.sha256(name.encode()).hexdigest()


def decode(name: str) -> str:
    """Return what was encoded."""
    return unquote(name)


def _escaped(name: str) -> str:
    return quote(name, safe="").replace("_", "%5F")
