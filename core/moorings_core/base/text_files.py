"""Encodings of users' text files: UTF-8 with or without a byte-order mark, UTF-16, UTF-32, and any line ends.

What is neither is Windows-1252 or another code page of one byte a character, and nothing in the file says which. ASCII is the same in
all of them, so a reader that knows what is a comment can take such a file where everything else stands in comments.
Source: The Unicode Standard 15, chapters 2.6 and 23.8 (byte-order mark); RFC 7468, section 2 (PEM).
"""

import codecs
import re
from pathlib import Path
from typing import NamedTuple

from moorings_core.ports.errors import MooringsError

BYTE_ORDER_MARKS = (
    (codecs.BOM_UTF8, "utf-8"),
    (codecs.BOM_UTF32_LE, "utf-32-le"),  # before UTF-16, whose mark is its beginning
    (codecs.BOM_UTF32_BE, "utf-32-be"),
    (codecs.BOM_UTF16_LE, "utf-16-le"),
    (codecs.BOM_UTF16_BE, "utf-16-be"),
)
HEAD = 64
"""Bytes that are inspected where there is no byte-order mark"""
LINE_END = re.compile("\r\n?")
PEM = re.compile(rb"-----BEGIN [^\n]*-----.*?-----END [^\n]*-----", re.DOTALL)


class UnreadableText(MooringsError):
    """A file is not text, or its encoding is unknown; the message has the position and a remedy."""

    exit_code = 2


class Text(NamedTuple):
    """A file's text with "\\n" at the ends of lines. certain: whether its encoding is known."""

    text: str
    certain: bool = True


def read_text(path: Path) -> str:
    """Return the text of a file whose encoding is known. Raises UnreadableText with the line that is not, OSError."""
    found = decode(path.read_bytes(), str(path))
    if not found.certain:
        line = next(number for number, text in enumerate(found.text.split("\n"), 1) if not text.isascii())
        raise not_utf8(str(path), line)
    return found.text


def not_utf8(source: str, line: int) -> UnreadableText:
    """Return the error for a line with characters of an unknown encoding."""
    return UnreadableText(f"{source}:{line}: this line has characters that are not UTF-8: save the file with the encoding UTF-8")


def encoding_of(head: bytes) -> tuple[str, int]:
    """Return the encoding of a file by its first HEAD bytes, and the length of its byte-order mark."""
    return next(((name, len(mark)) for mark, name in BYTE_ORDER_MARKS if head.startswith(mark)), (_unmarked(head), 0))


def decode(data: bytes, source: str) -> Text:
    """Return the text of a file's bytes. Raises UnreadableText where they are not text."""
    encoding, start = encoding_of(data)
    try:
        return Text(LINE_END.sub("\n", data[start:].decode(encoding)))
    except UnicodeDecodeError as error:
        if encoding != "utf-8":
            raise UnreadableText(f"{source}: not valid {encoding.upper()} from byte {start + error.start} on") from error
    if b"\0" in data:
        raise UnreadableText(f"{source}: not a text file")
    return Text(LINE_END.sub("\n", data.decode("cp1252", errors="replace")), certain=False)


def pem(data: bytes, source: str) -> bytes:
    """Return the PEM blocks of a file as OpenSSL reads them. Raises UnreadableText where the file contains none."""
    if data.isascii() and b"-----BEGIN" in data and b"\r" not in data.replace(b"\r\n", b""):
        return data  # OpenSSL passes over other text and takes "\r\n"
    blocks = PEM.findall(decode(data, source).text.encode())
    if not blocks:
        raise UnreadableText(f"{source}: expected PEM, which has a line -----BEGIN ...-----; convert DER with `openssl x509 -inform der`")
    return b"\n".join(blocks) + b"\n"


def _unmarked(data: bytes) -> str:
    """Return the encoding of bytes without a mark: in UTF-16 every other byte of ASCII text is 0."""
    even, odd = data[:HEAD:2], data[1:HEAD:2]
    if even and odd and any(even) != any(odd):
        return "utf-16-le" if any(even) else "utf-16-be"
    return "utf-8"
