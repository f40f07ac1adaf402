"""Keeps a Service's externalIPs from capturing the traffic of another namespace.

ClusterIPs, NodePorts and load balancer addresses are allocated, but whoever may write a Service can name any external IP
(CVE-2020-8554). The decision depends on the objects alone, so it is the same after a restart and under every backend.
"""

from collections.abc import Iterator
from dataclasses import replace
from ipaddress import ip_address, ip_network

from moorings_core.base.log import get_logger
from moorings_core.client.informer import Informer
from moorings_core.ports.objects import Key, Object, key_of
from moorings_core.ports.proxy import ProxySettings, ServiceEntry

from .endpoint_selection import NodeTopology, candidates, service_entry

log = get_logger(__name__)
API_SERVICE = Key("default", "kubernetes")
ALLOCATED = "allocated"
REQUESTED = "requested"
"""Indexes of Services by claim: "ADDRESS", "ADDRESS PROTOCOL PORT", or " PROTOCOL PORT" for a NodePort"""
ANY = "*"
NOWHERE = NodeTopology("")


class ExternalIps:
    """Decides which external IPs a node serves. The informers hold trimmed objects; slices have the index "service"."""

    def __init__(self, services: Informer, slices: Informer, settings: ProxySettings) -> None:
        self._services = services
        self._slices = slices
        self._node_addresses = settings.node_addresses
        self._knows_service_cidrs = bool(settings.service_cidrs)
        services.add_index(ALLOCATED, lambda service: set(self._allocated(service)))
        services.add_index(REQUESTED, lambda service: set(self._requested(service)))

    def users(self) -> set[Key]:
        """Return all Services that have external IPs."""
        return set(map(key_of, self._services.by_index(REQUESTED, ANY)))

    def affected_by(self, *versions: Object | None) -> set[Key]:
        """Return the Services whose external IPs have to be checked again when one Service changes."""
        claims = {claim for service in versions if service for claim in (*self._allocated(service), *self._requested(service))}
        return {key_of(service) for claim in claims - {ANY} for service in self._services.by_index(REQUESTED, claim)}

    def restrict(self, name: Key, entry: ServiceEntry, settings: ProxySettings) -> ServiceEntry:
        """Return an entry without the external IPs that belong to others."""
        if not entry.external_ips:
            return entry
        addresses = []
        for address in entry.external_ips:
            if owner := next(self._owners(name, entry, address, settings), ""):
                log.warning("external IP is not served, because it is in use", service=str(name), address=address, owner=owner)
            else:
                addresses.append(address)
        return replace(entry, external_ips=tuple(addresses))

    def _owners(self, name: Key, entry: ServiceEntry, address: str, settings: ProxySettings) -> Iterator[str]:
        for cidr in (*settings.service_cidrs, *settings.pod_cidrs):
            if ip_address(address) in ip_network(cidr, strict=False):
                yield f"the cluster's range {cidr}"
        slices = list(self._slices.by_index("service", str(API_SERVICE)))
        servers = {candidate.endpoint[:2] for candidate in candidates({"name": "https"}, slices, NOWHERE)}
        if any((address, port.port) in servers for port in entry.ports if port.protocol == "TCP"):
            yield "the API server"
        age = _age(self._services.items[name])
        rivals = [service for claim in self._claims(address, entry) for service in self._services.by_index(ALLOCATED, claim)]
        for claim in _frontends(address, entry):
            rivals += [service for service in self._services.by_index(REQUESTED, claim) if _age(service) < age]
        yield from (f"the Service {key}" for key in map(key_of, rivals) if key.namespace != name.namespace)

    def _claims(self, address: str, entry: ServiceEntry) -> list[str]:
        """Return what an external IP can collide with. A node's address is shared port by port; any other is allocated as a whole."""
        return [*_frontends(address, entry), *(_frontends("", entry) if address in self._node_addresses else [address])]

    def _requested(self, service: Object) -> Iterator[str]:
        if service["spec"].get("externalIPs") and (entry := service_entry(service, (), NOWHERE)):
            yield ANY
            for address in entry.external_ips:
                yield from self._claims(address, entry)

    def _allocated(self, service: Object) -> Iterator[str]:
        if self._knows_service_cidrs and service["spec"].get("type") not in ("NodePort", "LoadBalancer"):
            return  # the ranges cover ClusterIPs, which saves an index entry for most Services
        if entry := service_entry(service, (), NOWHERE):
            yield from (*entry.cluster_ips, *entry.load_balancer_ips)
            yield from (f" {port.protocol} {port.node_port}" for port in entry.ports if port.node_port)
            if entry.health_port:
                yield f" TCP {entry.health_port}"
            for address in set(entry.load_balancer_ips).intersection(self._node_addresses):
                yield from _frontends(address, entry)


def _frontends(address: str, entry: ServiceEntry) -> list[str]:
    return [f"{address} {port.protocol} {port.port}" for port in entry.ports]


def _age(service: Object) -> tuple[str, Key]:
    return service["metadata"].get("creationTimestamp", ""), key_of(service)
