"""The backend `external` of the ports proxy and DNS: another program serves, such as kube-proxy or CoreDNS."""

import asyncio
from collections.abc import Mapping
from typing import Any

from moorings_core.ports.node import NodeContext


class External:
    """A component that leaves the node alone."""

    def __init__(self) -> None:
        self.serving = asyncio.Event()
        self._leaving = asyncio.Event()

    async def run(self) -> None:
        """Wait until another backend serves."""
        self.serving.set()
        await self._leaving.wait()

    def leave(self) -> None:
        """End `run`."""
        self._leaving.set()


def create(context: NodeContext, parameters: Mapping[str, Any]) -> External:
    """Return the component."""
    return External()
