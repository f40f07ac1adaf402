"""Disks whose controller runs in the server, with the agents of two zones on one API. The cloud is `tests.support.file_disks`."""

import asyncio
import json
from types import SimpleNamespace

import pytest

from moorings_core.client.leader_election import LeaderElector
from moorings_core.client.resources import (
    CONFIG_MAPS,
    CSI_DRIVERS,
    CSI_NODES,
    NODES,
    PERSISTENT_VOLUME_CLAIMS,
    PERSISTENT_VOLUMES,
    PODS,
    STORAGE_CLASSES,
    VOLUME_ATTACHMENTS,
)
from moorings_core.config import load_text
from moorings_core.config.backends import create
from moorings_core.kernel import loop_devices
from moorings_core.kubernetes.api import bootstrap
from moorings_core.kubernetes.csi_sidecars.central_provisioner import PLACE
from moorings_core.kubernetes.csi_sidecars.data_sources import SELECTED_NODE, TOPOLOGY
from moorings_core.kubernetes.csi_sidecars.external_provisioner import INTENT
from moorings_core.ports.disks import INSTANCE_TYPE
from moorings_core.ports.node import NodeContext
from moorings_core.ports.server import ServerContext
from moorings_core.ports.storage import IN_SERVER, is_controlled_by_server
from moorings_core.swaps.storage import controller_service
from moorings_core.swaps.storage.server import ServerStorage
from moorings_csi.disks import volume_request
from moorings_csi.disks.driver import DiskDriver

from .agents import cluster

DRIVER = "central.csi.moorings.dev"
ZONE = "topology.kubernetes.io/zone"
ZONES = {"a": "z1", "b": "z2"}


class Cloud:
    def __init__(self, agents, root):
        self.agents, self.client, self.root = agents, agents.client, root
        self.text = json.dumps({"storage": [{"name": "c", "backend": "central", "parameters": {"root": str(root)}}]})
        self.config = load_text(self.text)

    async def declare(self, *, as_released=False):
        await self.client.create(
            CONFIG_MAPS, {"metadata": {"name": "moorings", "namespace": "kube-system"}, "data": {"cluster.yaml": self.text}}
        )
        (_, storage_class), (_, csi_driver) = bootstrap.storage_objects(self.config.storage[0])
        await self.client.create(STORAGE_CLASSES, storage_class)
        await self.client.create(STORAGE_CLASSES, storage_class | {"metadata": {"name": "now"}, "volumeBindingMode": "Immediate"})
        await self.client.create(CSI_DRIVERS, csi_driver | ({"metadata": {"name": DRIVER}} if as_released else {}))

    def server(self, name="s"):
        def elect(lease, work):
            return lambda: LeaderElector(self.client, lease, name, duration=4, renew=3, retry=0.2).run(work)

        return self.agents.start(ServerStorage(ServerContext(self.client, self.config), self.root / name, elect))

    async def node(self, name, *, as_released=False):
        """The agent of a release ran the whole driver."""
        registry = await self.agents.node(name)
        await self.client.patch(NODES, name, "", {"spec": {"providerID": f"files:///{ZONES[name]}/{name}"}})
        given = self.config.storage[0].parameters
        context = NodeContext(name, (), self.client, self.config, registry.parent, registry.parent)
        whole = DiskDriver("central", name, registry.parent / "csi.sock", registry, client=self.client, parameters=given)
        self.agents.start(whole if as_released else create("storage", "central", context, given))
        return await self.agents.registered(name, DRIVER)

    async def claim(self, name, node="", metadata=None, **spec):
        spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}, "storageClassName": "c", **spec}
        metadata = {"name": name, "namespace": "d", "annotations": {SELECTED_NODE: node} if node else {}, **(metadata or {})}
        await self.client.create(PERSISTENT_VOLUME_CLAIMS, {"metadata": metadata, "spec": spec})

    async def until(self, name, look):
        async def seen():
            return look(await self.client.get(PERSISTENT_VOLUME_CLAIMS, name, "d"))

        return await self.agents.until(seen)

    async def zone(self, name):
        """Wait until a claim is bound, and return the zone of its volume."""
        volume = await self.until(name, lambda claim: claim["status"]["phase"] == "Bound" and claim["spec"]["volumeName"])
        affinity = (await self.client.get(PERSISTENT_VOLUMES, volume))["spec"]["nodeAffinity"]
        return affinity["required"]["nodeSelectorTerms"][0]["matchExpressions"][0]["values"][0]

    async def attach(self, claim, node):
        volumes = [{"name": "data", "persistentVolumeClaim": {"claimName": claim}}]
        spec = {"nodeName": node, "containers": [{"name": "c", "image": "i"}], "volumes": volumes}
        await self.client.create(PODS, {"metadata": {"name": claim, "namespace": "d"}, "spec": spec})

        async def is_attached():
            return any(item.get("status", {}).get("attached") for item in (await self.client.list(VOLUME_ATTACHMENTS)).items)

        await self.agents.until(is_attached)

    async def is_empty(self):
        objects = await self.agents.names(PERSISTENT_VOLUMES) + await self.agents.names(VOLUME_ATTACHMENTS)
        return not objects and not list((self.root / "data").iterdir())

    async def is_taken_over(self):
        return is_controlled_by_server(await self.client.get(CSI_DRIVERS, DRIVER))


@pytest.fixture
async def cloud(installed_file_disks, tmp_path):
    async with cluster() as agents:
        yield Cloud(agents, tmp_path / "cloud")
    for file in (tmp_path / "cloud").glob("data/*"):
        loop_devices.detach(loop_devices.identity(file))


@pytest.fixture
async def running(cloud):
    await cloud.declare()
    cloud.server()
    for driver in await asyncio.gather(*map(cloud.node, ZONES)):
        assert not driver.controller and driver.volume_limit == 16
    return cloud


