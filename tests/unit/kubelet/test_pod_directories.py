"""What a pod or a sandbox's label contains neither stops the measuring of disks nor leads a deletion astray."""

import os

import pytest

from moorings_core.kubernetes.kubelet.local_storage_eviction import measure
from moorings_core.kubernetes.kubelet.volumes.errors import VolumeError
from moorings_core.kubernetes.kubelet.volumes.volume_manager import VolumeManager


@pytest.mark.slow
def test_a_tree_beyond_path_max_and_the_recursion_limit_is_measured_and_removed(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for _ in range(2500):
        os.mkdir("deep")
        os.chdir("deep")
    with open("data", "wb") as file:
        file.write(os.urandom(1 << 20))
    os.chdir(tmp_path)
    try:
        size, inodes = measure(tmp_path / "deep")
    finally:
        VolumeManager(tmp_path, None, None)._remove(tmp_path / "deep")
    assert size >= 1 << 20 and inodes == 2501
    assert not (tmp_path / "deep").exists()


@pytest.mark.parametrize("uid", ["", "..", "../logs"])
async def test_a_uid_that_is_a_path_removes_nothing(tmp_path, uid):
    with pytest.raises(VolumeError, match="not the uid of a pod"):
        await VolumeManager(tmp_path, None, None).teardown(uid)
