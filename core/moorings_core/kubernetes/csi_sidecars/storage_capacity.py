"""Storage capacity tracking: publishes a CSIStorageCapacity for each StorageClass and topology segment, for the scheduler.

Asked again every REFRESH_SECONDS and whenever a volume came or went there. Source: external-provisioner's capacity controller (KEP-1472).
"""

import asyncio
import hashlib
from collections.abc import Iterator
from contextlib import suppress

from moorings_core.base.backoff import Backoff
from moorings_core.base.component_helpers.csi_names import CAPACITY_DRIVER, CAPACITY_MANAGER
from moorings_core.base.log import get_logger
from moorings_core.base.polling import is_set_within
from moorings_core.base.protos import csi_pb2 as csi
from moorings_core.client.informer import Informer
from moorings_core.client.resources import CSI_STORAGE_CAPACITIES
from moorings_core.kubernetes.kubelet.csi.client import CsiError
from moorings_core.kubernetes.kubelet.csi.driver_registration import Driver, PluginWatcher
from moorings_core.ports.client import Client
from moorings_core.ports.errors import ApiError, NotFound
from moorings_core.ports.objects import Object, name_of

from .driver_assignment import DriverAssignment
from .quantities import quantity

log = get_logger(__name__)
REFRESH_SECONDS = 60.0
RETRY_SECONDS = 1.0
SETTLE_SECONDS = 1.0
NAMESPACE = "kube-system"
PREFIX = "csi.storage.k8s.io/"


class CapacityController:
    """Keeps the capacities of the drivers that this agent answers for."""

    def __init__(self, client: Client, reach: DriverAssignment, plugins: PluginWatcher, node: str) -> None:
        self._client, self._assignment, self._plugins, self._node = client, reach, plugins, node
        self._classes: Informer
        self._asked = asyncio.Event()
        self._urgent = asyncio.Event()
        """Set for a new driver or class: without a capacity the scheduler passes the node over"""
        self._written: dict[str, Object | None] = {}
        """What was written; None: written, but not known to be there still"""

    def listen(self, classes: Informer, volumes: Informer) -> None:
        """Look again when a class or a volume comes or goes."""
        self._classes = classes
        classes.on_change(lambda old, new: self._ask_now())
        volumes.on_change(self._volume_changed)
        self._assignment.csi_drivers.on_change(lambda old, new: self._ask_now())

    def _volume_changed(self, old: Object | None, new: Object | None) -> None:
        volume = new or old
        assert volume is not None
        if (old is None or new is None) and self._assignment.answers_for(volume) is not None:
            self._asked.set()

    def enqueue_all(self) -> None:
        """Ask soon, and write what is there already as well: the server removes what no driver on any node stands for."""
        self._written = dict.fromkeys(self._written)
        self._ask_now()

    def _ask_now(self) -> None:
        self._asked.set()
        self._urgent.set()

    async def run(self) -> None:
        """Keep them until cancelled."""
        failures = 0
        while True:
            whole = False
            try:
                whole = await self._refresh()
            except (ApiError, OSError, TimeoutError) as error:
                log.warning("publishing storage capacities failed", error=str(error))
            failures = 0 if whole else failures + 1
            delay = REFRESH_SECONDS if whole else Backoff(RETRY_SECONDS, REFRESH_SECONDS / 2).delay(failures)
            for event, seconds in ((self._asked, delay), (self._urgent, SETTLE_SECONDS)):
                await is_set_within(event, seconds)
            self._asked.clear()
            self._urgent.clear()

    async def _refresh(self) -> bool:
        """Bring the objects to what the drivers say; return whether all of them said something."""
        wanted, whole = {}, True
        for driver, storage_class in self._pairs():
            try:
                made = await self._ask(driver, storage_class)
            except CsiError as error:
                log.warning("GetCapacity failed", driver=driver.name, error=str(error))
                whole = False
                continue
            wanted[name_of(made)] = made
        for name in {**wanted, **self._written}:
            try:
                await self._bring(name, wanted.get(name))
            except ApiError as error:
                log.warning("writing a storage capacity failed", name=name, error=str(error))
                whole = False
        return whole

    async def _bring(self, name: str, made: Object | None) -> None:
        """Bring one object to what its driver says, None: to nothing. Raises ApiError."""
        if made is None:
            await self._remove(name)
        elif self._written.get(name) != made:
            await self._write(made)
            self._written[name] = made

    def _pairs(self) -> Iterator[tuple[Driver, Object]]:
        for storage_class in list(self._classes.items.values()):
            driver = self._assignment.driver(storage_class["provisioner"])
            if driver is None or "GET_CAPACITY" not in driver.controller or not self._assignment.leads(driver):
                continue
            if self._assignment.csi_drivers.spec(driver.name).get("storageCapacity"):
                yield driver, storage_class

    async def _ask(self, driver: Driver, storage_class: Object) -> Object:
        parameters = {k: v for k, v in (storage_class.get("parameters") or {}).items() if not k.startswith(PREFIX)}
        place = csi.Topology(segments=driver.topology) if driver.topology else None
        answer = await driver.client.call("GetCapacity", parameters=parameters, accessible_topology=place)
        name = name_of(storage_class)
        key = "/".join((driver.name, name, *(f"{k}={v}" for k, v in sorted(driver.topology.items()))))
        made: Object = {
            "apiVersion": "storage.k8s.io/v1",
            "kind": "CSIStorageCapacity",
            "metadata": {
                "name": f"csisc-{hashlib.sha256(key.encode()).hexdigest()[:20]}",
                "namespace": NAMESPACE,
                "labels": {**CAPACITY_MANAGER, CAPACITY_DRIVER: driver.name},
            },
            "storageClassName": name,
            "nodeTopology": {"matchLabels": dict(driver.topology)},
            "capacity": quantity(answer.available_capacity),
        }
        if answer.HasField("maximum_volume_size"):
            made["maximumVolumeSize"] = quantity(answer.maximum_volume_size.value)
        return made

    async def _write(self, made: Object) -> None:
        changed = {"capacity": made["capacity"], "maximumVolumeSize": made.get("maximumVolumeSize")}
        try:
            await self._client.patch(CSI_STORAGE_CAPACITIES, name_of(made), NAMESPACE, changed)
        except NotFound:
            await self._client.create(CSI_STORAGE_CAPACITIES, made)

    async def _remove(self, name: str) -> None:
        with suppress(NotFound):
            await self._client.delete(CSI_STORAGE_CAPACITIES, name, NAMESPACE)
        del self._written[name]
