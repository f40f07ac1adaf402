"""Allocation for Services: cluster IPs and node ports, allocated at creation and kept until deletion.

Addresses have IPAddress objects (see `cluster_ip_allocator`), node ports have records (see `node_ports`). What is being written is reserved
until the cache shows it. Source: upstream's service REST and allocators.
"""

import random
from collections.abc import Iterator, Sequence

from moorings_core.base.scheme.field_errors import FieldError, invalid
from moorings_core.base.scheme.validation import to_invalid
from moorings_core.kubernetes.api.cache.watch_cache import WatchCache
from moorings_core.kubernetes.apis.core.service.allocated_fields import (
    default_ip_families,
    drop_type_dependent_fields,
    inherit_addresses,
    keep_allocated_fields,
    needs_address,
    sync_cluster_ips,
    takes_node_ports,
)
from moorings_core.kubernetes.apis.core.service.validation import needs_health_check
from moorings_core.ports.cluster import ServicesConfig
from moorings_core.ports.errors import ApiError
from moorings_core.ports.objects import Key, Object, Resource, namespace_of, status_of
from moorings_core.ports.store import Operation

from . import node_ports
from .cluster_ip_allocator import AddressError, ClusterIPAllocator, RangeFull

SERVICES = Resource("", "v1", "services", "Service", True)
STATIC_PORTS = 86
"""The first node ports are for static assignment, as long as there are others. Source: KEP-3668."""
ADDRESSES = "spec.clusterIPs"


