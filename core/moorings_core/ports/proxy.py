"""The proxy port serves the virtual addresses of Services on one node.

A backend gets a table of what to serve, first in full and then as changes. It deals only in addresses, because Services, EndpointSlices,
traffic policies, terminating endpoints and topology hints have been evaluated already. The contract suite is
`moorings_testing.contracts.proxy`.
"""

import asyncio
from abc import ABC, abstractmethod
from collections.abc import Collection, Mapping
from dataclasses import dataclass
from typing import NamedTuple, Protocol, runtime_checkable

from .errors import MooringsError
from .objects import Key

BACKEND = "moorings.dev/proxy"
"""The Node annotation that names the backend which serves Services there."""
ERROR = "moorings.dev/proxy-error"
"""The Node annotation that says why another backend could not take over."""

PROXY_NAME = "service.kubernetes.io/service-proxy-name"
"""Label of a Service that default proxies ignore. A backend serves it only if the value is PROBE_PROXY."""
PROBE_PROXY = "moorings-swap-probe"
"""The value of PROXY_NAME that hides a swap's probe Service from an external proxy."""
HEALTH_PORT = 10256
"""The port on which load balancers ask whether a node takes traffic."""
SKIPPED_BY = "moorings.dev/skipped-by-proxy"
"""Label that hides the probe Service of a swap from the backend that it names."""
SNAT_MARK = 0x1000
"""Bit of the packet mark: the proxy is about to masquerade a pod's connection, and the pod network may choose the source address first.

It is set in the postrouting hook before priority srcnat - 1. Whoever translates the source clears it.
"""
IPVS_MARK = 0x4D000000
"""The first byte of the packet marks that select the ipvs proxy's virtual servers."""


class ProxyError(MooringsError):
    """The kernel refused a backend's change. The next `sync` or `verify` tries again."""


class Endpoint(NamedTuple):
    """A destination for a Service's connections.

    Attributes:
        address: Its IP address.
        port: The port that it listens on.
        local: Whether it is on this node.
    """

    address: str
    port: int
    local: bool = False


class NodeEndpoints(NamedTuple):
    """The endpoints that another node chooses for the traffic policy Local.

    Attributes:
        node: The Node's name.
        endpoints: Its endpoints; never empty.
        addresses: Its InternalIPs and ExternalIPs.
    """

    node: str
    endpoints: tuple[Endpoint, ...]
    addresses: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class ServicePort:
    """One port of a Service, with its endpoints. Their order is arbitrary, but the same each time that one entry is read.

    Attributes:
        protocol: "TCP", "UDP" or "SCTP".
        port: The port on the Service's addresses.
        node_port: The NodePort, or 0 if there is none.
        endpoints: The endpoints for the traffic policy Cluster.
        local_endpoints: The endpoints for the policy Local. They are chosen separately, and are not always a subset.
        draining_endpoints: For UDP and SCTP, the endpoints that keep their flows but get no new ones. They are terminating, or the traffic
            policy and topology hints prefer others.
        node_endpoints: For a NodePort whose external policy is Local, what this node's pods reach at other nodes. At a node that is not
            listed they reach nothing.
    """

    protocol: str
    port: int
    node_port: int = 0
    endpoints: Collection[Endpoint] = ()
    local_endpoints: tuple[Endpoint, ...] = ()
    draining_endpoints: Collection[Endpoint] = ()
    node_endpoints: tuple[NodeEndpoints, ...] = ()


@dataclass(frozen=True, slots=True)
class ServiceEntry:
    """One Service as a node serves it. IP families are mixed, and a backend serves each address with endpoints of the same family.

    Attributes:
        ports: The Service's ports, each with its endpoints.
        cluster_ips: Its ClusterIPs.
        external_ips: The addresses in its `spec.externalIPs`.
        load_balancer_ips: The addresses of its load balancer that the node serves.
        source_ranges: The CIDRs that may use `load_balancer_ips`. If empty, all sources may.
        internal_local: Whether the internal traffic policy is Local.
        external_local: Whether the external traffic policy is Local.
        affinity: The seconds for which a client address sticks to its endpoint, or 0 for no affinity.
        health_port: The port that reports `local_ready` over HTTP, or 0 for none.
        local_ready: The number of ready endpoints on this node.
        own_addresses: If the external policy is Local, this Node's InternalIPs and ExternalIPs. At their NodePorts its pods reach all
            endpoints, even if a NAT outside the node holds the address.
    """

    ports: tuple[ServicePort, ...]
    cluster_ips: tuple[str, ...] = ()
    external_ips: tuple[str, ...] = ()
    load_balancer_ips: tuple[str, ...] = ()
    source_ranges: tuple[str, ...] = ()
    internal_local: bool = False
    external_local: bool = False
    affinity: int = 0
    health_port: int = 0
    local_ready: int = 0
    own_addresses: tuple[str, ...] = ()


