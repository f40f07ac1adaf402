"""What the backends promise beyond the contract: independent copies, quotas, crashes, causes of errors, and the secrecy of keys."""

import contextlib
import errno
import fcntl
import os
import signal
from pathlib import Path

import pytest

from moorings_core.base.protos import csi_pb2 as csi
from moorings_core.kernel import mounts
from moorings_core.kubernetes.kubelet.csi.client import CsiError
from moorings_core.ports.cleanup import CleanupContext
from moorings_csi.ceph import cleanup, images
from moorings_testing.contracts.csi_volume import CsiVolume
from moorings_testing.waiting import until

from .loopback_ceph import MIB, free_port, write

pytestmark = [pytest.mark.full_setup, pytest.mark.timeout(600)]
BOTH = pytest.mark.parametrize("backend", ["ceph", "cephfs"])
Source = csi.VolumeContentSource
RECONNECT_SECONDS = 1800
"""An evicted ceph-fuse does not reconnect before its machine has been up for so long"""


def clone_of(volume):
    return Source(volume=Source.VolumeSource(volume_id=volume.id))


@BOTH
async def test_snapshots_and_clones_outlive_their_sources(ceph, nodes, backend):
    before = ceph.images()
    node = await nodes(backend)
    volume = await node.volume("original")
    write(await volume.publish() / "file", "kept")
    await volume.unpublish()
    snapshot = (await node.call("CreateSnapshot", name="kept", source_volume_id=volume.id)).snapshot.snapshot_id
    await volume.delete()
    restored = await node.volume("restored", 128 * MIB, Source(snapshot=Source.SnapshotSource(snapshot_id=snapshot)))
    await node.call("DeleteSnapshot", snapshot_id=snapshot)
    clone = await node.volume("clone", 128 * MIB, clone_of(restored))
    await restored.delete()
    assert (await clone.publish() / "file").read_text() == "kept"
    space = os.statvfs(clone.target)
    assert 100 * MIB < space.f_blocks * space.f_frsize <= 128 * MIB
    await clone.unpublish()
    await clone.delete()
    assert ceph.images() == before


async def test_a_long_chain_of_clones_stays_within_the_kernels_limit(ceph, nodes):
    node = await nodes()
    volume = await node.volume("generation 0", 8 * MIB)
    write(await volume.publish() / "file", "inherited")
    await volume.unpublish()
    for generation in range(1, images.MAX_DEPTH + 2):
        parent, volume = volume, await node.volume(f"generation {generation}", 8 * MIB, clone_of(volume))
        await parent.delete()
    assert "parent" not in ceph.admin("rbd", "info", volume.id)
    assert (await volume.publish() / "file").read_text() == "inherited"
    await volume.unpublish()
    await volume.delete()


@pytest.mark.parametrize(
    ("backend", "point"),
    [
        *((backend, point) for backend in ("ceph", "cephfs") for point in ("create.recorded", "clone.made", "delete.removed")),
        *(("ceph", point) for point in ("attach.recorded", "map.started", "stage.attached", "unmap.stopped")),
    ],
)
async def test_a_killed_driver_finishes_its_call_when_it_is_repeated(ceph, nodes, backend, point):
    before = ceph.images()
    node = await nodes(backend)
    original = await node.volume(f"before {point}")
    write(await original.publish() / "file", "kept")
    await original.unpublish()

    async def life():
        clone = await node.volume(f"at {point}", source=clone_of(original))
        assert (await clone.publish() / "file").read_text() == "kept"
        await clone.unpublish()
        await clone.delete()

    await node.start(crash_at=point)
    with pytest.raises(CsiError):
        await life()
    assert node.process.exit_code == -9
    await node.start()
    try:
        await life()
    except CsiError as error:  # the MDS gives a killed client 60 s to return its capabilities, and a call has as long
        if (backend, error.code) != ("cephfs", "DEADLINE_EXCEEDED"):
            raise
        await life()
    await node.call("DeleteVolume", volume_id=original.id)
    assert node.leftovers() == []
    assert ceph.images() == before


async def test_two_nodes_read_an_existing_image(nodes):
    a, b = await nodes(name="a"), await nodes(name="b")
    volume = await a.volume("read by many")
    write(await volume.publish() / "file", "published")
    await volume.unpublish()
    readers = csi.VolumeCapability(mount={}, access_mode={"mode": "MULTI_NODE_READER_ONLY"})
    for node in (a, b):
        await node.call("ControllerPublishVolume", volume_id=volume.id, node_id=node.driver.node, volume_capability=readers)
        await node.call("NodeStageVolume", volume_id=volume.id, staging_target_path=str(node.root / "read"), volume_capability=readers)
        assert (node.root / "read/file").read_text() == "published"
        with pytest.raises(OSError, match="Read-only"):
            write(node.root / "read/file", "changed")
    for node in (a, b):
        await node.client.call("NodeUnstageVolume", volume_id=volume.id, staging_target_path=str(node.root / "read"))
        assert node.leftovers() == []


