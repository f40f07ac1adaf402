"""The network port gives pods their interfaces (`Network`), and carries their packets to other nodes (`Transport`).

The wiring of a pod (veth, address, host route) is the same whatever the transport, and a transport only decides where packets
for *other nodes'* pod ranges go. That is what makes transports exchangeable under running pods: see `swaps.network`.
Contract suite: moorings_testing.contracts.network.
"""

from abc import ABC, abstractmethod
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from types import MappingProxyType
from typing import Any, NamedTuple, Protocol, runtime_checkable

from .backend import Component, Unsupported
from .cluster import NetworkConfig
from .errors import MooringsError
from .node import NodeContext

CNI_NETWORK = "moorings"
"""The name in moorings' own CNI configuration."""
ACCEPTS = "moorings.dev/network-accepts"
"""Node annotation: the transports this node takes packets in by, separated by commas."""
SENDS = "moorings.dev/network-sends"
"""Node annotation: the transports this node sends by, or is about to: two of them only in the moment of a change."""
ERROR = "moorings.dev/network-error"
"""Node annotation: why this node cannot do what the cluster's configuration asks; absent when it can."""
VTEP_MAC = "moorings.dev/vtep-mac"
"""Node annotation: the MAC of the node's VXLAN tunnel end, where it is not the one derived from the node's name."""
WIREGUARD_KEY = "moorings.dev/wireguard-key"
"""Node annotation: the node's public key, in base64."""
WIREGUARD_PORT = "moorings.dev/wireguard-port"
"""Node annotation: the UDP port that the node's WireGuard device listens on."""
WIREGUARD_ROTATION = "moorings.dev/wireguard-rotation"
"""Node annotation: any text. The node makes a new key each time that it changes."""
EGRESS_ADDRESSES = "moorings.dev/egress-addresses"
"""Namespace annotation: the addresses, separated by commas, that its pods have outside of the cluster."""
EGRESS_HELD = "moorings.dev/egress-held"
"""Node annotation: the egress addresses that are on its interfaces, separated by commas."""
EGRESS_LEASE = "moorings.dev/egress-address"
"""Label of a Lease in kube-system that names the node to which a cloud backend has given an egress address; as annotation, the address."""

RANGES = "moorings.dev/pod-ranges"
"""Node annotation: the pod ranges of a node without spec.podCIDRs: of one block joined by commas, blocks separated by spaces."""
CLAIMS = "moorings-pod-blocks"
"""The ConfigMap in kube-system that says which blocks of the pod CIDRs belong to which node, where nodes claim them as they need them."""
TRIAL_PROTOCOL = 79
"""The `rtm_protocol` of the routes that `Transport.route_probes` creates. The agent deletes them."""


class NetworkError(MooringsError):
    """The network cannot do what was asked; the message says what is missing."""


class NotReady(NetworkError):
    """The network can't serve the request at the moment. Try again later."""


class Degraded(NetworkError):
    """Pods that are running already have lost connectivity."""


class Unreachable(NetworkError):
    """The transport can't reach some nodes, but has finished its work for all others."""


class AttachmentKey(NamedTuple):
    """The identity of an attachment.

    Attributes:
        container_id: The sandbox's ID.
        interface: The name of the interface inside the sandbox.
    """

    container_id: str
    interface: str


@dataclass(frozen=True, slots=True)
class PortMapping:
    """A port of the node that is forwarded to a pod.

    Attributes:
        host_port: The port on the node.
        container_port: The port in the pod.
        protocol: The transport protocol, in lower case.
        host_ip: The node's address to serve on, or "" for all.
    """

    host_port: int
    container_port: int
    protocol: str = "tcp"
    host_ip: str = ""


@dataclass(frozen=True, slots=True)
class Bandwidth:
    """The limits on a pod's traffic. A value of 0 means no limit.

    Attributes:
        ingress_rate: The bits per second to the pod.
        ingress_burst: The bits that it may receive at once.
        egress_rate: The bits per second from the pod.
        egress_burst: The bits that it may send at once.
    """

    ingress_rate: int = 0
    ingress_burst: int = 0
    egress_rate: int = 0
    egress_burst: int = 0


UNLIMITED = Bandwidth()
"""The bandwidth of a pod without limits."""


