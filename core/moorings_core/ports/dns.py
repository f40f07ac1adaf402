"""The DNS port: a server on each node that answers for the names of Services, and asks other servers for the rest of the world.

A backend makes a `backend.Component`, which has the credentials of its node. Pods find it in three steps:

    resolv.conf     has `cluster_dns_ip`: the kubelet writes it
    Service         kube-system/kube-dns has this ClusterIP. Whichever node is first creates it, as `service` returns it
    EndpointSlice   says where the server of a node listens. Each node writes its own, as `endpoint_slice` returns it. The Service's
                    internal traffic policy is Local: the proxy of a node leads pods to the server on that node

What must hold:

- The records are those of Kubernetes DNS-Based Service Discovery, below the domain in the cluster file. They follow the API, and clients
  may keep them for `MAX_TTL` at most.
- Resolvers end a search or go on with the next domain by the difference between a name that does not exist (NXDOMAIN) and one that has
  no record of a type (NOERROR). Until a server knows all Services and endpoints, it says neither.
- It serves UDP and TCP at one port of the node's address: `PORT`, or another one where that is taken. It is taken where a supervisor keeps
  the sockets over a restart (sd_listen_fds(3), named `SOCKETS`), as in labs: a server uses those, or listens elsewhere.
- Other names are looked up at `upstreams` or in `resolv_conf` of `cluster.DnsConfig`.
- `hosts`, `rewrites` and `stub_domains` of the same come first; a backend may lack them.
- Pods, nodes and `allow_queries_from` are served, others are not: attackers misuse open resolvers (RFC 5358).
- While the API can't be reached, it answers what it knew last.
- `run` raises where the node's address can't be had. Called again, it serves, and writes nothing that is as it should be.

Source: Kubernetes DNS-Based Service Discovery 1.1.0 (github.com/kubernetes/dns, docs/specification.md).
Contract suite: moorings_testing.contracts.dns.
"""

import ipaddress
from enum import Enum
from typing import Protocol, runtime_checkable

from .node import NodeContext
from .objects import Object, name_of, uid_of

# The Service that pods ask
NAMESPACE = "kube-system"
NAME = "kube-dns"

PORT = 53
PORTS = (("dns", "UDP"), ("dns-tcp", "TCP"))
"""Names and protocols of its ports. The ports of an EndpointSlice have the same names: that is how a proxy matches them"""
SERVICE_NAME = "kubernetes.io/service-name"
"""The label by which an EndpointSlice names its Service"""
MANAGED_BY = "endpointslice.kubernetes.io/managed-by"
SLICE_MANAGER = "dns.moorings"
"""The value of MANAGED_BY on the nodes' slices"""
SLICE_CONTROLLER = "endpointslice-controller.k8s.io"
"""Its value on the slices that list the pods which a Service selects"""
SOCKETS = "dns"
"""FileDescriptorName= of the sockets that a supervisor keeps"""
SCHEMA_VERSION = "1.1.0"
"""What the TXT record `dns-version` says"""
MAX_TTL = 30
"""Seconds. Source: kubeadm's Corefile"""
POSITION = 10
"""Where in the first range of Services the ClusterIP is. Source: kubeadm"""


class EndpointRole(Enum):
    """Which queries proxies send to a server: all, those of existing flows (and all if no other server is ready), or none."""

    READY = "ready"
    DRAINING = "draining"
    WITHDRAWN = "withdrawn"

    @property
    def conditions(self) -> dict[str, bool]:
        """The conditions of its endpoint."""
        is_ready = self is EndpointRole.READY
        return {"ready": is_ready, "serving": self is not EndpointRole.WITHDRAWN, "terminating": not is_ready}


@runtime_checkable
class ReconfigurableDns(Protocol):
    """A DNS component that follows a swap without a restart."""

    def configure(self, context: NodeContext, role: EndpointRole, /) -> None:
        """Use the DNS settings of this context, and publish the role. May be called before `run`."""


@runtime_checkable
class StandbyDns(Protocol):
    """A DNS component that can leave a process behind, which answers while the agent is away. See `component_helpers.dns_standby`."""

    def enable_standby(self, agent_port: int, /) -> None:
        """Called before `run`, and only by an agent. agent_port: the TCP port that agents of all releases listen on."""


def cluster_dns_ip(cidr: str) -> str:
    """Return the ClusterIP of DNS. cidr: the first range of Services."""
    return str(ipaddress.ip_network(cidr, strict=False)[POSITION])


def service(cidr: str) -> Object:
    """Return the Service. cidr: the first range of Services."""
    ports = [{"name": name, "port": PORT, "protocol": protocol, "targetPort": PORT} for name, protocol in PORTS]
    labels = {"k8s-app": NAME, "kubernetes.io/name": "CoreDNS", "kubernetes.io/cluster-service": "true"}
    address = cluster_dns_ip(cidr)
    spec = {"type": "ClusterIP", "clusterIP": address, "clusterIPs": [address], "internalTrafficPolicy": "Local", "ports": ports}
    metadata = {"name": NAME, "namespace": NAMESPACE, "labels": labels}
    return {"apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": spec}


def slice_name(node: str) -> str:
    """Return the name of a node's EndpointSlice, the only one that the API lets it write."""
    return f"{NAME}-{node}"


def endpoint_slice(node: Object, address: str, port: int, role: EndpointRole = EndpointRole.READY) -> Object:
    """Return a node's EndpointSlice, which goes with the Node. address: one of the node's, of the family of the ClusterIP."""
    name = name_of(node)
    metadata = {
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
