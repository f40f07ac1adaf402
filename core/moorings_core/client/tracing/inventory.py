"""A cluster's pods, nodes and Services, and who has which address. Pure."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Literal

from moorings_core.base.addresses import family_of, parse_address
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.gateway import SERVED_PORTS, SOURCE_ADDRESSES
from moorings_core.ports.objects import Key, Object, annotation_of, key_of, name_of, status_of


class Untraceable(MooringsError):
    """The question names something that the cluster lacks, or that can't be traced."""


@dataclass(frozen=True, slots=True)
class Party:
    """One end of a connection, which uses its first address. A hostNetwork pod is of the kind "node"."""

    kind: Literal["pod", "node", "gateway", "outside"]
    name: str
    addresses: tuple[str, ...]
    node: str = ""
    pod: Key | None = None
    domain_name: str = ""
    """The name that the other end has resolved to this one"""

    @property
    def address(self) -> str:
        """The address in use."""
        return self.addresses[0]

    def at(self, address: str) -> Party:
        """Return the same party with only this address."""
        return replace(self, addresses=(address,))

    def facing(self, peer: str) -> Party:
        """Return the party with its address of a peer's IP family. Raises Untraceable."""
        for address in self.addresses:
            if family_of(address) == family_of(peer):
                return self.at(address)
        raise Untraceable(f"{self.name} has no {family_of(peer)} address: it and {peer} are of different families")

    def __str__(self) -> str:
        return self.name if self.name == self.address else f"{self.name} ({self.address})"


class Inventory:
    """The objects that all tracers share. Pods that have ended or have no address are left out."""

    def __init__(self, pods: Iterable[Object], nodes: Iterable[Object], services: Iterable[Object], slices: Sequence[Object]) -> None:
        self.pods = {key_of(pod): pod for pod in pods if _pod_addresses(pod)}
        self.nodes = {name_of(node): node for node in nodes}
        self.services = {key_of(service): service for service in services}
        self.slices = slices
        self._nodes = {name: Party("node", f"node/{name}", _node_addresses(node), name) for name, node in self.nodes.items()}
        parties = (*map(self.pod, self.pods), *self._nodes.values())
        self._owners = {address: party.at(address) for party in parties for address in party.addresses}
        for name, node in self.nodes.items():
            for address in valid_addresses(annotation_of(node, SOURCE_ADDRESSES).split(",")):
                self._owners.setdefault(address, self.gateway(name).at(address))

    def pod(self, key: Key) -> Party:
        """Return one of `pods`."""
        pod = self.pods[key]
        node = pod["spec"].get("nodeName", "")
        if pod["spec"].get("hostNetwork"):
            return Party("node", str(key), self.node(node).addresses or _pod_addresses(pod), node, key)
        return Party("pod", str(key), _pod_addresses(pod), node, key)

    def node(self, name: str) -> Party:
        """Return a node, with its InternalIPs first. An unknown one has no address."""
        return self._nodes.get(name) or Party("node", f"node/{name}", (), name)

    def gateway(self, node: str) -> Party:
        """Return the gateway of a node."""
        return Party("gateway", f"gateway/{node}", self.node(node).addresses, node)

    def gateway_ports(self, node: str) -> list[str]:
        """Return the ports on which a node's gateway listens."""
        ports = annotation_of(self.nodes[node], SERVED_PORTS) if node in self.nodes else ""
        return ports.split(",") if ports else []

    def owner(self, address: str, port: int = 0) -> Party:
        """Return who receives a packet that is not translated any further."""
        owner = self._owners.get(address) or Party("outside", address, (address,))
        if owner.kind == "node" and str(port) in self.gateway_ports(owner.node):
            return self.gateway(owner.node).at(address)
        return owner

    def host_port(self, node: Party, protocol: str, port: int) -> tuple[Party, int] | None:
        """Return the pod and its port to which a port at a node's address leads."""
        for key, pod in self.pods.items():
            if pod["spec"].get("nodeName") != node.node or pod["spec"].get("hostNetwork"):
                continue
            for mapping in container_ports(pod, protocol):
                if mapping.get("hostPort") == port and _covers(mapping.get("hostIP", ""), node.address):
                    return self.pod(key).facing(node.address), mapping["containerPort"]
        return None


def container_ports(pod: Object, protocol: str) -> Iterator[Object]:
    """Yield the ports of a pod's containers and sidecars."""
    sidecars = [container for container in pod["spec"].get("initContainers") or () if container.get("restartPolicy") == "Always"]
    for container in (*pod["spec"]["containers"], *sidecars):
        yield from (port for port in container.get("ports") or () if port.get("protocol", "TCP") == protocol)


def cluster_ips(service: Object) -> tuple[str, ...]:
    """Return a Service's ClusterIPs."""
    return valid_addresses(service["spec"].get("clusterIPs") or ())


def external_addresses(service: Object) -> tuple[str, ...]:
    """Return the addresses of a Service's load balancer, and its external IPs."""
    ingresses = service.get("status", {}).get("loadBalancer", {}).get("ingress") or ()
    return valid_addresses([*(ingress.get("ip", "") for ingress in ingresses), *service["spec"].get("externalIPs", ())])


def valid_addresses(texts: Iterable[str]) -> tuple[str, ...]:
    """Return the texts that are IP addresses, in canonical form."""
    return tuple(str(address) for text in texts if (address := parse_address(text)))


def _covers(host_ip: str, address: str) -> bool:
    bound = parse_address(host_ip)
    return bound is None or str(bound) == address or (bound.is_unspecified and family_of(host_ip) == family_of(address))


def _pod_addresses(pod: Object) -> tuple[str, ...]:
    status = status_of(pod)
    if status.get("phase") in ("Succeeded", "Failed"):
        return ()
    return valid_addresses(entry.get("ip", "") for entry in status.get("podIPs") or ())


def _node_addresses(node: Object) -> tuple[str, ...]:
    entries = status_of(node).get("addresses") or ()
    return valid_addresses(entry["address"] for kind in ("InternalIP", "ExternalIP") for entry in entries if entry["type"] == kind)
