"""The storage controllers of a server: one for each driver of the cluster whose backend declares `controller_in_server`.

The CSIDriver's annotations say who does the controller's work, so there is always exactly one. New CSIDrivers have them. One that an
earlier release made stays with the agents until this server has shown that it reaches the storage.
"""

from __future__ import annotations

import asyncio
import json
from collections.abc import Callable, Hashable
from dataclasses import replace
from functools import partial
from importlib import import_module
from pathlib import Path
from typing import TYPE_CHECKING

from yaml import YAMLError

from moorings_core.base.log import get_logger
from moorings_core.base.supervise import ChangingComponents, Run, until
from moorings_core.client.cluster_passwords import read_passwords
from moorings_core.client.informer import Informer
from moorings_core.client.resources import CSI_DRIVERS
from moorings_core.config import ConfigError
from moorings_core.config.cluster_map import FILE
from moorings_core.config.passwords import insert_passwords
from moorings_core.config.storage_choice import driver_parameters, kept_drivers
from moorings_core.ports.client import Client
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.objects import Object, annotations_of
from moorings_core.ports.server import ServerContext
from moorings_core.ports.storage import IN_SERVER, SIDECARS, is_controlled_by_server
from moorings_core.swaps.choice import config_of
from moorings_core.swaps.follower import SwapFollower
from moorings_core.volumes.planning.driver_set import NodeDriver, running

if TYPE_CHECKING:
    from moorings_core.kubernetes.kubelet.csi.driver_registration import Driver

log = get_logger(__name__)
Elect = Callable[[str, Run], Run]
"""Returns work that is done in one server at a time, by the name of a Lease"""


class NotTakenOver(MooringsError):
    """The server can't control a driver's volumes, which the agents still do."""


class ServerStorage:
    """Starts and stops controllers as the stored cluster file and its annotation say."""

    def __init__(self, context: ServerContext, directory: Path, elect: Elect) -> None:
        self._context = context
        self._client = context.client
        self._directory = directory
        self._elect = elect

    async def run(self) -> None:
        """Serve until cancelled."""
        async with ChangingComponents("storage") as components, SwapFollower(self._client, "storage") as follower:
            while True:
                await follower.changed.wait()
                follower.changed.clear()
                if follower.config_map is None:
                    continue
                try:
                    await components.keep(await self._wanted(follower.config_map))
                except (ConfigError, YAMLError, KeyError) as error:
                    log.warning("the cluster's configuration is invalid, storage stays as it is", error=str(error))

    async def _wanted(self, config_map: Object) -> dict[Hashable, Run]:
        stored = await stored_config(self._client, config_map)
        work: dict[Hashable, Run] = {}
        for name, driver in running(stored.storage, kept_drivers(config_map)).items():
            if driver.declared.controller_in_server:
                # Disks may outlive a swap of their cloud, whose parameters only the server's own file still has then.
                cloud = stored.cloud if stored.cloud.backend == driver.backend else self._context.config.cloud
                key = json.dumps([name, driver.backend, driver_parameters(driver.parameters), dict(cloud.parameters)], default=str)
                work[key] = self._elect(f"moorings-storage-{name.lower()}", partial(self._control, replace(stored, cloud=cloud), driver))
        return work

    async def _control(self, config: ClusterConfig, driver: NodeDriver) -> None:
        for module in (f"{__package__}.controller_service", "moorings_core.kubernetes.csi_sidecars.central_sidecars"):
            await asyncio.to_thread(import_module, module)  # most servers never need gRPC
        from .controller_service import with_controller

        await with_controller(self._client, config, driver, self._directory / driver.name, self._serve)

    async def _serve(self, driver: Driver) -> None:
        from moorings_core.kubernetes.csi_sidecars.central_sidecars import run_sidecars

        csi_drivers = Informer(self._client, CSI_DRIVERS, fields=f"metadata.name={driver.name}")
        changed = asyncio.Event()
        csi_drivers.on_change(lambda old, new: changed.set())
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(csi_drivers.run())
            await csi_drivers.synced(timeout=600)
            while True:
                changed.clear()
                declared = csi_drivers.get(driver.name)
                if declared is None or is_controlled_by_server(declared):
                    await until(changed, run_sidecars(self._client, driver))
                elif annotations_of(declared).get(SIDECARS) != "own":  # "own": the administrator runs upstream's
                    await self._take_over(driver)
                await changed.wait()

    async def _take_over(self, driver: Driver) -> None:
        from .controller_service import require_access

        try:
            await require_access(driver)
        except MooringsError as error:
            raise NotTakenOver(f"the nodes still control the volumes of {driver.name}, because the server can't: {error}") from None
        await self._client.patch(CSI_DRIVERS, driver.name, "", {"metadata": {"annotations": IN_SERVER}})
        log.info("the server takes over the controller from the nodes", driver=driver.name)


async def stored_config(client: Client, config_map: Object) -> ClusterConfig:
    """Return the stored cluster file with its passwords. Raises ConfigError, ApiError."""
    return config_of(insert_passwords(config_map["data"][FILE], await read_passwords(client)))
