"""The component of a cloud beside the API server: all controllers on one provider, for one cluster."""

from __future__ import annotations

import asyncio
import time
from collections.abc import AsyncIterator, Callable, Collection
from contextlib import asynccontextmanager
from typing import Any

from moorings_cloud.engine.errors import CloudError
from moorings_cloud.engine.intents import NAME, ConfigMapIntents
from moorings_cloud.engine.model import ResourceKey
from moorings_cloud.engine.provider import Provider
from moorings_cloud.engine.stacks import Stacks
from moorings_core.base.backoff import Backoff
from moorings_core.base.log import get_logger
from moorings_core.base.tasks import in_background
from moorings_core.client.events import EventRecorder
from moorings_core.client.informer import Informer
from moorings_core.client.resources import NAMESPACES, NODES, SERVICES
from moorings_core.ports.client import Client, Patch
from moorings_core.ports.cloud import Outlook
from moorings_core.ports.errors import ApiError, MooringsError, NotFound
from moorings_core.ports.objects import uid_of
from moorings_core.ports.sites import MAIN_SITE_NODES

from . import trouble
from .context import Cloud, Timing
from .node_controller import NodeController
from .outlook import outlook
from .route_controller import ROUTES, RouteController
from .service_controller import ServiceController
from .services import FINALIZER, classes_of, needs_cleanup, wants_load_balancer

log = get_logger(__name__)
LONGEST_RETRY = 60.0
DELETED_AT_ONCE = 16
TEMPORARY = (CloudError, ApiError, OSError, TimeoutError)
MakeProvider = Callable[[str], Provider]
"""Returns the provider for a cluster, by the UID of its namespace kube-system; blocks, as it imports the cloud's SDK"""


