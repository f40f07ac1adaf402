"""A backend declares its parameters, its capabilities and its needs, so that they are known before it is chosen.

A `Declaration` is found by the entry point PORT.NAME of the group `moorings.backends`, and names the backend, so that reading a cluster
file imports none. The two may also be registered apart, under NAME in `moorings.PORT.parameters` and `moorings.PORT`. A backend without a
declaration goes on working: nothing is known of its parameters, so any are passed on.
"""

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Any, TypeVar

from .kinds import CSIDriverSpec, PolicyRule
from .needs import Need
from .objects import Object
from .shapes import Shape
from .volume_traits import VolumeTraits

T = TypeVar("T")
Check = Callable[[Any], str]
"""A function that returns "" for a valid value, and otherwise describes what was expected."""


class Capability(StrEnum):
    """Something that workloads may rely on. A plan names the objects that lose it when the next backend lacks it."""

    ENCRYPTION = "encryption"
    """A network encrypts the traffic between nodes, or a storage backend encrypts its volumes."""
    NETWORK_POLICIES = "network policies"
    """A network enforces NetworkPolicies."""
    EGRESS_ADDRESSES = "egress addresses"
    """A namespace's pods can have fixed source addresses outside the cluster."""
    LOAD_BALANCERS = "load balancers"
    """A cloud serves Services of type LoadBalancer."""
    ROUTES = "routes"
    """A cloud routes the nodes' pod ranges, a network tells them to routers, or a gateway serves Ingresses and Gateways."""
    SNAPSHOTS = "snapshots"
    """A storage backend takes snapshots of volumes."""
    GROUP_SNAPSHOTS = "group snapshots"
    """A storage backend takes snapshots of several volumes together."""
    GROWTH = "growth"
    """Volumes can be expanded."""
    BLOCK_VOLUMES = "block volumes"
    """Pods can use volumes as raw block devices."""
    SHARED_VOLUMES = "shared volumes"
    """Several nodes can mount a volume's file system at once. Sharing only raw block devices does not count."""
    SESSION_HANDOVER = "session handover"
    """A proxy keeps its clients' session affinity in a swap from or to another proxy that has this capability."""
    DURABILITY = "durability"
    """A store keeps its objects across a restart."""


@dataclass(frozen=True, slots=True)
class SecretUse:
    """The CSI calls that pass a Secret to a storage driver, in their field `secrets`. A parameter names it as NAMESPACE/NAME.

    Attributes:
        calls: Each KIND of the StorageClass parameters `csi.storage.k8s.io/KIND-secret-name`, such as "provisioner" or "node-stage". A call
            gets only one Secret, that of the first parameter that lists the call.
        keys: The keys that the Secret must have, for the advice when it is missing.
        only_if: A parameter of the class that must be true for the Secret to be passed.
    """

    calls: Sequence[str]
    keys: Sequence[str] = ()
    only_if: str = ""


@dataclass(frozen=True, slots=True)
class Parameter:
    """The declaration of one parameter of a backend.

    Attributes:
        name: Its key under `parameters` in the cluster file.
        type: Its type in words for users, such as "true or false" or "amount such as 2Gi".
        meaning: Its description for users.
        default: Its default, written as in the cluster file.
        check: A function that validates the value as YAML gives it.
        required: Whether the backend works only with it.
        shared: Whether the backend's first entry in `storage` sets it for all entries, because a node runs the backend once.
        in_class: For storage, whether the StorageClass has the parameter too.
        live: Whether a shared parameter may change while the driver has volumes.
        secret: For storage, how the driver gets the Secret that the parameter names.
        shape: Its type, including the types of nested values.
        only_with: Another parameter, without which this one has no effect.
        inherited: For storage, whether the first entry's value applies to every StorageClass without its own.
    """

    name: str
    type: str
    meaning: str
    default: str = ""
    check: Check | None = None
    required: bool = False
    shared: bool = False
    in_class: bool = False
    live: bool = False
    secret: SecretUse | None = None
    shape: Shape | None = None
    only_with: str = ""
    inherited: bool = False


