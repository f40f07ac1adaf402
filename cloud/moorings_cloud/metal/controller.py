"""Load balancer controller: allocates addresses to Services and writes them into their status."""

import asyncio
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence

from moorings_core.base import problems
from moorings_core.base.component_helpers.node_addresses import valid_internal_ips
from moorings_core.base.log import get_logger
from moorings_core.client.events import EventRecorder
from moorings_core.client.informer import Informer
from moorings_core.client.resources import NAMESPACES, NODES, SERVICES
from moorings_core.ports.client import Client
from moorings_core.ports.cloud import LoadBalancer, Operation
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import ApiError, Conflict, NotFound
from moorings_core.ports.objects import Key, Object, key_of, labels_of, name_of, resource_version_of
from moorings_core.ports.simulation import REAL_NODES

from .allocate import ORIGINS, age, balancer_of, change_of, is_ours, wants_address
from .allocator import Allocator
from .eligibility import slim
from .lease_cleaner import LeaseCleaner, lease_name
from .metallb.objects import MetalLbObjects
from .metallb.reports import MetalLbReports
from .pool_definition import POOLS, ensure_definition
from .pool_objects import choose_pools, reserved_ranges
from .pool_status import PoolStatusWriter
from .pools import Pool

log = get_logger(__name__)
COALESCE = 0.01
RETRY = 1.0
POOLS_TIMEOUT = 10.0
"""Seconds for which the start waits for pools that are objects; after that it goes on with those of the cluster file"""
SOURCE = "moorings-metal"
COMPONENT = "addresses"


