"""Addons of a cluster: what runs beside the API server or on nodes without being part of moorings. Cloud and gateway are two."""

import asyncio
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Literal, NamedTuple

from moorings_core.base.supervise import Run
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.node import NodeContext
from moorings_core.ports.server import ServerContext

from .backends import create, load


class Addon(NamedTuple):
    """An addon that a cluster file chooses. name: "" for the cloud."""

    port: Literal["cloud", "gateway", "addon"]
    name: str
    backend: str
    parameters: Mapping[str, Any]

    @property
    def component(self) -> str:
        """The name of its components in logs."""
        return f"addon {self.name}" if self.port == "addon" else self.port


def on_nodes(config: ClusterConfig) -> Sequence[Addon]:
    """Return the addons that run as the file said at the process' start: all but cloud and gateway, which are swapped."""
    return [Addon("addon", addon.name, addon.backend, addon.parameters) for addon in config.addons]


def with_own_user(config: ClusterConfig) -> Sequence[Addon]:
    """Return the addons that run beside the API server as a user of their own, with the rights that they declare."""
    gateway = Addon("gateway", "gateway", config.gateway.backend, config.gateway.parameters)
    return on_nodes(config) if gateway.backend == "none" else [gateway, *on_nodes(config)]


async def run_addon(addon: Addon, context: NodeContext | ServerContext, elect: Callable[[Run], Run] = lambda run: run) -> None:
    """Run an addon's component for a place until cancelled; where it has none there, do nothing until then.

    elect: returns the component's `run` with leader election. Raises what the backend raises: the caller supervises.
    """
    await asyncio.to_thread(load, addon.port, addon.backend)  # an import may take long
    component = create(addon.port, addon.backend, context, addon.parameters)
    if component is None:
        await asyncio.Event().wait()
    else:
        await elect(component.run)()