@dataclass(frozen=True, slots=True)
class Declaration:
    """The description of a backend, which moorings can read without importing the backend.

    Attributes:
        parameters: All parameters that it takes.
        meaning: What it is, in a few words.
        server_rules: The permissions of an addon's component beside the API server, as ClusterRole rules such as `{"apiGroups": [""],
            "resources": ["configmaps"], "verbs": ["get"]}`.
        node_rules: The additional permissions of its components on nodes, in the same form. All nodes get them.
        csi_driver: For storage, the fields of its CSIDriver's spec that differ from those for node-local volumes.
        initializes_nodes: Whether a cloud sets Nodes' machine and zone. They register with a taint that keeps pods away until then.
        filters_pods: Whether a network enforces NetworkPolicies, and blocks the metadata service unless `cloudMetadata` is set.
        lab_defaults: For a gateway, its default parameters in a lab.
        routed_outside_if: For a network, the parameter that makes it need the cloud's routes to the nodes' pod ranges.
        takes_driver_name: Whether a storage backend registers under the name in its parameter `driver`.
        address_pools: For a cloud, the parameter that lists its address pools, which should not overlap the cluster's ranges.
        egress_ranges: For a cloud, the parameter that lists the egress addresses that its nodes announce.
        election_leases: For a cloud, a prefix. Nodes may take the Leases in kube-system that are named by it and a Service's UID.
        located_by: For a cloud, the parameters that locate its resources. With other values, it would not find them.
        leaves_routes: For a cloud, whether its routes to pods stay when other parameters switch them off.
        fences: Whether ControllerUnpublishVolume stops even a running node from writing. If so, pods leave lost nodes at once.
        controller_in_server: Whether a storage backend's CSI controller service runs in the server (see `storage`).
        capabilities: A function that returns what the backend offers with the given parameters, or None if that is unknown. A capability
            that depends on the host counts only if the parameters guarantee it.
        needs: Everything that it may need of a machine. Each need says for which parameters it applies.
        implementation: The backend as "module" or "module:attribute", for a declaration in the group `moorings.backends`.
        real_root_for: What it uses that a user namespace lacks, such as "loop devices". Rootless labs refuse it with these words.
        volume_traits: For storage, a function that describes new volumes. It gets the parameters of the driver and of the StorageClass.
        forecast: For a network, proxy, cloud or gateway, a coroutine function as "module:attribute" that returns a `losses.Forecast`
            of what it would not serve. It gets a client, with which it may only read, and the present and the wanted configuration.
            It runs in servers and in commands.
        address_annotations: For a cloud, the annotations of a Service that decide which address its load balancer gets.
        node_needs: For a cloud or gateway, a coroutine function as "module:attribute" that returns a list of `losses.NodeNeed`.
            It gets a client, with which it may only read, and the configuration.
        trial: A function as "module:attribute" that writes the backend's usual rules, and raises MooringsError if the kernel refuses
            them. `moorings doctor` and hosts call it without arguments, in a thread with a network namespace of its own.
    """

    parameters: Sequence[Parameter] = ()
    meaning: str = ""
    server_rules: Sequence[PolicyRule] = ()
    node_rules: Sequence[PolicyRule] = ()
    csi_driver: CSIDriverSpec = field(default_factory=CSIDriverSpec)
    initializes_nodes: bool = False
    filters_pods: bool = False
    lab_defaults: Object = field(default_factory=dict)
    routed_outside_if: str = ""
    takes_driver_name: bool = False
    address_pools: str = ""
    election_leases: str = ""
    located_by: Sequence[str] = ()
    fences: bool = False
    controller_in_server: bool = False
    capabilities: Callable[[Mapping[str, Any]], Collection[Capability]] | None = None
    needs: Sequence[Need] = ()
    implementation: str = ""
    real_root_for: str = ""
    volume_traits: Callable[[Mapping[str, Any]], VolumeTraits] | None = None
    forecast: str = ""
    address_annotations: Sequence[str] = ()
    node_needs: str = ""
    leaves_routes: bool = False
    egress_ranges: str = ""
    trial: str = ""


def always(*items: T) -> Callable[[Mapping[str, Any]], Sequence[T]]:
    """Return a function that gives these items for any parameters, as in `capabilities=always(Capability.SNAPSHOTS)`."""
    return lambda _parameters: items
