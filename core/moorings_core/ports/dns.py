"""The DNS port runs a server on each node, which resolves the names of Services and forwards other queries.

A backend makes a `backend.Component`, which has the credentials of its node. Pods find it in three steps:

    resolv.conf     has `cluster_dns_ip`: the kubelet writes it
    Service         kube-system/kube-dns has this ClusterIP. Whichever node is first creates it, as `service` returns it
    EndpointSlice   says where the server of a node listens. Each node writes its own, as `endpoint_slice` returns it. The Service's
                    internal traffic policy is Local: the proxy of a node leads pods to the server on that node

Every backend must meet these requirements:

- The records are those of Kubernetes DNS-Based Service Discovery, below the domain in the cluster file. They follow the API, and clients
  may keep them for `MAX_TTL` at most.
- Resolvers end a search or go on with the next domain by the difference between a name that does not exist (NXDOMAIN) and one that has
  no record of a type (NOERROR). Until a server knows all Services and endpoints, it gives neither answer.
- It serves UDP and TCP at one port of the node's address: `PORT`, or another one where that is taken. It is taken where a supervisor keeps
  the sockets over a restart (sd_listen_fds(3), named `SOCKETS`), as in labs: a server uses those, or listens elsewhere.
- Other names are looked up at `upstreams` or in `resolv_conf` of `cluster.DnsConfig`.
- `hosts`, `rewrites` and `stub_domains` in that configuration take precedence; supporting them is optional.
- Pods, nodes and `allow_queries_from` are served, others are not: attackers misuse open resolvers (RFC 5358).
- While the API can't be reached, it answers what it knew last.
- `run` raises if it can't listen on the node's address. Called again, it serves, and rewrites no object that is already correct.

Source: Kubernetes DNS-Based Service Discovery 1.1.0 (github.com/kubernetes/dns, docs/specification.md).
Contract suite: moorings_testing.contracts.dns.
"""

import ipaddress
from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable, Sequence
from enum import Enum
from typing import NamedTuple

from . import kinds
from .node import NodeContext
from .objects import name_of, uid_of

NAMESPACE = "kube-system"
"""The namespace of the DNS Service."""
NAME = "kube-dns"
"""The name of the DNS Service."""

PORT = 53
"""The port of the DNS Service, which servers also prefer to listen on."""
PORTS = (("dns", "UDP"), ("dns-tcp", "TCP"))
"""The names and protocols of the Service's ports. A proxy matches them with an EndpointSlice's ports by name."""
SERVICE_NAME = "kubernetes.io/service-name"
"""The label by which an EndpointSlice names its Service."""
MANAGED_BY = "endpointslice.kubernetes.io/managed-by"
"""The label that names the writer of an EndpointSlice."""
SLICE_MANAGER = "dns.moorings"
"""The value of MANAGED_BY on the nodes' slices."""
SLICE_CONTROLLER = "endpointslice-controller.k8s.io"
"""The value of MANAGED_BY on the slices that list the pods which a Service selects."""
SOCKETS = "dns"
"""The `FileDescriptorName=` of the sockets that a supervisor keeps."""
SCHEMA_VERSION = "1.1.0"
"""The content of the TXT record `dns-version`."""
MAX_TTL = 30
"""The longest time for which clients may cache a record, in seconds. Source: kubeadm's Corefile."""
POSITION = 10
"""The offset of the DNS Service's ClusterIP in the first Service range. Source: kubeadm."""


class EndpointRole(Enum):
    """The role of a DNS server, which decides what queries proxies send to it."""

    READY = "ready"
    """The server gets all queries."""
    DRAINING = "draining"
    """The server gets the queries of existing flows, or all queries if no other server is ready."""
    WITHDRAWN = "withdrawn"
    """The server gets no queries."""

    @property
    def conditions(self) -> kinds.EndpointConditions:
        """The conditions that express this role in an EndpointSlice."""
        is_ready = self is EndpointRole.READY
        return {"ready": is_ready, "serving": self is not EndpointRole.WITHDRAWN, "terminating": not is_ready}


