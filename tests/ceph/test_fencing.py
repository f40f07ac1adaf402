"""Two nodes and one image: what a node can do after the image was taken from it, also when the controller is killed on the way."""

import asyncio
import os
import signal
from datetime import UTC, datetime

import pytest

from moorings_core.base.protos import csi_pb2 as csi
from moorings_core.kubernetes.kubelet.csi.client import CsiError
from moorings_csi.ceph.credentials import Credentials
from moorings_csi.ceph.rbd_controller import RbdController
from moorings_csi.disks.operations import Operations
from moorings_csi.errors import FailedPrecondition
from moorings_testing.contracts.csi_volume import MOUNT
from moorings_testing.waiting import until
from tests.e2e.storage.driver_process import Mode

from .loopback_ceph import write

pytestmark = [pytest.mark.full_setup, pytest.mark.timeout(600)]
SHARED_DEVICE = csi.VolumeCapability(block=csi.VolumeCapability.BlockVolume(), access_mode=Mode(mode=Mode.MULTI_NODE_MULTI_WRITER))


def clients(ceph, volume):
    return [line.split("=")[1].split()[0] for line in ceph.admin("rbd", "status", volume.id).splitlines() if "watcher=" in line]


async def take_from(node, volume, by):
    await by.call("ControllerUnpublishVolume", volume_id=volume.id, node_id=node.driver.node)


@pytest.fixture
async def pair(nodes, request):
    """Node a has the volume mounted, with a file in it."""
    a, b = await nodes(name="a"), await nodes(name="b")
    on_a, on_b = await a.volume(request.node.name), await b.volume(request.node.name)
    write(await on_a.publish() / "file", "acknowledged")
    return a, b, on_a, on_b


async def test_a_node_that_has_lost_the_image_cannot_write_and_recovers(ceph, pair):
    a, b, on_a, on_b = pair
    (client,) = clients(ceph, on_a)
    with pytest.raises(CsiError, match="is attached to a"):
        await on_b.publish()
    with pytest.raises(CsiError, match="is attached to a"):
        await on_b.delete()

    await take_from(a, on_a, by=b)
    assert int(ceph.blocklist()[client][:4]) >= datetime.now(UTC).year + 9
    with pytest.raises(OSError, match=r"Input/output|Read-only"):
        write(on_a.target / "late", "lost")
    assert (await on_b.publish() / "file").read_text() == "acknowledged"
    assert not (on_b.target / "late").exists()
    write(on_b.target / "file", "second")
    await on_b.unpublish()

    with pytest.raises(CsiError, match="once its current pods are deleted"):
        await on_a.publish()
    await a.client.call("NodeUnpublishVolume", volume_id=on_a.id, target_path=str(on_a.target))
    assert (await on_a.publish() / "file").read_text() == "second"
    await on_a.unpublish()
    assert a.leftovers() == b.leftovers() == []

    assert client in ceph.blocklist(), "its last writes may still be retransmitted"
    (note,) = a.root.glob("pool/*.ended")
    os.utime(note, (0, 0))
    await until(lambda: not note.exists(), "the node lifts the fence", timeout=180)
    assert client not in ceph.blocklist()


async def test_a_node_cannot_map_an_image_that_was_taken_from_it_meanwhile(ceph, nodes):
    a = await nodes()
    volume = await a.volume("taken")
    await a.call("ControllerPublishVolume", volume_id=volume.id, node_id=a.driver.node, volume_capability=MOUNT)
    await take_from(a, volume, by=a)
    with pytest.raises(CsiError, match="is not attached to a"):
        await a.call("NodeStageVolume", volume_id=volume.id, staging_target_path=str(volume.staging), volume_capability=MOUNT)
    assert a.leftovers() == []
    await volume.delete()


@pytest.mark.parametrize("point", ["detach.recorded", "fence.blocklisted"])
async def test_the_next_attachment_finishes_an_interrupted_fence(ceph, pair, point):
    a, b, on_a, _ = pair
    (client,) = clients(ceph, on_a)
    await b.start(crash_at=point)
    with pytest.raises(CsiError):
        await take_from(a, on_a, by=b)
    await b.start()
    await b.call("ControllerPublishVolume", volume_id=on_a.id, node_id=b.driver.node, volume_capability=MOUNT)
    assert client in ceph.blocklist()
    await on_a.unpublish()


async def test_a_short_entry_of_the_blocklist_is_made_to_last(ceph, pair):
    a, b, on_a, _ = pair
    (client,) = clients(ceph, on_a)
    ceph.admin("ceph", "osd", "blocklist", "add", client)
    await take_from(a, on_a, by=b)
    assert int(ceph.blocklist()[client][:4]) >= datetime.now(UTC).year + 9
    await on_a.unpublish()


