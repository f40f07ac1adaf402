"""Follows a connection through Services, host ports and policies, to every endpoint that it may reach. Pure."""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from ipaddress import ip_address, ip_network
from itertools import islice

from moorings_core.base.addresses import family_of
from moorings_core.ports.proxy import Endpoint

from . import names
from .inventory import Party, Untraceable
from .snapshot import Snapshot
from .tracers import Frontend, Side

MAX_PATHS = 50_000
"""Nodes of arrival times endpoints"""


@dataclass(frozen=True, slots=True)
class Delivery:
    """A path that leads to an endpoint, where the policies decide."""

    source: Party
    """As the endpoint's policies see it"""
    endpoint: Party
    port: int
    egress: Side
    ingress: Side
    translation: str = ""

    @property
    def allowed(self) -> bool:
        """Whether both sides allow it."""
        return self.egress.allowed and self.ingress.allowed


@dataclass(frozen=True, slots=True)
class DeadEnd:
    """A path that leads to no endpoint."""

    reason: str
    allowed: bool = False


@dataclass(frozen=True, slots=True)
class Connection:
    """All paths that a connection may take."""

    source: Party
    destination: str
    protocol: str
    port: int
    paths: tuple[Delivery | DeadEnd, ...]
    notes: tuple[str, ...] = ()

    @property
    def allowed(self) -> bool:
        """Whether it gets through on every path."""
        return bool(self.paths) and all(path.allowed for path in self.paths)

    @property
    def deliveries(self) -> list[Delivery]:
        """The paths that have an endpoint."""
        return [path for path in self.paths if isinstance(path, Delivery)]

    @property
    def enforcing_nodes(self) -> set[str]:
        """The nodes whose policies concern it."""
        parties = (self.source, *(path.endpoint for path in self.deliveries))
        return {party.node for party in parties if party.kind == "pod" and party.node}


def trace_connection(
    cluster: Snapshot, source: Party | str, address: str, protocol: str, port: int, arrival: str | None = None, *, domain_name: str = ""
) -> Connection:
    """Return what becomes of a connection to an address. Raises Untraceable.

    The source is NAMESPACE/POD, node/NODE, gateway/NODE or an address. `arrival` is the node at which an outside client's packet for
    a Service's address arrives; by default, every node that may get it is judged.
    """
    if isinstance(source, str):
        source, *others = names.sources(cluster.inventory, source)
        if others:
            raise Untraceable("several nodes run the gateway: choose one with gateway/NODE")
    if arrival and arrival not in cluster.inventory.nodes:
        raise Untraceable(f"there is no node {arrival!r}: `kubectl get nodes` lists them")
    target = replace(cluster.inventory.owner(str(ip_address(address)), port), domain_name=domain_name)
    if source.kind == "pod" and source.pod:
        source = cluster.inventory.pod(source.pod)  # one address names the pod in both families
    elif source.kind == "gateway" and target.kind == "pod":
        source = cluster.policies.gateway_source(source.node, target)
    return _Walk(cluster, source.facing(address), target, protocol.upper(), port).connection(arrival)


