"""Backend `external`: another CNI plugin wires pods, and moorings keeps nothing of its pod network on the node."""

import asyncio
import json
from collections.abc import Mapping
from typing import Any

from moorings_core.ports.node import NodeContext

from . import cleanup, install


class External:
    """A `ports.network.ExternalNetwork`."""

    def __init__(self, context: NodeContext, parameters: Mapping[str, Any]) -> None:
        self._conf, self._bin = install.directories(context, parameters)

    async def run(self) -> None:
        """Wait: the runtime alone says whether the network is ready."""
        await asyncio.Event().wait()

    def replaces_own_network(self) -> bool:
        """Whether moorings' configuration is installed."""
        return any((self._conf / name).exists() for name in install.CONFIG_NAMES)

    def missing(self) -> str:
        """Return what the runtime would lack without moorings' files, or ""."""
        path = install.foreign_configuration(self._conf)
        if path is None:
            return f"{self._conf} has no configuration of another CNI plugin"
        try:
            network = json.loads(path.read_bytes())
            names = [str(plugin["type"]) for plugin in network.get("plugins", [network])]
        except (OSError, ValueError, LookupError, TypeError, AttributeError) as error:
            return f"{path} is not a CNI configuration: {error}"
        absent = install.absent_plugins(self._bin, [*names, install.LOOPBACK])
        return f"{self._bin} lacks {', '.join(absent)}" if absent else ""

    def clear(self) -> None:
        """Remove moorings' files, routes, tunnels and rules."""
        for removal in cleanup.plan(self._conf, self._bin):
            removal.apply()


class ExternalBackend:
    """The entry point."""

    def create(self, context: NodeContext, parameters: Mapping[str, Any]) -> External:
        """Return the node's component."""
        return External(context, parameters)


backend = ExternalBackend()
