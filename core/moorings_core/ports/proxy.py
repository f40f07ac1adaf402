"""The proxy port: serves the virtual addresses of Services on one node.

A backend gets a table of what to serve, in full once and as changes after that; where it comes from (Services, EndpointSlices,
traffic policies, terminating endpoints, topology hints) is settled before, so a backend only knows addresses.
Contract suite: moorings_testing.contracts.proxy.
"""

import asyncio
from collections.abc import Collection, Mapping
from dataclasses import dataclass
from typing import NamedTuple, Protocol, runtime_checkable

from .errors import MooringsError
from .objects import Key

# Annotations of a Node: which backend serves Services there, and why another one could not.
BACKEND = "moorings.dev/proxy"
ERROR = "moorings.dev/proxy-error"

PROXY_NAME = "service.kubernetes.io/service-proxy-name"
"""Label of a Service that default proxies ignore. A backend serves it only if the value is PROBE_PROXY"""
PROBE_PROXY = "moorings-swap-probe"
"""Hides the probe Service of a swap from an external proxy"""
HEALTH_PORT = 10256
"""Where load balancers ask whether a node takes traffic"""
SKIPPED_BY = "moorings.dev/skipped-by-proxy"
"""Label that hides the probe Service of a swap from the backend that it names"""
SNAT_MARK = 0x1000
"""Bit of the packet mark: the proxy is about to masquerade a pod's connection, and the pod network may choose the source address first.

It is set in the postrouting hook before priority srcnat - 1. Whoever translates the source clears it.
"""
IPVS_MARK = 0x4D000000
"""The first byte of the packet marks that select the ipvs proxy's virtual servers"""


class ProxyError(MooringsError):
    """The kernel refused what a backend wanted; the next sync or verify tries again."""


class Endpoint(NamedTuple):
    """Where a connection may go; local: it is on this node."""

    address: str
    port: int
    local: bool = False


@dataclass(frozen=True, slots=True)
class ServicePort:
    """One port of a Service with the endpoints to choose from. protocol: "TCP", "UDP" or "SCTP"; node_port 0: none.

    endpoints serve the traffic policy Cluster, local_endpoints (a choice of its own, not always a subset) the policy Local.
    draining_endpoints, of UDP and SCTP ports, are given no new flows but still serve those they have: they are terminating, or traffic
    policy and topology hints prefer others. Endpoints come in any order, which is the same each time that one entry is read.
    """

    protocol: str
    port: int
    node_port: int = 0
    endpoints: Collection[Endpoint] = ()
    local_endpoints: tuple[Endpoint, ...] = ()
    draining_endpoints: Collection[Endpoint] = ()


@dataclass(frozen=True, slots=True)
class ServiceEntry:
    """One Service as a node serves it. Addresses of both families are mixed; a backend serves each by endpoints of its family.

    source_ranges (CIDRs; none: all) limit who may use load_balancer_ips. internal_local and external_local: the traffic
    policies are Local. affinity: seconds for which a client address sticks to its endpoint, 0: it does not.
    health_port: where the number of local_ready endpoints is served over HTTP, 0: nowhere.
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


Table = Mapping[Key, ServiceEntry]
"""Everything to serve, by the Service's key."""

Delta = Mapping[Key, ServiceEntry | None]
"""What has changed; None: no longer served."""


@dataclass(frozen=True, slots=True)
class ProxySettings:
    """What a backend knows of the node. node_addresses: the Node's InternalIPs; NodePorts are served on every local address.

    pod_cidrs: sources in them are pods, whose address is kept on the way to a ClusterIP.
    service_cidrs: addresses in them that no Service has are dropped. netns: path of the namespace to work in, None: the own one.
    cgroup: the node's own, below each hierarchy, with all its pods; "": the root, as on a host of its own.
    pod_sockets: a backend that translates sockets may do so in pods too, where a mesh's sidecar then sees endpoints instead of Services.
    """

    pod_cidrs: tuple[str, ...] = ()
    service_cidrs: tuple[str, ...] = ()
    node_addresses: tuple[str, ...] = ()
    netns: str | None = None
    cgroup: str = ""
    pod_sockets: bool = False


class ProxyComponent(Protocol):
    """What backends of moorings.proxy make: a `backend.Component` that can be swapped while it serves."""

    @property
    def serving(self) -> asyncio.Event:
        """Set once the kernel serves all Services."""

    async def run(self) -> None:
        """Serve until cancelled, or until what `leave` asked for is done. Raises when it can't work here."""

    def leave(self) -> None:
        """Take no new connections and end when the established ones have: another backend serves now."""


@runtime_checkable
class DrainingProxy(Protocol):
    """A `ProxyComponent` that says when `leave` has taken effect; a swap waits for that."""

    @property
    def withdrawn(self) -> asyncio.Event:
        """Set once it takes no new connections, if `run` goes on for established ones."""


class Proxy(Protocol):
    """What serves the table in the kernel. Calls come one at a time. Raises ProxyError, after which nothing is half done."""

    async def configure(self, settings: ProxySettings) -> None:
        """Take in other ranges of addresses than those of the start; netns and node_addresses stay."""

    async def sync(self, table: Table) -> None:
        """Serve exactly this table, from whatever the kernel holds now (also that of an earlier process), without a gap."""

    async def change(self, delta: Delta) -> None:
        """Take in changes: all of a service's change is seen at once. Established TCP connections stay."""

    async def flush_conntrack(self, delta: Delta) -> int:
        """Delete flows of connectionless protocols that the services in delta no longer lead anywhere; return how many."""

    async def verify(self) -> int:
        """Compare the kernel with what should be served, repair it, and return how many differences there were."""

    async def watch(self) -> None:
        """Return when somebody else has touched the backend's state in the kernel: then `verify` is due."""

    async def handover(self) -> bool:
        """Remove all of this backend from the kernel: another one serves the table now. Return whether nothing is left.

        A backend whose established flows need its state takes no new ones from now on and returns False: call it again later.

        Established flows go on, as translation is kept with the flow; but only under another backend's nat chains and rules:
        the kernel stops tracking and translating in a namespace where nobody has any.
        """

    async def close(self) -> None:
        """Release sockets; what is in the kernel goes on serving."""


@runtime_checkable
class NodePortProxy(Protocol):
    """A `Proxy` that translates its pods' connections to other nodes' NodePorts itself, so that they keep their source address."""

    async def set_nodes(self, addresses: frozenset[str]) -> None:
        """Take in the addresses of all Nodes. The first call comes before `sync`. Raises ProxyError, OSError."""


@runtime_checkable
class PreparingProxy(Protocol):
    """A `Proxy` with slow work that needs no table. Done within `sync`, that work would let the table go stale."""

    async def prepare(self) -> None:
        """Do that work, without a change to any traffic's destination. `sync` also has to work without this call. Raises ProxyError."""


@runtime_checkable
class StandaloneProxy(Protocol):
    """A proxy backend that also runs without an agent: `moorings proxy`."""

    def standalone(self, settings: ProxySettings, /) -> Proxy:
        """Return what serves the table in the kernel, which is not touched yet."""


@runtime_checkable
class InspectableProxy(Protocol):
    """A `Proxy` that can list its state in the kernel, for `moorings proxy --cleanup`."""

    def installed(self) -> list[str]:
        """Read the kernel, and return one line of text for each thing that `handover` removes. Blocks. Raises OSError."""
