"""The gateway backend `haproxy`, for HAProxy 2.6 as Debian 12 has it.

Only frontends stand in its configuration. Rules are entries of maps, and backends are slots to which servers are added, so both change
through the runtime API; users' text is percent-encoded there. A rule that only forwards is served by map lookups, any other by lua/.
"""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from dataclasses import dataclass
from functools import partial
from importlib import import_module
from pathlib import Path
from typing import Any

from moorings_core.ports.backend import Component
from moorings_core.ports.node import NodeContext
from moorings_core.ports.server import ServerContext


def create(context: NodeContext | ServerContext, parameters: Mapping[str, Any]) -> Component:
    """Return the controller, or what drives a node's HAProxy."""
    return _Gateway(context, parameters)


def check(parameters: Mapping[str, Any]) -> None:
    """Raise MooringsError where HAProxy is not installed."""
    from .process import program

    program()


def clean_up(directory: Path) -> None:
    """Let the HAProxy of a run directory finish its connections, and remove its files. Blocks."""
    from .process import Process

    Process(directory).stop()


@dataclass(frozen=True)
class _Gateway:
    """Imports its half in a thread when it runs: neither place needs the other's."""

    context: NodeContext | ServerContext
    parameters: Mapping[str, Any]

    async def run(self) -> None:
        if isinstance(self.context, ServerContext):
            controller = await asyncio.to_thread(import_module, "moorings_gateway.controller.main")
            await controller.GatewayController(self.context.client, self.parameters).run()
        else:
            node, driver = [
                await asyncio.to_thread(import_module, f"moorings_gateway.{each}") for each in ("node.component", "haproxy.driver")
            ]
            await node.GatewayNode(self.context, self.parameters, partial(driver.Haproxy.of, self.context, self.parameters)).run()
