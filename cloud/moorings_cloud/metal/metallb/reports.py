"""The controller's part for MetalLB's objects: installs their kinds, and writes their statuses, Events and passwords."""

import asyncio
from collections.abc import Callable

from moorings_cloud.metal.pool_objects import PoolUse
from moorings_cloud.metal.pool_status import PoolStatusWriter
from moorings_core.client.events import EventRecorder
from moorings_core.ports.client import Client

from .definitions import GROUP, NAMESPACE, POOLS, install
from .objects import MetalLbObjects
from .passwords import PasswordCopier


class MetalLbReports:
    """Tells the authors of objects what became of them."""

    def __init__(self, client: Client, objects: MetalLbObjects, events: EventRecorder, use_of: Callable[[str], PoolUse]) -> None:
        self._client = client
        self._events = events
        self._reported: dict[str, str] = {}
        self._copier = PasswordCopier(client)
        self.objects = objects
        self.statuses = PoolStatusWriter(client, objects.informers[POOLS], use_of, NAMESPACE)

    async def run(self) -> None:
        """Serve until cancelled. Statuses under a real MetalLB's definition are left to it."""
        owns_pools = await install(self._client)
        async with asyncio.TaskGroup() as group:
            for informer in self.objects.informers.values():
                group.create_task(informer.run())
            group.create_task(self._copier.informer.run())
            group.create_task(self._copier.run())
            if owns_pools:
                group.create_task(self.statuses.run())

    def report(self) -> None:
        """Create an Event for each new warning, and queue the pools' statuses and the peers' passwords."""
        peers = self.objects.configuration.peers.values()
        self._copier.publish({peer.secret: peer.neighbor.config.routers[0].password for peer in peers if peer.secret})
        warnings = self.objects.configuration.warnings
        self.statuses.problems = {name: text for (resource, name), text in warnings.items() if resource == POOLS}
        self.statuses.changed(key.name for key in self.objects.informers[POOLS].items)
        reported = {}
        for (resource, name), text in warnings.items():
            metadata = (self.objects.informers[resource].get(name, NAMESPACE) or {})["metadata"]
            reported[metadata["uid"]] = text
            if self._reported.get(metadata["uid"]) != text:
                subject = {"apiVersion": f"{GROUP}/{resource.version}", "kind": resource.kind, "metadata": metadata}
                self._events.event(subject, "Warning", "UnsupportedConfiguration", text)
        self._reported = reported