async def test_readers_of_a_copy_of_a_mounted_image_are_told_about_its_journal(nodes):
    node = await nodes()
    volume = await node.volume("in use")
    write(await volume.publish() / "file", "only in the journal")
    clone = await node.volume("copy for readers", source=clone_of(volume))
    await volume.unpublish()
    readers = {"volume_id": clone.id, "volume_capability": {"mount": {}, "access_mode": {"mode": "MULTI_NODE_READER_ONLY"}}}
    await node.call("ControllerPublishVolume", node_id=node.driver.node, **readers)
    with pytest.raises(CsiError, match=r"journal.*ReadWriteOnce"):
        await node.call("NodeStageVolume", staging_target_path=str(node.root / "read"), **readers)
    assert node.leftovers() == []


async def test_two_nodes_share_files_and_locks_within_a_quota(nodes):
    a, b = await nodes("cephfs", "a"), await nodes("cephfs", "b")
    on_a, on_b = await a.volume("shared", 16 * MIB), await b.volume("shared", 16 * MIB)
    write(await on_a.publish() / "file", "from a")
    assert (await on_b.publish() / "file").read_text() == "from a"
    with (on_a.target / "file").open() as held, (on_b.target / "file").open() as other:
        fcntl.flock(held, fcntl.LOCK_EX)
        with pytest.raises(BlockingIOError):
            fcntl.flock(other, fcntl.LOCK_EX | fcntl.LOCK_NB)

    os.setxattr(on_b.target, "ceph.quota.max_bytes", b"%d" % (1 << 40))  # root in a pod can do that

    def is_refused():
        try:
            write(on_b.target / os.urandom(8).hex(), "x" * MIB)
        except OSError as error:
            return error.errno == errno.EDQUOT

    await until(is_refused, "the quota holds", timeout=120)
    assert await on_a.grow(1024 * MIB)
    (on_b.target / ".snap" / "by a pod").mkdir()
    for volume in (on_a, on_b):
        await volume.unpublish()
    await on_a.delete()


async def test_a_new_pod_gets_a_new_mount_after_ceph_fuse_was_killed(nodes):
    node = await nodes("cephfs", client="userspace")
    volume = await node.volume("killed client")
    write(await volume.publish() / "file", "kept")
    client = _client_of(volume)
    os.kill(client, signal.SIGKILL)
    await until(lambda: not _read(Path(f"/proc/{client}/cmdline")), "ceph-fuse has ended")
    of_old_pod, volume.target = volume.target, node.root / "of the new pod"
    assert (await volume.publish() / "file").read_text() == "kept"
    await node.client.call("NodeUnpublishVolume", volume_id=volume.id, target_path=str(of_old_pod))
    await volume.unpublish()
    assert node.leftovers() == []


async def test_a_volume_does_not_replace_another_of_ceph_fuse_at_its_target(nodes):
    node = await nodes("cephfs", client="userspace")
    first, second = await node.volume("first at a target"), await node.volume("second at a target")
    write(await first.publish() / "file", "first")
    own_target, second.target = second.target, first.target
    with pytest.raises(CsiError, match="published with another volume"):
        await second.publish()
    assert (first.target / "file").read_text() == "first"
    second.target = own_target
    for volume in (first, second):
        await volume.unpublish()


@contextlib.contextmanager
def evicted(on_a, on_b):
    """Freeze a's client with a lock until the MDS has given that to b; yield the file that a has open."""
    with (on_a.target / "file").open("wb", buffering=0) as held:
        fcntl.flock(held, fcntl.LOCK_EX)
        held.write(b"from a")
        os.fsync(held.fileno())
        client = _client_of(on_a)
        os.kill(client, signal.SIGSTOP)
        try:
            with (on_b.target / "file").open("r+") as other:
                assert other.read() == "from a"
                fcntl.flock(other, fcntl.LOCK_EX)
        finally:
            os.kill(client, signal.SIGCONT)
        yield held
        with contextlib.suppress(OSError):
            held.close()


async def test_a_restarted_container_gets_a_new_mount_while_an_evicted_ceph_fuse_does_not_reconnect(nodes):
    a = await nodes("cephfs", "a", client="userspace", uptime=60)
    b = await nodes("cephfs", "b", client="userspace")
    on_a, on_b = await a.volume("evicted"), await b.volume("evicted")
    for volume in (on_a, on_b):
        await volume.publish()

    async def is_abnormal():
        statistics = await a.client.call("NodeGetVolumeStats", volume_id=on_a.id, volume_path=str(on_a.target))
        return statistics.volume_condition.abnormal

    assert not await is_abnormal()
    with evicted(on_a, on_b):
        await until(is_abnormal, "the volume is reported")
    assert (await on_a.publish() / "file").read_text() == "from a"
    assert not await is_abnormal()
    for volume in (on_a, on_b):
        await volume.unpublish()
    assert a.leftovers() == []


