"""Claims for disks of a cloud, by the agents of two nodes on one API: the cloud is the double `tests.support.file_disks`."""

from __future__ import annotations

import pytest

from moorings_core.client.resources import NODES, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS, VOLUME_ATTACHMENTS
from moorings_core.kernel import loop_devices
from moorings_csi.disks.driver import DiskDriver
from moorings_testing import builders

from .agents import cluster

DRIVER = "files.csi.moorings.dev"
AT_ONCE = 50


class Cloud:
    """Two machines in one zone, each with an agent and the driver."""

    def __init__(self, agents, root):
        self.agents, self.client, self.root = agents, agents.client, root

    async def start(self):
        given = {"root": str(self.root), "limit": AT_ONCE, "delay": 0.01, "appears": 0.05}
        for node in ("a", "b"):
            registry = await self.agents.node(node)
            self.agents.start(DiskDriver("files", node, registry.parent / "csi.sock", registry, client=self.client, parameters=given))
        await self.agents.declare(DRIVER)
        assert await self.agents.drivers_of_all() == [], "a driver waits until the Node says which machine it is"
        for node in ("a", "b"):
            await self.client.patch(NODES, node, "", {"spec": {"providerID": f"files:///z1/{node}"}})
            await self.agents.registered(node, DRIVER)

    async def pod(self, claim, node):
        volumes = [{"name": "data", "persistentVolumeClaim": {"claimName": claim}}]
        await self.client.create(PODS, builders.pod(f"{claim}-{node}", "d", node=node, volumes=volumes))

    async def attached(self, node):
        """Return how many disks are attached to a node."""
        found = (await self.client.list(VOLUME_ATTACHMENTS)).items
        return sum(a["spec"]["nodeName"] == node and bool(a.get("status", {}).get("attached")) for a in found)

    async def bound(self):
        return sum(c.get("status", {}).get("phase") == "Bound" for c in (await self.client.list(PERSISTENT_VOLUME_CLAIMS)).items)


@pytest.fixture
async def cloud(installed_file_disks, tmp_path):
    async with cluster() as agents:
        made = Cloud(agents, tmp_path / "cloud")
        await made.start()
        yield made
    for file in (tmp_path / "cloud" / "data").iterdir():
        loop_devices.detach(loop_devices.identity(file))


async def reached(count, number):
    return await count() == number


async def test_fifty_claims_at_once_get_disks_that_move_to_another_node_and_go_with_them(cloud):
    names = [f"data-{number}" for number in range(AT_ONCE)]
    for name in names:
        await cloud.agents.claim(name, "1Gi")
        await cloud.pod(name, "a")
    await cloud.agents.until(lambda: reached(cloud.bound, AT_ONCE))
    await cloud.agents.until(lambda: reached(lambda: cloud.attached("a"), AT_ONCE))
    for name in names:
        await cloud.client.delete(PODS, f"{name}-a", "d", grace=0)
        await cloud.pod(name, "b")
    await cloud.agents.until(lambda: reached(lambda: cloud.attached("b"), AT_ONCE))
    assert await cloud.attached("a") == 0
    for name in names:
        await cloud.client.delete(PODS, f"{name}-b", "d", grace=0)
        await cloud.client.delete(PERSISTENT_VOLUME_CLAIMS, name, "d")
    await cloud.agents.until(lambda: nothing_is_left(cloud))


async def nothing_is_left(cloud):
    return not (await cloud.agents.names(PERSISTENT_VOLUMES) or list((cloud.root / "data").iterdir()))
