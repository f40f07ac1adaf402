"""`moorings cloud speaker`: a cloud's part on a node, as the Helm chart runs it."""

import asyncio

from moorings_core.config.backends import create
from moorings_core.network.bird.daemon import BALANCERS, Bird
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.node import NodeContext
from moorings_core.processes.standalone.node import NodePort, apply_removals


class CloudPort(NodePort):
    """The port `cloud`."""

    name = "cloud"

    def __init__(self) -> None:
        self._is_running = False

    async def run(self, context: NodeContext) -> None:
        """Serve until cancelled. Raises MooringsError."""
        cloud = context.config.cloud
        component = await asyncio.to_thread(create, "cloud", cloud.backend, context, cloud.parameters)
        self._is_running = True
        try:
            # An upgrade that adds the speaker stores its cloud only after `helm --wait` has seen this pod ready.
            await (component.run() if component else asyncio.Event().wait())
        finally:
            self._is_running = False

    def obstacle(self) -> str:
        """Return why no address is announced, or ""."""
        return "" if self._is_running else "the speaker is not running"

    def clean_up(self, context: NodeContext) -> None:
        """Remove the speaker's rules, and end its BGP sessions."""
        Bird(context.run / "bgp").withdraw(BALANCERS)
        apply_removals(context.config.cloud.backend, context)

    def fixed_settings(self, config: ClusterConfig) -> object:
        """No swap changes the cloud here."""
        return super().fixed_settings(config), config.cloud
