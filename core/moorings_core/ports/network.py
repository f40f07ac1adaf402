"""The network port: how pods get their interface (`Network`), and how other nodes' pods are reached (`Transport`).

The wiring of a pod (veth, address, host route) is the same whatever the transport, and a transport only decides where packets
for *other nodes'* pod ranges go. That is what makes transports exchangeable under running pods: see `swaps.network`.
Contract suite: moorings_testing.contracts.network.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple, Protocol, runtime_checkable

from .backend import Component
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
"""rtm_protocol of the routes that `StandbyTransport.route_probes` creates. The agent deletes them."""


class NetworkError(MooringsError):
    """The network cannot do what was asked; the message says what is missing."""


class NotReady(NetworkError):
    """It cannot be done yet, or not at the moment: try again."""


class Degraded(NetworkError):
    """Pods that are running already have lost connectivity."""


class Unreachable(NetworkError):
    """Some nodes can't be reached by this transport; for all others everything is done."""


class AttachmentKey(NamedTuple):
    """The name of one attachment: a sandbox and its interface inside."""

    container_id: str
    interface: str


@dataclass(frozen=True, slots=True)
class PortMapping:
    """A port of the node that leads to the pod; host_ip "" is every address of the node."""

    host_port: int
    container_port: int
    protocol: str = "tcp"
    host_ip: str = ""


@dataclass(frozen=True, slots=True)
class Bandwidth:
    """Limits of traffic to (ingress) and from (egress) a pod: bits a second, and bits at once; 0: none."""

    ingress_rate: int = 0
    ingress_burst: int = 0
    egress_rate: int = 0
    egress_burst: int = 0


UNLIMITED = Bandwidth()


@dataclass(frozen=True, slots=True)
class PodRequest:
    """A sandbox that is to be wired. netns is the path of its network namespace; pod is "namespace/name" where known.

    addresses: what it must have; ranges: where its addresses have to be; mac: what its interface must have. Empty: any.
    foreign: another plugin gave the addresses. wire False: another plugin wires it. network: the name of the CNI configuration.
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
    """A wired sandbox. addresses are host addresses ("10.64.1.5"), IPv4 first; gateways in the same order.

    host_link "": it has addresses only, another plugin wires it. foreign: another plugin gave the addresses.
    network: the name of the CNI configuration that it belongs to; "" where an earlier version has not written it down.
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
    """What the CNI verbs need. Safe for concurrent calls with different keys."""

    @property
    def ranges(self) -> Sequence[str]:
        """The ranges that addresses are given from."""

    async def status(self) -> None:
        """Return when `attach` can be served. Raises NotReady (no range, no address left) or Degraded."""

    async def attach(self, pod: PodRequest) -> Attachment:
        """Wire a sandbox. Raises NetworkError; then nothing is left behind. Wiring the same key twice is an error."""

    async def detach(self, key: AttachmentKey) -> None:
        """Undo `attach`, whatever is left of it: no netns, no interface and an unknown key are all fine."""

    async def check(self, key: AttachmentKey) -> Attachment:
        """Return the attachment when everything of it is as made. Raises NetworkError that names what differs."""

    async def collect(self, network: str, valid: Collection[AttachmentKey]) -> None:
        """Detach every attachment to a network that is not in valid; one whose network is not known stays."""


@dataclass(frozen=True, slots=True)
class Peer:
    """A node as its peers see it: InternalIPs (IPv4 first), pod ranges, annotations."""

    name: str
    addresses: tuple[str, ...]
    pod_cidrs: tuple[str, ...]
    annotations: Mapping[str, str] = field(default_factory=dict)
    foreign: bool = False
    """It has never announced a transport, so it may have no tunnel end"""
    live: bool = True
    """Its agent renews its lease"""
    labels: Mapping[str, str] = field(default_factory=dict)
    """Only the own node has them; `accept` and `carry` are called when they change"""
    site: str = ""
    """Nodes of one site reach each other by their InternalIPs; "" is the main site"""
    behind_nat: bool = False
    """Nodes of other sites can't open connections to it"""
    external_addresses: tuple[str, ...] = ()
    """Its ExternalIPs"""


class PeerChange(NamedTuple):
    """Some peers before and after a change, each in the order of all peers. No other peer shares an address, range or MAC with them."""

    before: Sequence[Peer] = ()
    after: Sequence[Peer] = ()


class Transport(Protocol):
    """A way to the pods of other nodes. All methods are level-triggered: called again with the same input they change nothing.

    The life of a transport on a node is accept, carry, withdraw; make before break across nodes is the caller's.
    The network between nodes has to carry pods' addresses, unless it is a `TunnelTransport`.
    """

    @property
    def name(self) -> str:
        """The name in the cluster file."""

    def overhead(self, addresses: Sequence[str]) -> int:
        """Return the bytes that it takes from the MTU of the link between nodes with such addresses."""

    async def accept(self, own: Peer, peers: Sequence[Peer]) -> None:
        """Make packets that peers send by this transport arrive at pods, without sending by it.

        Raises NetworkError, also where no interface of this node has one of its own addresses, and Unreachable for single peers.
        """

    async def carry(self, own: Peer, peers: Sequence[Peer]) -> None:
        """Send to the pods of exactly these peers by this transport, taking each route over from whatever held it.

        There is no moment without a route. What belongs to nodes that are no peers any more is removed. Raises NetworkError, and
        Unreachable for single peers.
        """

    async def withdraw(self) -> None:
        """Remove everything that only this transport needs. Fine when there is nothing."""


