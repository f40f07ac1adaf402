"""Answers of upstream servers: parsed, cached without the parts of one hop (id, OPT), and written for each client. Pure.

Source: RFC 6891, 6.1.1 (OPT is neither cached nor forwarded), RFC 2181, 5.2, 8 and 9 (TTL, truncation), RFC 2308, 5 (negative answers),
RFC 3597, 4 (which types may hold compressed names).
"""

import struct
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import pairwise
from random import random
from typing import NamedTuple

from . import wire
from .wire import AAAA, CNAME, NOERROR, NS, NXDOMAIN, OPT, PTR, SOA, SRV, TRUNCATED, A, Query, Record, WireError

ANSWER = 0
AUTHORITY = 1
ADDITIONAL = 2
CACHE_SECONDS = 30
NEGATIVE_SECONDS = 5
NAMES = {
    NS: (0, 1), CNAME: (0, 1), SOA: (0, 2), PTR: (0, 1), SRV: (6, 1),
    3: (0, 1), 4: (0, 1), 7: (0, 1), 8: (0, 1), 9: (0, 1), 14: (0, 2), 15: (2, 1),  # MD, MF, MB, MG, MR, MINFO, MX
    17: (0, 2), 18: (2, 1), 21: (2, 1), 24: (18, 1),  # RP, AFSDB, RT, SIG
    26: (2, 2), 30: (0, 1), 36: (2, 1), 39: (0, 1),  # PX, NXT, KX, DNAME
}  # fmt: skip
"""Record type -> (bytes before the first name in its data, names that follow each other)"""
NAPTR = 35
"""Its name stands behind two numbers and three strings"""


class RecordOffsets(NamedTuple):
    """Where a record stands in a message: the offsets of its owner, its data and its end."""

    section: int
    type: int
    ttl: int
    start: int
    data: int
    end: int


class AddressRun(NamedTuple):
    """Address records that follow each other in a message and differ in the address alone."""

    start: int
    end: int
    size: int


@dataclass(frozen=True, slots=True)
class UpstreamAnswer:
    """A message without OPT. ttls: (offset, seconds) of each; seconds: how long it may be kept; 0: not at all."""

    data: bytes
    rcode: int
    ttls: Sequence[tuple[int, int]]
    run: AddressRun | None
    seconds: int

    @property
    def truncated(self) -> bool:
        """Whether the upstream server had more to say."""
        return bool(self.data[2] & TRUNCATED >> 8)

    @property
    def has_records(self) -> bool:
        """Whether its answer section has any."""
        return self.rcode == NOERROR and self.data[6:8] != b"\0\0"

    @property
    def has_question(self) -> bool:
        """Whether it repeats the question."""
        return self.data[4:6] == b"\0\1"


def places(data: bytes) -> Iterator[RecordOffsets]:
    """Yield where each record of a message stands. Raises WireError."""
    if len(data) < 12:
        raise WireError("short")
    questions, *counts = struct.unpack_from(">4H", data, 4)
    at = 12
    for _ in range(questions):
        at = wire.read_name(data, at)[1] + 4
    for section, count in enumerate(counts):
        for _ in range(count):
            start, fields = at, wire.read_name(data, at)[1]
            at, kind, _, ttl = wire.skip_record(data, at)
            yield RecordOffsets(section, kind, ttl if ttl < 1 << 31 else 0, start, fields + 10, at)


def read(data: bytes) -> UpstreamAnswer:
    """Return what an upstream server answered. Raises WireError."""
    found = []
    rcode = data[3] & 15 if len(data) > 3 else 0
    for place in places(data):
        if place.type == OPT:
            if place.section != ADDITIONAL:
                raise WireError("OPT outside the additional section")
            # What may follow in this section is optional, and its offsets would be others without the OPT.
            rcode |= data[place.data - 6] << 4
            break
        found.append(place)
    end = found[-1].end if found else _end_of_question(data)
    additional = sum(place.section == ADDITIONAL for place in found)
    ttls = [(place.data - 6, place.ttl) for place in found]
    return UpstreamAnswer(
        data[:10] + struct.pack(">H", additional) + data[12:end], rcode, ttls, _run(data, found), _seconds(data, found, rcode)
    )