class MetalController:
    """Reconciles Service statuses with what `Allocator` decides. A change of a Service costs that Service and what it gives back."""

    def __init__(self, client: Client, pools: Sequence[Pool], config: ClusterConfig | None = None, *, metallb: bool = False) -> None:
        """pools: those of the cluster file; config: the cluster file, whose own ranges no pool may have.

        metallb: whether MetalLB's kinds are served.
        """
        self._client, self._fixed, self._reserved = client, pools, reserved_ranges(config or ClusterConfig())
        self._services, self._namespaces, self._objects = (Informer(client, each) for each in (SERVICES, NAMESPACES, POOLS))
        self._nodes = Informer(client, NODES, labels=REAL_NODES, transform=slim)
        self._nodes.add_index("address", valid_internal_ips)
        self._allocator = Allocator(pools, self._labels_of, self._node_at)
        self._events = EventRecorder(client, SOURCE)
        self._statuses = PoolStatusWriter(client, self._objects, self._allocator.use_of)
        self._leases = LeaseCleaner(client, self._leases_in_use)
        self._woken = asyncio.Event()
        self._changed: dict[Key, None] = {}
        self._pools_changed = self._labels_changed = False
        self._told: dict[Key, dict[str, str]] = {}
        self._without_address: dict[Key, str] = {}
        self._metallb: MetalLbReports | None = None
        if metallb:
            objects = MetalLbObjects(client, pools, config or ClusterConfig(), on_node=False)
            objects.on_change = self._reload_pools
            self._metallb = MetalLbReports(client, objects, self._events, self._allocator.use_of)

    async def run(self) -> None:
        """Serve until cancelled."""
        try:
            await self._serve()
        finally:
            problems.clear(COMPONENT, "pools")
            problems.clear(COMPONENT, "services")

    async def _serve(self) -> None:
        async with asyncio.TaskGroup() as group:
            for work in (self._events.run, self._services.run, self._namespaces.run, self._nodes.run, self._follow_pools):
                group.create_task(work())
            if self._metallb:
                group.create_task(self._metallb.run())
            await self._nodes.synced(timeout=3600)
            await self._services.synced(timeout=3600)
            await self._namespaces.synced(timeout=3600)
            await self._first_pools()
            # A Service that a real MetalLB has served would lose its address if its pool were not known yet.
            for informer in self._metallb.objects.informers.values() if self._metallb else ():
                await informer.synced(timeout=3600)
            self._start()
            group.create_task(self._leases.run())
            group.create_task(self._statuses.run())
            while True:
                await self._woken.wait()
                await asyncio.sleep(COALESCE)
                self._woken.clear()
                await self._reconcile()

    async def _follow_pools(self) -> None:
        await ensure_definition(self._client)
        await self._objects.run()

    async def _first_pools(self) -> None:
        try:
            await self._objects.synced(timeout=POOLS_TIMEOUT)
        except TimeoutError:
            log.warning("IPAddressPools can't be read yet: only pools of the cluster file give addresses")

    def _start(self) -> None:
        self._choose_pools()
        self._allocator.load(balancer_of(service) for service in sorted(filter(is_ours, self._services.items.values()), key=age))
        self._services.on_change(self._service_changed, known=False)
        self._objects.on_change(self._pool_changed, known=False)
        self._nodes.on_change(self._node_changed, known=False)
        self._namespaces.on_change(self._namespace_changed, known=False)
        self._woken.set()

    def _service_changed(self, old: Object | None, new: Object | None) -> None:
        if any(obj is not None and is_ours(obj) for obj in (old, new)):
            self._changed[key_of(new or old or {})] = None
            self._woken.set()
        if old is not None and wants_address(old) and (new is None or not wants_address(new)):
            self._leases.service_gone(lease_name(old))

    def _pool_changed(self, old: Object | None, new: Object | None) -> None:
        if old is None or new is None or any(_meant(old, field) != _meant(new, field) for field in ("generation", "deletionTimestamp")):
            self._reload_pools()

    def _reload_pools(self) -> None:
        self._pools_changed = True
        self._woken.set()

    def _node_changed(self, old: Object | None, new: Object | None) -> None:
        addresses = set(valid_internal_ips(old or {})) ^ set(valid_internal_ips(new or {}))
        if any(map(self._allocator.pool_of, addresses)):
            self._reload_pools()

    def _node_at(self, address: str) -> str:
        return min((name_of(node) for node in self._nodes.by_index("address", address)), default="")

    def _namespace_changed(self, old: Object | None, new: Object | None) -> None:
        if new is not None and (old is None or _meant(old, "labels") != _meant(new, "labels")):
            self._labels_changed = True
            self._woken.set()

    def _labels_of(self, namespace: str) -> Mapping[str, str]:
        found = self._namespaces.get(namespace)
        return labels_of(found) if found is not None else {}

    def _leases_in_use(self) -> set[str]:
        return {lease_name(service) for service in self._services.items.values() if wants_address(service)}

    def _choose_pools(self) -> None:
        if self._metallb:
            pools = self._metallb.objects.configuration.pools
            unused = self._metallb.objects.configuration.own_problems
            self._metallb.report()
        else:
            pools, unused = choose_pools(self._fixed, self._objects.items.values(), self._reserved)
        self._allocator.set_pools(pools)
        self._statuses.problems = unused
        problems.report(COMPONENT, "; ".join(f"the pool {name} is not used: {reason}" for name, reason in unused.items()), "pools")
        self._statuses.changed(name_of(obj) for obj in self._objects.items.values())

    async def _reconcile(self) -> None:
        """Decide on what has changed, and write what differs."""
        if self._pools_changed:
            self._pools_changed = False
            self._choose_pools()
        changed, self._changed = self._changed, {}
        for key in changed:
            service = self._services.get(key.name, key.namespace)
            if service is not None and is_ours(service):
                self._allocator.put(balancer_of(service))
            else:
                self._allocator.remove(key)
                self._told.pop(key, None)
                self._without_address.pop(key, None)
        if self._labels_changed:
            self._labels_changed = False
            self._allocator.retry()
        for one in self._allocator.changes():
            if one.families and one.reason:
                self._without_address[one.service] = one.reason
            else:
                self._without_address.pop(one.service, None)
            await self._write(one)
        problems.report(COMPONENT, _shortage(self._without_address), "services")
        pools = self._allocator.changed_pools()
        self._statuses.changed(pools)
        if self._metallb:
            self._metallb.statuses.changed(pools)

    async def _write(self, desired: LoadBalancer) -> None:
        service = self._services.get(desired.service.name, desired.service.namespace)
        if service is None:
            return
        operation = change_of(desired, balancer_of(service))
        try:
            if operation is not None:
                await self._apply(operation, service)
            self._tell(desired, service)
        except NotFound:
            return  # deleted meanwhile: its address is free with it
        except Conflict:
            return  # the newer version is on its way, and wakes us
        except (ApiError, OSError, TimeoutError) as error:
            log.warning("updating a Service's status failed, retrying", service=desired.service, error=str(error), retry=RETRY)
            asyncio.get_running_loop().call_later(RETRY, self._again, desired.service)

    def _again(self, key: Key) -> None:
        self._changed[key] = None
        self._woken.set()

    async def _apply(self, operation: Operation[LoadBalancer], service: Object) -> None:
        """Write one status. Raises ApiError; Conflict when the Service has changed since it was read."""
        item = operation.item
        addresses = [{"ip": a, "ipMode": "VIP"} for a in item.addresses]
        patch = {
            "metadata": {
                "resourceVersion": resource_version_of(service),
                "annotations": {ORIGINS: ",".join(item.origins) or None},
            },
            "status": {"loadBalancer": {"ingress": addresses or None}},
        }
        await self._client.patch(SERVICES, item.service.name, item.service.namespace, patch, subresource="status")
        log.info("load balancer address updated", service=item.service, verb=operation.verb, addresses=",".join(item.addresses))
        if item.addresses and item.addresses != balancer_of(service).addresses:
            self._event(service, "Normal", "IPAllocated", f"Assigned IP {list(item.addresses)}")

    def _tell(self, one: LoadBalancer, service: Object) -> None:
        """Create an Event where a Service lacks an address, or has one that may not work; once for each reason."""
        before = self._told.pop(one.service, {})
        if warnings := dict(self._warnings(one, service)):
            self._told[one.service] = warnings
        for reason, text in warnings.items() - before.items():
            self._event(service, "Warning", reason, text)

    def _warnings(self, one: LoadBalancer, service: Object) -> Iterator[tuple[str, str]]:
        if one.families and one.reason:
            yield "AllocationFailed", f"Failed to allocate IP: {one.reason}"
        if outside := _outside(one, self._allocator.pool_of):
            yield "AddressOutsidePool", outside
        for address in one.addresses:
            # A node reports its own addresses, so it must not be able to take one away from a Service.
            if node := self._node_at(address):
                yield "AddressConflict", f"{address} is also the address of the node {node}: request another address for the Service"
            permits = self._metallb.objects.configuration.permits(address, [service]) if self._metallb else None
            if permits and not (permits.layer2 or permits.bgp):
                yield "NotAdvertised", f"{address} is not announced: no usable L2Advertisement or BGPAdvertisement selects it"

    def _event(self, service: Object, kind: str, reason: str, text: str) -> None:
        about = {"apiVersion": "v1", "kind": "Service", "metadata": service["metadata"]}
        self._events.event(about, "Warning" if kind == "Warning" else "Normal", reason, text)


def _shortage(reasons: Mapping[Key, str]) -> str:
    """Return in words which Services get no address, "" without any."""
    if not reasons:
        return ""
    service, reason = next(iter(reasons.items()))
    others = f" and {len(reasons) - 1} more" if len(reasons) > 1 else ""
    return f"no address for the Service {service}{others}: {reason}; extend a pool, or correct the Service"


def _meant(obj: Object, field: str) -> object:
    return obj["metadata"].get(field)


def _outside(one: LoadBalancer, pool_of: Callable[[str], str]) -> str:
    """Return in words which addresses a Service keeps though no pool has them, "" without any."""
    kept: Iterable[str] = (f"{a} is no longer in the pool {o}" for a, o in zip(one.addresses, one.origins, strict=True) if not pool_of(a))
    text = "; ".join(kept)
    return f"{text}: the Service keeps it until it asks for another pool or address, or is deleted" if text else ""
