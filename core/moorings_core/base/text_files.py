"""Users' text files: UTF-8, UTF-16 or UTF-32, with or without a byte order mark, and with any line ends. Source: RFC 7468 (PEM)."""

import re
from json import detect_encoding
from pathlib import Path

from moorings_core.ports.errors import MooringsError

LINE_END = re.compile("\r\n?")
PEM = re.compile(rb"-----BEGIN [^\n]*-----.*?-----END [^\n]*-----", re.DOTALL)


class UnreadableText(MooringsError):
    """A file is not text in one of these encodings. The message has the line and a remedy."""

    exit_code = 2


def read_text(path: Path) -> str:
    """Return the text of a file. Raises UnreadableText, OSError."""
    return decode(path.read_bytes(), str(path))


def decode(data: bytes, source: str) -> str:
    """Return the text of a file's bytes, with "\\n" at the ends of lines. Raises UnreadableText."""
    try:
        text = data.decode(detect_encoding(data))
    except UnicodeDecodeError as error:
        raise not_utf8(source, error.object.count(b"\n", 0, error.start) + 1) from error
    return LINE_END.sub("\n", text)


def not_utf8(source: str, line: int) -> UnreadableText:
    """Return the error for a line that can't be decoded."""
    return UnreadableText(f"{source}:{line}: this line has characters that are not UTF-8: save the file with the encoding UTF-8")


def pem(data: bytes, source: str) -> bytes:
    """Return the PEM blocks of a file as OpenSSL reads them. Raises UnreadableText where the file contains none."""
    text = data.decode(detect_encoding(data), errors="replace")  # only the ASCII blocks count
    blocks = PEM.findall(LINE_END.sub("\n", text).encode())
    if not blocks:
        raise UnreadableText(f"{source}: expected PEM, which has a line -----BEGIN ...-----; convert DER with `openssl x509 -inform der`")
    return b"\n".join(blocks) + b"\n"
