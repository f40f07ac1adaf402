"""The gateway backend `none`: Ingresses and Gateways are left to other controllers."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from moorings_core.ports.backend import Component
from moorings_core.ports.gateway import RUN_DIRECTORY
from moorings_core.ports.node import NodeContext
from moorings_core.ports.server import ServerContext


def create(context: NodeContext | ServerContext, parameters: Mapping[str, Any]) -> Component | None:
    """Return what ends the HAProxy that a node may still have."""
    return _CleanUp(context.run / RUN_DIRECTORY) if isinstance(context, NodeContext) else None


@dataclass(frozen=True)
class _CleanUp:
    directory: Path

    async def run(self) -> None:
        from .haproxy.process import Process

        await asyncio.to_thread(Process(self.directory).stop)
        await asyncio.Event().wait()