@dataclass(frozen=True, slots=True)
class PodRequest:
    """A request to connect a pod's sandbox to the network.

    Attributes:
        key: The sandbox and its interface.
        netns: The path of the sandbox's network namespace.
        pod: The pod as "namespace/name", if known.
        pod_uid: The pod's UID, if known.
        ports: The node's ports to forward to it.
        bandwidth: The limits on its traffic.
        addresses: The addresses that it must get. If empty, any will do.
        ranges: The ranges that its addresses must be in. If empty, any will do.
        mac: The MAC address that its interface must get. If empty, any will do.
        foreign: Whether another plugin allocated the addresses.
        wire: Whether to create the interface and routes. If false, another plugin does that.
        network: The name of the CNI configuration.
    """

    key: AttachmentKey
    netns: str
    pod: str = ""
    pod_uid: str = ""
    ports: tuple[PortMapping, ...] = ()
    bandwidth: Bandwidth = UNLIMITED
    addresses: tuple[str, ...] = ()
    ranges: tuple[str, ...] = ()
    mac: str = ""
    foreign: bool = False
    wire: bool = True
    network: str = ""


@dataclass(frozen=True, slots=True)
class Attachment:
    """A sandbox's connection to the network.

    Attributes:
        key: The sandbox and its interface.
        netns: The path of the sandbox's network namespace.
        addresses: The pod's addresses without a prefix length, such as "10.64.1.5", with IPv4 first.
        gateways: The gateway for each address.
        mac: The MAC address of the pod's interface.
        mtu: The MTU of the pod's interface.
        host_link: The name of the veth's end on the node, or "" if another plugin creates the interface.
        host_mac: The MAC address of that end.
        index: The interface index of that end.
        slot: The position of the pod's addresses in the node's pod ranges.
        pod: The pod as "namespace/name", if known.
        pod_uid: The pod's UID, if known.
        ports: The node's ports that are forwarded to it.
        bandwidth: The limits on its traffic.
        foreign: Whether another plugin allocated the addresses.
        network: The name of the CNI configuration, or "" if an earlier version did not record it.
    """

    key: AttachmentKey
    netns: str
    addresses: tuple[str, ...]
    gateways: tuple[str, ...]
    mac: str
    mtu: int
    host_link: str
    host_mac: str
    index: int
    slot: int
    pod: str = ""
    pod_uid: str = ""
    ports: tuple[PortMapping, ...] = ()
    bandwidth: Bandwidth = UNLIMITED
    foreign: bool = False
    network: str = ""


class Network(Protocol):
    """The operations behind the CNI verbs. They must be safe for concurrent calls with different keys."""

    @property
    def ranges(self) -> Sequence[str]:
        """The ranges from which pods' addresses are allocated."""

    async def status(self) -> None:
        """Check that `attach` can be served.

        Raises:
            NotReady: The node has no range, or no free address.
            Degraded: Running pods have lost connectivity.
        """

    async def attach(self, pod: PodRequest) -> Attachment:
        """Connect a sandbox to the network.

        Raises:
            NetworkError: The key is attached already, or the attempt failed. A failed call leaves nothing behind.
        """

    async def detach(self, key: AttachmentKey) -> None:
        """Remove whatever is left of an attachment. A missing namespace, a missing interface and an unknown key are not errors."""

    async def check(self, key: AttachmentKey) -> Attachment:
        """Verify that an attachment is still as it was created, and return it.

        Raises:
            NetworkError: Something differs. The message says what.
        """

    async def collect(self, network: str, valid: Collection[AttachmentKey]) -> None:
        """Detach all attachments of the named CNI configuration except those in `valid`. Those of an unknown configuration stay.

        Args:
            network: The name of the CNI configuration.
            valid: The attachments that are still in use.
        """


@dataclass(frozen=True, slots=True)
class Peer:
    """A node as a transport sees it.

    Attributes:
        name: The Node's name.
        addresses: The Node's InternalIPs, with IPv4 first.
        pod_cidrs: The ranges of its pods' addresses.
        annotations: The Node's annotations.
        foreign: Whether it has never announced a transport, and so may have no tunnel endpoint.
        live: Whether its agent renews its lease.
        labels: The Node's labels, set only for the local node. `accept` and `carry` are called when they change.
        site: Its site, or "" for the main one. Nodes of one site reach each other by their InternalIPs.
        behind_nat: Whether nodes of other sites are unable to open connections to it.
        external_addresses: The Node's ExternalIPs.
    """

    name: str
    addresses: tuple[str, ...]
    pod_cidrs: tuple[str, ...]
    annotations: Mapping[str, str] = field(default_factory=dict)
    foreign: bool = False
    live: bool = True
    labels: Mapping[str, str] = field(default_factory=dict)
    site: str = ""
    behind_nat: bool = False
    external_addresses: tuple[str, ...] = ()


