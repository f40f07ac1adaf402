"""DNS wire format: parses queries and writes answers, as far as a server of plain records needs that. Sans-I/O.

By hand and not by dnspython: an answer costs 10 us instead of 200, and an agent has 45 MB for everything.
Source: RFC 1035 (messages, names), RFC 2782 (SRV), RFC 3596 (AAAA), RFC 6891 (EDNS), RFC 2308 (negative answers), RFC 4343 (case).
"""

import struct
from collections.abc import Sequence
from dataclasses import dataclass
from typing import NamedTuple

A = 1
NS = 2
CNAME = 5
SOA = 6
PTR = 12
TXT = 16
AAAA = 28
SRV = 33
OPT = 41
IXFR = 251
AXFR = 252
ANY = 255
IN = 1
NOERROR = 0
FORMERR = 1
SERVFAIL = 2
NXDOMAIN = 3
NOTIMP = 4
REFUSED = 5
BADVERS = 16
QR = 0x8000
AUTHORITATIVE = 0x0400
TRUNCATED = 0x0200
RECURSION_DESIRED = 0x0100
RECURSION_AVAILABLE = 0x0080
AUTHENTIC_DATA = 0x0020
CHECKING_DISABLED = 0x0010
DNSSEC_OK = 0x8000
# Bytes of a UDP answer: without EDNS, and what passes every path without fragments.
PLAIN_SIZE = 512
MAX_UDP_SIZE = 1232

MAX_NAME_STEPS = 256
"""Labels and pointers in one name: enough for the longest name, 127 labels, with a pointer before each."""
MAX_QUERY_ADDITIONALS = 2
"""OPT and a signature. Source: miekg/dns, DefaultMsgAcceptFunc."""

_HEADER = struct.Struct(">6H")
_RECORD = struct.Struct(">HHIH")
_INNER_DOT = "\uff0e"
"""Stands for a dot within a label: outside of Latin-1, so no byte of a name can be mistaken for it"""
_LOWER = {upper: upper + 32 for upper in range(ord("A"), ord("Z") + 1)}


class WireError(ValueError):
    """The message is not DNS, or not what a server answers."""


class Record(NamedTuple):
    """One resource record of class IN; name without the last dot."""

    name: str
    type: int
    ttl: int
    data: bytes


@dataclass(frozen=True, slots=True)
class Query:
    """One question. name is in lower case, question the raw bytes; size is what the client takes by UDP.

    edns: the client sent an OPT record, of this version; dnssec: with the DO bit.
    """

    id: int
    flags: int
    name: str
    type: int
    klass: int
    question: bytes
    size: int = PLAIN_SIZE
    edns: bool = False
    dnssec: bool = False
    version: int = 0


def parse_query(data: bytes) -> Query:
    """Return the question that a packet asks. Raises WireError, also for answers: those must not be answered."""
    if len(data) < 12:
        raise WireError("short")
    id_, flags, questions, answers, authorities, additionals = _HEADER.unpack_from(data)
    if flags & QR or questions != 1 or answers or authorities or additionals > MAX_QUERY_ADDITIONALS:
        raise WireError("not a plain query")
    name, at = read_name(data, 12)
    if at + 4 > len(data):
        raise WireError("short question")
    kind, klass = struct.unpack_from(">HH", data, at)
    question = data[12 : at + 4]
    at += 4
    size, edns, dnssec, version = PLAIN_SIZE, False, False, 0
    for _ in range(additionals):
        owner = data[at : at + 1]
        at, record_type, record_class, ttl = skip_record(data, at)
        if record_type == OPT:
            if edns or owner != b"\0":  # RFC 6891, 6.1.1 and 6.1.2
                raise WireError("several OPT records, or one with a name")
            size, edns, dnssec, version = max(PLAIN_SIZE, min(record_class, MAX_UDP_SIZE)), True, bool(ttl & DNSSEC_OK), ttl >> 16 & 255
    return Query(id_, flags, lower(name), kind, klass, question, size, edns, dnssec, version)


def lower(name: str) -> str:
    """Return a name in lower case: of ASCII letters alone, other bytes differ by their case."""
    return name.lower() if name.isascii() else name.translate(_LOWER)


def pack_query(query: Query, id_: int, *, edns: bool) -> bytes:
    """Return a question as this server asks it itself: none of the client's EDNS options, which are between it and us (RFC 6891, 6.1.1)."""
    flags = query.flags & (RECURSION_DESIRED | AUTHENTIC_DATA | CHECKING_DISABLED)
    return _HEADER.pack(id_, flags, 1, 0, 0, int(edns)) + query.question + (pack_opt(dnssec=query.dnssec) if edns else b"")


def pack_opt(rcode: int = NOERROR, *, dnssec: bool = False) -> bytes:
    """Return our own OPT record, with the upper bits of a response code and the client's DO bit (RFC 3225, 3)."""
    return struct.pack(">BHHIH", 0, OPT, MAX_UDP_SIZE, rcode >> 4 << 24 | (DNSSEC_OK if dnssec else 0), 0)


