"""The driver for disks in two halves: the controller in the server, and on each node a part without credentials or SDK."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from dataclasses import dataclass
from functools import partial
from typing import Any

from moorings_core.base.log import get_logger
from moorings_core.base.protos.services import NODE
from moorings_core.base.supervise import until
from moorings_core.base.tasks import cancel_all
from moorings_core.client.informer import Informer
from moorings_core.client.resources import CSI_DRIVERS
from moorings_core.config import backends
from moorings_core.ports.client import Client
from moorings_core.ports.disks import NodeDisks
from moorings_core.ports.storage import ControllerContext, is_controlled_by_server
from moorings_csi.registration import registered, until_deleted
from moorings_csi.server import serving

from .driver import DiskDriver, identity_service
from .machine_records import MachineRecorder, RecordedMachine
from .node import Node
from .node_machine import NodeMachine
from .operations import Operations

log = get_logger(__name__)


@dataclass(frozen=True, slots=True)
class ControllerHalf:
    """The component in the server."""

    backend: str
    context: ControllerContext
    parameters: Mapping[str, Any]

    async def run(self) -> None:
        """Serve the controller, and tell nodes their machines, until cancelled. Raises StorageError, BrokenBackend."""
        client, socket = self.context.client, self.context.socket
        driver = DiskDriver(self.backend, "", socket, role="controller", client=client, parameters=self.parameters)
        disks = await driver.open_disks()
        async with serving(socket, driver.services(disks, NodeMachine(disks, "", None))):
            await (asyncio.Event().wait() if self.context.is_trial else MachineRecorder(client, driver.name, disks).run())


@dataclass(frozen=True, slots=True)
class NodeHalf:
    """The component in the agent. It runs the whole driver while the CSIDriver says that no server has the controller."""

    whole: DiskDriver
    client: Client

    async def run(self) -> None:
        """Serve until cancelled. Raises StorageError, ApiError, BrokenBackend."""
        csi_drivers = Informer(self.client, CSI_DRIVERS, fields=f"metadata.name={self.whole.name}")
        await until(asyncio.Event(), self._follow(csi_drivers))

    async def _follow(self, csi_drivers: Informer) -> None:
        def is_half() -> bool:
            declared = csi_drivers.get(self.whole.name)
            return declared is None or is_controlled_by_server(declared)  # a swap starts the driver before it declares it

        changed = asyncio.Event()
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(csi_drivers.run())
            await csi_drivers.synced(timeout=600)
            was_half = is_half()
            csi_drivers.on_change(lambda old, new: changed.set() if is_half() != was_half else None)
            while True:
                changed.clear()
                was_half = is_half()
                await until(changed, self._serve() if was_half else self.whole.run())

    async def _serve(self) -> None:
        name, socket = self.whole.name, self.whole.socket
        load = partial(backends.registered, "disks.node", self.whole.backend)
        disks: NodeDisks = (await asyncio.to_thread(load)).create(self.whole.parameters)
        machine = RecordedMachine(self.client, name, self.whole.node)
        node = Node(disks, machine, Operations(), int(self.whole.parameters.get("attachLimit") or 0))
        while True:
            async with serving(socket, [identity_service(name, "node", disks), (NODE, node)]):
                log.info("CSI driver is serving", driver=name, role="node", socket=str(socket))
                while await self._register(machine):
                    log.info("the machine has changed, registering again", driver=name)

    async def _register(self, machine: RecordedMachine) -> bool:
        """Stay registered until the machine changes (True), or a socket is deleted."""
        place = self.whole.name, self.whole.socket, self.whole.registry
        await machine.wait()
        known = await machine.get()
        async with registered(*place):
            changing = asyncio.create_task(machine.wait_for_change(known))
            waits = [changing, asyncio.create_task(until_deleted(*place))]
            try:
                done, _ = await asyncio.wait(waits, return_when=asyncio.FIRST_COMPLETED)
                return changing in done
            finally:
                await cancel_all(waits)
