"""ClusterIP allocation: addresses of Services come from ServiceCIDRs, recorded as IPAddress objects in the commit that writes the Service.

That an IPAddress is created (its name is the address) is what makes an address unique, also between servers that share a store.
Source: upstream's registry/core/service/ipallocator.
"""

import functools
import ipaddress
import random
import uuid
from collections.abc import Iterator, Mapping, Sequence

from moorings_core.base.addresses import family_of
from moorings_core.base.scheme.schema import named
from moorings_core.config import cluster_map
from moorings_core.config.range_record import recorded_ranges
from moorings_core.kubernetes.api.cache.watch_cache import WatchCache, put_record, store_key
from moorings_core.kubernetes.api.server_side_apply import update_tracking
from moorings_core.kubernetes.api.server_side_apply.managed_fields import UPDATE, Manager
from moorings_core.ports.objects import Key, Object, condition_of, is_deleting
from moorings_core.ports.store import DeleteRecord, Operation
from moorings_core.ports.timestamps import now

GROUP = "networking.k8s.io"
MANAGED_BY = "ipaddress.kubernetes.io/managed-by"
FAMILY = "ipaddress.kubernetes.io/ip-family"
MANAGER = "ipallocator.k8s.io"
MIN_STATIC = 16
MAX_STATIC = 256
STATIC_PART = 16
OWNER = Manager(update_tracking.SERVER, UPDATE, f"{GROUP}/v1")
SEARCH = 1 << 20
"""Addresses that are tried before a range counts as full."""
Network = ipaddress.IPv4Network | ipaddress.IPv6Network


class AddressError(Exception):
    """An address can't be given; the text says why."""


class RangeFull(AddressError):
    """Every address is taken."""


class ClusterIPAllocator:
    """Allocates cluster IPs. configured: the ranges of the cluster file, used until ServiceCIDR objects say more."""

    def __init__(self, cache: WatchCache, configured: Sequence[str], pending: Mapping[str, str], randomness: random.Random) -> None:
        self._cache, self._configured, self._pending, self._random = cache, list(configured), pending, randomness
        self._older: frozenset[str] | None = None

    @property
    def families(self) -> list[str]:
        """The cluster's families, the first one first."""
        stored = self._cache.collection("", "configmaps").get(Key(cluster_map.NAMESPACE, cluster_map.NAME))
        record = recorded_ranges(stored.object if stored else None)
        return list(dict.fromkeys(family_of(cidr) for cidr in (record.services if record else self._configured)))

    def claim(self, asked: str, *, dry_run: bool) -> str:
        """Allocate a requested address; return it in canonical form. Raises AddressError."""
        address = ipaddress.ip_address(asked)
        networks = self._networks(family_of(asked))
        if not any(_gives(network, address) for network in networks):
            if not dry_run:
                raise AddressError("the provided network does not match the current range")
            listed = ", ".join(str(n) for n in networks)
            raise AddressError(f"the provided IP ({asked}) is not in the valid range. The range of valid IPs is {listed}")
        if self._is_taken(str(address)):
            raise AddressError("provided IP is already allocated")
        return str(address)

    def next(self, family: str, *, dry_run: bool = False) -> str:
        """Return a free address: from the upper part of a range first, the lower one is for static assignment. Raises RangeFull.

        A dry run gets the address of the range itself, as upstream's: it reserves none.
        """
        for network in self._networks(family):
            if dry_run:
                return str(network.network_address)
            for address in self._candidates(network):
                if not self._is_taken(address):
                    return address
        raise RangeFull("range is full")

    def records(self, service: Object, before: Sequence[str], after: Sequence[str]) -> list[Operation]:
        """Return the operations that record a change of a Service's addresses."""
        made: list[Operation] = [
            put_record(_place(ip), ip_address(service, ip), expect=0)
            for ip in after
            if ip not in before and not self._is_recorded(ip, service)
        ]
        gone: list[Operation] = [DeleteRecord(_place(ip)) for ip in before if ip not in after and self._is_recorded(ip, service)]
        return [*made, *gone]

    def _candidates(self, network: Network) -> Iterator[str]:
        first, last = 1, network.num_addresses - (1 if network.version == 4 else 0)
        reserved = _reserved(network)
        for low, high in ((first + reserved, last), (first, first + reserved)):
            count = high - low
            start = self._random.randrange(count) if count > 0 else 0
            for offset in range(min(count, SEARCH)):
                yield str(network[low + (start + offset) % count])

    def _networks(self, family: str) -> list[Network]:
        objects = [s.object for s in self._cache.collection(GROUP, "servicecidrs").select()]
        ready = [o for o in objects if not is_deleting(o) and is_ready(o)]
        cidrs = [cidr for o in ready for cidr in o["spec"].get("cidrs") or ()] if objects else self._configured
        return [_network(cidr) for cidr in dict.fromkeys(cidrs) if family_of(cidr) == family]

    def _is_taken(self, address: str) -> bool:
        recorded = self._cache.collection(GROUP, "ipaddresses").get(Key("", address)) is not None
        return recorded or address in self._pending or address in self._without_record()

    def _is_recorded(self, address: str, service: Object) -> bool:
        found = self._cache.collection(GROUP, "ipaddresses").get(Key("", address))
        return found is not None and found.object["spec"].get("parentRef") == parent_of(service)

    def _without_record(self) -> frozenset[str]:
        """Addresses of Services that are older than IPAddress objects: searched for once, as a controller creates the missing ones."""
        if self._older is None:
            services = (s.object["spec"] for s in self._cache.collection("", "services").select())
            every = {ip for spec in services for ip in spec.get("clusterIPs") or () if ip != "None"}
            known = self._cache.collection(GROUP, "ipaddresses")
            self._older = frozenset(ip for ip in every if known.get(Key("", ip)) is None)
        return self._older


