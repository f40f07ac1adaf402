"""The proxy's part of a computed trace: what a node serves at an address, by the code that fills its kernel."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from ipaddress import ip_address, ip_network
from typing import cast

from moorings_core.base.addresses import family_of
from moorings_core.client.informer import IndexFunction, Informer
from moorings_core.client.paging import all_of
from moorings_core.client.resources import SERVICE_CIDRS
from moorings_core.client.tracing.inventory import Inventory, cluster_ips, external_addresses
from moorings_core.client.tracing.tracers import AddressKind, Frontend, ServiceTracer
from moorings_core.ports.client import Client
from moorings_core.ports.errors import Forbidden, NotFound
from moorings_core.ports.objects import Key, Object, key_of, labels_of
from moorings_core.ports.proxy import ProxySettings, ServiceEntry, ServicePort

from .endpoint_selection import ZONE, NodeTopology, service_entry, trim_service, trim_slice
from .external_ips import ExternalIps


async def read(client: Client, inventory: Inventory) -> ServiceTracer:
    """Return the tracer. Raises ApiError, OSError."""
    ranges: list[str] = []
    with suppress(Forbidden, NotFound):  # the ranges only tell unallocated ClusterIPs from outside hosts
        ranges = [cidr for obj in await all_of(client, SERVICE_CIDRS) for cidr in obj["spec"]["cidrs"]]
    return Services(inventory, ranges)


class _Listing:
    """The reading side of an `Informer`, over objects that don't change."""

    def __init__(self, objects: Iterable[Object]) -> None:
        self.items = {key_of(obj): obj for obj in objects}
        self._indexes: dict[str, dict[str, list[Object]]] = {}

    def add_index(self, name: str, function: IndexFunction) -> None:
        self._indexes[name] = defaultdict(list)
        for obj in self.items.values():
            for value in function(obj):
                self._indexes[name][value].append(obj)

    def by_index(self, name: str, value: str) -> Sequence[Object]:
        return self._indexes[name].get(value, ())


class Services:
    """A `ServiceTracer`."""

    def __init__(self, inventory: Inventory, service_cidrs: Sequence[str]) -> None:
        self._inventory = inventory
        self._service_cidrs = tuple(service_cidrs)
        self._services = _Listing(map(trim_service, inventory.services.values()))
        self._services.add_index("address", lambda service: (*cluster_ips(service), *external_addresses(service)))
        self._services.add_index("nodePort", lambda service: {str(port.get("nodePort")) for port in service["spec"].get("ports", ())})
        self._slices = _Listing(inventory.slices)
        self._slices.add_index("service", lambda piece: [trim_slice(piece, "")["service"]])
        self._entries: dict[tuple[str, Key], ServiceEntry | None] = {}

    def frontend(self, node: str, address: str, protocol: str, port: int) -> Frontend | None:
        for service in (*self._services.by_index("address", address), *self._services.by_index("nodePort", str(port))):
            entry = self._entry(node, key_of(service))
            if entry is None:
                continue
            for served in entry.ports:
                if served.protocol == protocol and (kind := next(self._kinds(entry, served, address, port), None)):
                    return Frontend(key_of(service), kind, entry, served)
        return None

    def dead_end(self, address: str, protocol: str, port: int) -> str:
        for service in self._services.by_index("address", address):
            if any((each["protocol"], each["port"]) == (protocol, port) for each in service["spec"].get("ports", ())):
                return f"the nodes don't translate this address of Service {key_of(service)}, so its path is unknown"
            if address not in service["spec"].get("externalIPs", ()):
                return f"Service {key_of(service)} has no {protocol} port {port}"
        if any(ip_address(address) in ip_network(cidr) for cidr in self._service_cidrs):
            return f"no Service has the ClusterIP {address}"
        return ""

    def _kinds(self, entry: ServiceEntry, served: ServicePort, address: str, port: int) -> Iterator[AddressKind]:
        if served.port == port:
            if address in entry.cluster_ips:
                yield "ClusterIP"
            if address in entry.load_balancer_ips:
                yield "load balancer address"
            if address in entry.external_ips:
                yield "external IP"
        has_family = family_of(address) in map(family_of, entry.cluster_ips)
        if served.node_port == port and has_family and self._inventory.owner(address).kind == "node":
            yield "NodePort"

    def _entry(self, node: str, key: Key) -> ServiceEntry | None:
        if (node, key) not in self._entries:
            self._entries[node, key] = self._served(node, key)
        return self._entries[node, key]

    def _served(self, node: str, key: Key) -> ServiceEntry | None:
        labels = labels_of(self._inventory.nodes[node]) if node in self._inventory.nodes else {}
        place = NodeTopology(node, labels.get(ZONE, ""), self._inventory.node(node).addresses)
        entry = service_entry(self._services.items[key], self._slices.by_index("service", str(key)), place)
        if entry is None or not entry.external_ips:
            return entry
        settings = ProxySettings(service_cidrs=self._service_cidrs, node_addresses=place.addresses)
        guard = ExternalIps(cast("Informer", self._services), cast("Informer", self._slices), settings)
        return guard.restrict(key, entry, settings)
