"""Decodes the Huffman code of HPACK. Source: RFC 7541 section 5.2 and appendix B.

The code is canonical, so the length of each byte's code determines it. A regular expression splits the bits into codes: it is about as
fast as the usual table of 4,096 states, and far smaller. It is built on first use: moorings itself sends no Huffman code.
"""

from __future__ import annotations

import functools
import re

from .frames import COMPRESSION_ERROR, ProtocolError

BYTES_BY_CODE_LENGTH = {
    5: b"012aceiost",
    6: b" %-./3456789=A_bdfghlmnpru",
    7: b":BCDEFGHIJKLMNOPQRSTUVWYjkqvwxyz",
    8: b"&*,;XZ",
    10: b'!"()?',
    11: b"'+|",
    12: b"#>",
    13: b"\0$@[]~",
    14: b"^}",
    15: b"<`{",
    19: bytes.fromhex("5cc3d0"),
    20: bytes.fromhex("808283a2b8c2e0e2"),
    21: bytes.fromhex("99a1a7acb0b1b3d1d8d9e3e5e6"),
    22: bytes.fromhex("8184858688929a9ca0a3a4a9aaadb2b5b9babbbdbec4c6e4e8e9"),
    23: bytes.fromhex("0187898a8b8c8d8f93959697989b9d9ea5a6a8aeafb4b6b7bcbfc5e7ef"),
    24: bytes.fromhex("098e9091949fabced7e1eced"),
    25: bytes.fromhex("c7cfeaeb"),
    26: bytes.fromhex("c0c1c8c9cacdd2d5dadbeef0f2f3ff"),
    27: bytes.fromhex("cbccd3d4d6dddedff1f4f5f6f7f8fafbfcfdfe"),
    28: bytes.fromhex("020304050607080b0c0e0f1011121314151718191a1b1c1d1e1f7fdcf9"),
    30: bytes.fromhex("0a0d16"),
}
END_OF_STRING = "1" * 30
PADDINGS = frozenset("1" * length for length in range(1, 8))


def decode(data: bytes) -> str:
    """Return the text, a character for each byte. Raises ProtocolError."""
    pattern, characters = _code()
    codes = pattern.findall(bin(int.from_bytes(b"\1" + data))[3:])
    if codes and codes[-1] in PADDINGS:
        codes.pop()
    try:
        return "".join(map(characters.__getitem__, codes))
    except KeyError:
        raise ProtocolError(COMPRESSION_ERROR, "invalid Huffman code") from None


@functools.cache
def _code() -> tuple[re.Pattern[str], dict[str, str]]:
    """Return a pattern that matches one code or else all remaining bits, and the character of each code."""
    characters, number, before = {}, 0, 0
    for length, values in BYTES_BY_CODE_LENGTH.items():
        number, before = number << length - before, length
        for value in values:
            characters[f"{number:0{length}b}"] = chr(value)
            number += 1
    return re.compile(_tree([*characters, END_OF_STRING]) + "|.+"), characters


def _tree(codes: list[str]) -> str:
    """Return the pattern for a complete prefix code, sorted by length."""
    if len(codes[0]) == len(codes[-1]):
        return "." * len(codes[0])
    zero, one = ([code[1:] for code in codes if code[0] == bit] for bit in "01")
    return f"(?:0{_tree(zero)}|1{_tree(one)})"
