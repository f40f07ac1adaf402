"""What a data plane has to provide, and what it is given."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from typing import Protocol

from moorings_core.monitoring.metrics import Metric
from moorings_core.ports.node import NodeContext
from moorings_gateway.routing_table import Changes, RoutingTable

from .endpoints import Endpoints


class DataPlane(Protocol):
    """Serves the TCP frontends of a routing table. It goes on serving while the agent is away.

    It may have an attribute `taken_ports`: the node ports that it leaves out because another program holds them.
    """

    async def sync(self, table: RoutingTable, endpoints: Endpoints, changes: Changes, services: Collection[str]) -> None:
        """Follow changes of the table and of some Services' endpoints; the first call has everything as changes.

        It is called at least twice a second, also without changes. When it raises, all begins again with a new data plane.
        """

    def keep_alive(self, is_wanted: bool) -> None:
        """Say whether clients may keep their connections. If not, the next `sync` has those that are kept ended politely."""

    def metrics(self) -> Iterable[Metric]:
        """Return the metrics by route. May block."""

    async def close(self) -> None:
        """Release connections; what serves goes on."""

    async def stop(self) -> None:
        """Stop serving, once the requests under way are answered."""


def internal_ranges(context: NodeContext) -> list[str]:
    """Return the node's addresses and the pods' ranges. They use a Service's cluster IP, which its source ranges don't restrict."""
    return [*context.addresses, *context.config.network.pod_cidrs]