class ServiceAllocator:
    """Allocates cluster IPs and node ports."""

    contended = True

    def __init__(self, cache: WatchCache, config: ServicesConfig, seed: int | None = None) -> None:
        self._cache = cache
        self._ports = config.node_ports
        self._random = random.Random(seed)
        self._pending: dict[str, str] = {}
        self._addresses = ClusterIPAllocator(cache, config.cidrs, self._pending, self._random)
        self._older: list[Key] | None = None
        """Services whose node ports have no records yet: searched for once, as every write makes records"""
        self._taken: set[int] = set()
        self._free: Iterator[int] = iter(())
        """Node ports that are taken, and those that are not, as one Service is given its ports: it may have thousands"""

    def allocate_for_create(self, obj: Object, existing: Object | None, *, dry_run: bool) -> None:
        """Fill in a new Service, as `allocate` does; one that will be refused is given nothing."""
        if not (obj["metadata"].get("name")):
            sync_cluster_ips(obj["spec"], None)
        elif existing is None:
            self.allocate(obj, dry_run=dry_run)
        else:
            inherit_addresses(obj["spec"], existing["spec"])

    def allocate_for_update(self, new: Object, old: Object, *, dry_run: bool) -> None:
        """Fill in an updated Service."""
        self.allocate(new, old, dry_run=dry_run)

    def allocate(self, new: Object, old: Object | None = None, *, dry_run: bool = False) -> None:
        """Fill in addresses, families and node ports of a Service. Raises Invalid if a requested one is in use or out of range."""
        after, before = new["spec"], old["spec"] if old else None
        if after.get("type") in ("NodePort", "LoadBalancer"):
            self._taken = self._ports_in_use()
            self._free = self._free_ports()
        if before is not None:
            keep_allocated_fields(after, before)
        sync_cluster_ips(after, before)
        self._refuse(new, default_ip_families(after, before, self._addresses.families))
        try:
            self._give_addresses(new, before, dry_run)
            self._give_node_ports(new, before)
            self._give_health_port(new, before)
        except BaseException:
            self.release(new)
            raise
        if not needs_address(after):
            after.pop("internalTrafficPolicy", None)
        if before is not None:
            drop_type_dependent_fields(after, before)
            if after.get("type") != "LoadBalancer" and status_of(new).get("loadBalancer"):
                new["status"] = {**new["status"], "loadBalancer": {}}

    def records(self, new: Object | None, old: Object | None = None) -> list[Operation]:
        """Return the operations to commit with a Service: its IPAddress objects, the records of its node ports."""
        service = new or old
        assert service is not None
        addresses = self._addresses.records(service, _addresses_of(old), _addresses_of(new))
        return [*addresses, *node_ports.records(self._cache, new, old)]

    def release(self, service: Object) -> None:
        """Forget a reservation: the Service is in the cache, or was not stored."""
        owner = _owner(service)
        for key in [k for k, held in self._pending.items() if held == owner]:
            del self._pending[key]

    @staticmethod
    def _refuse(service: Object, found: Sequence[FieldError]) -> None:
        if found:
            raise to_invalid(SERVICES, service["metadata"].get("name", ""), found)

    def _give_addresses(self, service: Object, before: Object | None, dry_run: bool) -> None:
        spec = service["spec"]
        given = list(spec.get("clusterIPs") or ())
        if not needs_address(spec) or given == ["None"] or (before or {}).get("clusterIPs") == ["None"]:
            return
        held = [ip for ip in (before or {}).get("clusterIPs") or () if ip != "None"]
        changed = before is not None and held and given[: len(held)] != held[: len(given)]
        if changed:
            return  # validation refuses it
        families = spec.get("ipFamilies") or []
        for i, family in enumerate(families):
            asked = given[i] if i < len(given) else ""
            if asked and asked in held:
                continue
            address = self._address(service, asked, family, given, dry_run)
            given[i : i + 1] = [address]
            self._pending[address] = _owner(service)
        spec |= {"clusterIP": given[0], "clusterIPs": given}

    def _address(self, service: Object, asked: str, family: str, given: Sequence[str], dry_run: bool) -> str:
        try:
            return self._addresses.claim(asked, dry_run=dry_run) if asked else self._addresses.next(family, dry_run=dry_run)
        except RangeFull as error:
            name = service["metadata"].get("name", "")
            raise ApiError(f'Internal error occurred: failed to allocate a serviceIP for Service "{name}": {error}') from error
        except AddressError as error:
            self._refuse(service, [invalid(ADDRESSES, list(given), f"failed to allocate IP {asked}: {error}")])
            raise

    def _give_node_ports(self, service: Object, before: Object | None) -> None:
        spec = service["spec"]
        if spec.get("type") not in ("NodePort", "LoadBalancer"):
            return
        if before is None:
            self._give_first_node_ports(service)
            return
        own = {p["nodePort"] for p in before.get("ports") or () if p.get("nodePort")}
        for i, port in enumerate(spec.get("ports") or ()):
            if not port.get("nodePort"):
                if takes_node_ports(spec):
                    port["nodePort"] = self._next_port(service)
            elif port["nodePort"] not in own:
                self._claim_port(service, port["nodePort"], f"spec.ports[{i}].nodePort")
                own.add(port["nodePort"])

    def _give_first_node_ports(self, service: Object) -> None:
        """Give node ports to a new Service: equal ports of several protocols share one, unless others are requested."""
        spec, shared, firsts = service["spec"], dict[int, int](), dict[int, int]()
        ports = spec.get("ports") or []
        for port in ports:
            if port.get("nodePort"):
                firsts.setdefault(port["port"], port["nodePort"])
        for i, port in enumerate(ports):
            asked = port.get("nodePort") or 0
            if not asked and not takes_node_ports(spec):
                continue
            path, number = f"spec.ports[{i}].nodePort", port["port"]
            if number not in shared:
                first = firsts.get(number, 0)
                shared[number] = self._claim_port(service, first, path) if first else self._next_port(service)
                port["nodePort"] = shared[number]
            elif not asked:
                port["nodePort"] = shared[number]
            elif asked != shared[number]:
                self._claim_port(service, asked, path)

    def _give_health_port(self, service: Object, before: Object | None) -> None:
        spec = service["spec"]
        if not needs_health_check(spec) or (before is not None and needs_health_check(before)):
            return
        number = spec.get("healthCheckNodePort")
        if not number:
            spec["healthCheckNodePort"] = self._next_port(service)
        elif problem := self._problem(number):
            text = f"failed to allocate requested HealthCheck NodePort {number}: {problem}"
            raise ApiError(f"Internal error occurred: {text}", details={"causes": [{"message": text}]})
        else:
            self._pending[f"port {number}"] = _owner(service)

    def _claim_port(self, service: Object, number: int, path: str) -> int:
        if problem := self._problem(number):
            self._refuse(service, [invalid(path, number, problem)])
        self._pending[f"port {number}"] = _owner(service)
        return number

    def _problem(self, number: int) -> str:
        """Return why a port can't be allocated, or ""."""
        low, high = self._ports
        if not low <= number <= high:
            return f"provided port is not in the valid range. The range of valid ports is {low}-{high}"
        return "provided port is already allocated" if self._is_taken(number) else ""

    def _next_port(self, service: Object) -> int:
        number = next((port for port in self._free if not self._is_taken(port)), 0)
        if not number:
            raise ApiError("Internal error occurred: failed to allocate a nodePort: range is full")
        self._pending[f"port {number}"] = _owner(service)
        return number

    def _is_taken(self, port: int) -> bool:
        return port in self._taken or f"port {port}" in self._pending

    def _free_ports(self) -> Iterator[int]:
        """Yield all ports in random order, those for static assignment last."""
        low, high = self._ports
        first = min(low + STATIC_PORTS, high)
        for part in (range(first, high + 1), range(low, first)):
            yield from self._random.sample(part, len(part))

    def _ports_in_use(self) -> set[int]:
        """Return the ports of all Services, whatever the protocol."""
        found = {int(key.removeprefix("port ")) for key in self._pending if key.startswith("port ")} | node_ports.recorded(self._cache)
        if self._older is None:
            self._older = node_ports.unrecorded(self._cache)
        services = self._cache.collection("", "services")
        for stored in filter(None, map(services.get, self._older)):
            found |= node_ports.ports_of(stored.object)
        return found


def _addresses_of(service: Object | None) -> list[str]:
    return [ip for ip in (service or {"spec": {}})["spec"].get("clusterIPs") or () if ip != "None"]


def _owner(service: Object) -> str:
    return f"{namespace_of(service)}/{service['metadata'].get('name', '')}"