class _Walk:
    def __init__(self, cluster: Snapshot, source: Party, target: Party, protocol: str, port: int) -> None:
        self._cluster = cluster
        self._inventory = cluster.inventory
        self._source = source
        self._target = target
        self._protocol = protocol
        self._port = port
        self._notes: list[str] = []

    def connection(self, arrival: str | None) -> Connection:
        self._check_rights()
        destination = str(self._target)
        if frontends := self._frontends(arrival):
            service = next(iter(frontends.values())).service
            destination = f"{service.namespace}/svc/{service.name} ({self._target.address})"
            every = (path for node, frontend in frontends.items() for path in self._through_service(node, frontend))
            paths = tuple(islice(every, MAX_PATHS + 1))
        else:
            paths = (self._without_service(),)
        if len(paths) > MAX_PATHS:
            raise Untraceable(f"there are more than {MAX_PATHS:,} paths to {destination}: name the node of arrival with --via")
        return Connection(self._source, destination, self._protocol, self._port, tuple(dict.fromkeys(paths)), tuple(self._notes))

    def _check_rights(self) -> None:
        forbidden = self._cluster.forbidden
        if self._target.kind != "pod" and set(forbidden) - {"nodes"}:
            raise Untraceable(f"{self._target.address} may be a Service's: ask for the right to list {', '.join(forbidden)}")
        if "nodes" in forbidden and {self._source.kind, self._target.kind} != {"pod"}:
            self._notes.append("you may not list nodes, so their addresses, node ports and gateways may be taken for outside hosts")

    def _frontend(self, node: str) -> Frontend | None:
        return self._cluster.services.frontend(node, self._target.address, self._protocol, self._port)

    def _frontends(self, arrival: str | None) -> dict[str, Frontend]:
        """Return the Service's frontend on each node that may translate the connection."""
        if self._target.kind == "pod":
            return {}
        frontends = {node: frontend for node in self._translating_nodes(arrival) if (frontend := self._frontend(node))}
        if self._source.kind == "outside" and any(frontend.kind == "ClusterIP" for frontend in frontends.values()):
            self._notes.append("an outside host reaches a ClusterIP only if it has a route for it through a node")
        healthy = {node: frontend for node, frontend in frontends.items() if _passes_health_check(frontend)}
        if healthy and len(healthy) < len(frontends):
            self._notes.append("under externalTrafficPolicy Local, the load balancer avoids the nodes without an endpoint")
        return healthy or frontends

    def _translating_nodes(self, arrival: str | None) -> list[str]:
        if self._source.kind != "outside":
            frontend = self._frontend(self._source.node)
            if self._source.kind != "pod" and frontend and frontend.kind == "NodePort":
                return [self._target.node]
            return [self._source.node]
        if node := self._target.node or arrival:
            return [node]
        family = family_of(self._target.address)
        return [node for node in self._inventory.nodes if family in map(family_of, self._inventory.node(node).addresses)]

    def _through_service(self, node: str, frontend: Frontend) -> Iterator[Delivery | DeadEnd]:
        if not _admits(frontend, self._source.address):
            yield DeadEnd(f"the loadBalancerSourceRanges of Service {frontend.service} don't admit {self._source.address}")
            return
        is_foreign = node != self._source.node
        asked = self._target.node if frontend.kind == "NodePort" else node
        local_policy = _local_policy(frontend, is_foreign or asked != node)
        candidates = _endpoints_on(asked, frontend, node) if local_policy else frontend.port.endpoints
        endpoints = [endpoint for endpoint in candidates if family_of(endpoint.address) == family_of(self._target.address)]
        if not endpoints:
            where = f" on {asked}, and its {local_policy} is Local" if local_policy and frontend.port.endpoints else ""
            yield DeadEnd(f"Service {frontend.service} has no ready endpoint{where}")
        for address, port, is_local in endpoints:
            source = self._source
            if is_foreign and not is_local:
                source = self._inventory.node(node).facing(address)
            delivery = self._delivery(source, self._inventory.owner(address, port), port)
            yield replace(delivery, translation=f"{node} translates the {frontend.kind}")

    def _without_service(self) -> Delivery | DeadEnd:
        target = self._target
        if target.kind == "outside" and (reason := self._cluster.services.dead_end(target.address, self._protocol, self._port)):
            return DeadEnd(reason)
        mapping = self._inventory.host_port(target, self._protocol, self._port) if target.kind == "node" else None
        if mapping is None:
            return self._delivery(self._source, target, self._port)
        delivery = replace(self._delivery(self._source, *mapping), translation=f"{target.node} translates the host port")
        if self._source.node == target.node:
            return delivery
        # The source's node does not know other nodes' host ports.
        policies = self._cluster.policies
        source = policies.source_at_node(self._source, target)
        egress = policies.leaving(self._source, target, self._protocol, self._port)
        ingress = policies.entering(source, delivery.endpoint, self._protocol, delivery.port)
        return replace(delivery, source=source, egress=egress, ingress=ingress)

    def _delivery(self, source: Party, endpoint: Party, port: int) -> Delivery:
        if source.kind == "gateway":
            source = self._cluster.policies.gateway_source(source.node, endpoint)
        egress = self._cluster.policies.leaving(self._source, endpoint, self._protocol, port)
        ingress = self._cluster.policies.entering(source, endpoint, self._protocol, port)
        return Delivery(source, endpoint, port, egress, ingress)


def _local_policy(frontend: Frontend, is_foreign: bool) -> str:
    """Return the field that confines a client to the node's own endpoints, if one does."""
    if frontend.kind == "ClusterIP":
        return "internalTrafficPolicy" if frontend.entry.internal_local else ""
    return "externalTrafficPolicy" if is_foreign and frontend.entry.external_local else ""


def _endpoints_on(node: str, frontend: Frontend, translating: str) -> tuple[Endpoint, ...]:
    """Return a node's endpoints for the policy Local, from the frontend of the node that translates."""
    if node == translating:
        return frontend.port.local_endpoints
    return next((other.endpoints for other in frontend.port.node_endpoints if other.node == node), ())


def _passes_health_check(frontend: Frontend) -> bool:
    is_checked = frontend.kind == "load balancer address" and frontend.entry.external_local
    return not is_checked or bool(frontend.port.local_endpoints)


def _admits(frontend: Frontend, client: str) -> bool:
    if frontend.kind != "load balancer address":
        return True
    address = ip_address(client)
    ranges = [network for network in map(ip_network, frontend.entry.source_ranges) if network.version == address.version]
    return not ranges or any(address in network for network in ranges)