class PeerChange(NamedTuple):
    """A change to some peers. No other peer shares an address, range or MAC with them.

    Attributes:
        before: Their old state, ordered as in the list of all peers.
        after: Their new state, ordered likewise.
    """

    before: Sequence[Peer] = ()
    after: Sequence[Peer] = ()


class Transport(ABC):
    """A way to carry packets to the pods of other nodes.

    A node calls `accept`, then `carry`, and finally `withdraw`; `own` is always the local node. Repeating a call with the same input must
    change nothing. The caller orders the steps across nodes, so that a new path works before the old one is removed. The network between
    nodes has to route pods' addresses, unless the transport has `tunnelled`.

    The abstract methods are required. The others, and the attributes apart from `name`, have defaults.

    Attributes:
        name: The name in the cluster file.
        encrypts: Whether it encrypts traffic between nodes. A node that should send by such a transport never falls back to another
            because of what its peers accept.
        announcements: Annotations for the own Node, such as a public key, as of the last `accept` or `withdraw`. None removes one.
            They are written with ACCEPTS.
        own_annotations: The keys of `own.annotations` that it reads. With None, any changed annotation counts as a change.
        settling_seconds: How long routers or a cloud may need after `accept` until packets pass.
    """

    name: str
    encrypts: bool = False
    announcements: Mapping[str, str | None] = MappingProxyType({})
    own_annotations: Collection[str] | None = None
    settling_seconds: float = 0.0

    @abstractmethod
    def overhead(self, addresses: Sequence[str]) -> int:
        """Return how many bytes of the link's MTU the transport uses between nodes with such addresses."""

    @abstractmethod
    async def accept(self, own: Peer, peers: Sequence[Peer]) -> None:
        """Deliver to local pods the packets that peers send by this transport, without sending by it.

        Args:
            own: The local node.
            peers: All nodes to accept packets from.

        Raises:
            NetworkError: The setup failed, for example because no local interface has one of the node's addresses.
            Unreachable: Only some peers could not be set up.
        """

    @abstractmethod
    async def carry(self, own: Peer, peers: Sequence[Peer]) -> None:
        """Send to the pods of exactly these peers by this transport.

        Replace existing routes without a gap, whoever created them, and remove the state of nodes that are no longer peers.

        Args:
            own: The local node.
            peers: All nodes to send to.

        Raises:
            NetworkError: The setup failed.
            Unreachable: Only some peers could not be set up.
        """

    @abstractmethod
    async def withdraw(self) -> None:
        """Remove everything that only this transport needs, if anything is left."""

    async def change_peers(self, change: PeerChange, *, carries: bool) -> bool:
        """Apply a change of peers as `accept` would, or return False to ask for full calls of `accept` and `carry`.

        This is called only after those methods succeeded or raised `Unreachable`, with the same local node. They are still called
        periodically, and after this method raises any other error.

        Args:
            change: The old and new state of the peers that changed.
            carries: Whether the node sends by this transport, so that the work of `carry` is needed too.

        Raises:
            Unreachable: A peer can't be reached, whether or not it is part of the change.
        """
        return False

    def tunnelled(self, own: Peer, peers: Sequence[Peer]) -> frozenset[str] | None:
        """Return the node addresses that pods reach through a tunnel, or None if the transport does not encapsulate packets.

        Packets to all other addresses leave with this node's address.

        Args:
            own: The local node.
            peers: All peers, or one side of a `PeerChange`.
        """
        return None

    def accept_also(self, parameters: Mapping[str, Any]) -> None:
        """Make `accept` cover peers that send with other parameters. Called before any other method; touches nothing.

        Without this call, `carry` removes whatever only other parameters need. By default, a swap applies new parameters in one
        step, at its switch.
        """

    async def route_probes(self, own: Peer, targets: Mapping[str, Peer]) -> None:
        """Route single addresses as `carry` would, but with `TRIAL_PROTOCOL`. Another instance may have done the `accept`.

        Args:
            own: The local node.
            targets: The addresses to route, each with the peer whose pod range contains it.

        Raises:
            NetworkError: The routes can't be created.
            Unsupported: By default. A swap then probes the transport only after its switch.
        """
        raise Unsupported(f"{self.name} can't be probed before it carries traffic")

    async def require_routers(self, own: Peer) -> None:
        """Check, after a swap's switch, that the routers outside the cluster listen. Probes between nodes can't show it.

        Raises:
            NetworkError: None of them does.
        """


