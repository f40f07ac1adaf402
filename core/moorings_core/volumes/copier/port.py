"""What a copy asks of its target, on this node (`target`) or on another one (`remote`). Arguments and results are JSON."""

from collections.abc import Mapping, Sequence
from typing import Protocol

from .ranges import Range

PIECE = 1 << 20
"""The most that is read, summed and written at once"""
PAGE = 2000
"""Names or checksums in one answer"""
Listed = tuple[str, int, int, int]
"""Path, kind, inode and size of a file"""


class Target(Protocol):
    """A volume that is written. Paths are those of `tree`; a block device is the one file ".".

    Every call raises CopyFailed or CopyInterrupted; one without a result may leave that to a later call.
    """

    def room(self) -> int:
        """Return the bytes of data that it can hold, with those that it has."""

    def sector_size(self) -> int | None:
        """Return the logical sector size of a device, or None for a file system."""

    def listing(self, start: int) -> Sequence[Listed]:
        """Return one page of the files that it had at the first call, directories before what is in them."""

    def checksums(self, path: str, pieces: Sequence[Range]) -> Sequence[str]:
        """Return the checksums of ranges of a file, as its disk has them."""

    def make(self, path: str, kind: int, rdev: int, link: str) -> None:
        """Create an empty file of a kind."""

    def link(self, present: str, path: str) -> None:
        """Give a file one more name."""

    def remove(self, path: str) -> None:
        """Remove a name; a directory is empty by then."""

    def truncate(self, path: str, size: int) -> None:
        """Set the size of a file."""

    def punch(self, path: str, start: int, end: int) -> None:
        """Make a hole."""

    def write(self, path: str, start: int, checksum: str, data: bytes | memoryview) -> None:
        """Write a piece, and note it for `verify`."""

    def set_attributes(self, path: str, owner: Sequence[int], mode: int, times: Sequence[int], extended: Mapping[str, str]) -> None:
        """Set uid and gid, mode, atime and mtime, and exactly these extended attributes, whose values are hexadecimal."""

    def sync(self) -> None:
        """Have everything on the disk."""

    def verify(self) -> None:
        """Read back from the disk what was written since the call before, and compare its checksums; `sync` comes first."""

    def close(self) -> None:
        """Release the volume."""