def ip_address(service: Object, address: str) -> Object:
    """Return the IPAddress object of a Service's address."""
    uid = str(uuid.UUID(int=random.getrandbits(128), version=4))
    labels = {FAMILY: family_of(address), MANAGED_BY: MANAGER}
    metadata: Object = {"name": address, "uid": uid, "creationTimestamp": now(), "labels": labels}
    made = {"apiVersion": f"{GROUP}/v1", "kind": "IPAddress", "metadata": metadata, "spec": {"parentRef": parent_of(service)}}
    metadata["managedFields"] = [{**entry, "time": now()} for entry in _managed()]
    return made


@functools.cache
def _managed() -> list[Object]:
    """Return the managedFields of an IPAddress object: all have the same."""
    sample = {"metadata": {"labels": {FAMILY: "", MANAGED_BY: ""}}, "spec": {"parentRef": {"resource": "", "namespace": "", "name": ""}}}
    return update_tracking.managed_fields_of_new(sample, named("io.k8s.api.networking.v1.IPAddress"), OWNER)


def parent_of(service: Object) -> Object:
    """Return how an IPAddress names its Service."""
    metadata = service["metadata"]
    return {"resource": "services", "namespace": metadata["namespace"], "name": metadata["name"]}


def is_ready(cidr: Object) -> bool:
    """Whether a ServiceCIDR may give addresses; without a condition it may."""
    ready = condition_of(cidr, "Ready")
    return ready is None or ready.get("status") == "True"


@functools.lru_cache(maxsize=64)
def _network(cidr: str) -> Network:
    return ipaddress.ip_network(cidr)


def _place(address: str) -> str:
    return store_key(GROUP, "ipaddresses", Key("", address))


def _reserved(network: Network) -> int:
    """Return how many addresses at the start of a range are for static assignment. Source: KEP-3070."""
    size = network.num_addresses
    return 0 if size <= MIN_STATIC else max(MIN_STATIC, min(size // STATIC_PART, MAX_STATIC))


def _gives(network: Network, address: ipaddress.IPv4Address | ipaddress.IPv6Address) -> bool:
    """Whether a range can give an address: not its first, and in IPv4 not its last."""
    if address not in network or address == network.network_address:
        return False
    return network.version == 6 or address != network.broadcast_address
