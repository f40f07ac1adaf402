"""The cloud backend `metal`, as `ports.backend` asks for it."""

import asyncio
from collections.abc import Mapping, Sequence
from importlib import import_module
from typing import Any

from moorings_core.ports.backend import Component
from moorings_core.ports.node import NodeContext
from moorings_core.ports.server import ServerContext

from . import bgp
from .egress import parse_settings
from .pools import Pool, parse_pools
from .speaker import Speaker


class Controller:
    """The controller, imported when it runs: agents, which load this module too, have no use for it."""

    def __init__(self, context: ServerContext, pools: Sequence[Pool], *, metallb: bool = False) -> None:
        self._metallb = metallb
        self._context, self._pools = context, pools

    async def run(self) -> None:
        """Give Services their addresses until cancelled."""
        module = await asyncio.to_thread(import_module, f"{__package__}.controller")
        await module.MetalController(self._context.client, self._pools, self._context.config, metallb=self._metallb).run()


def create(context: NodeContext | ServerContext, parameters: Mapping[str, Any]) -> Component:
    """Return what gives Services their addresses, or what announces these on a node. Raises PoolError, NetworkError."""
    metallb = parameters.get("metallb") is True
    if isinstance(context, ServerContext):
        return Controller(context, parse_pools(parameters), metallb=metallb)
    objects = None
    if metallb:
        from .metallb.objects import MetalLbObjects  # every agent imports this module, and few need these

        objects = MetalLbObjects(context.client, parse_pools(parameters), context.config)
    return Speaker(
        context, bgp.parse(parameters), layer2=parameters.get("layer2") is not False, metallb=objects, egress=parse_settings(parameters)
    )


def check(parameters: Mapping[str, Any]) -> None:
    """Raise PoolError when the pools are not written as they have to be, NetworkError when BGP can't work."""
    parse_pools(parameters)
    parse_settings(parameters)
    bgp.check(parameters)