class ReconfigurableNetwork(ABC):
    """A component that wires pods and takes a new configuration while it runs.

    It gives no pod the last address of a range, which the probes of a swap use. Any other component is probed with real pods.
    """

    @abstractmethod
    async def run(self) -> None:
        """Serve until cancelled, as `backend.Component` describes."""

    @abstractmethod
    def check_change(self, source: NetworkConfig, target: NetworkConfig) -> None:
        """Check that the configuration can change from `source` to `target`. This blocks.

        Args:
            source: The configuration before the change.
            target: The configuration after the change.

        Raises:
            NetworkError: Running pods can't follow the change.
        """

    @abstractmethod
    async def configure(self, active: NetworkConfig, standby: Sequence[NetworkConfig]) -> None:
        """Apply a swap's configurations, and wait until pods send packets that fit all of them and receive those of any.

        Args:
            active: The configuration whose transport the node sends by.
            standby: The other configurations, whose packets the node also accepts.

        Raises:
            NetworkError: The configurations can't be applied.
        """

    @abstractmethod
    def pod_mtu(self, config: NetworkConfig) -> int:
        """Return the MTU that pods have with a configuration. This blocks.

        Raises:
            NetworkError: The MTU can't be determined.
        """

    @property
    def is_serving(self) -> bool:
        """Whether it answers the runtime's calls. A node that has just booted is not Ready until then.

        By default only the runtime decides, and it trusts a CNI configuration that was written before the boot.
        """
        return True

    def check_ranges(self, pod_cidrs: Sequence[str], *, moves_pods: bool) -> None:
        """Check that the cluster can get other ranges, which the component must follow by the time that `configure` returns. This blocks.

        Args:
            pod_cidrs: The ranges after the change.
            moves_pods: Whether nodes may get other ranges, or ranges are only added.

        Raises:
            NetworkError: This node can't follow.
        """
        raise NetworkError("the network can't change its ranges: swap to another one first")

    def outdated_pods(self) -> Collection[str]:
        """Return the UIDs of the pods whose addresses are not one of each of the node's present ranges."""
        return ()

    def check_sharing(self) -> None:
        """Check that the component can share the node with a foreign CNI plugin, for a swap to or from that. This blocks.

        Raises:
            NetworkError: The component or its parameters rule that out.
        """
        raise NetworkError("the network can't share a node with another CNI plugin")

    def share_node(self, *, wires_pods: bool) -> None:
        """Start to share the node with a foreign CNI plugin, without disturbing it. This may be called before `run`.

        Args:
            wires_pods: Whether the runtime should call this component for new pods, rather than the foreign plugin.
        """
        raise Unsupported("the network can't share a node with another CNI plugin")


@runtime_checkable
class ExternalNetwork(Component, Protocol):
    """The component of the backend `external`."""

    def replaces_own_network(self) -> bool:
        """Return whether the runtime still has moorings' own CNI configuration."""

    def missing(self) -> str:
        """Return what the foreign plugin lacks on this node, or ""."""

    def clear(self) -> None:
        """Remove what the network of moorings has left on this node. Blocks."""


@runtime_checkable
class NetworkBackend(Protocol):
    """A network backend that a running cluster can be swapped to and from. A backend without `transport` is a self-contained network."""

    def create(self, context: NodeContext, parameters: Mapping[str, Any], /) -> Component:
        """Return the component that wires pods: the node's CNI server, the same one for all transports of a package.

        Args:
            context: The context of the node that the backend runs on.
            parameters: The backend's parameters from the cluster's configuration.
        """

    def transport(self, context: NodeContext, parameters: Mapping[str, Any], /) -> Transport:
        """Return the backend's transport, without changing anything on the node.

        Args:
            context: The context of the node that the backend runs on.
            parameters: The backend's parameters from the cluster's configuration.
        """
