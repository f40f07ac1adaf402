"""Which addresses in use other parameters or other nodes would not serve, by the allocator's and the speakers' own rules. Only reads."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Self

from moorings_cloud.excluded_nodes import is_excluded
from moorings_core.base.component_helpers import egress_addresses
from moorings_core.client.paging import all_of
from moorings_core.client.resources import NAMESPACES, NODES, SERVICES
from moorings_core.ports.client import Client
from moorings_core.ports.cloud import LoadBalancer
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.losses import Forecast, Loss, LossKind, NodeNeed, ObjectName
from moorings_core.ports.objects import Key, Object, Resource, key_of, labels_of, name_of
from moorings_core.ports.simulation import REAL_NODES

from . import bgp
from .allocate import age, balancer_of, ingress, wants_address
from .allocator import Allocator
from .egress import fixed_addresses, parse_settings
from .eligibility import is_usable
from .metallb.configuration import Configuration
from .metallb.definitions import NAMESPACE, SPECS
from .pool_definition import POOLS
from .pool_objects import reserved_ranges
from .pools import parse_pools, parsed


@dataclass(frozen=True, slots=True)
class _Cluster:
    """services: those that ask for an address, the oldest first. pool_objects: moorings' IPAddressPools and MetalLB's kinds."""

    services: Sequence[Object]
    nodes: Sequence[Object]
    namespaces: Sequence[Object]
    pool_objects: Mapping[Resource, Sequence[Object]]

    @classmethod
    async def read(cls, client: Client) -> Self:
        pool_objects = {resource: await all_of(client, resource, NAMESPACE) for resource in SPECS}
        return cls(
            sorted(filter(wants_address, await all_of(client, SERVICES)), key=age),
            await all_of(client, NODES, labels=REAL_NODES),
            await all_of(client, NAMESPACES),
            pool_objects | {POOLS: await all_of(client, POOLS)},
        )


class _Outcome:
    """What one cluster file does for a cluster. A problem is why an address is not served, or ""."""

    def __init__(self, cluster: _Cluster, config: ClusterConfig) -> None:
        parameters = config.cloud.parameters
        self._has_metallb = parameters.get("metallb") is True
        objects = cluster.pool_objects if self._has_metallb else {POOLS: cluster.pool_objects[POOLS]}
        self._configuration = Configuration(objects, parse_pools(parameters), reserved_ranges(config))
        self._nodes = [node for node in cluster.nodes if is_usable(node)]
        self._has_layer2 = parameters.get("layer2") is not False
        self._announcement = bgp.parse(parameters)
        self._has_routers = any(map(self.has_router, self._nodes))
        self._egress = parse_settings(parameters)
        labels = {name_of(namespace): labels_of(namespace) for namespace in cluster.namespaces}
        allocator = Allocator(self._configuration.pools, lambda name: labels.get(name, {}))
        allocator.load(map(balancer_of, cluster.services))
        self._balancers: Mapping[Key, LoadBalancer] = allocator.desired

    def has_router(self, node: Object) -> bool:
        if self._announcement is None or is_excluded(node):
            return False
        return bool(self._announcement.config.for_node(labels_of(node)).routers)

    def may_hold_egress(self, node: Object) -> bool:
        return not is_excluded(node) and self._egress.node_labels.items() <= labels_of(node).items()

    def service_problem(self, service: Object, address: str) -> str:
        balancer = self._balancers[key_of(service)]
        if address not in balancer.addresses:
            return balancer.reason or "they would get other addresses"
        permits = self._configuration.permits(address, [service]) if self._has_metallb else None
        if permits is None:
            is_announced = self._has_layer2 or self._has_routers
            return "" if is_announced else "no node would announce them, because layer2 is false and no node has a BGP peer"
        is_advertised = permits.bgp or (permits.layer2 and self._has_layer2)
        return "" if is_advertised else "no usable pool with an L2Advertisement or a BGPAdvertisement would announce them"

    def egress_problem(self, address: str) -> str:
        if not any(parsed(address) in allowed for allowed in self._egress.ranges):
            return "egressAddresses would not list them, so new connections to the outside are dropped"
        if not any(map(self.may_hold_egress, self._nodes)):
            return "egressNodeSelector matches no Ready node, so new connections to the outside are dropped"
        return ""


async def forecast(client: Client, present: ClusterConfig, wanted: ClusterConfig) -> Forecast:
    """See `ports.parameters.Declaration`. Raises ApiError, PoolError, NetworkError."""
    if present.cloud.backend != wanted.cloud.backend:  # core names these losses: every Service gets a new address
        return Forecast()
    cluster = await _Cluster.read(client)
    before = _Outcome(cluster, present)
    after = _Outcome(cluster, wanted)
    return Forecast([*_balancer_losses(cluster, before, after), *_egress_losses(cluster, before, after)])


async def node_needs(client: Client, config: ClusterConfig) -> list[NodeNeed]:
    """See `ports.parameters.Declaration`. Raises ApiError, PoolError, NetworkError."""
    cluster = await _Cluster.read(client)
    present = _Outcome(cluster, config)
    without_nodes = _Outcome(replace(cluster, nodes=()), config)
    return [
        *(NodeNeed(present.has_router, loss) for loss in _balancer_losses(cluster, present, without_nodes)),
        *(NodeNeed(present.may_hold_egress, loss) for loss in _egress_losses(cluster, present, without_nodes)),
    ]


def _balancer_losses(cluster: _Cluster, before: _Outcome, after: _Outcome) -> list[Loss]:
    return _losses("the addresses of", _of_services(cluster, before, after))


def _egress_losses(cluster: _Cluster, before: _Outcome, after: _Outcome) -> list[Loss]:
    return _losses("the egress addresses of the namespaces", _of_namespaces(cluster, before, after))


def _of_services(cluster: _Cluster, before: _Outcome, after: _Outcome) -> Iterator[tuple[str, ObjectName]]:
    for service in cluster.services:
        for address in ingress(service):
            if not before.service_problem(service, address) and (problem := after.service_problem(service, address)):
                yield problem, ObjectName.of("Service", service, address)


def _of_namespaces(cluster: _Cluster, before: _Outcome, after: _Outcome) -> Iterator[tuple[str, ObjectName]]:
    fixed = {address for node in cluster.nodes for address in fixed_addresses(node)}
    for namespace in cluster.namespaces:
        for address in egress_addresses.parse(egress_addresses.requested(namespace)).addresses:
            if address not in fixed and not before.egress_problem(address) and (problem := after.egress_problem(address)):
                yield problem, ObjectName.of("Namespace", namespace, address)


def _losses(subject: str, problems: Iterator[tuple[str, ObjectName]]) -> list[Loss]:
    names_by_problem: dict[str, list[ObjectName]] = {}
    for problem, name in problems:
        names_by_problem.setdefault(problem, []).append(name)
    return [Loss(LossKind.ADDRESS, subject, sorted(names), problem) for problem, names in names_by_problem.items()]