class CloudController:
    """Service, node and route controllers of one cloud. Each `run` begins with what the cloud and the API say, and nothing else."""

    def __init__(self, client: Client, make: MakeProvider, name: str, *, routes: bool = False, timing: Timing | None = None) -> None:
        """name: the cluster's. routes: whether the pod network needs the cloud's routes to the nodes' ranges."""
        self._client, self.make, self._name, self.routes, self._timing = client, make, name, routes, timing or Timing()

    async def run(self) -> None:
        """Serve until cancelled. Raises MooringsError where the provider can't be made; Services that wait say why, too."""
        try:
            made = await self._made()
        except MooringsError as error:
            async with self._telling() as events:
                await self._tell(events, (), error)
                await events.flush()
            raise
        async with self.opened(made) as cloud:
            try:
                async with asyncio.TaskGroup() as tasks:
                    tasks.create_task(NodeController(cloud).run())  # it needs only the machines, whatever else the cloud refuses
                    services = ServiceController(cloud, await self._connected(cloud))
                    routes = RouteController(cloud, lambda: services.facts, wanted=self.routes)
                    log.info("cloud controllers start", cloud=cloud.provider.name, stacks=len(cloud.stacks.inventory.stacks))
                    tasks.create_task(services.run())
                    tasks.create_task(routes.run())
                    await self._refresh(cloud, services, routes)
            finally:
                trouble.clear(cloud.provider.name)

    async def check_access(self) -> None:
        """Read the cloud's facts once. Raises MooringsError."""
        async with self.opened() as cloud:
            await cloud.stacks.call(cloud.provider.read_facts)

    async def outlook(self) -> Outlook:
        """See `ports.cloud.PlansResources`."""
        async with self.opened() as cloud:
            return await outlook(cloud, routes=self.routes)

    async def remove_all(self) -> None:
        """Delete everything that the cluster has in the cloud, and return when nothing is left."""
        async with self.opened() as cloud:
            await self._connected(cloud)
            delay = self._timing.retry
            while errors := await delete_stacks(cloud.stacks, cloud.stacks.inventory.stacks):
                log.warning("cloud resources are left, retrying", errors="; ".join(errors.values()), retry=delay)
                await asyncio.sleep(delay)
                delay = Backoff(self._timing.retry, LONGEST_RETRY).after(delay)
            await cloud.intents.clear()
            await self._release_services(classes_of(cloud.provider))

    async def _release_services(self, classes: Collection[str]) -> None:
        """Take the finalizer off Services: the next cloud may have none, and never do so; one that has puts it back. Raises ApiError."""
        release = {"metadata": {"$deleteFromPrimitiveList/finalizers": [FINALIZER]}}
        waiting = [each["metadata"] for each in (await self._client.list(SERVICES)).items if needs_cleanup(each, classes)]
        patches = [Patch(SERVICES, each["namespace"], each["name"], release, "strategic") for each in waiting]
        for result in await self._client.commit(patches) if patches else ():
            if isinstance(result, ApiError) and not isinstance(result, NotFound):
                raise result

    @asynccontextmanager
    async def opened(self, made: tuple[str, Provider] | None = None) -> AsyncIterator[Cloud]:
        """Yield the cloud with the cluster's nodes. Nothing was asked of it yet. Raises MooringsError where the provider can't be made."""
        cluster, provider = made or await self._made()
        intents = ConfigMapIntents(self._client, f"{NAME}-{provider.name}")
        nodes, stacks = Informer(self._client, NODES, labels=MAIN_SITE_NODES), Stacks(provider, intents)
        following = asyncio.create_task(nodes.run())
        try:
            await nodes.synced(timeout=3600)
            yield Cloud(self._client, provider, stacks, intents, nodes, cluster, self._name, self._timing)
        finally:
            following.cancel()
            await asyncio.gather(following, return_exceptions=True)
            stacks.close()

    async def _made(self) -> tuple[str, Provider]:
        """Return the cluster's UID and a new provider."""
        cluster = uid_of(await self._client.get(NAMESPACES, "kube-system"))
        return cluster, await asyncio.to_thread(self.make, cluster)

    async def _connected(self, cloud: Cloud) -> Any:
        """Return the cloud's facts once it answers and what exists is known. Until then Services that wait say why."""
        delay = self._timing.retry
        async with self._telling() as events:
            while True:
                try:
                    await cloud.stacks.start()
                    facts = await cloud.stacks.call(cloud.provider.read_facts)
                    trouble.report(cloud.provider.name, "resources", None)
                    return facts
                except TEMPORARY as error:
                    trouble.report(cloud.provider.name, "resources", error)
                    log.warning("the cloud can't be used, retrying", cloud=cloud.provider.name, error=str(error), retry=delay)
                    await self._tell(events, classes_of(cloud.provider), error)
                    await asyncio.sleep(delay)
                    delay = Backoff(self._timing.retry, LONGEST_RETRY).after(delay)

    @asynccontextmanager
    async def _telling(self) -> AsyncIterator[EventRecorder]:
        events = EventRecorder(self._client, "service-controller")
        async with in_background(events.run()):
            yield events

    async def _tell(self, events: EventRecorder, classes: Collection[str], error: Exception) -> None:
        try:
            for service in (await self._client.list(SERVICES)).items:
                if wants_load_balancer(service, classes):
                    events.event(service, "Warning", "SyncLoadBalancerFailed", f"Error syncing load balancer: {error}", every=600)
        except (ApiError, OSError, TimeoutError) as failure:
            log.warning("listing Services failed", error=str(failure))

    async def _refresh(self, cloud: Cloud, services: ServiceController, routes: RouteController) -> None:
        """Read now and then what exists, and have looked at what is not as it was known, and all routes."""
        while True:
            await asyncio.sleep(self._timing.refresh)
            try:
                await services.facts_reader.read(time.monotonic())
                for stack in await cloud.stacks.refresh() - {ROUTES}:
                    services.drifted(stack)
                services.check_members()
                routes.look_again()
                await cloud.intents.clear()
                trouble.report(cloud.provider.name, "resources", None)
            except TEMPORARY as error:
                trouble.report(cloud.provider.name, "resources", error)
                log.warning("reading the cloud's resources failed, retrying", error=str(error) or type(error).__name__)


async def delete_stacks(stacks: Stacks, names: Collection[str], only: Collection[ResourceKey] | None = None) -> dict[str, str]:
    """Delete stacks, what Services share last; return by stack why something is left. One that can't be deleted keeps no other."""
    errors, places = dict[str, str](), asyncio.Semaphore(DELETED_AT_ONCE)

    async def delete(stack: str) -> None:
        async with places:
            try:
                await stacks.apply(stack, (), only)
            except CloudError as error:
                errors[stack] = str(error)

    for of_services in (True, False):
        await asyncio.gather(*(delete(stack) for stack in sorted(names) if ("/" in stack) is of_services))
    return errors
