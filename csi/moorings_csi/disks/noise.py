"""Makes a new disk look blank if its unwritten blocks read as noise, as those of an encrypted EBS volume do (kubernetes#86064).

Noise can't be told from ciphertext, so a disk is written to only if two things hold:

- Its context says that the controller created this very disk empty, for the node to format. Copies and raw devices never qualify.
- Every sector of `extents` is noise. The context lasts for the volume's life, so this is what shows that it was never used: the first
  use zeroes all of them, and file systems and LUKS keep their structures there. A single sector that is left of either protects the disk.

While the extents are being zeroed, the first block holds a mark. Users can't forge it, because LUKS or the file system owns that block.
"""

import os
from collections.abc import Mapping
from pathlib import Path

from moorings_core.base.log import get_logger
from moorings_core.kernel import block_devices
from moorings_core.kernel.block_devices import SECTOR
from moorings_core.ports.disks import Disk
from moorings_csi import direct_io, encryption, mkfs
from moorings_csi.direct_io import BLOCK

log = get_logger(__name__)
CREATED_WITH_NOISE = "createdWithNoise"
"""In a volume's context. The value is the disk's id, so that a PersistentVolume that is copied for another disk permits nothing"""
MARK = b"moorings: zeroing has begun here and has not ended\n".ljust(BLOCK, b"\0")
HEAD = encryption.HEADER + mkfs.BLANK_CHECK
WITNESSES = 63
FEWEST_VALUES = 170
"""Distinct bytes in a sector of noise. The mean is 221, with a standard deviation below 5"""


def context_of(disk: Disk) -> Mapping[str, str]:
    """Return what to add to the context of a volume that nodes will format."""
    return {CREATED_WITH_NOISE: disk.id} if disk.has_noise and not disk.source else {}


def extents(size: int) -> list[tuple[int, int]]:
    """Return the offsets and lengths of all that LUKS and mkfs require to be blank, and of witnesses all over a disk."""
    fixed = [1 << power for power in range(size.bit_length())]  # these stay where they are when the disk grows
    last = (size // BLOCK - 1) * BLOCK
    blocks = {*direct_io.sample_offsets(size), *direct_io.sample_offsets(size, WITNESSES), *fixed, last}
    witnesses = [(offset, BLOCK) for offset in sorted(blocks) if HEAD <= offset <= last]
    return [(0, BLOCK), (BLOCK, HEAD - BLOCK), *witnesses]


def clear_if_unused(device: Path, volume: str, context: Mapping[str, str]) -> None:
    """Zero the extents of a disk that was never used, and leave any other as it is. Blocks. Raises OSError."""
    if context.get(CREATED_WITH_NOISE) != volume or block_devices.is_read_only(device):
        return
    first, *others = extents(block_devices.size(device))
    is_marked = direct_io.read(device, *first) == MARK
    if not is_marked and not all(_is_noise(device, *extent) for extent in (first, *others)):
        return
    log.info("clearing the noise of a new disk", volume=volume)
    with direct_io.writing(device) as descriptor:
        direct_io.write(descriptor, 0, MARK)
        os.fsync(descriptor)
        for offset, length in others:
            direct_io.write(descriptor, offset, bytes(length))
        os.fsync(descriptor)
        direct_io.write(descriptor, 0, bytes(BLOCK))


def _is_noise(device: Path, offset: int, length: int) -> bool:
    content = direct_io.read(device, offset, length)
    sectors = (content[start : start + SECTOR] for start in range(0, length, SECTOR))
    return all(len(set(sector)) >= FEWEST_VALUES for sector in sectors)
