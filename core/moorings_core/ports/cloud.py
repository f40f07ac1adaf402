"""The cloud port: what is outside of the cluster and serves it.

A backend is made as an addon is (see `ports.backend`): it may have a component beside the API server and one on every node. Here are the
values in which it plans: `plan(desired, desired)` is empty, and applying an operation twice does it once.
Contract suite: moorings_testing.contracts.cloud.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Generic, Protocol, TypeVar, runtime_checkable

from .objects import Key

M = TypeVar("M")
UNINITIALIZED = "node.cloudprovider.kubernetes.io/uninitialized"
"""Taint with which a node registers where a cloud initializes nodes; the cloud's controller removes it (KEP-2392)"""
PROVIDED_IP = "alpha.kubernetes.io/provided-node-ip"
"""Annotation of such a node: the addresses that its agent was given, separated by commas. Source: k8s.io/cloud-provider/api"""
PENDING_REASON = "Pending"
"""The reason of a false `ready_condition` while nothing has failed"""


def ready_condition(cloud: str) -> str:
    """Return the type of the condition by which a cloud says of a Service whether its load balancer serves.

    A cloud that writes none serves as soon as there is an address.
    """
    return f"{cloud}.moorings.dev/LoadBalancerReady"


@runtime_checkable
class OwnsResources(Protocol):
    """What a cloud's component beside the API server can do besides where it has something outside of the cluster."""

    async def remove_all(self) -> None:
        """Delete everything that the cluster has there, and return when nothing is left. Called in place of `run`."""


@runtime_checkable
class ChecksAccess(Protocol):
    """A cloud's component beside the API server that can tell before a swap whether its parameters and credentials work."""

    async def check_access(self) -> None:
        """Read from the cloud, and change nothing. Raises MooringsError with the cloud's answer."""


@dataclass(frozen=True, slots=True)
class MachineRequest:
    """A machine for a node. name: the Node's; credentials: the files of `pki.node_credentials` by name; server: the API's address.

    cpus, memory (bytes): 0 leaves them to the cluster file. zone: "" leaves it to the cloud. labels: of the Node.
    """

    name: str
    credentials: Mapping[str, bytes]
    server: str
    cpus: int = 0
    memory: int = 0
    zone: str = ""
    labels: Mapping[str, str] = field(default_factory=dict)


class Machines(Protocol):
    """Machines that a cloud makes for nodes. All calls block, and may be repeated after a crash in their middle."""

    def add(self, request: MachineRequest) -> str:
        """Start a machine whose agent joins the cluster, and return the providerID. One of that name that is there already is taken.

        Raises MooringsError where it can't be had, or is another cluster's.
        """

    def find(self, name: str) -> str:
        """Return the providerID of the machine that `add` has started for a node of this cluster, "" without one."""

    def remove(self, name: str) -> None:
        """Shut a machine down and delete it with its disk; one that was there before `add` stays as it was. It may be gone."""


@runtime_checkable
class MakesMachines(Protocol):
    """A cloud backend with machines."""

    def machines(self, parameters: Mapping[str, Any], *, cluster: str) -> Machines:
        """Return them. parameters: the cluster file's; cluster: the UID of the namespace kube-system. Raises MooringsError."""


@dataclass(frozen=True, slots=True)
class Operation(Generic[M]):
    """One step towards the model. verb: "create", "update", "delete"; item: as it should be (for delete: as it is)."""

    verb: str
    item: M


@dataclass(frozen=True, slots=True)
class LoadBalancer:
    """What a Service of type LoadBalancer has outside. wanted: the addresses that the user asks for; owner: the Service's UID.

    addresses empty: none yet, and `reason` says why when it can't have one. version: the resourceVersion it was read at.
    """

    service: Key
    owner: str
    addresses: tuple[str, ...] = ()
    wanted: tuple[str, ...] = ()
    families: tuple[str, ...] = ("IPv4",)
    pool: str = ""
    reason: str = ""
    prefers: bool = False
    """Whether one of the families is enough: ipFamilyPolicy PreferDualStack"""
    ports: frozenset[str] = frozenset()
    """protocol/port of each port of the Service, e.g. "TCP/80\""""
    sharing: tuple[str, ...] = ()
    """What Services have in common that may have one address with different ports; () where it shares with none"""
    labels: Mapping[str, str] = field(default_factory=dict)
    """Labels of the Service: pools may be for some Services only"""
    origins: tuple[str, ...] = ()
    """For each of `addresses` the name of the pool that it was allocated from"""
    version: str = field(default="", compare=False)
