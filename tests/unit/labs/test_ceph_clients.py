"""What the drivers conclude from sysfs and from the output of Ceph's commands, and what they never pass to them."""

from types import SimpleNamespace

import pytest

from moorings_csi.ceph import blocklist, krbd
from moorings_csi.ceph.cephfs_mounts import Filesystem
from moorings_csi.ceph.mappings import Mappings
from moorings_csi.ceph.volumes import Id
from moorings_csi.errors import FailedPrecondition, Unavailable

CLIENT = "[2001:db8::7]:0/2076971174"


def answering(output):
    return SimpleNamespace(run=lambda *words, **options: output, is_msgr2=False)


def test_a_fence_is_confirmed_among_other_entries():
    blocklist.add(answering(f"cidr:192.0.2.0:0/24 2021-02-21T18:12:53.115328+0000\n{CLIENT} 2099-02-21T18:12:53.115328+0000\n"), [CLIENT])


@pytest.mark.parametrize("expiry", ["2021-02-21T18:12:53.115328+0000", "until 2021-02-21", "3600.000000"])
def test_a_fence_whose_end_is_near_or_unreadable_is_not_confirmed(expiry):
    with pytest.raises(Unavailable, match="does not confirm"):
        blocklist.add(answering(f"{CLIENT} {expiry}\n"), [CLIENT])


def test_an_image_that_someone_else_has_mapped_here_is_neither_adopted_nor_unmapped(tmp_path, monkeypatch):
    entry = tmp_path / "devices/0"
    entry.mkdir(parents=True)
    for name, text in {"pool": "volumes", "pool_ns": "", "name": "data", "current_snap": "-", "client_addr": CLIENT}.items():
        (entry / name).write_text(f"{text}\n")
    monkeypatch.setattr(krbd, "DEVICES", entry.parent)
    monkeypatch.setattr(krbd.KernelMapping, "stop", lambda self: pytest.fail("it was unmapped"))
    mappings = Mappings(tmp_path / "state", "a", "kernel")
    image = Id("volumes", "data")
    with pytest.raises(FailedPrecondition, match="rbd device unmap /dev/rbd0"):
        mappings.map(answering("attached/a/exclusive\n"), image, read_only=False)
    assert mappings.find(image) is None


@pytest.mark.parametrize("name", ["my volumes", "a;b"])
def test_ceph_fuse_gets_no_path_that_its_shell_would_split(tmp_path, name):
    ceph = SimpleNamespace(start_daemon=lambda command: pytest.fail("ceph-fuse was started"))
    with pytest.raises(FailedPrecondition, match="without spaces"):
        Filesystem("cephfs", "/volumes/moorings", "userspace", tmp_path).mount(ceph, "v", tmp_path / name)
