"""A node's plugin watcher and devices on the API in memory, and DRA drivers that speak gRPC on unix sockets."""

import asyncio
import tempfile
from contextlib import AsyncExitStack
from pathlib import Path

import grpc.aio
import pytest
from tests.support.device_claims import DRIVER

from moorings_core.base.protos import dra_pb2 as dra
from moorings_core.base.protos import registration_pb2 as registration
from moorings_core.kubernetes.kubelet.csi.driver_registration import PluginWatcher
from moorings_core.kubernetes.kubelet.pod_devices import DRA_PLUGIN, PodDevices
from moorings_testing import node as node_object


class Driver:
    """Gives each claim the devices `a` and `b`, for the requests of these names; `errors` are its answers by claim."""

    def __init__(self, socket, services):
        self.socket, self.services, self.calls, self.errors = socket, services, [], {}
        self.registered, self.reports = asyncio.get_running_loop().create_future(), asyncio.Queue()
        self.server = grpc.aio.server()

    async def start(self):
        self._serve(
            "pluginregistration.Registration", registration.RegistrationStatus, GetInfo=self._info, NotifyRegistrationStatus=self._note
        )
        calls = {"NodePrepareResources": self._prepare, "NodeUnprepareResources": self._unprepare}
        self._serve(f"k8s.io.kubelet.pkg.apis.dra.{self.services[0]}", dra.NodePrepareResourcesRequest, **calls)
        health = {"NodeWatchResources": grpc.unary_stream_rpc_method_handler(self._watch)}
        self.server.add_generic_rpc_handlers([grpc.method_handlers_generic_handler(self.services[-1], health)] if self.services[1:] else [])
        self.server.add_insecure_port(f"unix://{self.socket}")
        await self.server.start()
        await self.registered

    def report(self, device, health, **more):
        found = dra.DeviceHealth(device=dra.DeviceIdentifier(pool_name="n", device_name=device), health=health, **more)
        self.reports.put_nowait(dra.NodeWatchResourcesResponse(devices=[found]).SerializeToString())

    def _serve(self, service, request, **methods):
        handlers = {
            n: grpc.unary_unary_rpc_method_handler(m, request.FromString, lambda a: a.SerializeToString()) for n, m in methods.items()
        }
        self.server.add_generic_rpc_handlers([grpc.method_handlers_generic_handler(service, handlers)])

    async def _info(self, request, context):
        return registration.PluginInfo(type=DRA_PLUGIN, name=DRIVER, supported_versions=self.services)

    async def _note(self, request, context):
        self.registered.set_result(request)
        return registration.RegistrationStatusResponse()

    async def _prepare(self, request, context):
        devices = [{"request_names": [n], "pool_name": "n", "device_name": n, "cdi_device_ids": [f"example.org/gpu={n}"]} for n in "ab"]
        return dra.NodePrepareResourcesResponse(claims=self._answers("prepare", request, devices=devices))

    async def _unprepare(self, request, context):
        return dra.NodeUnprepareResourcesResponse(claims=self._answers("unprepare", request))

    def _answers(self, call, request, **fields):
        self.calls.append((call, *(claim.name for claim in request.claims)))
        return {c.uid: {"error": error, **fields} for c in request.claims if (error := self.errors.get(c.name, "")) is not None}

    async def _watch(self, request, context):
        while True:
            yield await self.reports.get()


class Node:
    def __init__(self, client, root, stack):
        self.client, self.root, self.stack, self.events, self.changed, self.tasks = client, root, stack, [], [], []
        (root / "registry").mkdir()

    def event(self, pod, type, reason, message, every=0):
        self.events.append((reason, message))

    async def start(self):
        """Start an agent's parts, in place of those that run: only the disk stays."""
        await self.stop()
        self.devices, self.watcher = (
            PodDevices(self.client, "n", self.root, self, self.changed.append),
            PluginWatcher(self.client, "n", self.root / "registry"),
        )
        self.watcher.handlers[DRA_PLUGIN] = self.devices.register
        self.tasks = [asyncio.create_task(self.devices.run()), asyncio.create_task(self.watcher.run())]

    async def stop(self):
        for task in self.tasks:
            task.cancel()
        await asyncio.gather(*self.tasks, return_exceptions=True)
        for _, plugin in self.watcher._others.values() if self.tasks else ():
            await plugin.close()

    async def driver(self, *services, socket="driver"):
        driver = Driver(self.root / "registry" / f"{socket}.sock", services or ("v1.DRAPlugin",))
        self.stack.push_async_callback(driver.server.stop, None)
        await driver.start()
        return driver


@pytest.fixture
async def node(api):
    await api.create_namespace("d")
    await api.create(node_object("n"))
    with tempfile.TemporaryDirectory() as root:  # the path of a socket has at most 107 bytes
        async with AsyncExitStack() as stack:
            made = Node(api.client, Path(root), stack)
            await made.start()
            yield made
            await made.stop()
