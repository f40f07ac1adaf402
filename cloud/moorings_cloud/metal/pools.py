"""Address pools as the cluster file gives them. Pure.

cloud: {backend: metal, parameters: {pools: [192.0.2.10-192.0.2.20, "2001:db8::/120"]}}
cloud: {backend: metal, parameters: {pools: [{name: outer, addresses: [192.0.2.0/28], autoAssign: false}]}}
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from ipaddress import IPv4Address, IPv6Address, ip_address, ip_network
from typing import Any

from moorings_core.base.addresses import parse_address
from moorings_core.base.scheme.selectors import LabelSelector
from moorings_core.ports.errors import MooringsError

Address = IPv4Address | IPv6Address
FIELDS = ("name", "addresses", "autoAssign", "avoidBuggyIPs")


class PoolError(MooringsError):
    """A pool is wrong; the message has the field path."""


@dataclass(frozen=True, slots=True)
class Range:
    """Addresses from first to last, both included, of one family."""

    first: Address
    last: Address

    def __contains__(self, address: Address) -> bool:
        return address.version == self.first.version and int(self.first) <= int(address) <= int(self.last)

    @property
    def family(self) -> str:
        """The family of its addresses: "IPv4" or "IPv6"."""
        return f"IPv{self.first.version}"

    def overlaps(self, other: Range) -> bool:
        """Whether an address is in both."""
        return self.first.version == other.first.version and self.first <= other.last and other.first <= self.last  # type: ignore[operator]


@dataclass(frozen=True, slots=True)
class ServiceAllocation:
    """Which Services a pool is for, and its rank among the pools of a Service: the lowest priority first, 0 last.

    namespaces: names, and with them those whose labels a selector of `namespace_selectors` matches. Source: MetalLB's API reference.
    """

    priority: int = 0
    namespaces: frozenset[str] = frozenset()
    namespace_selectors: tuple[LabelSelector, ...] = ()
    service_selectors: tuple[LabelSelector, ...] = ()

    def fits(self, namespace: str, namespace_labels: Mapping[str, str], labels: Mapping[str, str]) -> bool:
        """Whether the pool is for a Service."""
        if self.namespaces or self.namespace_selectors:
            selected = any(selector.matches(namespace_labels) for selector in self.namespace_selectors)
            if namespace not in self.namespaces and not selected:
                return False
        return not self.service_selectors or any(selector.matches(labels) for selector in self.service_selectors)


@dataclass(frozen=True, slots=True)
class Pool:
    """A named set of addresses. auto: Services that name no pool and no address may have one of it.

    avoid_buggy: leave out IPv4 addresses that end with .0 or .255, which some routers and firewalls take for broadcasts.
    allocation: which Services it is for; None: all.
    """

    name: str
    ranges: tuple[Range, ...]
    auto: bool = True
    avoid_buggy: bool = False
    allocation: ServiceAllocation | None = None

    def holds(self, address: str) -> bool:
        """Whether an address is of this pool. Raises ValueError."""
        found = parsed(address)
        return any(found in one for one in self.ranges) and not (self.avoid_buggy and is_buggy(found))

    def size(self, family: str) -> int:
        """Return how many addresses of a family it has."""
        return sum(_count(one, self.avoid_buggy) for one in self.ranges if one.family == family)

    def addresses(self, family: str) -> Iterator[str]:
        """Yield the addresses of a family ("IPv4", "IPv6") in order."""
        for one in self.ranges:
            if one.family == family:
                kind = type(one.first)
                found = (kind(number) for number in range(int(one.first), int(one.last) + 1))
                yield from (str(address) for address in found if not (self.avoid_buggy and is_buggy(address)))


def parsed(address: str) -> Address:
    """Return an address that users write into a Service. Raises ValueError."""
    found = parse_address(address)
    if found is None:
        raise ValueError(f"{address!r} is not an IP address")
    return found


def family_of(address: str) -> str:
    """Return the family of an address, "IPv4" or "IPv6". Raises ValueError."""
    return f"IPv{parsed(address).version}"


def is_buggy(address: Address) -> bool:
    """Whether an address ends with .0 or .255."""
    return address.version == 4 and int(address) & 0xFF in (0, 0xFF)


def _count(one: Range, avoid_buggy: bool) -> int:
    first, last = int(one.first), int(one.last)
    count = last - first + 1
    if avoid_buggy and one.first.version == 4:
        count -= last // 256 - (first - 1) // 256  # that end with .0
        count -= (last + 1) // 256 - first // 256  # that end with .255
    return count


def parse_pools(parameters: Mapping[str, Any]) -> tuple[Pool, ...]:
    """Return the pools of the backend's parameters. Raises PoolError."""
    given = parameters.get("pools", ())
    if not isinstance(given, Sequence) or isinstance(given, str):
        raise PoolError("cloud.parameters.pools: expected a list of ranges, CIDRs or pools")
    found: dict[str, Pool] = {}
    for i, item in enumerate(given):
        pool = _pool(f"cloud.parameters.pools[{i}]", i, item)
        known = found.get(pool.name)  # entries of one name are one pool
        found[pool.name] = replace(known, ranges=known.ranges + pool.ranges) if known is not None else pool
    return tuple(found.values())


def _pool(path: str, index: int, item: object) -> Pool:
    if isinstance(item, str):
        return Pool(f"pool-{index}", (parse_range(path, item),))
    if not isinstance(item, Mapping):
        raise PoolError(f'{path}: expected "first-last", a CIDR, or {{name, addresses, autoAssign}}')
    if unknown := set(item) - set(FIELDS):
        raise PoolError(f"{path}.{min(map(str, unknown))}: unknown field; expected {', '.join(FIELDS)}")
    ranges = parse_ranges(f"{path}.addresses", item.get("addresses"))
    name = str(item.get("name", f"pool-{index}"))
    return Pool(name, ranges, bool(item.get("autoAssign", True)), bool(item.get("avoidBuggyIPs", False)))


def parse_ranges(path: str, texts: object, *, whole: bool = False) -> tuple[Range, ...]:
    """Return the ranges of a list; whole: see `parse_range`. Raises PoolError."""
    if not isinstance(texts, Sequence) or isinstance(texts, str) or not texts:
        raise PoolError(f'{path}: expected a list of "first-last" or CIDRs')
    return tuple(parse_range(f"{path}[{i}]", text, whole=whole) for i, text in enumerate(texts))


def parse_range(path: str, text: object, *, whole: bool = False) -> Range:
    """Return a range. whole: as MetalLB reads a CIDR, with its first and last address. Raises PoolError."""
    try:
        if "-" in str(text):
            first, last = (ip_address(part.strip()) for part in str(text).split("-"))
            if first.version != last.version or int(first) > int(last):
                raise ValueError("the first address must be lower than the last")
            return Range(first, last)
        network = ip_network(str(text), strict=not whole)
    except ValueError as error:
        raise PoolError(f'{path}: expected "first-last" or a CIDR, found {text!r}: {error}') from error
    spare = 1 if not whole and network.version == 4 and network.prefixlen < 31 else 0  # not the network's own and its broadcast address
    return Range(network[spare], network[-1 - spare])
