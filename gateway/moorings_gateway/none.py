"""The gateway backend `none`: Ingresses and Gateways are left to other controllers."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any

from moorings_core.config.backends import installed, load
from moorings_core.ports.backend import Component
from moorings_core.ports.gateway import RUN_DIRECTORY
from moorings_core.ports.node import NodeContext

if TYPE_CHECKING:
    from moorings_core.ports.server import ServerContext


def create(context: NodeContext | ServerContext, parameters: Mapping[str, Any]) -> Component | None:
    """Return what ends the data plane that another backend has left on a node, if there is one."""
    if isinstance(context, NodeContext) and (directory := context.run / RUN_DIRECTORY).exists():
        return _CleanUp(directory)
    return None


@dataclass(frozen=True)
class _CleanUp:
    directory: Path

    async def run(self) -> None:
        await asyncio.to_thread(self._ask_backends)
        await asyncio.Event().wait()

    def _ask_backends(self) -> None:
        for name in installed("gateway"):
            if clean_up := getattr(load("gateway", name), "clean_up", None):
                clean_up(self.directory)
