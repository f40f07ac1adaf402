"""Local volumes that are block devices: formatted once, shared by pods, never overwritten. On loop devices."""

import os
import shutil
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest

from moorings_core.kernel import loop_devices, mounts
from moorings_core.kubernetes.kubelet.volumes import fs_group
from moorings_core.kubernetes.kubelet.volumes.local_volumes import PLUGIN, LocalVolumeError, grow, prepare

pytestmark = pytest.mark.skipif(os.geteuid() != 0 or not shutil.which("blkid"), reason="needs root and blkid")


@pytest.fixture
def device(tmp_path):
    """The path of a blank block device; what is mounted below the test's directory goes first."""
    file = tmp_path / "disk"
    with file.open("wb") as disk:
        disk.truncate(16 << 20)
    yield loop_devices.attach(file, direct_io=False).path
    for name in ("a", "b"):
        mounts.unmount_all(tmp_path / name)
    loop_devices.detach(loop_devices.identity(file))


def volume(path, **more):
    return {"metadata": {"name": "v"}, "spec": {"local": {"path": str(path), **more}}}


def test_a_blank_device_gets_one_file_system_that_two_pods_share(device, tmp_path):
    targets = [tmp_path / "a", tmp_path / "b"]
    with ThreadPoolExecutor() as both:
        assert list(both.map(lambda target: prepare(volume(device), target), targets)) == targets
    (targets[0] / "file").write_text("kept")
    assert (targets[1] / "file").read_text() == "kept"
    for target in targets:
        mounts.unmount_all(target)
    assert (prepare(volume(device), targets[0]) / "file").read_text() == "kept", "it is formatted once"


def test_what_is_on_a_device_is_never_overwritten(device, tmp_path):
    subprocess.run(["mkfs.ext4", "-q", "-F", device], check=True)
    with pytest.raises(LocalVolumeError, match="has ext4 on it, not xfs"):
        prepare(volume(device, fsType="xfs"), tmp_path / "a")
    assert prepare(volume(device), tmp_path / "a") == tmp_path / "a"


def test_directories_and_raw_devices_are_used_as_they_are(device, tmp_path):
    assert prepare(volume(tmp_path), tmp_path / "a") == tmp_path
    raw = volume(device)
    raw["spec"]["volumeMode"] = "Block"
    assert str(prepare(raw, tmp_path / "a")) == device
    with pytest.raises(LocalVolumeError, match="does not exist"):
        prepare(volume(tmp_path / "none"), tmp_path / "a")


def test_a_link_to_a_directory_is_the_directory_so_that_a_group_can_have_it(tmp_path):
    """Source: upstream's pkg/volume/local, SetUpAt: the mount follows the link."""
    directory, link = tmp_path / "directory", tmp_path / "link"
    directory.mkdir()
    link.symlink_to(directory)
    fs_group.give(prepare(volume(link), tmp_path / "a"), 1234)
    assert directory.stat().st_gid == 1234


@pytest.mark.skipif(not shutil.which("mkfs.xfs"), reason="needs xfs, which grows in use with fewer rights than ext4")
def test_a_file_system_in_use_fills_a_device_that_has_grown(tmp_path):
    file, target, size = tmp_path / "disk", tmp_path / PLUGIN / "v", 320 << 20
    with file.open("wb") as disk:
        disk.truncate(size)
    device = loop_devices.attach(file, direct_io=False).path
    try:
        assert not grow(volume(device)), "it is not mounted"
        prepare(volume(device, fsType="xfs"), target)
        os.truncate(file, 2 * size)
        loop_devices.refresh_capacity(device)
        assert grow(volume(device))
        found = os.statvfs(target)
        assert found.f_blocks * found.f_frsize > 1.7 * size
    finally:
        mounts.unmount_all(target)
        loop_devices.detach(loop_devices.identity(file))


def test_directories_have_all_that_there_is(tmp_path):
    assert grow(volume(tmp_path))
