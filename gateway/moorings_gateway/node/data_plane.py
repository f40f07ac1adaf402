"""What a data plane has to provide, and what it is given."""

from abc import ABC, abstractmethod
from collections.abc import Collection, Iterable

from moorings_core.base.monitoring.metrics import Metric
from moorings_core.ports.node import NodeContext
from moorings_gateway.routing_table import Changes, RoutingTable

from .endpoints import Endpoints


class DataPlane(ABC):
    """Serves the TCP frontends of a routing table. It goes on serving while the agent is away.

    It connects from the addresses of `endpoints.sources`, which may differ at any `sync`. Otherwise policies take it for its node.

    It binds as root with SO_REUSEPORT, and listens when `sync` returns: in a swap two data planes share the ports for a moment.
    """

    taken_ports: Collection[int] = ()
    """The node ports that it leaves out because another program holds them."""
    serves_standby_ports = False
    """Whether it listens on all of `model.node_ports`, so that `nodePorts` can be swapped."""

    @abstractmethod
    async def sync(self, table: RoutingTable, endpoints: Endpoints, changes: Changes, services: Collection[str]) -> None:
        """Follow changes of the table and of some Services' endpoints; the first call has everything as changes.

        It is called at least twice a second, also without changes. When it raises, all begins again with a new data plane.
        """

    @abstractmethod
    def keep_alive(self, is_wanted: bool) -> None:
        """Say whether clients may keep their connections. If not, the next `sync` has those that are kept ended politely."""

    @abstractmethod
    def metrics(self) -> Iterable[Metric]:
        """Return the metrics by route. May block."""

    @abstractmethod
    async def close(self) -> None:
        """Release connections; what serves goes on."""

    @abstractmethod
    async def stop(self) -> None:
        """Stop serving, once the requests under way are answered."""

    def is_running(self) -> bool:
        """Whether it needs the routes once more, by `hand_over`, to stop without a failed request."""
        return False

    async def hand_over(self, table: RoutingTable, endpoints: Endpoints) -> None:
        """Close the node ports, and answer what still comes on kept connections. `stop` follows."""


def internal_ranges(context: NodeContext) -> list[str]:
    """Return the node's addresses and the pods' ranges. They use a Service's cluster IP, which its source ranges don't restrict."""
    return [*context.addresses, *context.pod_cidrs]
