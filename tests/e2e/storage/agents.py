"""The storage side of agents, each with its own registration directory, on one API in memory; drivers are real ones."""

from __future__ import annotations

import asyncio
import os
import tempfile
from contextlib import asynccontextmanager
from pathlib import Path

from moorings_core.base import patience
from moorings_core.client.events import EventRecorder
from moorings_core.client.resources import (
    CSI_DRIVERS,
    CSI_NODES,
    NAMESPACES,
    NODES,
    PERSISTENT_VOLUME_CLAIMS,
    SERVICE_ACCOUNTS,
    STORAGE_CLASSES,
)
from moorings_core.kubernetes.api.local_client import LocalClient
from moorings_core.kubernetes.api.requests.context import SYSTEM
from moorings_core.kubernetes.api.rest_storage import RestStorage
from moorings_core.kubernetes.controllers.manager import Manager
from moorings_core.kubernetes.controllers.pvc_pv_protection import ClaimProtection, VolumeProtection
from moorings_core.kubernetes.controllers.volumes import volume_controllers
from moorings_core.kubernetes.csi_sidecars.driver_assignment import DriverAssignment
from moorings_core.kubernetes.csi_sidecars.sidecars import Sidecars
from moorings_core.kubernetes.kubelet.csi.csi_driver_lister import CsiDriverLister
from moorings_core.kubernetes.kubelet.csi.driver_registration import PluginWatcher
from moorings_core.kubernetes.kubelet.csi.node_stage_publish import CsiMounter
from moorings_core.kubernetes.store.memory import MemoryStore
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.volumes.controllers.registry import move_and_backup_controllers
from moorings_csi.driver import Driver, DriverOptions

HOSTPATH = "hostpath.csi.moorings.dev"


class Agents:
    """A cluster of which only volumes are of interest."""

    def __init__(self, client, root):
        self.client, self.root, self.watchers, self.tasks = client, root, {}, []

    def start(self, component):
        """Run a component until it is cancelled, or all are stopped."""
        self.tasks.append(asyncio.create_task(component.run()))
        return self.tasks[-1]

    async def stop(self):
        """Stop every component; one that had ended by an error fails the test."""
        for task in self.tasks:
            task.cancel()
        ends = await asyncio.gather(*self.tasks, return_exceptions=True)
        errors = [end for end in ends if end is not None and not isinstance(end, asyncio.CancelledError)]
        assert not errors, errors

    async def node(self, name):
        """Add a live node with an agent; its drivers register in the directory that is returned."""
        ready = {"type": "Ready", "status": "True"}
        await self.client.create(NODES, {"metadata": {"name": name}})
        await self.client.patch(NODES, name, "", {"status": {"conditions": [ready]}}, subresource="status")
        registry = self.root / name / "plugins_registry"
        watcher = self.watchers[name] = PluginWatcher(self.client, name, registry)
        csi_drivers, events = CsiDriverLister(self.client), EventRecorder(self.client, "agent", name)
        reach = DriverAssignment(self.client, watcher, csi_drivers, name)
        mounted = CsiMounter(self.client, watcher, csi_drivers, self.root / name, name)
        for component in (watcher, events, Sidecars(self.client, watcher, reach, mounted, name, events)):
            self.start(component)
        return registry

    def hostpath(self, registry, node_id, **parameters):
        """Start the product's driver on volumes that all nodes share; return its task."""
        socket = registry.parent / "csi.sock"
        parameters = {"shared": True, **parameters}
        options = DriverOptions("hostpath", node_id, self.root / "pool", socket, registry, parameters=parameters)
        return self.start(Driver(options))

    async def registered(self, node, driver=HOSTPATH):
        """Wait for a driver on a node and return it."""
        return await self.watchers[node].wait_for(driver, 60)

    async def declare(self, driver, **parameters):
        """Make the driver's class, "c", which binds at once, and its CSIDriver."""
        await self.client.create(CSI_DRIVERS, {"metadata": {"name": driver}, "spec": {"attachRequired": True, "storageCapacity": True}})
        await self.client.create(STORAGE_CLASSES, {"metadata": {"name": "c"}, "provisioner": driver, "parameters": parameters})

    async def claim(self, name, size="1Mi"):
        spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": size}}, "storageClassName": "c"}
        return await self.client.create(PERSISTENT_VOLUME_CLAIMS, {"metadata": {"name": name, "namespace": "d"}, "spec": spec})

    async def drivers_of(self, node):
        """Return what a node's CSINode lists."""
        found = await self.client.get(CSI_NODES, node)
        return [driver["name"] for driver in found["spec"].get("drivers") or ()]

    async def drivers_of_all(self):
        """Return what all CSINodes list."""
        return [driver for node in await self.names(CSI_NODES) for driver in await self.drivers_of(node)]

    async def until(self, look, seconds=60):
        """Wait until look answers something true; return that."""
        async with patience.timeout(seconds):
            while not (found := await look()):
                await asyncio.sleep(0.02)
        return found

    async def names(self, resource):
        """Return the names of all objects of a kind."""
        return [obj["metadata"]["name"] for obj in (await self.client.list(resource)).items]


@asynccontextmanager
async def cluster():
    """Yield Agents with the controllers of volumes; their directory has a name that is short enough for sockets below it."""
    with tempfile.TemporaryDirectory(prefix=f"agents-{os.getpid()}-") as root:
        async with _running(Path(root)) as agents:
            yield agents


@asynccontextmanager
async def _running(root):
    store = await MemoryStore.open(root, {})
    core = RestStorage(ClusterConfig(), store)
    await core.cache.load()
    following = asyncio.create_task(core.cache.follow())
    client = LocalClient(core, SYSTEM)
    for namespace in ("d", "kube-system"):
        await client.create(NAMESPACES, {"metadata": {"name": namespace}})
    await client.create(SERVICE_ACCOUNTS, {"metadata": {"name": "default", "namespace": "d"}})
    manager = Manager(client, ClusterConfig(), resources=[])
    manager.controllers = [*volume_controllers(), *move_and_backup_controllers(), ClaimProtection(), VolumeProtection()]
    agents = Agents(client, root)
    agents.start(manager)
    try:
        yield agents
    finally:
        await agents.stop()
        await store.close()
        await following
