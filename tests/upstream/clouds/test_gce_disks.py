"""Google's own CSI driver for persistent disks: the life of a volume against the double."""

from __future__ import annotations

import pytest

from moorings_core.base.protos import csi_pb2 as csi
from moorings_core.kubernetes.kubelet.csi.client import CsiClient, CsiError
from moorings_labs.clouds.gce import OWNER, GceDouble

from .gce_programs import Program, cloud_config

pytestmark = [pytest.mark.clouds, pytest.mark.timeout(300)]
GIB = 2**30
ZONE = "europe-west4-a"
NODE = f"projects/test-project/zones/{ZONE}/instances/node-1"
Mode = csi.VolumeCapability.AccessMode
MOUNT = csi.VolumeCapability(mount=csi.VolumeCapability.MountVolume(), access_mode=Mode(mode=Mode.SINGLE_NODE_WRITER))
PLACE = csi.TopologyRequirement(requisite=[csi.Topology(segments={"topology.gke.io/zone": ZONE})])


@pytest.fixture
def double():
    with GceDouble(caller=OWNER, check_answers=True) as running:
        running.add_instance("node-1", ZONE)
        running.add_instance("node-2", ZONE)
        yield running


@pytest.fixture
async def driver(double, tmp_path):
    socket = tmp_path / "csi.sock"
    config = cloud_config(tmp_path, double)
    flags = ("--run-node-service=false", f"--endpoint=unix:{socket}", f"--compute-endpoint={double.url}", f"--cloud-config={config}")
    program = Program("gce-pd-csi-driver", tmp_path, double, *flags)
    program.until("the driver listens", socket.exists)
    client = CsiClient(socket)
    yield client
    await client.close()
    program.close()


async def make(driver, name, size=10, **more):
    parameters = {"type": "pd-balanced"}
    given = {"volume_capabilities": [MOUNT], "parameters": parameters, "accessibility_requirements": PLACE}
    answer = await driver.call("CreateVolume", name=name, capacity_range=csi.CapacityRange(required_bytes=size * GIB), **given, **more)
    return answer.volume.volume_id


async def test_life_of_a_volume(double, driver):
    volume = await make(driver, "data")
    assert volume == f"projects/test-project/zones/{ZONE}/disks/data"
    assert await make(driver, "data") == volume
    attachment = {"volume_id": volume, "node_id": NODE}
    await driver.call("ControllerPublishVolume", volume_capability=MOUNT, **attachment)
    assert [link.rpartition("/")[2] for link in double.get(f"zones/{ZONE}/disks/data")["users"]] == ["node-1"]
    with pytest.raises(CsiError):
        await driver.call("ControllerPublishVolume", volume_capability=MOUNT, volume_id=volume, node_id=NODE.replace("node-1", "node-2"))
    grown = await driver.call("ControllerExpandVolume", volume_id=volume, capacity_range=csi.CapacityRange(required_bytes=20 * GIB))
    assert grown.capacity_bytes == 20 * GIB
    snapshot = (await driver.call("CreateSnapshot", source_volume_id=volume, name="copy")).snapshot
    assert (snapshot.ready_to_use, snapshot.size_bytes) == (True, 20 * GIB)
    source = csi.VolumeContentSource(snapshot=csi.VolumeContentSource.SnapshotSource(snapshot_id=snapshot.snapshot_id))
    restored = await make(driver, "restored", 20, volume_content_source=source)
    assert double.get(f"zones/{ZONE}/disks/restored")["sourceSnapshot"].endswith("/snapshots/copy")
    await driver.call("ControllerUnpublishVolume", **attachment)
    for disk in (volume, restored):
        await driver.call("DeleteVolume", volume_id=disk)
    await driver.call("DeleteSnapshot", snapshot_id=snapshot.snapshot_id)
    assert not double.list("snapshots") and {disk["name"] for disk in double.list("disks")} == {"node-1", "node-2"}
