"""Failed volume expansion: an infeasible size is reported, and the claim can recover by requesting less."""

import asyncio
from contextlib import AsyncExitStack

import pytest

from moorings_core.base.protos import csi_pb2 as csi
from moorings_core.client.informer import Informer
from moorings_core.client.resources import PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, STORAGE_CLASSES
from moorings_core.kubernetes.csi_sidecars.external_resizer import Resizer, state_of
from moorings_core.kubernetes.kubelet.csi.client import CsiError
from moorings_core.kubernetes.kubelet.csi.driver_registration import Driver
from moorings_core.kubernetes.kubelet.csi.published_volume import PublishedVolume
from moorings_core.ports.objects import Key
from moorings_testing import until

from .csi_cluster import DRIVER

GIB = 1 << 30


class Growing:
    """A driver with room for `most` bytes."""

    def __init__(self):
        self.most, self.asked = 3 * GIB, []

    async def call(self, rpc, capacity_range, **rest):
        self.asked.append(capacity_range.required_bytes)
        if capacity_range.required_bytes > self.most:
            raise CsiError(rpc, "OUT_OF_RANGE", "no room")
        return csi.ControllerExpandVolumeResponse(capacity_bytes=capacity_range.required_bytes)


class Here:
    """An agent that answers for every volume and has none mounted."""

    def __init__(self, called):
        self.on_mounted = []
        self._driver = Driver(DRIVER, called, "n", {}, 0, frozenset({"EXPAND_VOLUME"}))

    def answers_for(self, volume):
        return self._driver


@pytest.fixture
async def growing(cluster):
    driver = Growing()
    here = Here(driver)
    claims, volumes = Informer(cluster.client, PERSISTENT_VOLUME_CLAIMS), Informer(cluster.client, PERSISTENT_VOLUMES)
    resizer = Resizer(cluster.client, here, None, here, cluster.events)
    resizer.listen(claims, volumes)
    tasks = [asyncio.create_task(each.run()) for each in (claims, volumes, resizer.work)]
    yield driver
    await ended(tasks)


class Mounted:
    """A node with the volume, whose driver refuses to let the file system have more than `most` bytes; its own sidecar did the rest."""

    def __init__(self, code):
        self.on_mounted, self.most, self._code, self.tries = [], 3 * GIB, code, 0
        self.drivers = {DRIVER: Driver(DRIVER, None, "n", {}, 0)}

    def answers_for(self, volume):
        return None

    def mounted(self):
        return [PublishedVolume(DRIVER, "h", "pv", "u", False, "t", "s")]

    async def expand(self, published, driver, capability, size, confided):
        self.tries += 1
        if size > self.most:
            raise CsiError("NodeExpandVolume", self._code, "no")


@pytest.fixture
async def on_node(cluster):
    async with AsyncExitStack() as stack:

        async def start(code):
            node = Mounted(code)
            claims, volumes = Informer(cluster.client, PERSISTENT_VOLUME_CLAIMS), Informer(cluster.client, PERSISTENT_VOLUMES)
            resizer = Resizer(cluster.client, node, node, node, cluster.events)
            resizer.listen(claims, volumes)
            tasks = [asyncio.create_task(each.run()) for each in (claims, volumes, resizer.work)]
            stack.push_async_callback(ended, tasks)
            return node

        yield start


async def ended(tasks):
    for task in tasks:
        task.cancel()
    await asyncio.gather(*tasks, return_exceptions=True)


