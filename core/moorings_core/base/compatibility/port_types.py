"""Types that only backends written for release 94d2a0b use. `port_shims` adds them to `ports.cloud` and `ports.node`."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Protocol

from moorings_core.ports.client import Client
from moorings_core.ports.cloud import LoadBalancer, M, Operation
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.node import NodeComponent, NodeContext


@dataclass(frozen=True, slots=True)
class Instance:
    """A machine that is, or was, a node. state: "running", "stopped", "gone"; addresses: (type, address) as in Node.status."""

    provider_id: str
    node: str
    state: str = "running"
    addresses: tuple[tuple[str, str], ...] = ()
    type: str = ""
    zone: str = ""
    region: str = ""


@dataclass(frozen=True, slots=True)
class Route:
    """The way to a node's pods that the cloud's own network knows."""

    cidr: str
    node: str
    blackhole: bool = False


@dataclass(frozen=True, slots=True)
class Disk:
    """A disk of the cloud. size in bytes; node: where it is attached, "" nowhere."""

    name: str
    size: int
    zone: str = ""
    node: str = ""
    parameters: Mapping[str, Any] = field(default_factory=dict)


class Part(Protocol[M]):
    """One kind of thing that a cloud has."""

    async def actual(self) -> Sequence[M]:
        """Return what is there and is ours, by owner tag."""

    def plan(self, desired: Sequence[M], actual: Sequence[M]) -> Sequence[Operation[M]]:
        """Return what leads from actual to desired. Pure."""

    async def apply(self, operation: Operation[M]) -> None:
        """Do one operation; done before is success."""


class CloudController(Protocol):
    """The cloud's controller beside the API server."""

    async def run(self) -> None:
        """Serve until cancelled. One at a time in a cluster: the caller elects."""


class CloudBackend(Protocol):
    """A cloud. Each part is None if the cloud does not offer that resource."""

    instances: Part[Instance] | None = None
    routes: Part[Route] | None = None
    load_balancers: Part[LoadBalancer] | None = None
    disks: Part[Disk] | None = None

    def node_component(self, context: NodeContext) -> NodeComponent | None:
        """Return the component that runs on this node, None when there is none."""

    def controller(self, client: Client, config: ClusterConfig) -> CloudController | None:
        """Return the controller that runs beside the API server, None when there is none. Raises MooringsError on bad parameters."""


class NodeComponentFactory(Protocol):
    """What an entry point of a node-side port names: it makes the component and touches nothing yet."""

    def __call__(self, context: NodeContext, parameters: Mapping[str, Any]) -> NodeComponent:
        """Return the component for this node; parameters are those of the cluster file."""
