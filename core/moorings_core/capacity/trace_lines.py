"""The lines of a text file of any length, gzipped or not, in the encodings of `text_files`. Source: RFC 1952 (gzip's first bytes)."""

import gzip
import io
import json
import zlib
from collections.abc import Iterator
from typing import BinaryIO, cast

from moorings_core.base.limits import MAX_TRACE_LINE_LENGTH, MAX_TRACE_LINES
from moorings_core.base.text_files import not_utf8

from .errors import BadInput

HEAD = 64
"""The bytes that tell a file's format and encoding"""
GZIP = b"\x1f\x8b"
OTHER_FORMATS = {
    b"PK\x03\x04": "a zip file or a workbook",
    b"\x28\xb5\x2f\xfd": "zstd",
    b"\xfd7zXZ": "xz",
    b"BZh9": "bzip2",
    b"PAR1": "Parquet",
}


def lines_of(stream: BinaryIO, source: str) -> Iterator[str]:
    """Yield the lines, each with "\\n" but perhaps the last. Raises BadInput, UnreadableText."""
    try:
        with _as_text(stream, source) as text:
            for number, line in enumerate(iter(lambda: text.readline(MAX_TRACE_LINE_LENGTH + 1), ""), 1):
                yield _checked(line, number, source)
    except (EOFError, gzip.BadGzipFile, zlib.error) as error:
        raise BadInput(f"{source}: the gzip data is damaged or cut short: {error}") from error
    except UnicodeDecodeError as error:
        raise BadInput(f"{source}: not valid {error.encoding.upper()}") from error


class _Rejoined(io.RawIOBase):
    """A stream whose first bytes were read already: a pipe can't go back."""

    def __init__(self, head: bytes, rest: BinaryIO) -> None:
        self._head, self._rest = head, rest

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: object) -> int:
        view = cast("memoryview", buffer)
        data, self._head = self._head[: len(view)] or self._rest.read(len(view)), self._head[len(view) :]
        view[: len(data)] = data
        return len(data)


def _as_text(stream: BinaryIO, source: str) -> io.TextIOWrapper:
    head = stream.read(HEAD)
    if head.startswith(GZIP):
        stream = cast("BinaryIO", gzip.GzipFile(fileobj=io.BufferedReader(_Rejoined(head, stream))))
        head = stream.read(HEAD)
    if other := next((name for start, name in OTHER_FORMATS.items() if head.startswith(start)), ""):
        raise BadInput(f"{source}: this is {other}; a trace is CSV, plain or gzipped")
    return io.TextIOWrapper(io.BufferedReader(_Rejoined(head, stream)), json.detect_encoding(head), "surrogateescape")


def _checked(line: str, number: int, source: str) -> str:
    if "\0" in line:
        raise BadInput(f"{source}: not a text file")
    if len(line) > MAX_TRACE_LINE_LENGTH:
        raise BadInput(f"{source}:{number}: the line is longer than {MAX_TRACE_LINE_LENGTH:,} characters")
    if number > MAX_TRACE_LINES:
        raise BadInput(f"{source}: more than {MAX_TRACE_LINES:,} lines")
    if not line.isascii() and not line.lstrip().startswith("#") and any("\udc80" <= each <= "\udcff" for each in line):
        raise not_utf8(source, number)
    return line
