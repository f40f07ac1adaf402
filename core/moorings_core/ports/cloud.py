"""The cloud port manages resources outside the cluster, such as load balancers and machines.

A backend is created like an addon (see `ports.backend`), and may have a component beside the API server and one on every node. It plans
with the values in this module: `plan(desired, desired)` must be empty, and operations must be idempotent. The contract suite is
`moorings_testing.contracts.cloud`.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from enum import IntEnum
from typing import Any, Generic, Protocol, TypeVar, runtime_checkable

from .objects import Key

M = TypeVar("M")
UNINITIALIZED = "node.cloudprovider.kubernetes.io/uninitialized"
"""The taint with which a node registers if the cloud initializes nodes. The cloud's controller removes it (KEP-2392)."""
PROVIDED_IP = "alpha.kubernetes.io/provided-node-ip"
"""The annotation of such a node that lists its agent's given addresses, separated by commas. Source: k8s.io/cloud-provider/api."""
PENDING_REASON = "Pending"
"""The reason of a false `ready_condition` while nothing has failed."""


def ready_condition(cloud: str) -> str:
    """Return the type of the Service condition in which the named cloud reports whether the load balancer is ready.

    If a cloud writes no such condition, its load balancer counts as ready once it has an address.
    """
    return f"{cloud}.moorings.dev/LoadBalancerReady"


@runtime_checkable
class OwnsResources(Protocol):
    """A cloud's component beside the API server that owns resources outside the cluster."""

    async def remove_all(self) -> None:
        """Delete all of the cluster's resources in the cloud, and wait until they are gone. This is called instead of `run`."""


@runtime_checkable
class ChecksAccess(Protocol):
    """A cloud's component beside the API server that can tell before a swap whether its parameters and credentials work."""

    async def check_access(self) -> None:
        """Test the parameters and credentials by reading from the cloud, without changing anything.

        Raises:
            MooringsError: The read failed. The message includes the cloud's response.
        """


@dataclass(frozen=True, slots=True)
class Outlook:
    """What a cloud's component would do to its resources. Their groups are named by a Service, as NAMESPACE/NAME, or by a word.

    Attributes:
        pending: The groups that it would change.
        problems: For each group that it can't build, and each node that its resources would miss, the reason.
        addresses: For each Service that has addresses, those that it would keep.
        unadmitted: The groups that would stay without their firewall rules.
    """

    pending: Sequence[str]
    problems: Mapping[str, str]
    addresses: Mapping[Key, Sequence[str]]
    unadmitted: Sequence[str] = ()


@runtime_checkable
class PlansResources(Protocol):
    """A cloud's component beside the API server that can tell a swap of its parameters what would change."""

    async def outlook(self) -> Outlook:
        """Compare the cloud's resources with those that these parameters ask for, by reading alone. This is called instead of `run`.

        Raises:
            MooringsError: The cloud can't be read.
        """


class Reach(IntEnum):
    """Who learns where an address is. A higher value also serves the clients of the lower ones."""

    NONE = 0
    """The address is not announced."""
    STATIC_ROUTE = 1
    """It is announced on a link whose subnet does not contain it, so only a router with a route to that link finds it."""
    BGP = 2
    """Routers learn it."""
    LINK = 3
    """The hosts and routers in its subnet get an answer to ARP or neighbour discovery."""


@runtime_checkable
class AnnouncingNode(Protocol):
    """A cloud's component on a node that announces addresses. A swap of its parameters compares them before and afterwards."""

    async def announced(self, addresses: Sequence[str]) -> Mapping[str, Reach]:
        """Return how this node announces the addresses at the moment. This is called during `run`."""

    async def announceable(self, addresses: Sequence[str]) -> Mapping[str, Reach]:
        """Return how this node could announce the addresses with these parameters. This is called instead of `run`."""


@dataclass(frozen=True, slots=True)
class MachineRequest:
    """A request for a machine that will run a node.

    Attributes:
        name: The Node's name.
        credentials: The files of `pki.node_credentials`, by name.
        server: The address of the API server.
        cpus: The number of CPUs, or 0 for the cluster file's value.
        memory: The memory in bytes, or 0 for the cluster file's value.
        zone: The zone, or "" to let the cloud choose.
        labels: The Node's labels.
    """

    name: str
    credentials: Mapping[str, bytes]
    server: str
    cpus: int = 0
    memory: int = 0
    zone: str = ""
    labels: Mapping[str, str] = field(default_factory=dict)


class Machines(Protocol):
    """The interface for creating and deleting nodes' machines. All calls block, and may be repeated after a crash interrupts them."""

    def add(self, request: MachineRequest) -> str:
        """Start a machine whose agent joins the cluster, and return its providerID. An existing machine of that name is reused.

        Raises:
            MooringsError: The cloud can't provide the machine, or it belongs to another cluster.
        """

    def find(self, name: str) -> str:
        """Return the providerID of the machine that `add` started for this cluster's node, or "" if there is none."""

    def remove(self, name: str) -> None:
        """Shut down and delete a machine and its disk, unless it is gone already. A machine that existed before `add` is kept."""


@runtime_checkable
class MakesMachines(Protocol):
    """A cloud backend that can create machines for nodes."""

    def machines(self, parameters: Mapping[str, Any], *, cluster: str) -> Machines:
        """Return the object that manages one cluster's machines.

        Args:
            parameters: The cloud's parameters in the cluster file.
            cluster: The UID of the namespace kube-system, which identifies the cluster.

        Raises:
            MooringsError: A parameter is wrong, or the cloud's library is missing.
        """


@dataclass(frozen=True, slots=True)
class Operation(Generic[M]):
    """One step from the actual state towards the desired one.

    Attributes:
        verb: "create", "update" or "delete".
        item: The item's desired state, or its current state for a deletion.
    """

    verb: str
    item: M


@dataclass(frozen=True, slots=True)
class LoadBalancer:
    """The external state of a Service of type LoadBalancer.

    Attributes:
        service: The Service's namespace and name.
        owner: The Service's UID.
        addresses: The addresses that it has so far.
        wanted: The addresses that the user asks for.
        families: The Service's IP families, "IPv4" or "IPv6".
        pool: The address pool that the user asks for, if any.
        reason: Why it can't get an address, if it can't.
        prefers: Whether one of the IP families is enough, as with the ipFamilyPolicy PreferDualStack.
        ports: The protocol and number of each port, such as "TCP/80".
        sharing: A key that lets Services with the same value share an address on different ports. If empty, it shares with none.
        labels: The Service's labels, by which pools may select Services.
        origins: The name of the pool that each of `addresses` came from.
        version: The resourceVersion at which the Service was read.
    """

    service: Key
    owner: str
    addresses: tuple[str, ...] = ()
    wanted: tuple[str, ...] = ()
    families: tuple[str, ...] = ("IPv4",)
    pool: str = ""
    reason: str = ""
    prefers: bool = False
    ports: frozenset[str] = frozenset()
    sharing: tuple[str, ...] = ()
    labels: Mapping[str, str] = field(default_factory=dict)
    origins: tuple[str, ...] = ()
    version: str = field(default="", compare=False)
