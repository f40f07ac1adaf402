"""Damaged, dead and frozen file systems, and a pool whose host was reinstalled."""

import asyncio
import subprocess
from pathlib import Path

import grpc
import pytest

from moorings_core.base.descriptors import opened
from moorings_core.client.resources import CSI_NODES
from moorings_core.kernel import filesystems, mounts
from moorings_core.ports.storage import DEAD_VOLUME
from moorings_csi.ceph.freeze_node import NodeFreezer
from moorings_csi.ceph.group_controller import Freeze
from moorings_testing.waiting import until

from .driver_process import DriverProcess, mount_capability
from .volume import Volume


@pytest.fixture
async def pool(tmp_path):
    driver = DriverProcess(tmp_path)
    await driver.start()
    yield driver
    await driver.close()


async def written(pool, fs_type="ext4"):
    volume = Volume(pool, capability=mount_capability(fs_type))
    (await volume.up() / "file").write_text("kept")
    filesystems.sync(volume.target)
    return volume


async def damaged(pool, *commands):
    volume = await written(pool)
    await volume.unpublish()
    await volume.unstage()
    (image,) = pool.root.glob("pool/volumes/vol-*")
    subprocess.run(["debugfs", "-w", "-f", "-", image], input="\n".join([*commands, "ssv state 3\n"]), text=True, check=True)
    return volume, image


async def test_errors_are_repaired_before_the_mount(pool):
    volume, image = await damaged(pool, "freei /file")
    await volume.stage()
    assert (await volume.publish() / "file").read_text() == "kept"
    await volume.unpublish()
    await volume.unstage()
    subprocess.run(["e2fsck", "-fn", image], check=True)


async def test_damage_that_needs_a_decision_is_refused(pool):
    volume, _ = await damaged(pool, "unlink /file")
    with pytest.raises(grpc.aio.AioRpcError, match=r"on /dev/loop\d+ is damaged.*e2fsck -f"):
        await volume.stage()
    assert not mounts.is_mount_point(volume.staging)


@pytest.mark.parametrize("fs_type", ["ext4", "xfs"])
async def test_a_dead_file_system_is_mounted_again_once_its_pod_has_gone(pool, fs_type):
    volume = await written(pool, fs_type)
    if fs_type == "ext4":
        Path("/sys/fs/ext4", Path(mounts.mount_at(volume.target).source).name, "trigger_fs_error").write_text("a test")
    else:
        with opened(volume.target) as descriptor:
            filesystems.shut_down(descriptor)

    async def is_reported():
        condition = (await volume.stats()).volume_condition
        return condition.abnormal and condition.message.startswith(DEAD_VOLUME)

    await until(is_reported)
    with pytest.raises(grpc.aio.AioRpcError, match=DEAD_VOLUME):
        await volume.stage()
    await volume.unpublish()
    await volume.stage()
    assert (await volume.publish() / "file").read_text() == "kept"
    (volume.target / "new").write_text("writable")
    assert not (await volume.stats()).volume_condition.abnormal


async def test_a_host_with_a_new_name_finds_and_mounts_its_volumes(pool):
    volume = await written(pool)
    await volume.attach()
    await pool.call("RecordClaim", volume_id=volume.id, mutable_parameters={"claim": "data"})
    await Volume(pool, "unrecorded").create()
    await pool.close()
    pool.more = ["--node-id", "node-b"]
    await pool.start()
    found = {entry.volume.volume_context.get("claim"): entry.volume for entry in (await pool.call("ScanVolumes")).entries}
    assert found.keys() == {"data", None}
    assert list(found["data"].accessible_topology[0].segments.values()) == ["node-b"]
    await volume.attach("node-b")
    await volume.stage()
    assert (await volume.publish() / "file").read_text() == "kept"

    await pool.stop()
    (pool.root / f"pool/meta/volumes/{volume.id}.json").write_text("{")
    await pool.start()
    with pytest.raises(grpc.aio.AioRpcError, match="can't be read"):
        await pool.call("ScanVolumes")


async def test_a_node_thaws_by_itself_and_says_so_when_the_controller_is_late(pool, api):
    volume = await written(pool)

    async def write():
        await asyncio.to_thread((volume.target / "file").write_text, "blocks until the thaw")

    await api.client.create(CSI_NODES, {"metadata": {"name": "a"}, "spec": {"drivers": []}})
    node = asyncio.create_task(NodeFreezer(api.client, "d", "a", lambda image: str(volume.staging)).run())
    try:
        assert "longer than 0.5 s" in await Freeze(api.client, "d", {"a": ["image"]}, 0.5).around(write)
    finally:
        node.cancel()
        await asyncio.gather(node, return_exceptions=True)
