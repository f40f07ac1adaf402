"""The cloud backend `libvirt`, as `ports.backend` asks for it; and what makes machines for nodes, as `ports.cloud` does."""

import asyncio
from collections.abc import Mapping
from importlib.util import find_spec
from typing import Any

from moorings_cloud import metal
from moorings_cloud.controller import backend
from moorings_cloud.controller.component import CloudController
from moorings_cloud.controller.node_controller import NodeController
from moorings_cloud.metal.pools import parse_pools
from moorings_cloud.parameters import LIBVIRT, METAL
from moorings_core.base.supervise import run_all
from moorings_core.ports.backend import Component
from moorings_core.ports.cloud import Machines
from moorings_core.ports.node import NodeContext
from moorings_core.ports.server import ServerContext

from .connection import Hypervisors, MissingBinding, hypervisors
from .fencing import Fencing
from .machines import LibvirtMachines
from .provider import LibvirtProvider


class LibvirtController:
    """What runs beside the API server: addresses for Services, Nodes that know their machines, and fencing. One that fails ends no other.

    machines: opens the provider; its controllers of load balancers and routes don't run. addresses: metal's controller.
    """

    def __init__(self, machines: CloudController, addresses: Component | None) -> None:
        self._machines, self._addresses = machines, addresses

    async def run(self) -> None:
        """Serve until cancelled."""
        parts = {"machines": self._follow_machines}
        if self._addresses is not None:
            parts["addresses"] = self._addresses.run
        await run_all(dict(parts))

    async def _follow_machines(self) -> None:
        async with self._machines.opened() as cloud, asyncio.TaskGroup() as tasks:
            tasks.create_task(NodeController(cloud).run())
            tasks.create_task(Fencing(cloud).run())


def create(context: NodeContext | ServerContext, parameters: Mapping[str, Any]) -> Component | None:
    """Return the controllers, or on a node what announces addresses of Services; None there without pools. Raises MooringsError."""
    backend.check(parameters, LIBVIRT)
    given = {each.name: parameters[each.name] for each in METAL.parameters if each.name in parameters}
    addresses = metal.create(context, given) if given else None
    if not isinstance(context, ServerContext):
        return addresses
    machines = CloudController(context.client, lambda cluster: create_provider(parameters, cluster=cluster), context.config.name)
    return LibvirtController(machines, addresses)


def create_provider(parameters: Mapping[str, Any], *, cluster: str) -> LibvirtProvider:
    """Return the provider; it connects later. cluster: the UID of the namespace kube-system."""
    return LibvirtProvider(Hypervisors(hypervisors(parameters.get("hypervisors"))), parse_pools(parameters))


def machines(parameters: Mapping[str, Any], *, cluster: str) -> Machines:
    """Return what makes machines. Raises MooringsError."""
    backend.check(parameters, LIBVIRT)
    known = Hypervisors(hypervisors(parameters.get("hypervisors")))
    return LibvirtMachines(known, cluster, str(parameters.get("pool") or "default"), parameters.get("machines") or {})


def check(parameters: Mapping[str, Any]) -> None:
    """Raise MooringsError where libvirt's binding is missing, or a parameter is wrong."""
    backend.check(parameters, LIBVIRT)
    metal.check(parameters)
    if find_spec("libvirt") is None:
        raise MissingBinding
