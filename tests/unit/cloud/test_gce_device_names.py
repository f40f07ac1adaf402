"""A link in /dev/disk/by-id can lead to another disk's device: issues 376 and 2403 of gcp-compute-persistent-disk-csi-driver."""

import os

import pytest

from moorings_cloud.gce import device_names, node_disks

DISK = "projects/p/zones/z/disks/data"
PROGRAMS = {
    "scsi_id": '#!/bin/sh\nprintf "0Google  PersistentDisk  %s\\n" "$(cat "${3#--device=}")"\n',
    "google_nvme_id": '#!/bin/sh\nname=$(cat "$2")\necho "ID_SERIAL_SHORT=$name"\necho "ID_SERIAL=Google_PersistentDisk_$name"\n',
}


@pytest.fixture
def machine(tmp_path, monkeypatch):
    """Devices are files with their disk's name, which the stand-ins of udev's programs print as the real ones do."""
    for name, script in PROGRAMS.items():
        (tmp_path / name).write_text(script)
        (tmp_path / name).chmod(0o755)
    monkeypatch.setattr(device_names, "UDEV", tmp_path)
    monkeypatch.setattr(device_names, "DEVICES", tmp_path)
    monkeypatch.setattr(node_disks, "_BY_ID", str(tmp_path))
    return tmp_path


def devices():
    return [os.path.basename(os.path.realpath(path)) for path in node_disks.create({}).device_paths(DISK, "data") if os.path.exists(path)]


@pytest.mark.parametrize(("other", "own"), [("sdb", "sdc"), ("nvme0n7", "nvme0n8")])
def test_a_link_to_another_disk_is_not_followed(machine, other, own):
    (machine / other).write_text("data-of-others")
    (machine / "google-data").symlink_to(other)
    assert devices() == []
    (machine / own).write_text("data")
    assert devices() == [own]
    (machine / other).write_text("data")
    assert devices() == [other]


def test_a_link_counts_where_the_device_cannot_be_asked(machine):
    (machine / "google_nvme_id").unlink()
    (machine / "nvme0n2").touch()
    (machine / "google-data").symlink_to("nvme0n2")
    assert devices() == ["nvme0n2"]
