"""The Node service of network file systems, on a tmpfs."""

import os

import pytest
from tests.e2e.storage.driver_process import mount_capability

from moorings_core.base.protos import csi_pb2 as csi
from moorings_core.kernel import mounts
from moorings_csi.errors import NameTaken
from moorings_csi.shared_node import SharedNode

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="needs root: it mounts")


async def test_a_read_only_bind_is_finished_by_the_next_call_and_keeps_its_options(tmp_path):
    async def mount(request):
        mounts.mount("tmpfs", request.staging_target_path, "tmpfs", ["noexec", "size=1m"])

    node, staging, target = SharedNode("n", mount), str(tmp_path / "staging"), str(tmp_path / "target")
    volume = {"volume_id": "v", "staging_target_path": staging, "volume_capability": mount_capability()}
    try:
        for _ in range(2):
            await node.NodeStageVolume(csi.NodeStageVolumeRequest(**volume))
        await node.NodePublishVolume(csi.NodePublishVolumeRequest(target_path=target, **volume))
        await node.NodePublishVolume(csi.NodePublishVolumeRequest(target_path=target, readonly=True, **volume))
        assert {"ro", "noexec"} <= set(mounts.mount_at(target).options)
        (tmp_path / "staging/file").touch()
        with pytest.raises(NameTaken):
            await node.NodePublishVolume(csi.NodePublishVolumeRequest(target_path=target, **volume))
        statistics = await node.NodeGetVolumeStats(csi.NodeGetVolumeStatsRequest(volume_id="v", volume_path=target))
        assert statistics.usage[0].total == 1 << 20
    finally:
        await node.NodeUnpublishVolume(csi.NodeUnpublishVolumeRequest(volume_id="v", target_path=target))
        await node.NodeUnstageVolume(csi.NodeUnstageVolumeRequest(volume_id="v", staging_target_path=staging))
    assert os.listdir(tmp_path) == []


@pytest.mark.skipif(not os.path.exists("/dev/fuse"), reason="needs FUSE")
async def test_a_mount_whose_client_has_ended_is_replaced_for_the_next_pod(tmp_path):
    async def mount(request):
        mounts.mount("tmpfs", request.staging_target_path, "tmpfs", ["size=1m"])

    node, staging = SharedNode("n", mount), tmp_path / "staging"
    volume = {"volume_id": "v", "staging_target_path": str(staging)}
    staging.mkdir()
    client = os.open("/dev/fuse", os.O_RDWR)
    try:
        mounts.mount("ended", staging, "fuse", [f"fd={client}", "rootmode=40000", "user_id=0", "group_id=0"])
    finally:
        os.close(client)
    try:
        await node.NodeStageVolume(csi.NodeStageVolumeRequest(volume_capability=mount_capability(), **volume))
        assert [mount.fs_type for mount in mounts.mount_table() if mount.path == str(staging)] == ["tmpfs"]
    finally:
        await node.NodeUnstageVolume(csi.NodeUnstageVolumeRequest(**volume))