Table = Mapping[Key, ServiceEntry]
"""Everything to serve, by the Service's key."""

Delta = Mapping[Key, ServiceEntry | None]
"""The changed entries of a table. None means that a Service is no longer served."""


@dataclass(frozen=True, slots=True)
class ProxySettings:
    """The facts about the node and the cluster that a proxy backend needs.

    Attributes:
        pod_cidrs: The pods' ranges. Sources in them keep their address on the way to a ClusterIP.
        service_cidrs: The Services' ranges. Packets to unused addresses in them are dropped.
        node_addresses: The Node's InternalIPs. NodePorts are served on every local address regardless.
        netns: The path of the network namespace to work in, or None for the current one.
        cgroup: The node's cgroup within each hierarchy, which contains all its pods. "" is the root, as on a dedicated host.
        pod_sockets: Whether sockets may be translated in pods too. A mesh's sidecar then sees endpoints instead of Services.
    """

    pod_cidrs: tuple[str, ...] = ()
    service_cidrs: tuple[str, ...] = ()
    node_addresses: tuple[str, ...] = ()
    netns: str | None = None
    cgroup: str = ""
    pod_sockets: bool = False


class ProxyComponent(Protocol):
    """The `backend.Component` that a proxy backend creates, which can be swapped while it serves."""

    @property
    def serving(self) -> asyncio.Event:
        """An event that is set once the kernel serves all Services."""

    async def run(self) -> None:
        """Serve until cancelled, or until the handover that `leave` started is complete.

        Raises:
            Exception: The backend can't work on this node.
        """

    def leave(self) -> None:
        """Stop taking new connections, because another backend serves now. `run` ends when the established ones have."""


@runtime_checkable
class DrainingProxy(Protocol):
    """A `ProxyComponent` that says when `leave` has taken effect; a swap waits for that."""

    @property
    def withdrawn(self) -> asyncio.Event:
        """An event that is set once the proxy takes no new connections, if `run` continues for established ones."""


class Proxy(ABC):
    """The part of a backend that programs the kernel to serve a table.

    Calls come one at a time. A call that fails raises `ProxyError`, and leaves nothing half done. The abstract methods are required.
    """

    @abstractmethod
    async def configure(self, settings: ProxySettings) -> None:
        """Adopt new address ranges. The settings `netns` and `node_addresses` keep their first values."""

    @abstractmethod
    async def sync(self, table: Table) -> None:
        """Make the kernel serve exactly this table, without a gap, whatever state this or an earlier process has left there."""

    @abstractmethod
    async def change(self, delta: Delta) -> None:
        """Apply changes to the table, atomically for each Service. Established TCP connections are kept."""

    @abstractmethod
    async def flush_conntrack(self, delta: Delta) -> int:
        """Delete the flows of connectionless protocols that the changed Services no longer serve, and return their number."""

    @abstractmethod
    async def verify(self) -> int:
        """Compare the kernel with what should be served, repair it, and return how many differences there were."""

    @abstractmethod
    async def watch(self) -> None:
        """Wait until another program changes the backend's state in the kernel, so that `verify` is due."""

    @abstractmethod
    async def handover(self) -> bool:
        """Remove the backend's state from the kernel, because another backend serves the table now.

        Established flows continue, since each keeps its translation. That needs the other backend's NAT chains and rules, because the
        kernel stops tracking and translating in a namespace without any.

        Returns:
            True if nothing is left. False if established flows still need the state; the backend then takes no new ones, and has to be
                called again later.
        """

    @abstractmethod
    async def close(self) -> None:
        """Release the backend's sockets. Its state in the kernel keeps serving."""

    async def set_nodes(self, addresses: frozenset[str]) -> None:
        """Update the addresses of all Nodes. The first call comes before `sync`.

        With them, a proxy can translate its pods' connections to other nodes' NodePorts itself, so that they keep their source address.

        Raises:
            ProxyError: The kernel refused the change.
            OSError: A system call failed.
        """

    async def prepare(self) -> None:
        """Do slow setup that needs no table, without redirecting any traffic. `sync` must also work without this call.

        Raises:
            ProxyError: The setup failed.
        """

    def installed(self) -> list[str] | None:
        """Return one line of text for each thing in the kernel that `handover` removes, or None if it can't tell. This blocks.

        Raises:
            OSError: The kernel's state can't be read.
        """
        return None


@runtime_checkable
class StandaloneProxy(Protocol):
    """A proxy backend that also runs without an agent: `moorings proxy`."""

    def standalone(self, settings: ProxySettings, /) -> Proxy:
        """Return the backend's `Proxy`, without touching the kernel."""
