"""A node's disk without a cluster: its guards, commands that are killed, and files that have to survive a power cut."""

import os
import signal
import subprocess
import sys
import time
from contextlib import closing

import pytest

from moorings_cni import install
from moorings_core.base.descriptors import opened
from moorings_core.kernel import filesystems, loop_devices, mounts
from moorings_csi.hostpath_pool import HostPathPool
from moorings_csi.ledger import Ledger
from moorings_csi.pool import VolumeRequest
from moorings_csi.volumes import Volumes
from moorings_labs import layout
from moorings_labs.disks import filling, mounting, throttle
from moorings_labs.disks.disk import Disk, DiskError
from moorings_labs.host import cgroups
from moorings_labs.lifecycle import removal

pytestmark = pytest.mark.lab
SIZE = 128 << 20
KILLED = """
import os, pathlib, shutil, sys
from moorings_core.kernel import loop_devices, mounts
from moorings_csi.loop_files import LoopFiles
from moorings_labs.disks import disk, mounting
from moorings_labs.layout import Layout
own = disk.Disk(Layout("disks", 1), "one")
{step} = lambda *arguments, **options: os.kill(os.getpid(), 9)
{call}
"""


@pytest.fixture
def disk(tmp_path, monkeypatch):
    monkeypatch.setenv(layout.ROOT, str(tmp_path))
    disk = Disk(layout.Layout("disks", 1), "one")
    yield disk
    mounting.remove(disk)
    assert not devices_below(tmp_path)


def devices_below(directory):
    return [loop for loop in loop_devices.attached() if loop_devices.backing_path(loop.path).startswith(str(directory))]


def kill_at(step, call):
    assert subprocess.run([sys.executable, "-c", KILLED.format(step=step, call=call)], check=False).returncode == -signal.SIGKILL


def cut_power(disk):
    with disk.opened() as root:
        filesystems.shut_down(root)
    mounting.provide(disk, SIZE)


@pytest.mark.parametrize("step", ["mounting.programs.run", "os.fsync", "mounts.mount"])
def test_a_killed_creation_leaves_no_device_and_is_finished(disk, tmp_path, step):
    kill_at(step, f"mounting.provide(own, {SIZE})")
    assert not devices_below(tmp_path)
    for _ in range(2):
        mounting.provide(disk, SIZE)
    assert [mount.fs_type for mount in mounts.mount_table() if mount.path == str(disk.mount_point)] == ["ext4"]


def test_a_killed_removal_is_finished_although_another_namespace_has_the_mount(disk, tmp_path):
    mounting.provide(disk, SIZE)
    with subprocess.Popen(["unshare", "--mount", "sh", "-c", "echo; cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as other:
        other.stdout.readline()
        kill_at("pathlib.Path.rmdir", "mounting.remove(own)")
        assert devices_below(tmp_path)
        mounting.remove(disk)
        assert not devices_below(tmp_path)


def test_a_disk_in_use_is_not_mounted_a_second_time(disk, tmp_path, monkeypatch):
    monkeypatch.setattr(mounting, "RELEASE_SECONDS", 0.1)
    mounting.provide(disk, SIZE)
    with (disk.mount_point / "open").open("w"), pytest.raises(DiskError, match="still in use"):
        cut_power(disk)
    mounting.provide(disk, SIZE)
    assert (disk.has_failed(), len(devices_below(tmp_path))) == (False, 1)


def test_another_file_system_at_the_node_s_directory_is_left_alone(disk):
    other = Disk(disk.layout, "other")
    mounting.provide(disk, SIZE)
    mounting.provide(other, SIZE)
    mounts.bind(other.mount_point, disk.mount_point)
    try:
        for harm in (cut_power, mounting.remove, lambda target: filling.Filler(target).fill()):
            with pytest.raises(DiskError):
                harm(disk)
        with pytest.raises(removal.NotRemoved):
            removal.check(disk.layout)
        (other.mount_point / "file").write_bytes(bytes(1 << 20))
    finally:
        mounts.unmount(disk.mount_point)
        mounting.remove(other)


def test_a_disk_hides_no_files(disk):
    (disk.mount_point / "agent").mkdir(parents=True)
    with pytest.raises(DiskError, match="would hide"):
        mounting.provide(disk, SIZE)


def test_the_killed_probe_of_a_pool_leaves_no_device(disk, tmp_path):
    kill_at("loop_devices.is_direct", "LoopFiles(own.layout.root).probe_loop()")
    assert not devices_below(tmp_path)


def test_the_cni_plugins_survive_a_power_cut(disk):
    mounting.provide(disk, SIZE)
    plugins = disk.mount_point / "bin"
    install.executables(plugins, disk.mount_point / "cni.sock", disk.mount_point / "spool")
    with opened(plugins) as directory:
        os.fsync(directory)  # as the journal's next commit does: names without data
    cut_power(disk)
    assert install.own_script(plugins / install.LOOPBACK)


def test_a_volume_can_be_deleted_to_make_room_on_a_full_disk(disk):
    mounting.provide(disk, SIZE)
    pool = HostPathPool(disk.mount_point)
    with closing(Ledger(disk.mount_point, pool)) as ledger:
        volumes = Volumes(ledger, pool.probe())
        volume = volumes.create(VolumeRequest("data", 1 << 20, 0))
        filling.Filler(disk).fill()
        volumes.delete(volume.id)
        assert not pool.stored() and not volumes.list()


def test_the_throttle_holds_below_the_nodes_cgroup_until_it_is_lifted(disk, monkeypatch):
    """`python -m tests.vm disks` runs this on cgroup v2."""
    group = f"throttled{os.getpid()}"
    monkeypatch.setattr(layout.Layout, "cgroup", group)
    mounting.provide(disk, SIZE)
    dd = ["dd", "if=/dev/zero", f"of={disk.mount_point}/file", "bs=4k", "oflag=direct", "conv=notrunc", "status=none"]
    try:
        write = cgroups.joined(cgroups.make(group, disk.node), dd)
        throttle.limit(disk, 250)
        started = time.monotonic()
        subprocess.run([*write, "count=17"], check=True)
        assert time.monotonic() - started >= 3
        throttle.limit(disk, 0)
        subprocess.run([*write, "count=400"], check=True, timeout=50)  # half of what the limit would take
    finally:
        cgroups.remove(group, disk.node)