@runtime_checkable
class IncrementalTransport(Transport, Protocol):
    """A transport that can follow a few peers without a look at the others. Any other gets `accept` and `carry` at each change."""

    async def change_peers(self, change: PeerChange, *, carries: bool) -> bool:
        """Do what `accept` and, if it carries, `carry` would do about a change of peers; return False where it needs these calls.

        It comes only after they went well or raised Unreachable, with the same own node. They still come periodically, and after this
        has raised another error. Like them, it raises Unreachable while any peer is, in the change or not.
        """


@runtime_checkable
class SelectiveTransport(Transport, Protocol):
    """A transport that says what it reads of its own Node. For any other, a change of any annotation is a change of the own node."""

    @property
    def own_annotations(self) -> Collection[str]:
        """The keys of `own.annotations` that it reads."""


@runtime_checkable
class AnnouncingTransport(Transport, Protocol):
    """A transport that has to tell its peers something, such as a public key."""

    @property
    def announcements(self) -> Mapping[str, str | None]:
        """Annotations for the own Node, as of the last `accept` or `withdraw`; None removes one. They are written with ACCEPTS."""


@runtime_checkable
class EncryptingTransport(Transport, Protocol):
    """A transport that encrypts. A node that is to send by it never falls back on another one because of what peers accept."""

    @property
    def encrypts(self) -> bool:
        """Whether it does."""


@runtime_checkable
class TunnelTransport(Transport, Protocol):
    """A transport that wraps packets."""

    def tunnelled(self, own: Peer, peers: Sequence[Peer]) -> frozenset[str]:
        """Return the nodes' own addresses to which it leads pods' packets; to all others they leave under this node's address.

        peers: all, or one side of a `PeerChange`.
        """


@runtime_checkable
class StandbyTransport(Transport, Protocol):
    """A transport that can run with two sets of parameters, and can be probed before it carries pod traffic.

    Any other gets new parameters in one step, at the switch, and is probed only after that.
    """

    @property
    def settling_seconds(self) -> float:
        """How long routers or a cloud may need after `accept` until packets pass; 0 if it depends on neither."""

    def accept_also(self, parameters: Mapping[str, Any]) -> None:
        """Make `accept` cover peers that send with other parameters. Called before any other method; touches nothing.

        Without this call, `carry` removes whatever only other parameters need.
        """

    async def route_probes(self, own: Peer, targets: Mapping[str, Peer]) -> None:
        """Route single addresses of peers' pod ranges as `carry` would, with TRIAL_PROTOCOL. Raises NetworkError.

        Another instance may have done the `accept`.
        """


@runtime_checkable
class ReconfigurableNetwork(Protocol):
    """A component that wires pods and takes a new configuration while it runs.

    It gives no pod the last address of a range, which the probes of a swap use. Any other component is probed with real pods.
    """

    def check_change(self, source: NetworkConfig, target: NetworkConfig) -> None:
        """Raise NetworkError if running pods can't follow a change. Blocks."""

    async def configure(self, active: NetworkConfig, standby: Sequence[NetworkConfig]) -> None:
        """Return once pods send packets that fit all configurations, and receive those of any. Raises NetworkError."""

    def pod_mtu(self, config: NetworkConfig) -> int:
        """Return the MTU that pods have with a configuration. Blocks. Raises NetworkError."""


@runtime_checkable
class StartingNetwork(Protocol):
    """A component that says when it can wire pods. A node that has just booted is not Ready until then.

    For any other component only the runtime decides, and it trusts a CNI configuration that was written before the boot.
    """

    @property
    def is_serving(self) -> bool:
        """Whether it answers the runtime's calls."""


@runtime_checkable
class YieldingNetwork(ReconfigurableNetwork, Component, Protocol):
    """A component that wires pods and can be swapped to and from a foreign CNI plugin."""

    def check_sharing(self) -> None:
        """Raise NetworkError if its parameters rule that out. Blocks."""

    def share_node(self, *, wires_pods: bool) -> None:
        """Keep out of a foreign plugin's way, and have the runtime call either this one or that one. May come before `run`."""


@runtime_checkable
class ExternalNetwork(Component, Protocol):
    """The component of the backend `external`."""

    def replaces_own_network(self) -> bool:
        """Whether the runtime still has the configuration of moorings."""

    def missing(self) -> str:
        """Return what the foreign plugin lacks on this node, or ""."""

    def clear(self) -> None:
        """Remove what the network of moorings has left on this node. Blocks."""


@runtime_checkable
class NetworkBackend(Protocol):
    """A network backend that a running cluster can be swapped to and from; one without `transport` is a network of its own."""

    def create(self, context: NodeContext, parameters: Mapping[str, Any], /) -> Component:
        """Return the component that wires pods: the node's CNI server, the same one for all transports of a package."""

    def transport(self, context: NodeContext, parameters: Mapping[str, Any], /) -> Transport:
        """Return the way to other nodes. Touches nothing yet."""
