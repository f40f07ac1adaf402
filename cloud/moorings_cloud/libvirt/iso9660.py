"""A file system image with a few files in its root. Pure. Source: ECMA-119 (ISO 9660).

Names are in capitals there; Linux shows them in small letters, and without the version at their end.
"""

import struct
from collections.abc import Mapping

SECTOR = 2048
# Numbers of sectors. Before them is room for the system, which stays empty
DESCRIPTOR = 16
PATHS = 18
PATHS_BIG_ENDIAN = 19
ROOT = 20
FILES = 21

DIRECTORY = 2
"""Flag of a directory's record"""


def image(label: str, files: Mapping[str, bytes]) -> bytes:
    """Return an image. label: of the volume, at most 32 characters; files: by name, at most 30 characters, without a dot."""
    place, content = FILES, b""
    entries = [_record(b"\0", ROOT, SECTOR, DIRECTORY), _record(b"\1", ROOT, SECTOR, DIRECTORY)]
    for name, data in sorted(files.items()):
        entries.append(_record(f"{name.upper()}.;1".encode(), place, len(data), 0))
        padded = _padded(data)
        place, content = place + len(padded) // SECTOR, content + padded
    paths = [struct.pack(f"{order}BBIHBx", 1, 0, ROOT, 1, 0) for order in "<>"]
    sectors = [_descriptor(label, place, len(paths[0])), b"\xffCD001\x01", *paths, b"".join(entries)]
    return bytes(DESCRIPTOR * SECTOR) + b"".join(map(_padded, sectors)) + content


def _descriptor(label: str, sectors: int, paths: int) -> bytes:
    """Return the primary volume descriptor (8.4)."""
    texts = b" " * (4 * 128 + 3 * 37)  # who made it, and files that say more
    dates = (b"0" * 16 + b"\0") * 4
    return b"".join(
        (
            b"\x01CD001\x01\0",
            b" " * 32,
            label.encode().ljust(32),
            bytes(8),
            _both("I", sectors),
            bytes(32),
            _both("H", 1) * 2,
            _both("H", SECTOR),
            _both("I", paths),
            struct.pack("<II", PATHS, 0),
            struct.pack(">II", PATHS_BIG_ENDIAN, 0),
            _record(b"\0", ROOT, SECTOR, DIRECTORY),
            texts,
            dates,
            b"\x01",
        )
    )


def _record(name: bytes, sector: int, size: int, flags: int) -> bytes:
    """Return the record of a file or directory (9.1)."""
    date = bytes((70, 1, 1, 0, 0, 0, 0))
    body = b"\0" + _both("I", sector) + _both("I", size) + date + bytes((flags, 0, 0)) + _both("H", 1) + bytes((len(name),)) + name
    body += bytes((len(body) + 1) % 2)
    return bytes((len(body) + 1,)) + body


def _both(kind: str, number: int) -> bytes:
    return struct.pack(f"<{kind}", number) + struct.pack(f">{kind}", number)


def _padded(data: bytes) -> bytes:
    return data + bytes(-len(data) % SECTOR)