async def test_a_disk_is_deleted_after_the_last_node_of_its_zone(running):
    await running.claim("data", "b")
    assert await running.zone("data") == "z2"
    await running.attach("data", "b")
    await running.client.delete(PODS, "data", "d", grace=0)
    await running.client.delete(CSI_NODES, "b")
    await running.client.delete(NODES, "b")
    await running.client.delete(PERSISTENT_VOLUME_CLAIMS, "data", "d")
    await running.agents.until(running.is_empty)


async def test_a_disk_is_requested_for_the_machine_type_of_its_node(running, monkeypatch):
    requests = []
    disk_request = volume_request.disk_request
    monkeypatch.setattr(volume_request, "disk_request", lambda request, *more: requests.append(request) or disk_request(request, *more))
    await running.client.patch(NODES, "b", "", {"metadata": {"labels": {"node.kubernetes.io/instance-type": "n4-standard-2"}}})
    await running.claim("data", "b")
    await running.zone("data")
    assert requests[0].parameters[INSTANCE_TYPE] == "n4-standard-2"


async def test_clones_are_made_in_the_zone_of_their_source_and_volumes_grow(running):
    await running.claim("data", "b")
    await running.zone("data")
    source = {"kind": "PersistentVolumeClaim", "name": "data"}
    await running.claim("now", storageClassName="now", dataSource=source)
    await running.claim("later", dataSource=source)
    assert await running.zone("now") == "z2"
    place = await running.until("later", lambda claim: claim["metadata"].get("annotations", {}).get(TOPOLOGY))
    assert json.loads(place)[ZONE] == "z2"
    await running.client.patch(PERSISTENT_VOLUME_CLAIMS, "data", "d", {"spec": {"resources": {"requests": {"storage": "2Gi"}}}})
    await running.until("data", lambda claim: claim["status"].get("allocatedResourceStatuses") == {"storage": "NodeResizePending"})


async def test_a_claim_whose_node_has_gone_is_finished_in_its_zone_or_given_back(running):
    begun = {"finalizers": [INTENT], "annotations": {SELECTED_NODE: "gone", PLACE: json.dumps({ZONE: "z9"})}}
    await running.claim("begun", metadata=begun)
    await running.claim("new", "gone")
    assert await running.zone("begun") == "z9"
    await running.until("new", lambda claim: SELECTED_NODE not in claim["metadata"].get("annotations", {}))


async def test_a_begun_claim_is_finished_after_its_node_was_taken_off_it(running):
    await running.claim("begun", metadata={"finalizers": [INTENT], "annotations": {PLACE: json.dumps({ZONE: "z9"})}})
    assert await running.zone("begun") == "z9"


async def test_a_node_gets_its_new_limit_after_a_boot(running, monkeypatch):
    import file_disks

    monkeypatch.setattr(file_disks.FileDisks, "machine", lambda self, provider_id: file_disks.Machine("a", "z1", 3))
    await running.client.patch(NODES, "a", "", {"status": {"nodeInfo": {"bootID": "second"}}}, subresource="status")

    async def has_it():
        drivers = (await running.client.get(CSI_NODES, "a"))["spec"].get("drivers") or ()
        return [driver["allocatable"] for driver in drivers] == [{"count": 3}]

    await running.agents.until(has_it)


async def test_agents_keep_the_controller_until_the_server_reaches_the_cloud(cloud, monkeypatch):
    await cloud.declare(as_released=True)
    assert (await cloud.node("a", as_released=True)).provisions and (await cloud.node("b")).provisions
    cloud_api = SimpleNamespace(is_denied=True, asked=asyncio.Event())
    require_access = controller_service.require_access

    async def denied_at_first(driver):
        cloud_api.asked.set()
        if cloud_api.is_denied:
            raise controller_service.BrokenBackend("403")
        await require_access(driver)

    monkeypatch.setattr(controller_service, "require_access", denied_at_first)
    cloud.server()
    await cloud_api.asked.wait()
    await cloud.claim("before", "b")
    assert await cloud.zone("before") == "z2" and not await cloud.is_taken_over()
    assert await cloud.until("before", lambda claim: PLACE not in claim["metadata"]["annotations"]), "an agent has made it"

    cloud_api.is_denied = False
    await cloud.agents.until(cloud.is_taken_over)

    async def serves_controller():
        driver = cloud.agents.watchers["b"].drivers.get(DRIVER)
        return driver and [driver.provisions]

    await cloud.agents.until(lambda: equals(serves_controller, [False]))
    await cloud.claim("after", "a")
    assert await cloud.zone("after") == "z1"
    assert await cloud.until("after", lambda claim: PLACE in claim["metadata"]["annotations"]), "the server has made it"
    for name in ("before", "after"):
        await cloud.client.delete(PERSISTENT_VOLUME_CLAIMS, name, "d")
    await cloud.agents.until(cloud.is_empty)


async def test_another_server_goes_on_and_without_its_annotations_the_agents_do(cloud):
    await cloud.declare()
    first = cloud.server("first")
    await cloud.node("a")
    second = cloud.server("second")
    await cloud.claim("one", "a")
    await cloud.zone("one")
    assert not (cloud.root / "second").exists(), "only the leader has a controller"
    first.cancel()
    await cloud.claim("two", "a")
    await cloud.zone("two")
    second.cancel()
    await asyncio.gather(second, return_exceptions=True)
    await cloud.client.patch(CSI_DRIVERS, DRIVER, "", {"metadata": {"annotations": dict.fromkeys(IN_SERVER)}})
    await cloud.claim("three", "a")
    await cloud.zone("three")


async def equals(look, value):
    return await look() == value
