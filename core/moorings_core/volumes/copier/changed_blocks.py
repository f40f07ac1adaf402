"""Changed block tracking: which ranges of a large file or a device are as they were at the round before, so that they need no reading.

On ext4, XFS and a device a range is unchanged if it lies where it lay, and the device has had no write there. On btrfs, which writes
nothing in place, it is enough that its extent is the same. Everything else counts as changed.

This is evidence, not proof: the trace does not see writes that bypass the device's queue, and extents can move away and back while a file
is read. The final round relies on it only at the user's request.
"""

import os
from collections.abc import Iterator, Sequence

from moorings_core.base.log import get_logger
from moorings_core.kernel import extents, mounts
from moorings_core.kernel.block_trace import WriteTrace
from moorings_core.kernel.extents import Extent

from .ranges import Range, merged, within, without

log = get_logger(__name__)
IN_PLACE = ("ext4", "xfs")
COPY_ON_WRITE = ("btrfs",)
UNTRACEABLE = ("data=journal", "dax", "rtdev", "nodatacow")
"""Mount options with which data is written elsewhere than its extent says, or in place on btrfs"""
UNTRACEABLE_FILE = extents.JOURNAL_DATA | extents.DAX | extents.NO_COW


class ChangedBlocks:
    """Tracking for one volume."""

    def __init__(self, path: str, *, is_device: bool) -> None:
        mount = None if is_device else mounts.mount_of(path)
        fs_type = mount.fs_type if mount else ""
        is_plain = mount is not None and not any(option.startswith(UNTRACEABLE) for option in mount.super_options)
        self._is_device, self._is_btrfs = is_device, is_plain and fs_type in COPY_ON_WRITE
        self._trace: WriteTrace | None = None
        self._written: Sequence[Range] | None = () if self._is_btrfs else None
        if is_device or (is_plain and fs_type in IN_PLACE):
            try:
                self._trace = WriteTrace(os.stat(path).st_rdev if is_device else os.stat(path).st_dev)
            except OSError as error:
                log.warning("writes can't be traced: changed files are read whole", error=str(error))

    @property
    def is_on(self) -> bool:
        """Whether this volume's blocks are tracked."""
        return self._is_btrfs or self._trace is not None

    def close(self) -> None:
        """Stop tracking."""
        if self._trace is not None:
            self._trace.close()

    def begin_round(self) -> None:
        """Take the writes so far; the volume has just been synced."""
        if self._trace is not None:
            written = self._trace.take()
            if written is None:
                log.warning("the trace has missed writes: large files are read whole in this round")
            self._written = None if written is None else merged(written)

    def extents_of(self, descriptor: int, size: int) -> list[Extent]:
        """Return where a file lies, before it is read; nothing where that says nothing. Raises OSError."""
        if self._is_device:
            return [Extent(0, size, 0)] if self.is_on else []
        if not self.is_on or extents.inode_flags(descriptor) & UNTRACEABLE_FILE:
            return []
        if not self._is_btrfs:
            return list(extents.mapped(descriptor))
        try:
            return list(extents.of_btrfs(descriptor))
        except PermissionError:  # a mover in a pod lacks CAP_SYS_ADMIN
            self._is_btrfs = False
            return []

    def is_untouched(self, before: Sequence[Extent]) -> bool:
        """Whether nothing was written where a file lay."""
        written = self._written
        return not before or (written is not None and not any(next(_hits(each, written), None) for each in before))

    def unchanged(self, before: Sequence[Extent], now: Sequence[Extent]) -> list[Range]:
        """Return the ranges of a file that are as they were in the round before."""
        return [] if self._written is None else unchanged_ranges(before, now, self._written)


def unchanged_ranges(before: Sequence[Extent], now: Sequence[Extent], written: Sequence[Range]) -> list[Range]:
    """Return the ranges of a file that lie where they lay, at places of the device that were not written. Pure."""
    found: list[Range] = []
    first = second = 0
    while first < len(before) and second < len(now):
        old, new = before[first], now[second]
        start, end = max(old.start, new.start), min(old.end, new.end)
        if start < end and old.physical - old.start == new.physical - new.start and old.generation == new.generation:
            found += without([(start, end)], list(_hits(Extent(start, end, old.physical + start - old.start), written)))
        first, second = first + (old.end <= new.end), second + (new.end <= old.end)
    return merged(found)


def _hits(extent: Extent, written: Sequence[Range]) -> Iterator[Range]:
    """Yield the ranges of a file within one extent that were written."""
    shift = extent.physical - extent.start
    for start, end in within(written, extent.physical, extent.end + shift):
        yield start - shift, end - shift
