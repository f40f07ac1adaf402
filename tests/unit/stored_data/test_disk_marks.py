"""A disk that a dying driver has marked is prepared after all. Without its mark, it would count as holding data."""

import pytest
from tests.stored_data.copies import opens

from moorings_core.kernel import block_devices
from moorings_csi.disks import disk_filesystem, noise


@pytest.fixture(autouse=True)
def files_as_devices(monkeypatch):
    monkeypatch.setattr(block_devices, "size", lambda path: path.stat().st_size)
    monkeypatch.setattr(block_devices, "is_read_only", lambda path: False)


@opens("disk-marks")
def test_an_interrupted_mkfs_is_repeated(stored):
    disk = stored.path / "before-mkfs"
    assert b"moorings" in disk.read_bytes()
    disk_filesystem.prepare(disk, "ext4", "vol-1")
    assert disk_filesystem.recognize(disk.read_bytes()) == "ext4"


@opens("disk-marks", since="0.4.0")
def test_interrupted_zeroing_is_finished(stored):
    disk = stored.path / "before-zeroing"
    assert disk.read_bytes().startswith(b"moorings")
    noise.clear_if_unused(disk, "vol-1", {"createdWithNoise": "vol-1"})
    assert disk.read_bytes().startswith(bytes(16 << 20))
