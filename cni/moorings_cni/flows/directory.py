"""Finds the pod or node of an address, and the Services of an address or a pod, in watches of the API."""

from collections.abc import Iterator
from ipaddress import ip_address
from typing import NamedTuple

from moorings_cni.network_policy.cluster_model import Node, node_of
from moorings_cni.network_policy.gateway_pods import gateway_of
from moorings_cni.network_policy.model import Pod, pod_of
from moorings_core.base.addresses import parse_address
from moorings_core.client.informer import Informer
from moorings_core.client.paging import PAGE
from moorings_core.client.resources import NAMESPACES, NODES, PODS, SERVICES
from moorings_core.client.shared_informer import SharedInformer
from moorings_core.ports.client import Client
from moorings_core.ports.objects import Key, Object, key_of, labels_of, namespace_of, spec_of, status_of
from moorings_core.ports.simulation import REAL_NODES

IDENTITY = ("namespace", "name", "resourceVersion")


class Host(NamedTuple):
    """The node that has an address, and its gateway."""

    name: str
    gateway: Pod | None

    def gateway_at(self, address: str, listening_port: int | None) -> Pod | None:
        """Return the gateway if it connects from this address, or listens there."""
        if self.gateway is None:
            return None
        listens = address in self.gateway.node_addresses and listening_port in self.gateway.node_ports
        return self.gateway if listens or address in self.gateway.addresses else None


class Directory:
    """Its owner runs the informers."""

    def __init__(self, client: Client) -> None:
        self._pods = Informer(client, PODS, transform=_trimmed_pod, page=PAGE)
        self._services = Informer(client, SERVICES, transform=_trimmed_service, page=PAGE)
        self._namespaces = Informer(client, NAMESPACES)
        self._node_informer = SharedInformer(client, NODES, labels=REAL_NODES)
        self.nodes: dict[Key, Node] = {}
        self.hosts: dict[str, Host] = {}
        """By address"""
        self._node_informer.on_change(self._on_node)
        self.informers = (self._pods, self._services, self._namespaces, self._node_informer)
        self._pods.add_index("address", lambda obj: obj["pod"].addresses if obj["pod"] else ())
        self._services.add_index("frontend", _frontends)
        self._services.add_index("selector", _first_selector_term)

    def _on_node(self, old: Object | None, new: Object | None) -> None:
        if old:
            self.nodes.pop(key_of(old), None)
            for address, host in _hosts(old).items():
                if self.hosts.get(address) == host:
                    del self.hosts[address]
        if new:
            self.nodes[key_of(new)] = node_of(new)
            self.hosts |= _hosts(new)

    def is_pod_address(self, address: str) -> bool:
        """Whether an address is in a node's pod ranges."""
        parsed = ip_address(address)
        return any(parsed in block.cidr for node in self.nodes.values() for block in node.pod_ranges)

    def pod(self, key: Key) -> Pod | None:
        """Return a pod by its name."""
        obj = self._pods.get(key.name, key.namespace)
        return obj["pod"] if obj else None

    def pod_at(self, address: str) -> Pod | None:
        """Return the pod that has an address; None while two claim it."""
        claims = self._pods.by_index("address", address)
        return claims[0]["pod"] if len(claims) == 1 else None

    def namespace_labels(self, name: str) -> dict[str, str]:
        """Return a namespace's labels."""
        namespace = self._namespaces.get(name)
        return dict(labels_of(namespace)) if namespace else {}

    def service_at(self, address: str, protocol: str, port: int) -> str:
        """Return the Service behind a destination that was translated: by its address, else by its node port. "" if there is none."""
        for frontend in (f"{address} {protocol} {port}", f"node {protocol} {port}"):
            if services := self._services.by_index("frontend", frontend):
                return str(min(map(key_of, services)))
        return ""

    def services_of(self, pod: Pod, protocol: str, port: int) -> list[str]:
        """Return the Services that select a pod and lead to one of its ports."""
        terms = (f"{pod.key.namespace} {label}={value}" for label, value in pod.labels.items())
        candidates = (service for term in terms for service in self._services.by_index("selector", term))
        return sorted(str(key_of(service)) for service in candidates if _leads_to(service, pod, protocol, port))


def _hosts(obj: Object) -> dict[str, Host]:
    """In tunnels, a node uses the first address of its pod range."""
    node, gateway = node_of(obj), gateway_of(obj)
    addresses = [str(block.cidr.network_address) for block in (*node.addresses, *node.pod_ranges)]
    return dict.fromkeys([*addresses, *(gateway.addresses if gateway else ())], Host(key_of(obj).name, gateway))


def _leads_to(service: Object, pod: Pod, protocol: str, port: int) -> bool:
    targets = [entry.get("targetPort") or entry["port"] for entry in service["ports"] if entry.get("protocol", "TCP") == protocol]
    return service["selector"].items() <= pod.labels.items() and any(
        port in pod.numbers(target, protocol) if isinstance(target, str) else port == target for target in targets
    )


def _frontends(service: Object) -> Iterator[str]:
    for entry in service["ports"]:
        protocol = entry.get("protocol", "TCP")
        yield from (f"{address} {protocol} {entry['port']}" for address in service["addresses"])
        if entry.get("nodePort"):
            yield f"node {protocol} {entry['nodePort']}"


def _first_selector_term(service: Object) -> list[str]:
    return [f"{namespace_of(service)} {label}={value}" for label, value in sorted(service["selector"].items())[:1]]


def _trimmed_pod(obj: Object) -> Object:
    return {"metadata": {name: obj["metadata"][name] for name in IDENTITY}, "pod": pod_of(obj)}


def _trimmed_service(obj: Object) -> Object:
    spec = spec_of(obj)
    ingress = (status_of(obj).get("loadBalancer") or {}).get("ingress") or ()
    texts = [*(spec.get("clusterIPs") or ()), *(spec.get("externalIPs") or ()), *(entry.get("ip", "") for entry in ingress)]
    return {
        "metadata": {name: obj["metadata"][name] for name in IDENTITY},
        "addresses": [str(address) for text in texts if (address := parse_address(text))],
        "ports": spec.get("ports") or [],
        "selector": spec.get("selector") or {},
    }
