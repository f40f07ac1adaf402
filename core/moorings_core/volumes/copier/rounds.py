"""Rounds of a copy: each brings the target to the source, syncs it, and verifies what it wrote."""

import os
from collections.abc import Callable, Sequence

from moorings_core.base.descriptors import opened
from moorings_core.kernel import block_devices

from .changed_blocks import ChangedBlocks
from .errors import CopyFailed, CopyInterrupted, TargetTooSmall, TargetUnfit
from .file_copy import CopiedFile, FileCopier
from .port import Target
from .progress import Meter, Progress
from .tree import ROOT, root_of
from .tree_copy import TreeCopier


class Copy:
    """The copy of one volume. It keeps nothing on a disk: a new one compares what the target has by checksums, and goes on from there.

    After an error it can't be used any more. any_sector_size: a device may be copied to one with another logical sector size.
    """

    def __init__(
        self, target: Target, report: Callable[[Progress], None] = lambda progress: None, *, any_sector_size: bool = False
    ) -> None:
        self._any_sector_size = any_sector_size
        self._target, self._meter = target, Meter(report)
        self._tree = TreeCopier(target, self._meter)
        self._device: CopiedFile | None = None
        self._tracked: tuple[str, ChangedBlocks] | None = None

    def close(self) -> None:
        """Release both volumes."""
        if self._tracked is not None:
            self._tracked[1].close()
        self._target.close()

    def round(self, source: str, root: Sequence[int] = (), *, is_final: bool = False, reads_all: bool = True) -> Progress:
        """Copy what has changed of a mount point or a device. Raises CopyFailed, CopyInterrupted.

        root: its `root_of` when it was mounted. is_final: nothing writes any more. reads_all: a final round reads and compares
        every byte; without it, it skips the ranges of large files and devices that `changed_blocks` reports as unchanged.
        """
        self._meter.begin()
        try:
            if root and list(root) != root_of(source):
                raise CopyInterrupted("the volume was unmounted")  # the empty directory below it must not be taken for its content
            is_device = not os.path.isdir(source)
            blocks = self._blocks(source, is_device=is_device)
            if is_device:
                self._copy_device(source, blocks, reads_all=is_final and reads_all)
            else:
                self._tree.copy(source, blocks, is_final=is_final, reads_all=is_final and reads_all)
        except OSError as error:
            raise CopyFailed(f"reading the volume: {error.strerror}") from error
        self._target.sync()
        self._meter.synced()
        self._target.verify()
        self._meter.progress.is_tracked = blocks.is_on
        return self._meter.end()

    def _blocks(self, source: str, *, is_device: bool) -> ChangedBlocks:
        if self._tracked is None or self._tracked[0] != source:
            if self._tracked is not None:
                self._tracked[1].close()
            self._tracked = source, ChangedBlocks(source, is_device=is_device)
            if self._device is not None:
                self._device.extents = ()
        return self._tracked[1]

    def _copy_device(self, source: str, blocks: ChangedBlocks, *, reads_all: bool) -> None:
        with opened(source) as descriptor:
            size = self._meter.progress.total = os.lseek(descriptor, 0, os.SEEK_END)
            if self._device is None or self._device.size != size:
                if size > (room := self._target.room()):
                    raise TargetTooSmall(f"the device has {size:,} bytes, and the new one {room:,}")
                if not self._any_sector_size:
                    _require_same_sectors(block_devices.sector_size(descriptor), self._target.sector_size())
                self._target.sync()
                self._device = CopiedFile.found(size)
            if reads_all:
                self._device.extents = ()
            os.fsync(descriptor)
            blocks.begin_round()
            if not FileCopier(self._target, self._meter.advance).copy(descriptor, ROOT, size, [(0, size)], self._device, blocks):
                raise CopyFailed("the device has shrunk")


def _require_same_sectors(old: int, new: int | None) -> None:
    override = "or give --allow-sector-size-change if the application does not depend on it"
    if new != old:
        raise TargetUnfit(
            f"the device has sectors of {old} bytes and the new one of {new}, which can break partition tables, file systems and "
            f"direct I/O: use `moorings volume move` with another --class, {override}"
        )
