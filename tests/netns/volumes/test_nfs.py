"""NFS volumes of pods, with the kernel's own client and server. Most kernels of containers and small machines have neither."""

import asyncio
import subprocess
from pathlib import Path

import pytest
from tests.unit.kubelet.builders import container, pod
from tests.vm import machine, nfs_server

from moorings_core.base import patience
from moorings_core.kernel import mounts, remote_mounts
from moorings_core.kubernetes.kubelet.volumes import nfs
from moorings_core.kubernetes.kubelet.volumes.errors import VolumeError
from moorings_core.kubernetes.kubelet.volumes.image_volumes import ImageVolumes
from moorings_core.kubernetes.kubelet.volumes.volume_manager import VolumeManager

PACKAGES = Path(__file__).parents[3] / "build" / "nfs"
NOT_ANSWERING = "table inet away { chain in { type filter hook input priority 0; tcp dport 2049 drop; }; }"
MORE_THAN_THREADS = 8
"""Python's own pool has six on two processors"""
pytestmark = [
    pytest.mark.skipif(not machine.is_inside(), reason="Debian's kernel has NFS: make test-vm"),
    pytest.mark.skipif(not PACKAGES.exists(), reason="scripts/setup.sh tests brings nfs-kernel-server"),
]


def run(*command, **more):
    return subprocess.run(command, check=True, capture_output=True, text=True, timeout=60, **more).stdout


@pytest.fixture(scope="module")
def export():
    """The directory that is the root of this machine's NFS server; the machine ends with the test, and nothing of it stays."""
    return nfs_server.start()


class Claims:
    """A node without CSI drivers, with one volume that is claimed."""

    def __init__(self, volume=None):
        self.volume = volume

    async def claimed(self, pod, claim):
        return self.volume

    def published(self):
        return []


def mounting(**source):
    return pod(container(volumeMounts=[{"name": "v", "mountPath": "/v"}]), volumes=[{"name": "v", **source}])


def manager(root, volume=None):
    return VolumeManager(root, Claims(volume), ImageVolumes(None, None, None, None))


async def test_a_pod_reads_and_writes_an_nfs_export_and_leaves_nothing(export, tmp_path):
    volumes, source = manager(tmp_path), {"server": "127.0.0.1", "path": "/"}
    for _ in range(2):
        paths = await volumes.setup(mounting(nfs=source), None, {})
    Path(paths["v"], "word").write_text("kept")
    assert (export / "word").read_text() == "kept"
    await volumes.teardown("u")
    assert not remote_mounts.below(tmp_path)
    assert not volumes.leftovers()
    assert (export / "word").read_text() == "kept"


async def test_a_persistent_volume_is_mounted_with_its_options_and_to_be_read_where_it_says_so(export, tmp_path):
    source = {"server": "::1", "path": "/", "readOnly": True}
    spec = {"capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteMany"], "mountOptions": ["noatime", "soft"], "nfs": source}
    volumes = manager(tmp_path, {"metadata": {"name": "pv"}, "spec": spec})
    paths = await volumes.setup(mounting(persistentVolumeClaim={"claimName": "c"}), None, {})
    assert paths["v"] == str(tmp_path / "pods/u/volumes/kubernetes.io~nfs/pv")
    found = mounts.mount_at(paths["v"])
    assert (found.source, found.read_only) == ("[::1]:/", True)
    assert "noatime" in found.options
    assert "soft" in found.super_options
    await volumes.teardown("u")


async def test_a_server_that_does_not_answer_holds_up_neither_other_work_nor_the_end_of_its_pod(export, tmp_path, monkeypatch):
    volumes, source = manager(tmp_path), {"server": "127.0.0.1", "path": "/"}
    paths = await volumes.setup(mounting(nfs=source), None, {})
    monkeypatch.setattr(remote_mounts, "ANSWER_SECONDS", 1)
    monkeypatch.setattr(nfs, "MOUNT_SECONDS", 1)
    monkeypatch.setattr(nfs, "UNMOUNT_SECONDS", 5)
    run("nft", "-f", "-", input=NOT_ANSWERING)
    writing = subprocess.Popen(["dd", "if=/dev/zero", f"of={paths['v']}/unfinished", "bs=1M", "count=1"], stderr=subprocess.DEVNULL)
    try:
        tries = [asyncio.create_task(volumes.setup(mounting(nfs=source), None, {})) for _ in range(MORE_THAN_THREADS)]
        async with patience.timeout(60):
            await asyncio.to_thread(int)
        for each in tries:
            with pytest.raises(VolumeError, match=r"NFS export 127\.0\.0\.1:.* no answer for 1 s"):
                await each
        other = manager(tmp_path / "other")
        with pytest.raises(VolumeError, match="no answer for 1 s"):
            await other.setup(mounting(nfs=source), None, {})
        writing.kill()
        writing.wait(60)
        await volumes.teardown("u")
        assert not remote_mounts.below(tmp_path)
    finally:
        run("nft", "delete", "table", "inet", "away")
