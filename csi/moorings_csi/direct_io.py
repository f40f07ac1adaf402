"""Reads and writes of block devices that bypass the page cache, which does not see what is written through a mapping on top of them.

Offsets and lengths are multiples of BLOCK. Source: open(2), O_DIRECT; linux/fs.h, BLKZEROOUT.
"""

import errno
import fcntl
import mmap
import os
import struct
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from moorings_core.base.descriptors import opened

BLOCK = 4096
BLKZEROOUT = 0x127F


def read(device: Path, offset: int, length: int) -> bytes:
    """Return a range of a device; less at its end."""
    with opened(device, os.O_RDONLY | os.O_DIRECT) as descriptor, mmap.mmap(-1, length) as buffer:
        return buffer[: os.preadv(descriptor, [buffer], offset)]


@contextmanager
def writing(device: Path) -> Iterator[int]:
    """Yield a descriptor for `write` and `zero`; what they wrote is durable after the body."""
    with opened(device, os.O_WRONLY | os.O_DIRECT) as descriptor:
        yield descriptor
        os.fsync(descriptor)


def write(descriptor: int, offset: int, content: bytes) -> None:
    """Write all of `content`."""
    with mmap.mmap(-1, len(content)) as buffer:
        buffer.write(content)
        if os.pwrite(descriptor, buffer, offset) != len(content):
            raise OSError(errno.ENOSPC, "short write to a device")


def zero(descriptor: int, offset: int, length: int) -> None:
    """Fill a range with zeros; a device that can do that itself is not sent them."""
    fcntl.ioctl(descriptor, BLKZEROOUT, struct.pack("=QQ", offset, length))


def is_zero(content: bytes) -> bool:
    """Whether all bytes are 0."""
    return content == bytes(len(content))


def sample_offsets(size: int, count: int = 8) -> list[int]:
    """Return the offsets of blocks that are spread evenly over a device."""
    return [size * number // (count + 1) // BLOCK * BLOCK for number in range(1, count + 1)]
