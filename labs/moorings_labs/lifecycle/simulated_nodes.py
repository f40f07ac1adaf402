"""The simulated nodes of a lab, which its server runs: `up` waits for them, and removes the last ones."""

from __future__ import annotations

import asyncio
import time

from moorings_core.base import patience
from moorings_core.base.component_helpers.node_conditions import takes_pods
from moorings_core.base.supervise import until
from moorings_core.client.http import HttpClient
from moorings_core.client.informer import Informer
from moorings_core.client.paging import PAGE, pages_of
from moorings_core.client.resources import NODES
from moorings_core.kubernetes.simulated_nodes.node_objects import OWNER
from moorings_core.kubernetes.simulated_nodes.outages import reach
from moorings_core.ports.client import Delete
from moorings_core.ports.errors import ApiError, NotFound
from moorings_core.ports.objects import Object, name_of
from moorings_core.ports.simulation import SIMULATED
from moorings_labs.lab import Lab, LabTimeout


async def wait_for_simulated(lab: Lab, timeout: float) -> None:
    """Wait until each has been Ready, or is cut off on purpose. Raises LabTimeout."""
    missing, done = {name for group in lab.config.lab.simulated for name in group.names}, asyncio.Event()

    def note(old: Object | None, new: Object | None) -> None:
        if new is not None and (takes_pods(new) or reach(new, lab.config.lab.simulation.outages, time.time()).cut_off):
            missing.discard(name_of(new))
        if not missing:
            done.set()

    client = HttpClient.from_kubeconfig(lab.layout.kubeconfig)
    nodes = Informer(client, NODES, labels=SIMULATED, page=PAGE, packed=True)
    nodes.on_change(note)
    try:
        async with client, patience.timeout(timeout):
            await until(done, nodes.run())
    except TimeoutError:
        which = f"{len(missing)} simulated nodes, {min(missing, default='')} for one,"
        raise LabTimeout(f"{which} are not Ready after {timeout:g}s. Next: moorings logs {lab.state.name}/{lab.server}") from None


async def remove_simulated(lab: Lab) -> None:
    """Delete the Nodes of a lab whose file has no simulated ones any more: its server runs no simulator that would. Raises ApiError."""
    async with HttpClient.from_kubeconfig(lab.layout.kubeconfig) as client:
        found = [node["metadata"] async for node in pages_of(client, NODES, labels=SIMULATED)]
        own = [Delete(NODES, "", each["name"]) for each in found if (each.get("annotations") or {}).get(OWNER) == lab.config.name]
        for start in range(0, len(own), PAGE):
            for result in await client.commit(own[start : start + PAGE]):
                if isinstance(result, ApiError) and not isinstance(result, NotFound):
                    raise result
