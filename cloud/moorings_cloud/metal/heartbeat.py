"""Heartbeats: the datagrams by which a node tells the others on its link for which addresses it answers. Pure.

    digest 16 | version 1 | run 8 | count 8 | resourceVersion 8 | part 2 | parts 2 | length of name 1 | name | (address 16, term 4)...

Each is complete in itself or a part of a long list. The digest is keyed with what only nodes and administrators read, so that two
clusters on one link do not mix; run and count tell a repeated datagram.
"""

import heapq
import hmac
import socket
import struct
from collections import UserDict
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass

PORT = 7948
VERSION = 1
DIGEST_BYTES = 16
HEAD = struct.Struct(">BQQQHHB")
ENTRY = struct.Struct(">16sI")
ENTRIES = 46
"""In one datagram, so that it fits into the smallest packets that links have (1,280 bytes)"""
MAPPED = bytes(10) + b"\xff\xff"


@dataclass(frozen=True, slots=True)
class Heartbeat:
    """One datagram. run: a random number of the sender's process; count: grows with each heartbeat; entries: its claims as bytes."""

    node: str
    run: int
    count: int
    seen: int
    part: int
    parts: int
    entries: bytes


class Claims(UserDict[str, int]):
    """A node's terms by address, and the parts of its heartbeat. An address stays in its part, so a change packs one part again."""

    def __init__(self, claims: Mapping[str, int] | None = None) -> None:
        self._parts: list[dict[str, bytes]] = [{}]
        self._packed: dict[int, bytes] = {}
        self._places: dict[str, int] = {}
        self._room = [0]
        """A heap of the parts that are not full"""
        self._used = 1
        self._touched: dict[str, None] = {}
        self._stale: set[int] = set()
        super().__init__(claims)

    def __setitem__(self, address: str, term: int) -> None:
        if address not in self._places:
            self._places[address] = self._place()
        self.data[address] = term
        self._touch(address, self._places[address])[address] = ENTRY.pack(_packed(address), term)

    def __delitem__(self, address: str) -> None:
        del self.data[address]
        part = self._places.pop(address)
        if len(self._parts[part]) == ENTRIES:
            heapq.heappush(self._room, part)
        del self._touch(address, part)[address]
        while self._used > 1 and not self._parts[self._used - 1]:
            self._used -= 1

    def clear(self) -> None:
        """Give up all addresses."""
        for address in tuple(self.data):
            del self[address]

    @property
    def parts(self) -> int:
        """The number of datagrams of a whole heartbeat."""
        return self._used

    def entries(self, part: int) -> bytes:
        """Return the claims in one part."""
        if part not in self._packed:
            self._packed[part] = b"".join(self._parts[part].values())
        return self._packed[part]

    def take_changes(self) -> tuple[list[str], list[int]]:
        """Return the addresses that were set or deleted since the last call, and the parts that a listener needs to learn of it."""
        touched, self._touched = self._touched, {}
        stale, self._stale = self._stale, set()
        return list(touched), sorted({part for part in stale if part < self._used} | {self._used - 1})

    def _place(self) -> int:
        if not self._room:
            self._room.append(len(self._parts))
            self._parts.append({})
        part = self._room[0]
        if len(self._parts[part]) == ENTRIES - 1:
            heapq.heappop(self._room)
        self._used = max(self._used, part + 1)
        return part

    def _touch(self, address: str, part: int) -> dict[str, bytes]:
        self._touched[address] = None
        self._stale.add(part)
        self._packed.pop(part, None)
        return self._parts[part]


def encode(node: str, run: int, count: int, seen: int, claims: Claims, key: bytes, parts: Iterable[int] | None = None) -> Iterator[bytes]:
    """Yield the datagrams of one heartbeat. parts: only these, which end with the last one; a listener keeps the others."""
    name = node.encode()
    for part in range(claims.parts) if parts is None else parts:
        body = HEAD.pack(VERSION, run, count, seen, part, claims.parts, len(name)) + name + claims.entries(part)
        yield _digest(key, body) + body


def decode(datagram: bytes, key: bytes) -> Heartbeat | None:
    """Return the heartbeat in a datagram, None when it is none of this cluster's."""
    body = datagram[DIGEST_BYTES:]
    if len(body) < HEAD.size or not hmac.compare_digest(datagram[:DIGEST_BYTES], _digest(key, body)):
        return None
    version, run, count, seen, part, parts, length = HEAD.unpack_from(body)
    name = body[HEAD.size : HEAD.size + length]
    entries = body[HEAD.size + length :]
    if version != VERSION or len(name) < length or not name.isascii() or len(entries) % ENTRY.size or part >= parts:
        return None
    return Heartbeat(name.decode(), run, count, seen, part, parts, entries)


def claims_of(entries: bytes) -> dict[str, int]:
    """Return the terms by address in one datagram."""
    return {_text(packed): term for packed, term in ENTRY.iter_unpack(entries)}


def _digest(key: bytes, body: bytes) -> bytes:
    return hmac.digest(key, body, "sha256")[:DIGEST_BYTES]


def _packed(address: str) -> bytes:
    return socket.inet_pton(socket.AF_INET6, address) if ":" in address else MAPPED + socket.inet_aton(address)


def _text(packed: bytes) -> str:
    if packed.startswith(MAPPED):
        return socket.inet_ntoa(packed[len(MAPPED) :])
    return socket.inet_ntop(socket.AF_INET6, packed)