async def bound(cluster, source=None):
    """Make a bound claim, "c"; source: where its volume is, if no driver has it."""
    kind = {"metadata": {"name": "grows"}, "provisioner": DRIVER, "allowVolumeExpansion": True}
    await cluster.client.create(STORAGE_CLASSES, kind)
    reference = {"kind": "PersistentVolumeClaim", "namespace": "default", "name": "c"}
    spec = {"capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "claimRef": reference, "storageClassName": "grows"}
    spec |= source or {"csi": {"driver": DRIVER, "volumeHandle": "h"}}
    await cluster.client.create(PERSISTENT_VOLUMES, {"metadata": {"name": "pv"}, "spec": spec})
    wanted = {
        "accessModes": ["ReadWriteOnce"],
        "volumeName": "pv",
        "storageClassName": "grows",
        "resources": {"requests": {"storage": "1Gi"}},
    }
    await cluster.client.create(PERSISTENT_VOLUME_CLAIMS, {"metadata": {"name": "c", "namespace": "default"}, "spec": wanted})
    await told(cluster, phase="Bound", capacity={"storage": "1Gi"}, accessModes=["ReadWriteOnce"])


async def told(cluster, **status):
    await cluster.client.patch(PERSISTENT_VOLUME_CLAIMS, "c", "default", {"status": status}, subresource="status")


async def asked(cluster, size):
    await cluster.client.patch(PERSISTENT_VOLUME_CLAIMS, "c", "default", {"spec": {"resources": {"requests": {"storage": size}}}})


async def pending_on_node(cluster, size):
    """Say what external-resizer says once the driver has grown the volume."""
    pending = {"type": "FileSystemResizePending", "status": "True"}
    resources = {"allocatedResources": {"storage": size}, "allocatedResourceStatuses": {"storage": "NodeResizePending"}}
    await told(cluster, **resources, conditions=[pending])


@pytest.mark.parametrize(("code", "state"), [("INVALID_ARGUMENT", "NodeResizeInfeasible"), ("PERMISSION_DENIED", "NodeResizeInProgress")])
async def test_a_node_says_that_its_driver_does_not_grow_a_file_system(cluster, on_node, code, state):
    """Source: the kubelet's NodeExpander; upstream's specs "Expansion with recovery"."""
    node = await on_node(code)
    await bound(cluster)
    await asked(cluster, "8Gi")
    await pending_on_node(cluster, "8Gi")

    async def found():
        claim = await cluster.client.get(PERSISTENT_VOLUME_CLAIMS, "c", "default")
        return claim if len(claim["status"]["conditions"]) > 1 else None

    claim = await until(found)
    assert {c["type"] for c in claim["status"]["conditions"]} == {"FileSystemResizePending", "NodeResizeError"}
    assert state_of(claim) == state
    await asked(cluster, "2Gi")

    async def is_given_up():
        return state_of(await cluster.client.get(PERSISTENT_VOLUME_CLAIMS, "c", "default")) == "NodeResizeInfeasible"

    await until(is_given_up)
    await pending_on_node(cluster, "2Gi")

    async def has_grown():
        status = (await cluster.client.get(PERSISTENT_VOLUME_CLAIMS, "c", "default"))["status"]
        return status["capacity"]["storage"] == "2Gi" and not status.get("conditions") and not status.get("allocatedResourceStatuses")

    await until(has_grown)
    assert node.tries < 6, "with back-off"


async def test_a_claim_that_asked_for_too_much_recovers_by_asking_for_less(cluster, growing):
    await bound(cluster)

    async def claim():
        return await cluster.client.get(PERSISTENT_VOLUME_CLAIMS, "c", "default")

    await asked(cluster, "8Gi")

    async def is_infeasible():
        return state_of(await claim()) == "ControllerResizeInfeasible"

    await until(is_infeasible)
    assert "VolumeResizeFailed" in cluster.events.reasons
    await asked(cluster, "2Gi")

    async def has_grown():
        status = (await claim())["status"]
        return status["capacity"]["storage"] == "2Gi" and not status.get("allocatedResourceStatuses")

    await until(has_grown)
    assert growing.asked == [8 * GIB, 2 * GIB], "what is infeasible is not asked for again and again"
    assert (await cluster.client.get(PERSISTENT_VOLUMES, "pv"))["spec"]["capacity"]["storage"] == "2Gi"


async def test_a_local_volume_grows_where_it_is_mounted(cluster, on_node, tmp_path):
    """Its administrator has made it larger, and says so. Source: upstream's pkg/volume/local, NodeExpand."""
    node = await on_node("")
    terms = [{"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": ["n"]}]}]
    await bound(cluster, {"local": {"path": str(tmp_path)}, "nodeAffinity": {"required": {"nodeSelectorTerms": terms}}})
    (is_mounted,) = node.on_mounted
    is_mounted(Key("default", "c"))
    await cluster.client.patch(PERSISTENT_VOLUMES, "pv", "", {"spec": {"capacity": {"storage": "2Gi"}}})
    await pending_on_node(cluster, "2Gi")

    async def has_grown():
        status = (await cluster.client.get(PERSISTENT_VOLUME_CLAIMS, "c", "default"))["status"]
        return status["capacity"]["storage"] == "2Gi" and not status.get("conditions") and not status.get("allocatedResourceStatuses")

    await until(has_grown)
