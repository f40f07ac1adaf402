"""What a backend says of itself before it is chosen: its parameters, its capabilities, and what it needs of a machine.

A `Declaration` is found by the entry point PORT.NAME of the group `moorings.backends`, and names the backend, so that reading a cluster
file imports none. The two may also be registered apart, under NAME in `moorings.PORT.parameters` and `moorings.PORT`. A backend without a
declaration goes on working: nothing is known of its parameters, so any are passed on.
"""

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Any, TypeVar

from .needs import Need
from .objects import Object
from .shapes import Shape

T = TypeVar("T")
Check = Callable[[Any], str]
"""Returns "" for a value that works, else what was expected"""


class Capability(StrEnum):
    """Something that workloads may rely on. A plan names the objects that lose it when the next backend lacks it."""

    ENCRYPTION = "encryption"
    """Network: of the traffic between nodes. Storage: of the volumes."""
    NETWORK_POLICIES = "network policies"
    EGRESS_ADDRESSES = "egress addresses"
    LOAD_BALANCERS = "load balancers"
    ROUTES = "routes"
    """Cloud: to the nodes' pod ranges. Gateway: Ingresses and the Gateway API's routes."""
    SNAPSHOTS = "snapshots"
    GROUP_SNAPSHOTS = "group snapshots"
    GROWTH = "growth"
    BLOCK_VOLUMES = "block volumes"
    SHARED_VOLUMES = "shared volumes"
    """Several nodes can mount a volume's file system at once. Sharing only raw block devices does not count."""
    DURABILITY = "durability"
    """Store: objects survive a restart."""


@dataclass(frozen=True, slots=True)
class SecretUse:
    """How a storage driver gets the Secret that a parameter names as NAMESPACE/NAME: in the field `secrets` of CSI calls.

    calls: KIND of the StorageClass' parameters csi.storage.k8s.io/KIND-secret-name, such as "provisioner" or "node-stage". A call has
    one Secret: that of the first parameter that lists it. keys: those that the Secret must have, for the advice when it is missing.
    only_if: a parameter of the class that has to be true.
    """

    calls: Sequence[str]
    keys: Sequence[str] = ()
    only_if: str = ""


@dataclass(frozen=True, slots=True)
class Parameter:
    """A parameter. type: in words, as users read it ("true or false", "amount such as 2Gi"); default: as it is written in the file.

    check judges the value as YAML gives it. required: the backend works only with it. shared: a node runs the backend once, with the value
    of its first entry in `storage`, whatever the others say. in_class: of storage backends: the StorageClass has it as well.
    live: a shared parameter that may change while the driver has volumes. secret: of storage backends: it names a Secret.
    shape: its type at every depth. only_with: another parameter, without which this one has no effect.
    inherited: of storage backends: the value of the first entry holds for every StorageClass that has none of its own.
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
    """All parameters of a backend, and what it is in a few words.

    The rules are those of a ClusterRole ({"apiGroups": [""], "resources": ["configmaps"], "verbs": ["get"]}): what an addon's component
    beside the API server may do, and what those on nodes may do beyond what every node may. The latter holds for all nodes.

    csi_driver: of a storage backend: the fields of its CSIDriver's spec that differ from those of volumes on one node.
    fences: a storage backend after whose ControllerUnpublishVolume a node can't write, even if it runs: pods leave lost nodes at once.
    initializes_nodes: a cloud that tells Nodes their machine and zone. They register with a taint that keeps pods away until then.
    filters_pods: a network that enforces NetworkPolicies, and keeps pods from the metadata service without the parameter cloudMetadata.
    takes_driver_name: a storage backend that registers under the name in its parameter `driver`.
    lab_defaults: of a gateway: the parameters that it has in a lab unless the cluster file says otherwise.
    routed_outside_if: of a network: the parameter with which it needs the cloud's routes to the nodes' pod ranges.
    address_pools: of a cloud: the parameter that lists its pools of addresses, which should not overlap the cluster's ranges.
    election_leases: of a cloud: a prefix; nodes may take the Leases in kube-system that are named by it and a Service's UID.
    located_by: of a cloud: the parameters that say where its resources are. With other values it would not find them.
    controller_in_server: a storage backend whose CSI controller service runs in the server, see `storage`.
    capabilities: returns what the backend offers with the given parameters. Without it, nothing is known about that. What depends on
    the host counts only if the parameters guarantee it.
    needs: all that it may need of a machine; each says for which parameters.
    implementation: in the group `moorings.backends`: the backend, as "module" or "module:attribute".
    real_root_for: what it uses that a user namespace lacks, such as "loop devices". Rootless labs refuse it with these words.
    """

    parameters: Sequence[Parameter] = ()
    meaning: str = ""
    server_rules: Sequence[Object] = ()
    node_rules: Sequence[Object] = ()
    csi_driver: Object = field(default_factory=dict)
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


def always(*items: T) -> Callable[[Mapping[str, Any]], Sequence[T]]:
    """Return a function for a `Declaration` whose result does not depend on the parameters."""
    return lambda _parameters: items
