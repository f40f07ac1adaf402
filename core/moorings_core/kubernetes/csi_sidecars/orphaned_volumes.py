"""Orphaned volumes: a driver has them, but there is no PersistentVolume. They are reported, never deleted. An intent is durable before
CreateVolume and until the PersistentVolume exists, so orphans only come from removed finalizers or manually created volumes."""

import asyncio

from moorings_core.base.log import get_logger
from moorings_core.base.monitoring.metrics import Metric, register_source
from moorings_core.client.informer import Informer
from moorings_core.kubernetes.kubelet.csi.client import CsiError
from moorings_core.kubernetes.kubelet.csi.driver_registration import Driver

from .driver_assignment import Assignment, HasDrivers

log = get_logger(__name__)
LOOK_SECONDS = 300.0
PAGE = 500
NAME = "moorings_csi_orphaned_volumes"
HELP = "Volumes of a driver that no PersistentVolume names"


class OrphanedVolumes:
    """Compares ListVolumes with PersistentVolumes, of the drivers that this agent answers for."""

    def __init__(self, reach: Assignment, plugins: HasDrivers, volumes: Informer) -> None:
        self._assignment, self._plugins, self._volumes = reach, plugins, volumes
        self._before: dict[str, frozenset[str]] = {}
        self._counts: dict[str, int] = {}

    async def run(self) -> None:
        """Look now and then, until cancelled."""
        with register_source(lambda: [Metric(NAME, HELP, (("driver", d),), n, "gauge") for d, n in self._counts.items()]):
            while True:
                await asyncio.sleep(LOOK_SECONDS)
                for name in list(self._plugins.drivers):
                    driver = self._assignment.driver(name)
                    if driver is not None and "LIST_VOLUMES" in driver.controller and self._assignment.leads(driver):
                        await self.look(driver)

    async def look(self, driver: Driver) -> frozenset[str]:
        """Return the ids of volumes that nobody knew twice in a row: once may be a volume that is just being made."""
        try:
            present = await _ids(driver)
        except CsiError as error:
            log.warning("ListVolumes failed", driver=driver.name, error=str(error))
            return frozenset()
        sources = (volume["spec"].get("csi") or {} for volume in self._volumes.items.values())
        known = {source["volumeHandle"] for source in sources if source.get("driver") == driver.name}
        unknown = frozenset(present - known)
        lasting = unknown & self._before.get(driver.name, frozenset())
        self._before[driver.name] = unknown
        self._counts[driver.name] = len(lasting)
        for handle in sorted(lasting):
            log.warning("orphaned volume: no PersistentVolume", driver=driver.name, volume=handle)
        return lasting


async def _ids(driver: Driver) -> set[str]:
    found: set[str] = set()
    token = ""
    while True:
        answer = await driver.client.call("ListVolumes", max_entries=PAGE, starting_token=token)
        found |= {entry.volume.volume_id for entry in answer.entries}
        token = answer.next_token
        if not token:
            return found
