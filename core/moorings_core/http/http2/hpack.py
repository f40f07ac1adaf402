"""HPACK, the compression of headers: all of it is decoded, and plain literals are encoded. Source: RFC 7541.

The package `hpack` would take 0.5 MB of each agent, and logs what it decodes, tokens included.
"""

from __future__ import annotations

from collections.abc import Iterable

from moorings_core.limits import MAX_HTTP2_HEADER_BYTES

from . import huffman
from .frames import COMPRESSION_ERROR, ProtocolError, headers_too_large

Field = tuple[str, str]
"""Name and value, a character for each byte"""
TABLE_SIZE, FIELD_OVERHEAD = 4096, 32
STATIC_ENTRIES = (
    ":authority|:method=GET|:method=POST|:path=/|:path=/index.html|:scheme=http|:scheme=https|:status=200|:status=204|:status=206|"
    ":status=304|:status=400|:status=404|:status=500|accept-charset|accept-encoding=gzip, deflate|accept-language|accept-ranges|accept|"
    "access-control-allow-origin|age|allow|authorization|cache-control|content-disposition|content-encoding|content-language|"
    "content-length|content-location|content-range|content-type|cookie|date|etag|expect|expires|from|host|if-match|if-modified-since|"
    "if-none-match|if-range|if-unmodified-since|last-modified|link|location|max-forwards|proxy-authenticate|proxy-authorization|range|"
    "referer|refresh|retry-after|server|set-cookie|strict-transport-security|transfer-encoding|user-agent|vary|via|www-authenticate"
)
STATIC_TABLE = tuple(entry.partition("=")[::2] for entry in STATIC_ENTRIES.split("|"))
NO_TABLE, NEVER_INDEXED = b"\x20", b"\x10"
"""A table size of 0, which is right whatever size the peer has set; the start of a literal field"""
MAX_SIZE_UPDATES = 2
"""Section 4.2: the smallest size since the last block, and the present one"""


def encode(fields: Iterable[Field]) -> bytes:
    """Return a field block."""
    return NO_TABLE + b"".join(NEVER_INDEXED + _literal(name) + _literal(value) for name, value in fields)


def size_of(field: Field) -> int:
    """Return what a field counts in a table and in a header list."""
    return len(field[0]) + len(field[1]) + FIELD_OVERHEAD


class Decoder:
    """Decodes the field blocks of one connection, in their order."""

    def __init__(self) -> None:
        self._table: list[Field] = []
        self._size, self._capacity = 0, TABLE_SIZE

    def decode(self, data: bytes) -> list[Field]:
        """Return the fields of a block. Raises ProtocolError."""
        block, fields, size = _Block(data), [], 0
        self._resize(block)
        while not block.ended:
            fields.append(self._field(block))
            if (size := size + size_of(fields[-1])) > MAX_HTTP2_HEADER_BYTES:
                raise headers_too_large()
        return fields

    def _resize(self, block: _Block) -> None:
        for _ in range(MAX_SIZE_UPDATES):
            if block.ended or block.peek() & 0xE0 != 0x20:
                return
            self._capacity = block.integer(5)
            if self._capacity > TABLE_SIZE:
                raise ProtocolError(COMPRESSION_ERROR, f"the header table is larger than {TABLE_SIZE} bytes")
            self._evict()

    def _field(self, block: _Block) -> Field:
        first = block.peek()
        if first & 0x80:
            return self._entry(block.integer(7))
        if first & 0x60 == 0x20:
            raise ProtocolError(COMPRESSION_ERROR, "a table size update is not at the start of its block")
        index = block.integer(6 if first & 0x40 else 4)
        field = (self._entry(index)[0] if index else block.string(), block.string())
        if first & 0x40:
            self._table.insert(0, field)
            self._size += size_of(field)
            self._evict()
        return field

    def _entry(self, index: int) -> Field:
        if not 0 < index <= len(STATIC_TABLE) + len(self._table):
            raise ProtocolError(COMPRESSION_ERROR, f"the header table has no entry {index}")
        return STATIC_TABLE[index - 1] if index <= len(STATIC_TABLE) else self._table[index - 1 - len(STATIC_TABLE)]

    def _evict(self) -> None:
        while self._size > self._capacity:
            self._size -= size_of(self._table.pop())


class _Block:
    """Reads the integers and strings of a field block (section 5). Raises ProtocolError."""

    def __init__(self, data: bytes) -> None:
        self._data, self._at = data, 0

    @property
    def ended(self) -> bool:
        return self._at == len(self._data)

    def peek(self) -> int:
        if self._at >= len(self._data):
            raise ProtocolError(COMPRESSION_ERROR, "a field block is cut short")
        return self._data[self._at]

    def integer(self, bits: int) -> int:
        mask = (1 << bits) - 1
        if (value := self._take(1)[0] & mask) < mask:
            return value
        for shift in range(0, 28, 7):
            byte = self._take(1)[0]
            value += (byte & 0x7F) << shift
            if byte < 0x80:
                return value
        raise ProtocolError(COMPRESSION_ERROR, "an integer in a field block is too large")

    def string(self) -> str:
        coded, data = self.peek() & 0x80, self._take(self.integer(7))
        return huffman.decode(data) if coded else data.decode("latin-1")

    def _take(self, size: int) -> bytes:
        self._at += size
        if self._at > len(self._data):
            raise ProtocolError(COMPRESSION_ERROR, "a field block is cut short")
        return self._data[self._at - size : self._at]


def _literal(text: str) -> bytes:
    if len(text) < 0x7F:
        return (chr(len(text)) + text).encode("latin-1", "replace")
    length, rest = bytearray(b"\x7f"), len(text) - 0x7F
    while rest >= 0x80:
        length.append(rest & 0x7F | 0x80)
        rest >>= 7
    return bytes([*length, rest]) + text.encode("latin-1", "replace")
