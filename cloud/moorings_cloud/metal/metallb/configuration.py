"""Which advertisements apply to an address. Pure.

Advertisements and peers only ever permit announcements, so leaving out one that is invalid or unsupported fails closed.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from ipaddress import ip_network
from itertools import combinations
from typing import TypeVar

from moorings_cloud.metal import pool_definition
from moorings_cloud.metal.bgp import Route, parse_community
from moorings_cloud.metal.pool_objects import choose_pools
from moorings_cloud.metal.pools import Pool, Range
from moorings_core.ports.network import NetworkError
from moorings_core.ports.objects import Object, Resource, name_of, spec_of

from .definitions import BFD_PROFILES, BGP_ADVERTISEMENTS, COMMUNITIES, L2_ADVERTISEMENTS, PEERS, POOLS, SPECS
from .peers import Selectors, bfd_interval, parse_peer

T = TypeVar("T")
UNSUPPORTED = frozenset({"vrf", "interface", "dynamicASN", "localASN", "minimumTtl"})
"""Fields without which a session would reach another router, or be less protected"""
IGNORED = frozenset(
    {"preferredNodeSelectors", "routerID", "keepaliveTime", "connectTime", "detectMultiplier", "echoMode", "echoInterval", "passiveMode"}
)
"""Preferences and timers, which restrict nothing"""


@dataclass(frozen=True, slots=True)
class Advertisement:
    """An L2Advertisement, with interfaces, or a BGPAdvertisement, with the fields after it. Empty interfaces or peers: all."""

    pools: frozenset[str]
    nodes: Selectors
    services: Selectors
    interfaces: frozenset[str]
    peers: frozenset[str]
    communities: tuple[str, ...]
    local_pref: int
    prefix_lengths: Mapping[int, int]
    """By IP version"""


@dataclass(frozen=True, slots=True)
class Permits:
    """The advertisements of one address."""

    layer2: Sequence[Advertisement] = ()
    bgp: Sequence[Advertisement] = ()


class Configuration:
    """All pools, advertisements and peers. warnings: what is wrong with an object, by its resource and name."""

    def __init__(
        self,
        objects: Mapping[Resource, Sequence[Object]],
        fixed: Sequence[Pool],
        reserved: Mapping[str, Range],
        passwords: Mapping[str, str] | None = None,
    ) -> None:
        """objects: of MetalLB's kinds and of moorings' IPAddressPool; fixed: the pools of the cluster file; passwords: by Secret."""
        self._objects = objects
        self.warnings: dict[tuple[Resource, str], str] = {}
        own, self.own_problems = choose_pools(fixed, objects.get(pool_definition.POOLS, ()), reserved)
        readable = self._read(POOLS, dict)
        self._pool_objects = [pool for pool in objects.get(POOLS, ()) if name_of(pool) in readable]
        self.pools, problems = choose_pools(own, self._pool_objects, reserved)
        self.warnings |= {(POOLS, name): f"The object is not used: {problem}" for name, problem in problems.items()}
        self._metallb_pools = frozenset(pool.name for pool in self.pools[len(own) :])
        advertisements = [*objects.get(L2_ADVERTISEMENTS, ()), *objects.get(BGP_ADVERTISEMENTS, ())]
        self._governed = self._metallb_pools.union(*(spec_of(obj).get("ipAddressPools") or () for obj in advertisements))
        aliases = (alias for spec in self._read(COMMUNITIES, dict).values() for alias in spec.get("communities") or ())
        self._aliases = {alias.get("name"): alias.get("value", "") for alias in aliases}
        self.peers = self._read(PEERS, partial(parse_peer, bfd_intervals=self._read(BFD_PROFILES, bfd_interval), passwords=passwords or {}))
        self._layer2 = self._read(L2_ADVERTISEMENTS, self._advertisement)
        self._bgp = self._read(BGP_ADVERTISEMENTS, self._advertisement)
        self._drop_conflicts()

    def permits(self, address: str, services: Sequence[Object]) -> Permits | None:
        """Return the advertisements that select an address and all its Services; None if its pool needs none."""
        pool = next((pool.name for pool in self.pools if pool.holds(address)), "")
        if not pool:
            return Permits()  # what a deleted pool was restricted to is unknown
        if pool not in self._governed:
            return None

        def applies(advertisement: Advertisement) -> bool:
            return pool in advertisement.pools and all(map(advertisement.services.match, services))

        return Permits(list(filter(applies, self._layer2.values())), list(filter(applies, self._bgp.values())))

    def route(self, address: str, advertisement: Advertisement) -> Route:
        """Return the route by which a BGPAdvertisement announces an address."""
        prefix = ip_network((address, advertisement.prefix_lengths[6 if ":" in address else 4]), strict=False)
        return Route(str(prefix), self._peers_of(advertisement), advertisement.communities, advertisement.local_pref)

    def _peers_of(self, advertisement: Advertisement) -> frozenset[str]:
        return advertisement.peers.intersection(self.peers) if advertisement.peers else frozenset(self.peers)

    def _read(self, resource: Resource, parse: Callable[[Object], T]) -> dict[str, T]:
        """Return the usable objects of a kind by name, the oldest first, and note what is wrong with the others."""
        values = {}
        for obj in sorted(self._objects.get(resource, ()), key=_age):
            name = name_of(obj)
            spec = spec_of(obj)
            used = {field for field, value in spec.items() if value}
            try:
                if unsupported := used & UNSUPPORTED | used - SPECS[resource].keys():
                    raise ValueError(f"spec.{min(unsupported)} is not supported")
                values[name] = parse(spec)
                if ignored := sorted(used & IGNORED):
                    self.warnings[resource, name] = f"These fields have no effect: {', '.join(ignored)}"
            except (ValueError, NetworkError) as error:
                self.warnings[resource, name] = f"The object is not used: {error}"
        return values

    def _advertisement(self, spec: Object) -> Advertisement:
        pools = frozenset(spec.get("ipAddressPools") or ())
        if spec.get("ipAddressPoolSelectors") or not pools:
            selected = filter(Selectors.parse(spec, "ipAddressPoolSelectors").match, self._pool_objects)
            pools |= self._metallb_pools.intersection(name_of(pool) for pool in selected)
        if not 0 <= spec.get("localPref", 0) < 1 << 32:
            raise ValueError("spec.localPref: expected a number from 0 to 4294967295")
        communities = (parse_community(self._aliases.get(text, text).removeprefix("large:")) for text in spec.get("communities") or ())
        return Advertisement(
            pools,
            Selectors.parse(spec, "nodeSelectors"),
            Selectors.parse(spec, "serviceSelectors"),
            frozenset(spec.get("interfaces") or ()),
            frozenset(spec.get("peers") or ()),
            tuple(sorted(communities)),
            spec.get("localPref", 0),
            {version: self._prefix_length(spec, pools, version) for version in (4, 6)},
        )

    def _prefix_length(self, spec: Object, pools: frozenset[str], version: int) -> int:
        field, bits = ("aggregationLength", 32) if version == 4 else ("aggregationLengthV6", 128)
        length = int(spec.get(field, bits))
        if not 0 < length <= bits:
            raise ValueError(f"spec.{field}: expected a number from 1 to {bits}")
        if length < bits and spec.get("serviceSelectors"):
            raise ValueError(f"spec.{field} can't be combined with spec.serviceSelectors")
        size = 1 << (bits - length)
        for pool in self.pools:
            ranges = [span for span in pool.ranges if span.first.version == version and pool.name in pools]
            if any(int(span.first) % size or (int(span.last) + 1) % size for span in ranges):
                raise ValueError(f"spec.{field}: /{length} would announce addresses outside of the pool {pool.name}")
        return length

    def _drop_conflicts(self) -> None:
        """bird exports one route for a prefix, so one peer would receive the attributes that are meant for another."""
        for (older_name, older), (name, newer) in combinations(list(self._bgp.items()), 2):
            same_routes = older.pools & newer.pools and older.prefix_lengths == newer.prefix_lengths
            same_routes = same_routes and (older.nodes == newer.nodes or not (older.nodes.selectors and newer.nodes.selectors))
            differ = (older.communities, older.local_pref) != (newer.communities, newer.local_pref)
            if same_routes and differ and self._peers_of(older) != self._peers_of(newer) and older_name in self._bgp:
                self._bgp.pop(name, None)
                self.warnings[BGP_ADVERTISEMENTS, name] = (
                    f"The object is not used: {older_name} announces the same routes to other peers with other communities or localPref"
                )


def _age(obj: Object) -> tuple[str, str]:
    return obj["metadata"].get("creationTimestamp", ""), name_of(obj)
