"""The life of a volume on disks of GCE and AWS: the driver as a process, the clouds' doubles, and devices named as udev names them."""

from __future__ import annotations

import asyncio
import os
import random
import subprocess

import grpc.aio
import pytest

from moorings_core.base import patience
from moorings_core.base.protos import csi_pb2 as csi
from moorings_labs.clouds.aws import AwsDouble
from moorings_labs.clouds.gce import GceDouble

from .devices_by_id import BY_ID, Devices
from .driver_process import RECONNECT, DriverProcess, block_capability
from .volume import Volume, from_volume

GIB = 1 << 30
START_SECONDS = 90
"""Google's client takes seconds to import"""


class CloudDriver(DriverProcess):
    """A driver with an environment of its own."""

    async def run(self, *arguments, **environment):
        where = ["--endpoint", f"unix://{self.socket}", "--node-id", "node-a", "--parameter", "cluster=c"]
        self._process = subprocess.Popen(["moorings", "csi", *where, *arguments], env=os.environ | environment)
        self._channel = grpc.aio.insecure_channel(f"unix://{self.socket}", options=RECONNECT)
        async with patience.timeout(START_SECONDS):
            while self._channel.get_state(try_to_connect=True) != grpc.ChannelConnectivity.READY:
                assert self._process.poll() is None, "the driver ended before it answered"
                await asyncio.sleep(0.1)

    async def end(self):
        await self._channel.close()
        self._process.kill()
        self._process.wait()
        self._channel = None
        await self.close()


@pytest.fixture
def devices(tmp_path):
    found = Devices(tmp_path)
    yield found
    found.close()


@pytest.fixture
async def driver(tmp_path, devices):
    found = CloudDriver(tmp_path)
    yield found
    await found.end()


class ZonalVolume(Volume):
    """A volume in the zone of the driver's node."""

    async def create(self):
        here = (await self.driver.call("NodeGetInfo")).accessible_topology
        size, places = csi.CapacityRange(required_bytes=self.size), csi.TopologyRequirement(preferred=[here], requisite=[here])
        fields = {"capacity_range": size, "volume_capabilities": [self.capability], "accessibility_requirements": places}
        volume = (await self.driver.call("CreateVolume", name=self.name, **fields)).volume
        self.id = volume.volume_id
        self.context = dict(volume.volume_context)
        return volume


async def live(driver, devices, machine, link):
    """Let a volume pass all steps; link: returns the name of its device."""
    volume = ZonalVolume(driver, f"data-{os.getpid()}", 10 * GIB)
    made = await volume.create()
    assert made.capacity_bytes == 10 * GIB
    device = link(volume)
    devices.show(device, 10 * GIB)
    await volume.attach(machine)
    await volume.stage()
    await volume.publish()
    (volume.target / "file").write_text("kept")
    await volume.expand_controller(20 * GIB)
    devices.grow(device, 20 * GIB)
    await volume.unpublish()
    await volume.unstage()  # a mounted ext4 grows only where the machine allows it
    await volume.stage()
    await volume.publish()
    assert (volume.target / "file").read_text() == "kept"
    space = {usage.unit: usage.total for usage in (await volume.stats()).usage}
    assert space[csi.VolumeUsage.BYTES] > 18 * GIB
    taken = await volume.snapshot(f"taken-{os.getpid()}")
    assert taken.source_volume_id == volume.id
    await volume.unpublish()
    await volume.unstage()
    await volume.detach(machine)
    await driver.call("DeleteSnapshot", snapshot_id=taken.snapshot_id)
    await volume.delete()


async def test_a_volume_on_a_persistent_disk(driver, devices):
    with GceDouble() as gce:
        gce.add_instance("node-a")
        machine = f"projects/{gce.project}/zones/europe-west4-a/instances/node-a"
        more = [f"endpoint={gce.url}", f"project={gce.project}", "region=europe-west4"]
        given = [word for each in more for word in ("--parameter", each)]
        await driver.run("--pool", "gce", "--provider-id", f"gce://{gce.project}/europe-west4-a/node-a", *given)
        found = await driver.call("NodeGetInfo")
        assert (found.node_id, found.max_volumes_per_node) == (machine, 127)
        await live(driver, devices, machine, lambda volume: f"google-{volume.name}")
        assert [disk["name"] for disk in gce.list("disks")] == ["node-a"], "only the boot disk is left"
        assert gce.list("snapshots") == []


async def run_on_ec2(driver, aws):
    (machine,) = aws.add_instances(["node-a"])
    given = ["--parameter", f"endpoint={aws.url}", "--parameter", f"region={aws.region}"]
    keys = {"AWS_ACCESS_KEY_ID": "AKIAIOSFODNN7EXAMPLE", "AWS_SECRET_ACCESS_KEY": "secret"}
    await driver.run("--pool", "aws", "--provider-id", f"aws:///{aws.region}a/{machine}", *given, **keys)
    return machine


def ebs_link(volume):
    return f"nvme-Amazon_Elastic_Block_Store_{volume.id.replace('-', '')}"


async def test_a_volume_on_ebs(driver, devices):
    with AwsDouble() as aws:
        machine = await run_on_ec2(driver, aws)
        assert (await driver.call("NodeGetInfo")).node_id == machine
        await live(driver, devices, machine, ebs_link)
        assert len(aws.ec2.volumes) == 1, "only the root volume is left"
        assert not aws.ec2.snapshots


@pytest.mark.slow
async def test_only_the_noise_of_a_new_encrypted_ebs_volume_is_formatted(driver, devices):
    noise = random.Random(0).randbytes(40 << 20)

    async def attach_with_noise(volume):
        await volume.create()
        devices.show(ebs_link(volume), len(noise))
        (BY_ID / ebs_link(volume)).write_bytes(noise)
        await volume.attach(machine)
        return volume

    with AwsDouble() as aws:
        machine = await run_on_ec2(driver, aws)
        unencrypted = await attach_with_noise(ZonalVolume(driver, "unencrypted", GIB))
        aws.ec2.enable_ebs_encryption_by_default()
        new = await attach_with_noise(ZonalVolume(driver, "new", GIB))
        await new.stage()
        (new.staging / "file").write_text("kept")
        await new.unstage()
        await new.stage()
        assert (new.staging / "file").read_text() == "kept"
        await new.unstage()

        raw = await attach_with_noise(ZonalVolume(driver, "raw", GIB, block_capability()))
        await raw.stage()
        await raw.unstage()
        raw.capability = new.capability
        clone = await attach_with_noise(Volume(driver, "clone", GIB, source=from_volume(raw.id)))
        imported = await attach_with_noise(ZonalVolume(driver, "imported", GIB))
        imported.context = new.context
        for volume in (unencrypted, raw, clone, imported):
            with pytest.raises(grpc.aio.AioRpcError, match="refusing to overwrite"):
                await volume.stage()
            assert (BY_ID / ebs_link(volume)).read_bytes() == noise
