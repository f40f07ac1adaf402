"""Reads the source of a copy from its disk, bypassing the page cache.

A direct write invalidates cached pages only when all of it has ended, so a buffered reader can see old data in blocks that the device
has already written. Direct reads also leave the application's cache alone. Source: open(2), the notes on O_DIRECT.
"""

import errno
import fcntl
import mmap
import os

from .port import PIECE

ALIGNMENT = 4096


class DirectReader:
    """Reads pieces into one aligned buffer. Where direct I/O is refused, it drops the file's cached pages and reads normally."""

    def __init__(self) -> None:
        self._buffer = memoryview(mmap.mmap(-1, PIECE))
        self._descriptor = -1
        self._is_direct = False

    def select(self, descriptor: int) -> None:
        """Read from this file or device from now on. Raises OSError."""
        self._descriptor = descriptor
        self._is_direct = True
        try:
            fcntl.fcntl(descriptor, fcntl.F_SETFL, fcntl.fcntl(descriptor, fcntl.F_GETFL) | os.O_DIRECT)
        except OSError as error:
            self._fall_back(error)

    def read(self, start: int, end: int) -> memoryview:
        """Return a range that crosses no multiple of PIECE, or less at the end of the file; valid until the next call. Raises OSError."""
        first = start - start % ALIGNMENT
        window = self._buffer[: end + -end % ALIGNMENT - first]
        count = 0
        while first + count < end:
            try:
                length = os.preadv(self._descriptor, [window[count:]], first + count)
            except OSError as error:
                self._fall_back(error)
                continue
            if not length:
                break
            count += length
        return window[start - first : min(count, end - first)]

    def _fall_back(self, error: OSError) -> None:
        if error.errno != errno.EINVAL or not self._is_direct:
            raise error
        self._is_direct = False
        fcntl.fcntl(self._descriptor, fcntl.F_SETFL, fcntl.fcntl(self._descriptor, fcntl.F_GETFL) & ~os.O_DIRECT)
        os.posix_fadvise(self._descriptor, 0, 0, os.POSIX_FADV_DONTNEED)
