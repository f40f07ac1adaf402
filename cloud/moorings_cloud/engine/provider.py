"""What a cloud has to offer to the engine and to the controllers.

Building is pure. Everything else blocks and is called from threads, several at once; each call may be repeated after a crash in its middle,
and raises CloudError.
"""

from abc import ABC, abstractmethod
from collections.abc import Collection, Hashable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Literal, NamedTuple, Protocol

from moorings_core.ports.backend import Unsupported
from moorings_core.ports.objects import Object, uid_of

from .errors import CloudError
from .intents import Intent
from .members import MemberChange
from .model import Observed, Resource, ResourceKey


class ResourceType(ABC):
    """How resources of one type are read, created, changed and deleted. Every call waits until the cloud has done what is asked."""

    mutable: frozenset[str] = frozenset()
    """The fields of a spec that `update` can change; for others the resource is replaced"""

    @abstractmethod
    def list(self) -> Sequence[Observed]:
        """Return all that have the owner tag of this cluster, from as many pages as there are."""

    def find(self, name: str) -> Observed | None:
        """Return a resource by its name, regardless of its owner: `Observed.owned` says whether this cluster does.

        The default searches `list`, which suits a type whose names can't collide with those of other owners.
        """
        return next((each for each in self.list() if each.name == name), None)

    @abstractmethod
    def create(self, resource: Resource, token: str) -> Observed:
        """Create a resource with the owner tag; references in its spec are resolved. Raises ResourceExists.

        token: the same for repetitions of one creation, for clouds that recognize them.
        """

    @abstractmethod
    def update(self, resource: Resource, observed: Observed, fields: Sequence[str], token: str) -> Observed:
        """Change fields, and no others."""

    @abstractmethod
    def delete(self, observed: Observed, token: str) -> None:
        """Delete a resource; one that is gone is no error. Raises ResourceInUse."""

    def change_members(self, name: str, outputs: Mapping[str, str], change: MemberChange, token: str) -> None:
        """Add members to a resource that has `Resource.members`, then remove others. After a CloudError the whole list goes to `update`."""
        raise CloudError(f"the members of {name} can't be changed individually")

    def is_abandoned(self, observed: Observed) -> bool:
        """Whether a listed resource that this cluster no longer needs is of no use to another cluster either.

        The owner tag proves that. A type that is known only by address ranges has to see that the resource's machine is gone.
        """
        return True


@dataclass(frozen=True, slots=True)
class Instance:
    """A machine that may be a node. names: all names by which its kubelet may have registered it; addresses: as in a Node's status."""

    provider_id: str
    names: frozenset[str]
    type: str = ""
    zone: str = ""
    region: str = ""
    addresses: Sequence[tuple[str, str]] = ()
    state: Literal["running", "stopped"] = "running"
    labels: Mapping[str, str] = field(default_factory=dict)
    partial: bool = False
    """Whether the machine may have addresses that the cloud does not know"""
    suspended: bool = False
    """Whether a stopped machine has kept its memory, so that its pods would go on when it resumes"""


class Quota(NamedTuple):
    """How much of something the account may have and has; scope: a region, zone or "global"."""

    name: str
    limit: float
    used: float
    scope: str


@dataclass(frozen=True, slots=True)
class ClusterView:
    """What load balancers and routes are built from beside the Services.

    cluster: the UID of the namespace kube-system, which the owner tag has; name: the cluster's. nodes: those that load balancers may use.
    facts: what the provider's `read_facts` returned.
    """

    cluster: str
    name: str
    nodes: Sequence[Object]
    facts: Any = None


class ResourceTypes(Protocol):
    """All that the engine needs of a cloud."""

    name: str
    types: Mapping[str, ResourceType]
    """The types of resources by name, in an order in which each refers only to those before it"""

    def settle(self, intents: Sequence[Intent]) -> None:
        """Wait until calls that an earlier process has begun can't take effect any more."""


