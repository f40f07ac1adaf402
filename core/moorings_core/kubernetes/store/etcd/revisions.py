"""Revision mapping between the store port (one for each operation) and etcd (one for each transaction). Pure.

Each operation of a transaction has its own place, so a revision of the port is
`base + etcd revision * MAX_TRANSACTION_OPERATIONS + place`: unique, growing, and the same on every server.
A value begins with a header that holds its place, or, where it was copied from another store, the revision that it had there.
"""

from __future__ import annotations

import struct
from dataclasses import dataclass

MAX_TRANSACTION_OPERATIONS = 1024
"""Operations that a transaction may hold at most"""
_HEAD = struct.Struct(">HQ")


@dataclass(frozen=True, slots=True)
class RevisionMapping:
    """The revision mapping of one store. base keeps revisions growing when the objects come from another store; first is the etcd revision
    that it begins with: older values were copied and hold their revision themselves."""

    base: int = 0
    first: int = 1

    def to_port_revision(self, revision: int, place: int = 0) -> int:
        """Return the port's revision of an operation in etcd's transaction `revision`."""
        return self.base + revision * MAX_TRANSACTION_OPERATIONS + place

    def to_etcd_revision(self, revision: int) -> int:
        """Return the etcd revision that the port's revision belongs to; below `first` for one of another store."""
        return (revision - self.base) // MAX_TRANSACTION_OPERATIONS

    def last(self, revision: int) -> int:
        """Return the port's revision that contains etcd's `revision` whole."""
        return self.to_port_revision(revision, MAX_TRANSACTION_OPERATIONS - 1)

    @classmethod
    def after(cls, newest: int, revision: int) -> RevisionMapping:
        """Return the numbering under which everything past etcd's `revision` is newer than `newest`."""
        return cls(newest + 1 - (revision + 1) * MAX_TRANSACTION_OPERATIONS, revision + 1)

    def stored(self, value: bytes, revision: int) -> tuple[bytes, int]:
        """Return (the value without its head, the port's revision) of what etcd holds since `revision`."""
        place, copied = _HEAD.unpack_from(value)
        return value[_HEAD.size :], copied or self.to_port_revision(revision, place)


def with_header(value: bytes, place: int, copied: int = 0) -> bytes:
    """Return a value as etcd stores it; copied is the revision that it had in another store."""
    return _HEAD.pack(place, copied) + value