async def test_a_node_that_cannot_be_fenced_keeps_the_image(ceph, pair):
    a, b, on_a, on_b = pair
    key = ceph.admin("ceph", "auth", "get-or-create-key", "client.weak", "mon", "allow r", "osd", "profile rbd pool=volumes")
    b.secrets = b.driver.secrets = {"userID": "weak", "userKey": key}
    with pytest.raises(CsiError, match=r"client\.weak lacks a capability"):
        await take_from(a, on_a, by=b)
    with pytest.raises(CsiError, match=r"client\.weak lacks a capability"):
        await on_b.publish()
    with pytest.raises(CsiError, match=r"client\.weak lacks a capability"):
        await b.call("NodeStageVolume", volume_id=on_b.id, staging_target_path=str(on_b.staging), volume_capability=MOUNT)
    assert b.leftovers() == []
    write(on_a.target / "file", "still the only writer")
    await on_a.unpublish()


async def test_an_orderly_move_blocklists_nobody(ceph, pair):
    _, _, on_a, on_b = pair
    before = ceph.blocklist()
    await on_a.unpublish()
    assert (await on_b.publish() / "file").read_text() == "acknowledged"
    await on_b.unpublish()
    await on_b.delete()
    assert ceph.blocklist() == before


async def test_of_two_attachments_at_once_at_most_one_succeeds(nodes):
    a, b = await nodes(name="a"), await nodes(name="b")
    volume = await a.volume("contended")
    for _ in range(3):
        calls = [
            node.call("ControllerPublishVolume", volume_id=volume.id, node_id=node.driver.node, volume_capability=MOUNT) for node in (a, b)
        ]
        assert any(isinstance(outcome, CsiError) for outcome in await asyncio.gather(*calls, return_exceptions=True))
        await a.call("ControllerUnpublishVolume", volume_id=volume.id)
    await volume.delete()


async def test_fencing_one_node_of_a_shared_device_spares_the_other(nodes):
    a, b = await nodes(name="a"), await nodes(name="b")
    volume = await a.volume("shared device")
    for node in (a, b):
        common = {"volume_id": volume.id, "volume_capability": SHARED_DEVICE}
        await node.call("ControllerPublishVolume", node_id=node.driver.node, **common)
        await node.call("NodeStageVolume", staging_target_path=str(node.root / "staging"), **common)
        await node.call(
            "NodePublishVolume", staging_target_path=str(node.root / "staging"), target_path=str(node.root / "device"), **common
        )
    await take_from(a, volume, by=b)
    with pytest.raises(OSError, match="Input/output"):
        write(a.root / "device", "a" * 4096)
    write(b.root / "device", "b" * 4096)
    for node in (a, b):
        await node.client.call("NodeUnpublishVolume", volume_id=volume.id, target_path=str(node.root / "device"))
        await node.client.call("NodeUnstageVolume", volume_id=volume.id, staging_target_path=str(node.root / "staging"))
        assert node.leftovers() == []


async def test_a_killed_storage_daemon_is_reported_fenced_and_replaced(ceph, nodes):
    node = await nodes(client="userspace")
    volume = await node.volume("killed daemon")
    write(await volume.publish() / "file", "acknowledged")
    (client,) = clients(ceph, volume)
    os.kill(*node.daemons(), signal.SIGKILL)

    async def is_abnormal():
        return (await node.client.call("NodeGetVolumeStats", volume_id=volume.id, volume_path=str(volume.target))).volume_condition.abnormal

    await until(is_abnormal, "the volume is reported")
    await node.client.call("NodeUnpublishVolume", volume_id=volume.id, target_path=str(volume.target))
    assert (await volume.publish() / "file").read_text() == "acknowledged"
    assert client in ceph.blocklist()
    await volume.unpublish()
    assert node.leftovers() == []


async def test_an_attachment_that_a_restored_store_lacks_is_dropped_once_its_client_is_gone(ceph, pair, api):
    a, b, on_a, on_b = pair
    (client,) = clients(ceph, on_a)
    controller = RbdController(Credentials([ceph.daemons.monitor], "", None), Operations(), "ceph.csi.moorings.dev", api.client)
    request = csi.ControllerPublishVolumeRequest(volume_id=on_b.id, node_id=b.driver.node, volume_capability=MOUNT, secrets=b.secrets)
    with pytest.raises(FailedPrecondition):
        await controller.ControllerPublishVolume(request)
    write(on_a.target / "file", "still the writer")
    os.kill(*a.daemons(), signal.SIGTERM)
    await until(lambda: not clients(ceph, on_a), "the client has gone")
    with pytest.raises(FailedPrecondition):
        await controller.ControllerPublishVolume(request)
    assert client in ceph.blocklist()
    assert (await on_b.publish() / "file").read_text() == "still the writer"
    await on_b.unpublish()
