"""Extents of files: which ranges hold data, and where the file system keeps them. Calls block.

Source: lseek(2) (SEEK_DATA), fallocate(2), ioctl_iflags(2), Documentation/filesystems/fiemap.rst; linux/btrfs.h and btrfs_tree.h.
"""

import ctypes
import errno
import fcntl
import os
import struct
from collections.abc import Iterator
from typing import NamedTuple

from moorings_core.kernel.libc import checked, libc

FIEMAP = 0xC020660B
GET_FLAGS = 0x80086601
TREE_SEARCH_V2 = 0xC0709411
LAST = 0x1
MERGED = 0x1000
SHARED = 0x2000
JOURNAL_DATA = 0x4000
NO_COW = 0x800000
DAX = 0x2000000
KEEP_SIZE = 1
PUNCH_HOLE = 2
EXTENT_DATA = 108
REGULAR = 1
AT_ONCE = 512
SEARCH_BYTES = 1 << 16
MOST = (1 << 64) - 1
_MAP = struct.Struct("=QQIIII")
_MAPPED = struct.Struct("=QQQ16xI12x")
_SEARCH = struct.Struct("=7Q4I32xQ")
_FOUND = struct.Struct("=QQQII")
_ITEM = struct.Struct("<QQ4xBQQQQ")
libc.fallocate.argtypes = (ctypes.c_int, ctypes.c_int, ctypes.c_int64, ctypes.c_int64)


class Extent(NamedTuple):
    """The bytes of a file from start to end are kept from `physical` on. generation: of btrfs, the commit that wrote them."""

    start: int
    end: int
    physical: int
    generation: int = 0


def data_ranges(descriptor: int, size: int) -> Iterator[tuple[int, int]]:
    """Yield start and end of what is no hole in the first `size` bytes of a file. Raises OSError."""
    end = 0
    while end < size:
        try:
            start = os.lseek(descriptor, end, os.SEEK_DATA)
            end = min(os.lseek(descriptor, start, os.SEEK_HOLE), size)
        except OSError as error:
            if error.errno == errno.ENXIO:
                return
            raise
        if start < end:
            yield start, end


def punch_hole(descriptor: int, start: int, end: int) -> None:
    """Free a range of a file, which then reads as zeros. Raises OSError (EOPNOTSUPP: the file system has no holes)."""
    checked(libc.fallocate(descriptor, KEEP_SIZE | PUNCH_HOLE, start, end - start))


def inode_flags(descriptor: int) -> int:
    """Return the flags that lsattr(1) shows. Raises OSError."""
    return int(struct.unpack_from("=I", fcntl.ioctl(descriptor, GET_FLAGS, bytes(8)))[0])


def mapped(descriptor: int) -> Iterator[Extent]:
    """Yield the extents of a file that lie on its device byte for byte: none that is delayed, unwritten or encoded. Raises OSError."""
    buffer, start = bytearray(_MAP.size + AT_ONCE * _MAPPED.size), 0
    while True:
        _MAP.pack_into(buffer, 0, start, MOST - start, 0, 0, AT_ONCE, 0)
        fcntl.ioctl(descriptor, FIEMAP, buffer)
        count, flags = _MAP.unpack_from(buffer)[3], LAST
        for logical, physical, length, flags in _MAPPED.iter_unpack(buffer[_MAP.size : _MAP.size + count * _MAPPED.size]):
            if not flags & ~(LAST | MERGED | SHARED):
                yield Extent(max(logical, start), logical + length, physical + max(start - logical, 0))
            start = logical + length
        if flags & LAST:
            return


def of_btrfs(descriptor: int) -> Iterator[Extent]:
    """Yield the written extents of a file on btrfs. It takes CAP_SYS_ADMIN. Raises OSError."""
    buffer, inode, start = bytearray(_SEARCH.size + SEARCH_BYTES), os.fstat(descriptor).st_ino, 0
    while True:
        _SEARCH.pack_into(buffer, 0, 0, inode, inode, start, MOST, 0, MOST, EXTENT_DATA, EXTENT_DATA, AT_ONCE, 0, SEARCH_BYTES)
        fcntl.ioctl(descriptor, TREE_SEARCH_V2, buffer)
        count, position = _SEARCH.unpack_from(buffer)[9], _SEARCH.size
        if not count:
            return
        for _ in range(count):
            _, _, logical, _, length = _FOUND.unpack_from(buffer, position)
            if length >= _ITEM.size:
                generation, _, kind, address, _, offset, size = _ITEM.unpack_from(buffer, position + _FOUND.size)
                if kind == REGULAR and address:
                    yield Extent(logical, logical + size, address + offset, generation)
            position, start = position + _FOUND.size + length, logical + 1