def write(answer: UpstreamAnswer, query: Query, age: int, limit: int) -> bytes:
    """Return an answer for one client: its id, its spelling of the name, an OPT if it sent one, and at most limit bytes."""
    message = bytearray(answer.data)
    for offset, ttl in answer.ttls:
        struct.pack_into(">I", message, offset, max(ttl - age, 0))
    if answer.run:
        start, end, size = answer.run
        first = start + int(random() * ((end - start) // size)) * size
        message[start:end] = message[first:end] + message[start:first]
    message[:2] = struct.pack(">H", query.id)
    message[12 : 12 + len(query.question)] = query.question
    opt = wire.pack_opt(answer.rcode, dnssec=query.dnssec) if query.edns else b""
    fitting = bytes(message) if len(message) + len(opt) <= limit else _cut(bytes(message), answer, limit - len(opt))
    if not opt:
        return fitting
    additional = struct.unpack_from(">H", fitting, 10)[0] + 1
    return fitting[:10] + struct.pack(">H", additional) + fitting[12:] + opt


def records(answer: UpstreamAnswer, section: int) -> Iterator[Record]:
    """Yield the records of a section for use in another message: compressed names are written out. Raises WireError."""
    data = answer.data
    for place in places(data):
        if place.section == section:
            name = wire.lower(wire.read_name(data, place.start)[0])
            yield Record(name, place.type, place.ttl, _expanded(data, place))


def _end_of_question(data: bytes) -> int:
    return wire.read_name(data, 12)[1] + 4 if data[4:6] != b"\0\0" else 12


def _cut(message: bytes, answer: UpstreamAnswer, limit: int) -> bytes:
    """Leave out the records at the end that do not fit; TC says so unless they were only additional ones."""
    counts, end, flags = [0, 0, 0], _end_of_question(message), message[2]
    for place in places(answer.data):  # same offsets; a name in `message` may point at a rewritten TTL
        if place.end > limit:
            flags |= TRUNCATED >> 8 if place.section != ADDITIONAL else 0
            break
        counts[place.section] += 1
        end = place.end
    return message[:2] + bytes([flags]) + message[3:6] + struct.pack(">3H", *counts) + message[12:end]


def _expanded(data: bytes, place: RecordOffsets) -> bytes:
    at, names = place.data, 1
    if place.type == NAPTR:
        at += 4
        for _ in range(3):
            if at >= place.end:
                raise WireError("short data")
            at += 1 + data[at]
    elif place.type in NAMES:
        before, names = NAMES[place.type]
        at += before
    else:
        return data[place.data : place.end]
    found = data[place.data : at]
    for _ in range(names):
        name, at = wire.read_name(data, at)
        found += wire.pack_name(name)
    if at > place.end:
        raise WireError("a name beyond its record")
    return found + data[at : place.end]


def _run(data: bytes, found: Sequence[RecordOffsets]) -> AddressRun | None:
    addresses = [place for place in found if place.section == ANSWER and place.type in (A, AAAA)]
    heads = {data[place.start : place.data] for place in addresses}
    if len(addresses) < 2 or len(heads) > 1 or any(a.end != b.start for a, b in pairwise(addresses)):
        return None
    return AddressRun(addresses[0].start, addresses[-1].end, addresses[0].end - addresses[0].start)


def _seconds(data: bytes, found: Sequence[RecordOffsets], rcode: int) -> int:
    if rcode not in (NOERROR, NXDOMAIN) or data[2] & TRUNCATED >> 8:
        return 0
    authority = [place for place in found if place.type == SOA and place.section == AUTHORITY]
    positive = rcode == NOERROR and any(place.section == ANSWER for place in found) and not authority
    if not positive and not authority:
        return 0  # without SOA it must not be kept
    minimum: list[int] = [struct.unpack_from(">I", data, place.end - 4)[0] for place in authority]
    return min([CACHE_SECONDS if positive else NEGATIVE_SECONDS, *minimum, *(place.ttl for place in found)])