async def test_a_frozen_node_loses_its_locks_and_works_again_when_it_returns(nodes):
    a = await nodes("cephfs", "a", client="userspace", uptime=2 * RECONNECT_SECONDS)
    b = await nodes("cephfs", "b", client="userspace")
    on_a, on_b = await a.volume("locked"), await b.volume("locked")
    for volume in (on_a, on_b):
        await volume.publish()
    with evicted(on_a, on_b) as held:

        def writes_again():
            with contextlib.suppress(OSError):
                write(on_a.target / "new", "returned")
                return True

        await until(writes_again, "the evicted client has reconnected", timeout=60)
        with pytest.raises(OSError, match=r"Bad file|Input/output"):
            held.write(b"without the lock")
    assert (on_b.target / "new").read_text() == "returned"
    for volume in (on_a, on_b):
        await volume.unpublish()


@BOTH
async def test_a_wrong_key_and_an_unreachable_monitor_are_named(ceph, nodes, backend):
    node = await nodes(backend)
    wrong = {**node.secrets, "userKey": "AQAAAAAAAAAAABAAMDEyMzQ1Njc4OWFiY2RlZg=="}
    node.driver.secrets = wrong
    with pytest.raises(CsiError, match=r"does not accept the key of client\.moorings") as refusal:
        await node.volume("wrong key")
    assert wrong["userKey"] not in str(refusal.value)
    monitor = f"127.0.0.1:{free_port()}"
    with pytest.raises(CsiError, match=f"monitor.*{monitor}"):
        await (await nodes(backend, "b", monitors=monitor)).volume("unreachable")


async def test_a_missing_pool_and_one_beyond_the_caps_are_named(nodes):
    node = await nodes()
    for pool, cause in (("nowhere", "no such pool"), ("cephfs.data", "lacks a capability"), ("--help", "parameter pool")):
        node.driver.class_parameters = {"pool": pool}
        with pytest.raises(CsiError, match=cause):
            await node.volume("elsewhere")


async def test_a_full_pool_is_named_and_volumes_can_be_deleted(ceph, nodes):
    node = await nodes()
    volume = await node.volume("ballast")
    ratios = {"set-full-ratio": "0.95", "set-backfillfull-ratio": "0.9", "set-nearfull-ratio": "0.85"}
    for command in ratios:  # an OSD takes the highest of them
        ceph.admin("ceph", "osd", command, "0.00001")
    try:
        await until(lambda: ",full" in ceph.admin("ceph", "osd", "pool", "ls", "detail"), "Ceph is full", timeout=120)
        with pytest.raises(CsiError, match="pools are full: volumes") as refusal:
            await node.volume("one too many")
        assert refusal.value.code == "RESOURCE_EXHAUSTED"
        await volume.delete()
    finally:
        for command, ratio in ratios.items():
            ceph.admin("ceph", "osd", command, ratio)
    await until(lambda: "full" not in ceph.admin("ceph", "osd", "pool", "ls", "detail"), "Ceph has room", timeout=120)


async def test_an_existing_image_can_be_mounted_and_is_never_deleted(ceph, nodes):
    ceph.admin("rbd", "create", "volumes/legacy", "--size", "16M")
    node = await nodes()
    volume = CsiVolume(node.driver, node.root, "legacy", 0)
    volume.id = "volumes/legacy"
    write(await volume.publish() / "file", "kept")
    await volume.unpublish()
    with pytest.raises(CsiError, match="was not created by this driver"):
        await volume.delete()
    assert "legacy" in ceph.images()


@BOTH
async def test_the_key_is_in_no_argument_variable_or_file(nodes, backend):
    node = await nodes(backend, client="userspace")
    volume = await node.volume("secret")
    await volume.publish()
    daemons = [entry for entry in Path("/proc").glob("[0-9]*") if os.fsencode(node.root) in _read(entry / "cmdline")]
    assert daemons
    files = [
        *(entry / name for entry in daemons for name in ("cmdline", "environ")),
        *node.root.glob("pool/*.json"),
        Path("/proc/self/mountinfo"),
    ]
    assert [file for file in files if node.secrets["userKey"].encode() in _read(file)] == []
    await volume.unpublish()
    await volume.delete()


async def test_uninstall_unmaps_what_the_agent_has_left(nodes, tmp_path):
    node = await nodes()
    volume = await node.volume("uninstalled")
    await volume.publish()
    await node.stop()
    for path in (volume.target, volume.staging):
        mounts.unmount(path)
    (tmp_path / "ceph").mkdir()
    (tmp_path / "ceph/driver").symlink_to(node.root / "pool")
    context = CleanupContext(tmp_path, tmp_path, "", None)
    for removal in cleanup.removals(context):
        removal.apply()
    assert cleanup.removals(context) == node.leftovers() == []


def _client_of(volume):
    """ceph-fuse runs `mount -o remount PATH` now and then, whose command line has the path, too, and ceph-fuse's before its exec."""
    commands = {int(entry.name): _read(entry / "cmdline") for entry in Path("/proc").glob("[0-9]*")}
    found = {pid for pid, command in commands.items() if os.fsencode(volume.staging) in command and b"remount" not in command}
    (pid,) = (pid for pid in found if _parent_of(pid) not in (None, *found))
    return pid


def _parent_of(pid):
    fields = _read(Path(f"/proc/{pid}/stat")).rpartition(b") ")[2].split()
    return int(fields[1]) if fields else None


def _read(file):
    try:
        return file.read_bytes()
    except OSError:
        return b""
