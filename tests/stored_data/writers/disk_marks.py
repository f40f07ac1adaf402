"""Interrupts the release's driver while it prepares a cloud's disk, and keeps the disk. Files stand in for the devices."""

from contextlib import suppress
from unittest import mock

from moorings_csi.disks import disk_filesystem

from .common import module, place, since

SIZE = 20 << 20


class Interrupted(Exception):
    """The driver's end at a chosen call."""


def write_before_mkfs() -> None:
    """Write a blank disk on which mkfs was about to begin."""
    disk = place("disk-marks/before-mkfs")
    disk.write_bytes(bytes(SIZE))
    with mock.patch.object(disk_filesystem.mkfs, "make", side_effect=Interrupted), suppress(Interrupted):
        disk_filesystem.prepare(disk, "ext4", "vol-1")


def write_before_zeroing() -> None:
    """Write a disk whose noise was about to be zeroed. A pattern passes for noise, and can be compressed."""
    noise = module("moorings_csi.disks.noise")
    disk = place("disk-marks/before-zeroing")
    disk.write_bytes(bytes(range(256)) * (SIZE // 256))
    with mock.patch("os.fsync", side_effect=Interrupted), suppress(Interrupted):
        noise.clear_if_unused(disk, "vol-1", {noise.CREATED_WITH_NOISE: "vol-1"})


with mock.patch.multiple(disk_filesystem.block_devices, size=lambda _: SIZE, is_read_only=lambda _: False):
    write_before_mkfs()
    if since("0.4.0"):
        write_before_zeroing()