class Provider(ABC):
    """One cloud, as the controllers need it. It is also a `ResourceTypes`. The abstract methods are required."""

    name: str
    types: Mapping[str, ResourceType]
    load_balancer_class: str
    """The loadBalancerClass of Services that are this provider's beside those without one."""
    other_classes: frozenset[str] = frozenset()
    """The classes of other controllers of the same cloud, which users have in their manifests."""

    @abstractmethod
    def settle(self, intents: Sequence[Intent]) -> None:
        """See `ResourceTypes`."""

    @abstractmethod
    def read_facts(self) -> Any:
        """Return what building has to know of the cloud, such as subnets and zones."""

    @abstractmethod
    def load_balancer(self, service: Object, view: ClusterView) -> Sequence[Resource]:
        """Return the resources of a Service of type LoadBalancer. Pure. Raises InvalidConfiguration with what the user can do."""

    @abstractmethod
    def shared(self, services: Sequence[Object], view: ClusterView) -> Sequence[Resource]:
        """Return what the load balancers of these Services share, such as groups of instances; () without any. Pure."""

    @abstractmethod
    def routes(self, nodes: Sequence[Object], view: ClusterView) -> Sequence[Resource]:
        """Return the routes to the pod ranges of nodes, () where the network needs none. Pure.

        A resource must depend only on the nodes whose `routes_of` name it, because a change may be planned with those alone.
        """

    @abstractmethod
    def ingress(self, service: Object, observed: Sequence[Observed]) -> Sequence[Object]:
        """Return status.loadBalancer.ingress for the resources of a Service, () while they don't serve yet. Pure."""

    @abstractmethod
    def warnings(self, service: Object) -> Sequence[str]:
        """Return what a Service asks for and does not get here, such as annotations that are not supported. Pure."""

    @abstractmethod
    def instances(self) -> Sequence[Instance]:
        """Return all machines that may be nodes of the cluster."""

    @abstractmethod
    def quotas(self) -> Sequence[Quota]:
        """Return the quotas that the resources here count towards."""

    def sharing_key(self, service: Object) -> Hashable:
        """Return a value that Services have in common of which `shared` needs to see only one, as "internal" or "external". Pure."""
        return uid_of(service)

    def existing(self, provider_ids: Sequence[str]) -> Collection[str]:
        """Return those of these machines that exist, also where `instances` does not look, such as in another VPC. Raises CloudError."""
        return ()

    def instances_of(self, provider_ids: Sequence[str], names: Sequence[str]) -> Sequence[Instance]:
        """Return at least those of `instances` that have one of these providerIDs or names, which are at most 50 in all.

        A machine that is left out counts as deleted. Raises CloudError.
        """
        return self.instances()

    def instances_at(self, addresses: Sequence[str]) -> Sequence[Instance]:
        """Return the machines that have one of these internal addresses, for nodes not named like their machine. Raises CloudError."""
        return ()

    def start_machine(self, provider_id: str) -> None:
        """Start a preempted spot machine; one that runs is no error. Raises CloudError, as when there is no capacity."""
        raise Unsupported(f"{self.name} does not start machines")

    def unroutable(self, nodes: Sequence[Object]) -> Mapping[str, str]:
        """Return, by node name, why a node's routes can't work, although the cloud accepts them."""
        return {}

    def network_warnings(self, nodes: Sequence[Object], peers: Sequence[Object]) -> Mapping[str, str]:
        """Return, by node name, why the pods on some other nodes probably can't reach a node."""
        return {}

    def mismatched(self, nodes: Sequence[Object]) -> Mapping[str, str]:
        """Return, by node name, why the resources would miss a node's machine. Raises CloudError."""
        return {}

    def lacks_machine(self, node: Object, view: ClusterView) -> bool:
        """Whether the facts don't have a node's machine, so that they have to be read again. Pure."""
        return False

    def closure(self, service: Object, observed: Sequence[Observed], view: ClusterView) -> Mapping[ResourceKey, Resource | None]:
        """Return what closes a load balancer that can't be updated, and admits more clients than its Service allows. Pure.

        The result has the resources to change, with None for those to delete. It is empty if no client is wrongly admitted.
        """
        return {}

    def routes_of(self, node: Object, view: ClusterView) -> Sequence[Resource]:
        """Return a node's part of `routes`. Nodes whose parts overlap are planned together. `view.nodes` may lack any other node. Pure.

        Leave out what all nodes share, such as a firewall rule. A node is not taken out of service for lack of that.
        """
        return self.routes([node], view)

    def node_kind(self, node: Object, view: ClusterView) -> Hashable:
        """Return what `load_balancer` and `shared` take from a node beside `Resource.members`, such as its zone, or None. Pure.

        They are planned again when the first node of a kind comes or the last one goes, and by default whenever a node changes.
        `view.nodes` is empty.
        """
        return object()
