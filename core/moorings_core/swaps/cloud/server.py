"""Runs beside the API server the cloud in use, and empties those that the cluster is leaving once their swap allows it.

The annotations of `config/cloud_choice.py` say which they are. Until the first swap the server's own cluster file counts.
"""

import asyncio
from collections.abc import Callable, Hashable
from dataclasses import replace
from functools import partial

from moorings_core.base.supervise import ChangingComponents, Run, supervise
from moorings_core.client.editing import only_for, retry_on_conflict
from moorings_core.client.resources import CONFIG_MAPS
from moorings_core.config.backend_calls import await_backend
from moorings_core.config.cloud_choice import LEAVING, read_choice, written_list
from moorings_core.config.cluster_map import NAME, NAMESPACE
from moorings_core.config.parameters import is_routed_outside
from moorings_core.config.range_record import with_record
from moorings_core.ports.backend import Component
from moorings_core.ports.cloud import OwnsResources
from moorings_core.ports.cluster import CloudConfig, NetworkConfig
from moorings_core.ports.objects import Object
from moorings_core.ports.server import ServerContext
from moorings_core.swaps.directives import Stage
from moorings_core.swaps.follower import Assignment, SwapFollower
from moorings_core.swaps.node_loop import cancel_tasks

from .components import component_of, identity, run_cloud, with_passwords
from .departure import Departure
from .marks import unmark

LEASE = "cloud-controller-manager"
REMOVAL_SECONDS = 900.0
LINGER_SECONDS = 10.0
"""How long a component goes on after its last Service where it can't say when it is done: `metal` deletes Leases"""
Elect = Callable[[str, Run], Run]
"""Returns work that is done in one server at a time, by the name of a Lease"""


class ServerClouds:
    """The clouds' components on one server."""

    def __init__(self, context: ServerContext, elect: Elect) -> None:
        self._context = context
        self._client = context.client
        self._elect = elect

    async def run(self) -> None:
        """Serve until cancelled."""
        async with (
            ChangingComponents("cloud") as components,
            SwapFollower(self._client, "cloud") as cloud,
            SwapFollower(self._client, "network") as network,
        ):
            while True:
                assignment = await cloud.assignment()
                pod_network = self._network(await network.assignment())
                if not cloud.changed.is_set():  # otherwise the annotations are newer than the assignment
                    await components.keep(self._wanted(cloud.config_map, assignment, pod_network))
                await cloud.changed.wait()  # both followers share one watch

    def _network(self, assignment: Assignment) -> NetworkConfig:
        """Return the pod network; during its swap, the side that needs the cloud's routes."""
        choices = filter(None, (assignment.active, assignment.standby))
        networks = [replace(self._context.config.network, backend=choice.backend, parameters=choice.parameters) for choice in choices]
        return max(networks, key=is_routed_outside)

    def _wanted(self, config_map: Object | None, assignment: Assignment, network: NetworkConfig) -> dict[Hashable, Run]:
        choice = read_choice(config_map)
        in_use = with_passwords(choice.in_use, assignment) if choice.in_use else self._context.config.cloud
        config = with_record(replace(self._context.config, network=network, cloud=in_use), config_map)
        context = ServerContext(self._client, config)
        work: dict[Hashable, Run] = {}
        key = identity(in_use), is_routed_outside(network), config.network.pod_cidrs, config.services.cidrs
        work[key] = partial(run_cloud, context, in_use, partial(self._elect, LEASE))
        for cloud in (with_passwords(cloud, assignment) for cloud in choice.leaving):
            elect = partial(self._elect, f"{LEASE}-{cloud.backend}")
            if assignment.stage in (None, Stage.RETIRE, Stage.DISCARD):
                work[cloud.backend, "emptied"] = elect(partial(self._leave, context, cloud, choice.drain))
            else:
                work[cloud.backend, "kept"] = partial(run_cloud, context, cloud, elect, leaving=True)
        return work

    async def _leave(self, context: ServerContext, cloud: CloudConfig, drain: float) -> None:
        if (component := await component_of(context, cloud, leaving=True)) is not None:
            has_successor = await component_of(context, context.config.cloud) is not None
            await _empty(component, cloud.backend, Departure(self._client, cloud.backend, drain, has_successor=has_successor))
        await self._forget(cloud.backend)
        await asyncio.Event().wait()  # what was written ends this task

    async def _forget(self, backend: str) -> None:
        async def attempt() -> None:
            config_map = await self._client.get(CONFIG_MAPS, NAME, NAMESPACE)
            others = [cloud for cloud in read_choice(config_map).leaving if cloud.backend != backend]
            if not others:
                await unmark(self._client)
            patch = {"metadata": {"annotations": {LEAVING: written_list(others)}}}
            await self._client.patch(CONFIG_MAPS, NAME, NAMESPACE, only_for(config_map, patch))

        await retry_on_conflict(attempt)


async def _empty(component: Component, backend: str, departure: Departure) -> None:
    working = asyncio.create_task(supervise(f"cloud {backend}", component.run))
    try:
        await departure.run()
        if not isinstance(component, OwnsResources):
            await asyncio.sleep(LINGER_SECONDS)
    finally:
        await cancel_tasks([working])
    if isinstance(component, OwnsResources):
        await await_backend(backend, component.remove_all(), REMOVAL_SECONDS)
