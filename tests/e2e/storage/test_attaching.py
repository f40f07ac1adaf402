"""A volume counts as detached when its storage says so, whatever has become of the node's objects."""

from __future__ import annotations

import asyncio

import pytest

from moorings_core.base.component_helpers.csi_names import attachment_name
from moorings_core.client.resources import (
    CSI_NODES,
    NODES,
    PERSISTENT_VOLUME_CLAIMS,
    PERSISTENT_VOLUMES,
    PODS,
    VOLUME_ATTACHMENTS,
)
from moorings_core.kubernetes.kubelet.csi.client import CsiError
from moorings_testing import builders

from .agents import HOSTPATH, cluster

NODE_ID = "csi.alpha.kubernetes.io/node-id"


class Attaching:
    """A volume that shared storage has published to the machine i-worker of the node "worker"; node "a" acts for the driver."""

    def __init__(self, agents):
        self.agents, self.client, self.handle, self.volume = agents, agents.client, "", ""

    async def start(self):
        self.agents.hostpath(await self.agents.node("a"), "i-a")
        self.driver = await self.agents.registered("a")
        await self.agents.declare(HOSTPATH)
        await self.join("worker", "i-worker")
        claim = await self.agents.claim("data")
        self.volume = f"pvc-{claim['metadata']['uid']}"
        await self.agents.until(self._bound)
        self.handle = (await self.client.get(PERSISTENT_VOLUMES, self.volume))["spec"]["csi"]["volumeHandle"]
        await self.pod("first", "worker")
        await self.agents.until(lambda: self.attached("worker"))

    async def _bound(self):
        return (await self.client.get(PERSISTENT_VOLUME_CLAIMS, "data", "d")).get("status", {}).get("phase") == "Bound"

    async def join(self, node, node_id):
        await self.client.create(NODES, {"metadata": {"name": node}})
        drivers = [{"name": HOSTPATH, "nodeID": node_id, "topologyKeys": []}]
        await self.client.create(CSI_NODES, {"metadata": {"name": node}, "spec": {"drivers": drivers}})

    async def leave(self, node):
        await self.client.delete(CSI_NODES, node)
        await self.client.delete(NODES, node)

    async def pod(self, name, node):
        volumes = [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]
        await self.client.create(PODS, builders.pod(name, "d", node=node, volumes=volumes))

    async def unpod(self, name):
        await self.client.delete(PODS, name, "d", grace=0)

    def name(self, node):
        return attachment_name(HOSTPATH, self.handle, node)

    async def attachments(self):
        return await self.agents.names(VOLUME_ATTACHMENTS)

    async def attached(self, node):
        found = [a for a in (await self.client.list(VOLUME_ATTACHMENTS)).items if a["spec"]["nodeName"] == node]
        return found and found[0].get("status", {}).get("attached") and found[0]

    async def has_node_id(self, node):
        return NODE_ID in ((await self.attached(node))["metadata"].get("annotations") or {})

    async def error(self, node):
        found = [a for a in (await self.client.list(VOLUME_ATTACHMENTS)).items if a["spec"]["nodeName"] == node]
        return found[0]["status"].get("detachError")

    async def published(self):
        """Return the machines that the storage has the volume on."""
        listed = await self.driver.client.call("ListVolumes")
        return [node for entry in listed.entries for node in entry.status.published_node_ids]


@pytest.fixture
async def attaching():
    async with cluster() as agents:
        found = Attaching(agents)
        await found.start()
        yield found


async def test_a_volume_of_a_deleted_node_is_taken_from_the_machine_that_has_it(attaching):
    assert await attaching.published() == ["i-worker"]
    attachment = await attaching.attached("worker")
    assert attachment["metadata"]["annotations"][NODE_ID] == "i-worker"
    await attaching.leave("worker")
    await attaching.join("b", "i-b")
    await attaching.unpod("first")
    await attaching.pod("second", "b")
    await attaching.agents.until(lambda: attaching.attached("b"))
    assert await attaching.published() == ["i-b"]
    await attaching.unpod("second")
    await attaching.client.delete(PERSISTENT_VOLUME_CLAIMS, "data", "d")
    await attaching.agents.until(lambda: _none(attaching.agents.names(PERSISTENT_VOLUMES)))


async def _none(names):
    return not await names


async def test_an_error_of_the_driver_leaves_the_volume_attached(attaching):
    """The storage is out of reach when the node is deleted: no second node gets the volume before it has been taken from the first."""
    call, refused, reached = attaching.driver.client.call, [], asyncio.Event()

    async def unreachable(rpc, /, **fields):
        if rpc == "ControllerUnpublishVolume" and not reached.is_set():
            refused.append(fields["node_id"])
            raise CsiError(rpc, "NOT_FOUND", "no such node")
        return await call(rpc, **fields)

    attaching.driver.client.call = unreachable
    await attaching.leave("worker")
    await attaching.join("b", "i-b")
    await attaching.unpod("first")
    await attaching.pod("second", "b")
    await attaching.agents.until(lambda: attaching.error("worker"))
    assert await attaching.published() == ["i-worker"]
    assert not await attaching.attached("b")
    reached.set()
    await attaching.agents.until(lambda: attaching.attached("b"))
    assert set(refused) == {"i-worker"}
    assert await attaching.published() == ["i-b"]


async def test_attachments_of_earlier_releases_get_the_node_id_and_are_detached_without_it(attaching):
    attachment = await attaching.attached("worker")
    bare = {"metadata": {"annotations": {NODE_ID: None}}}
    name = attachment["metadata"]["name"]
    await attaching.client.patch(VOLUME_ATTACHMENTS, name, "", bare)
    await attaching.agents.until(lambda: attaching.has_node_id("worker"))
    await attaching.leave("worker")
    await attaching.client.patch(VOLUME_ATTACHMENTS, name, "", bare)
    await attaching.unpod("first")
    await attaching.agents.until(lambda: _none(attaching.attachments()))
    assert await attaching.published() == [], "a volume of one node at a time is taken from all"