def skip_record(data: bytes, at: int) -> tuple[int, int, int, int]:
    """Return the end of the record at an offset, its type, class and TTL. Raises WireError."""
    _, at = read_name(data, at)
    if at + 10 > len(data):
        raise WireError("short record")
    kind, klass, ttl, length = _RECORD.unpack_from(data, at)
    if at + 10 + length > len(data):
        raise WireError("short data")
    return at + 10 + length, kind, klass, ttl


def read_name(data: bytes, at: int) -> tuple[str, int]:
    """Return the name at an offset and where it ends. Raises WireError; compression must point backwards, so it ends.

    It may not point into the header either: such a name would change with the id that the message bears.
    """
    labels: list[str] = []
    end, limit = -1, at
    boundary = len(data)
    size = 0
    for _ in range(MAX_NAME_STEPS):
        if at >= boundary:
            raise WireError("name runs out")
        length = data[at]
        if length >= 0xC0:
            if at + 1 >= boundary:
                raise WireError("pointer runs out")
            target = (length & 0x3F) << 8 | data[at + 1]
            if not 12 <= target < limit:
                raise WireError("pointer forward or into the header")
            end = at + 2 if end < 0 else end
            boundary = end
            at = limit = target
        elif length > 63:
            raise WireError("label type")
        elif length == 0:
            return ".".join(labels), at + 1 if end < 0 else end
        else:
            if at + 1 + length > boundary:
                raise WireError("label runs out")
            labels.append(data[at + 1 : at + 1 + length].decode("latin-1").replace(".", _INNER_DOT))
            at += 1 + length
            size += 1 + length
            if size > 254:
                raise WireError("name too long")
    raise WireError("too many pointers")


def pack_name(name: str) -> bytes:
    """Return a name in wire format, uncompressed. Raises WireError."""
    if not name:
        return b"\0"
    parts = [label.replace(_INNER_DOT, ".").encode("latin-1") for label in name.split(".")]
    if any(not 0 < len(part) < 64 for part in parts):
        raise WireError(f"not a name: {name}")
    return b"".join(bytes([len(part)]) + part for part in parts) + b"\0"


def pack_srv(port: int, target: str, weight: int) -> bytes:
    """Return the data of an SRV record of priority 0."""
    return struct.pack(">HHH", 0, weight, port) + pack_name(target)


def pack_soa(primary: str, mailbox: str, serial: int, minimum: int) -> bytes:
    """Return the data of an SOA record."""
    return pack_name(primary) + pack_name(mailbox) + struct.pack(">5I", serial, 7200, 1800, 86400, minimum)


def reply(
    query: Query,
    rcode: int,
    answers: Sequence[Record] = (),
    authority: Sequence[Record] = (),
    additional: Sequence[Record] = (),
    *,
    authoritative: bool = False,
    truncated: bool = False,
    limit: int = 65535,
) -> bytes:
    """Return an answer of at most limit bytes: additional records are left out first, then the answer says it is truncated."""
    flags = QR | RECURSION_AVAILABLE | query.flags & (RECURSION_DESIRED | CHECKING_DISABLED) | rcode & 15
    flags |= (AUTHORITATIVE if authoritative else 0) | (TRUNCATED if truncated else 0)
    opt = pack_opt(rcode, dnssec=query.dnssec) if query.edns else b""
    room = limit - 12 - len(query.question) - len(opt)
    counts, body, at = [0, 0, 0], [], 12 + len(query.question)
    owners = {query.name: 12}
    for section, records in enumerate((answers, authority, additional)):
        for record in records:
            packed = pack(record, _owner(record.name, owners, at))
            room -= len(packed)
            if room < 0:
                break
            if record.type == CNAME:  # whose target the next ones are about
                owners.setdefault(lower(read_name(record.data, 0)[0]), at + len(packed) - len(record.data))
            body.append(packed)
            at += len(packed)
            counts[section] += 1
        if room < 0:
            flags |= TRUNCATED if section < 2 else 0
            break
    head = _HEADER.pack(query.id, flags, 1, counts[0], counts[1], counts[2] + bool(opt))
    return b"".join((head, query.question, *body, opt))


def pack(record: Record, owner: bytes) -> bytes:
    """Return a record in wire format; owner is its name."""
    return owner + _RECORD.pack(record.type, IN, record.ttl, len(record.data)) + record.data


def _owner(name: str, owners: dict[str, int], at: int) -> bytes:
    """Return a name, or a pointer to where it stands in the message already; at is where it will stand."""
    known = owners.get(name)
    if known is not None:
        return (0xC000 | known).to_bytes(2, "big")
    if at < 0x4000:
        owners[name] = at
    return pack_name(name)


def failure(data: bytes, rcode: int) -> bytes:
    """Return an answer to something that could not be parsed: its id, and the code."""
    id_, flags = struct.unpack_from(">HH", data)
    return _HEADER.pack(id_, QR | flags & 0x7900 | rcode, 0, 0, 0, 0)
