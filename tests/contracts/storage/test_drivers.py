"""The storage backends of moorings keep the contract of storage. `external` is a driver that somebody else runs.

Disks of all clouds have one driver, which is tested on a double that has its disks on this machine.
"""

import errno
import fcntl
import mmap
import os
import shutil
import stat

import pytest

from moorings_core.config.backends import installed
from moorings_csi.disks.driver import DiskDriver
from moorings_testing.contracts.csi_volume import CsiVolume
from moorings_testing.contracts.storage import StorageContract, registered


class SameForApplications(StorageContract):
    """What applications see in a volume of any backend. The attributes are the differences that docs/reference/storage.md states."""

    root_mode = 0o755
    full_error = errno.ENOSPC

    @pytest.fixture
    async def volume(self, driver, root):
        volume = CsiVolume(driver, root, "seen", self.size)
        await volume.create()
        await volume.publish()
        yield volume
        await volume.unpublish()
        await volume.delete()

    async def test_a_new_and_a_full_volume_look_as_documented(self, volume):
        status = volume.target.stat()
        assert (status.st_uid, stat.S_IMODE(status.st_mode), os.listdir(volume.target)) == (0, self.root_mode, [])
        assert (shutil.disk_usage(volume.target).total <= self.size) == (self.full_error == errno.ENOSPC)
        if self.full_error:
            with (volume.target / "large").open("wb") as file, pytest.raises(OSError, match=os.strerror(self.full_error)):
                os.posix_fallocate(file.fileno(), 0, self.size + (8 << 20))

    async def test_files_have_owners_links_attributes_locks_and_direct_io(self, volume):
        path = volume.target / "file"
        with os.fdopen(os.open(path, os.O_CREAT | os.O_RDWR | os.O_DIRECT), "wb", buffering=0) as file, mmap.mmap(-1, 4096) as page:
            page.write(b"direct")
            file.write(page)
            fcntl.flock(file, fcntl.LOCK_EX)
            with path.open("r+") as second, pytest.raises(BlockingIOError):
                fcntl.flock(second, fcntl.LOCK_EX | fcntl.LOCK_NB)
        os.link(path, volume.target / "FILE")
        os.setxattr(path, "user.key", b"value")
        os.chown(path, 999, 998)
        os.utime(path, ns=(0, 123456789))
        await volume.unpublish()
        await volume.publish()
        status = path.stat()
        assert (status.st_uid, status.st_gid, status.st_nlink, status.st_mtime_ns) == (999, 998, 2, 123456789)
        assert (path.read_bytes()[:6], os.getxattr(path, "user.key")) == (b"direct", b"value")


class TestImage(SameForApplications):
    backend = "image"


class TestImageOnXfs(TestImage):
    size = 320 << 20

    @pytest.fixture
    def parameters(self):
        return {"fsType": "xfs", "poolFsType": "xfs", "poolSize": "2Gi"}


class TestBtrfs(SameForApplications):
    backend = "btrfs"
    full_error = errno.EDQUOT

    @pytest.fixture
    def parameters(self):
        return {"poolSize": "1Gi"}


class TestHostpath(SameForApplications):
    backend = "hostpath"
    root_mode = 0o777
    full_error = 0


class TestDisks(SameForApplications):
    backend = "files"

    @pytest.fixture
    def running(self, root, tmp_path, installed_file_disks):
        given = {"root": tmp_path / "cloud", "cluster": "c", "appears": 0.2}
        socket, registry = root / "csi.sock", root / "plugins_registry"
        return lambda: registered(
            DiskDriver("files", "n1", socket, registry, provider_id="files:///z1/n", parameters=given).run(), registry
        )


def test_every_installed_storage_backend_is_under_contract():
    assert set(installed("storage")) == {each.backend for each in (TestImage, TestBtrfs, TestHostpath)} | {
        "external",
        "lvm",  # these two are in tests/contracts/storage_vm
        "nfs",
        "ceph",  # these two are in tests/ceph
        "cephfs",
        *installed("disks"),
        "gce",
        "aws",
    }