class Question(NamedTuple):
    """A DNS question.

    Attributes:
        name: The name in lower case, without the last dot.
        type: The number of the record type, such as 1 for A.
    """

    name: str
    type: int


Responder = Callable[[bytes], Awaitable[bytes]]
"""A coroutine function that returns the response to a DNS query."""


class ReconfigurableDns(ABC):
    """A DNS component that follows a swap without a restart."""

    @abstractmethod
    async def run(self) -> None:
        """Serve until cancelled, as `backend.Component` describes."""

    @abstractmethod
    def configure(self, context: NodeContext, role: EndpointRole, /) -> None:
        """Use the DNS settings of this context, and publish the role. May be called before `run`.

        Args:
            context: The node's context, with the new DNS settings.
            role: The server's role, which determines its endpoint's conditions.
        """

    def questions_in_use(self) -> Sequence[Question]:
        """Return questions for outside names that clients rely on, the most important first. This is called during `run`."""
        return ()

    def responder(self, context: NodeContext, /) -> Responder | None:
        """Return a function that answers as this server would with the context's DNS settings. This is called during `run`.

        Clients are not affected. With None, a swap does not try its settings on the names in use.
        """
        return None

    def enable_standby(self) -> bool:
        """Leave a process behind that answers while the agent is away, and return True. Only an agent calls this, before `run`."""
        return False


def cluster_dns_ip(cidr: str) -> str:
    """Return the ClusterIP of the DNS Service, given the cluster's first Service range."""
    return str(ipaddress.ip_network(cidr, strict=False)[POSITION])


def service(cidr: str) -> kinds.Service:
    """Return the DNS Service, given the cluster's first Service range."""
    ports: list[kinds.ServicePort] = [{"name": name, "port": PORT, "protocol": protocol, "targetPort": PORT} for name, protocol in PORTS]
    labels = {"k8s-app": NAME, "kubernetes.io/name": "CoreDNS", "kubernetes.io/cluster-service": "true"}
    address = cluster_dns_ip(cidr)
    spec: kinds.ServiceSpec = {
        "type": "ClusterIP",
        "clusterIP": address,
        "clusterIPs": [address],
        "internalTrafficPolicy": "Local",
        "ports": ports,
    }
    metadata: kinds.ObjectMeta = {"name": NAME, "namespace": NAMESPACE, "labels": labels}
    return {"apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": spec}


def slice_name(node: str) -> str:
    """Return the name of a node's EndpointSlice, the only one that the API lets it write."""
    return f"{NAME}-{node}"


def endpoint_slice(node: kinds.Node, address: str, port: int, role: EndpointRole = EndpointRole.READY) -> kinds.EndpointSlice:
    """Return the EndpointSlice that says where a node's DNS server listens.

    Args:
        node: The Node, which owns the slice, so that both are deleted together.
        address: An address of the node, in the IP family of the ClusterIP.
        port: The port on which the server listens, for both UDP and TCP.
        role: The server's role, which determines its endpoint's conditions.
    """
    name = name_of(node)
    metadata: kinds.ObjectMeta = {
        "name": slice_name(name),
        "namespace": NAMESPACE,
        "labels": {SERVICE_NAME: NAME, MANAGED_BY: SLICE_MANAGER},
        "ownerReferences": [{"apiVersion": "v1", "kind": "Node", "name": name, "uid": uid_of(node)}],
    }
    return {
        "apiVersion": "discovery.k8s.io/v1",
        "kind": "EndpointSlice",
        "metadata": metadata,
        "addressType": "IPv6" if ":" in address else "IPv4",
        "endpoints": [{"addresses": [address], "conditions": role.conditions, "nodeName": name}],
        "ports": [{"name": name, "port": port, "protocol": protocol} for name, protocol in PORTS],
    }
