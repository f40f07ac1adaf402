"""Waits for storage drivers that the nodes have been told to start."""

import asyncio
from collections.abc import Iterable

from moorings_core.base.command_errors import SwapTimeout
from moorings_core.base.component_helpers.csi_names import CAPACITY_DRIVER
from moorings_core.base.component_helpers.csi_nodes import capacity_test, drivers_by_node
from moorings_core.base.name_lists import some
from moorings_core.base.polling import until_async
from moorings_core.client.resources import CSI_DRIVERS, CSI_NODES, CSI_STORAGE_CAPACITIES, NODES
from moorings_core.config.storage_choice import ERROR, Drivers, backend_of, is_cloud_disks
from moorings_core.kubernetes.api.version_skew import has_agent
from moorings_core.ports import conditions
from moorings_core.ports.client import Client
from moorings_core.ports.objects import Object, labels_of, name_of
from moorings_core.ports.simulation import REAL_NODES
from moorings_core.ports.sites import SITE
from moorings_core.swaps.requests import SwapRefused
from moorings_core.volumes.planning.cluster_view import listed
from moorings_core.volumes.planning.driver_set import provisioner

POLL_SECONDS = 0.2


async def registered(client: Client, drivers: Drivers, timeout: float | None) -> None:
    """Wait until every Ready node has registered drivers. Raises SwapRefused where one says why it can't, SwapTimeout."""
    names, late = {provisioner(backend, given) for backend, given in drivers.items()}, ["any node"]
    portable = {provisioner(backend, given) for backend, given in drivers.items() if not is_cloud_disks(backend_of(backend))}
    try:
        async with asyncio.timeout(timeout):
            while names:
                nodes = await _ready_nodes(client)
                has = drivers_by_node(await listed(client, CSI_NODES))
                needs = {name: portable if SITE in (metadata.get("labels") or {}) else names for name, metadata in nodes.items()}
                if not (late := [name for name in nodes if not needs[name] <= has.get(name, set())]):
                    return
                errors = [f"{name}: {(nodes[name].get('annotations') or {}).get(ERROR, '')}" for name in late]
                if refusals := [error for error in errors if any(f" {backend}: " in error for backend in drivers)]:
                    raise SwapRefused(some(refusals, "; "))
                await asyncio.sleep(POLL_SECONDS)
    except TimeoutError:
        raise SwapTimeout(f"{', '.join(sorted(names))} has not registered on {', '.join(late[:10])} after {timeout:g}s") from None


async def capacities_published(client: Client, storage_class: Object, timeout: float | None) -> None:
    """Wait until every Ready node has a capacity for a class, if its driver publishes any. Raises SwapTimeout."""
    if not (await client.get(CSI_DRIVERS, storage_class["provisioner"]))["spec"].get("storageCapacity"):
        return

    async def has_reported() -> bool:
        capacities = await listed(client, CSI_STORAGE_CAPACITIES)
        return has_capacities(storage_class, capacities, await listed(client, NODES, labels=REAL_NODES))

    def too_late() -> SwapTimeout:
        return SwapTimeout(f"{storage_class['provisioner']} has not reported its capacity after {timeout:g}s")

    await until_async(has_reported, timeout, POLL_SECONDS, too_late)


def has_capacities(storage_class: Object, capacities: Iterable[Object], nodes: Iterable[Object]) -> bool:
    """Whether every Ready node has a capacity from the driver of a class. Those of an earlier class of its name may linger."""
    driver = storage_class["provisioner"]
    own = [capacity for capacity in capacities if labels_of(capacity).get(CAPACITY_DRIVER, driver) == driver]
    has_capacity = capacity_test(own, name_of(storage_class))
    return all(has_capacity(labels_of(node)) for node in nodes if has_agent(node) and conditions.is_true(node, "Ready"))


async def _ready_nodes(client: Client) -> dict[str, Object]:
    """Return the metadata of the Ready nodes with an agent, by name."""
    return {
        name_of(node): node["metadata"]
        for node in await listed(client, NODES, labels=REAL_NODES)
        if has_agent(node) and conditions.is_true(node, "Ready")
    }
