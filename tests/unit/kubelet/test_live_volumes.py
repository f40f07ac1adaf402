"""Refresh of live volumes: files are written when their objects change, and verified periodically."""

import os
import stat
import subprocess
import tempfile
from pathlib import Path

import pytest

from moorings_core.kubernetes.kubelet import directories
from moorings_core.kubernetes.kubelet.volumes import volume_manager as managers
from moorings_core.kubernetes.kubelet.volumes.image_volumes import ImageVolumes
from moorings_core.kubernetes.kubelet.volumes.referenced_objects import Snapshot
from moorings_core.kubernetes.kubelet.volumes.volume_manager import VolumeManager

from .builders import container, pod

POD = pod(container(volumeMounts=[{"name": "v", "mountPath": "/v"}]), volumes=[{"name": "v", "configMap": {"name": "m"}}])


class NoDrivers:
    """A node without CSI drivers."""

    def wants_republishing(self, driver=""):
        return False

    def published(self):
        return []


def shown(text):
    return Snapshot({("ConfigMap", "m"): {"data": {"a": text}}}, {}, {})


@pytest.fixture
async def volume(tmp_path):
    manager = VolumeManager(tmp_path, NoDrivers(), ImageVolumes(None, None, None, None))
    paths = await manager.setup(POD, shown("1"), {})
    return manager, tmp_path / paths["v"] / "a"


async def test_a_change_is_shown(volume):
    manager, file = volume
    await manager.refresh(POD, shown("2"), {})
    assert file.read_text() == "2"


async def test_unchanged_volume_files_are_verified_only_periodically(volume, monkeypatch):
    manager, file = volume
    file.write_text("by somebody")
    await manager.refresh(POD, shown("1"), {})
    assert file.read_text() == "by somebody"
    monkeypatch.setattr(managers, "LOOK_SECONDS", 0)
    await manager.refresh(POD, shown("1"), {})
    assert file.read_text() == "1"


@pytest.fixture
def node():
    """An agent's directory that an agent left open for everybody, below a way that all users can go."""
    with tempfile.TemporaryDirectory() as place:
        root = Path(place) / "agent"
        (root / "pods" / "u" / "volumes").mkdir(parents=True)
        for directory in (Path(place), root, root / "pods", root / "pods" / "u"):
            directory.chmod(0o755)
        yield root


def as_somebody(file, **more):
    """Return what a user without any rights reads of a file, "" where that is refused."""
    nobody = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"]  # `user=` forks, which gRPC's handlers can abort
    return subprocess.run([*nobody, "cat", str(file)], capture_output=True, text=True, **more).stdout


@pytest.mark.skipif(os.geteuid() != 0, reason="another user is needed")
async def test_a_volume_is_read_by_any_user_in_a_container_and_by_none_of_the_node(node):
    before = os.umask(0o077)
    try:
        directories.make(node, node / "pods")
        paths = await VolumeManager(node, NoDrivers(), ImageVolumes(None, None, None, None)).setup(POD, shown("1"), {})
    finally:
        os.umask(before)
    assert [stat.S_IMODE(path.stat().st_mode) for path in (node, node / "pods", node / "pods" / "u")] == [0o750] * 3
    assert as_somebody(f"{paths['v']}/a") == ""
    mounted = os.open(paths["v"], os.O_PATH)  # a container has the volume's directory without the way to it
    try:
        assert as_somebody(f"/proc/self/fd/{mounted}/a", pass_fds=[mounted]) == "1"
    finally:
        os.close(mounted)


async def test_volume_state_is_dropped_with_its_pod(volume):
    manager, file = volume
    await manager.teardown("u")
    assert not file.exists()
    await manager.refresh(POD, shown("1"), {})
    assert file.read_text() == "1"
