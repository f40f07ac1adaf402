"""Shortest paths through a topology: the routes that static devices get, and those that BGP has to arrive at.

Paths are found for IPv4. Each IPv6 route mirrors one of them.
"""

from collections import defaultdict
from collections.abc import Collection, Iterator
from dataclasses import dataclass, replace
from ipaddress import IPv4Address, ip_interface, summarize_address_range

from moorings_core.ports.topology import MAIN_SWITCH
from moorings_labs.layout import FIRST_BALANCER, LAST_BALANCER, Layout

from .model import BRIDGE, Device, Interface, Topology

DEFAULT = "0.0.0.0/0"
DEFAULT_6 = "::/0"


@dataclass(frozen=True, slots=True)
class Hop:
    """A neighbour, the own interface that leads to it, and its address there."""

    neighbour: Device
    interface: str
    gateway: str


@dataclass(frozen=True, slots=True)
class Path:
    """The equally short ways to a destination. length: how many other routers they pass."""

    destination: str
    hops: tuple[Hop, ...]
    length: int = 0

    @property
    def gateways(self) -> frozenset[str]:
        """The addresses of the next hops."""
        return frozenset(hop.gateway for hop in self.hops)


class Routing:
    """The paths of all devices of a lab."""

    def __init__(self, layout: Layout, topology: Topology) -> None:
        self._layout = layout
        self._switch = topology.device(MAIN_SWITCH)
        self.has_ipv6 = len(self._switch.addresses) > 1
        self._routers = {router.name: router for router in topology.of_kind("router")}
        self._interfaces: dict[str, dict[str, Interface]] = defaultdict(dict)
        """by device and subnet"""
        for end in (Interface(MAIN_SWITCH, BRIDGE, self._switch.addresses), *(end for link in topology.links for end in link.ends)):
            if end.addresses:
                self._interfaces[end.device][str(ip_interface(end.addresses[0]).network)] = end
        self._attached: dict[str, list[Device]] = defaultdict(list)
        """the routers of each subnet"""
        for router in self._routers.values():
            for subnet in self._interfaces[router.name]:
                self._attached[subnet].append(router)
        self._distances = {
            subnet: self._distances_from(routers)
            for subnet, routers in list(self._attached.items())
            if not all(router.nat for router in routers)
        }
        self._to_bgp = self._distances_from([router for router in self._routers.values() if router.asn])
        pool = (IPv4Address(layout.address(end, len(topology.of_kind("switch")))) for end in (FIRST_BALANCER, LAST_BALANCER))
        self._pool = list(map(str, summarize_address_range(*pool)))

    def neighbours(self, device: str) -> list[Hop]:
        """Return the routers that a device sends to: for a node or host, only those on its first interface."""
        interfaces = list(self._interfaces[device].items())
        return [
            Hop(router, interface.name, self._interfaces[router.name][subnet].ips[0])
            for subnet, interface in (interfaces if device in self._routers else interfaces[:1])
            for router in self._attached[subnet]
            if router.name != device
        ]

    def depth(self, router: str) -> int:
        """Return how many routers are between one and the main switch."""
        return self._distances[str(self._layout.subnet)][router]

    def paths(self, device: Device) -> list[Path]:
        """Return a device's paths. Only a router has those that its default route would cover."""
        default = self._default(device)
        paths = [default, *(path for path in self._specific(device) if device.kind == "router" or path.hops != default.hops)]
        paths = [path for path in paths if path.hops]
        return [*paths, *map(self._mirrored, paths)] if self.has_ipv6 else paths

    def gateways_towards(self, nodes: Collection[str]) -> dict[str, set[str]]:
        """Return the gateways that each BGP router arrives at for a prefix that some nodes announce."""
        gateways: dict[str, set[str]] = defaultdict(set)
        for node in nodes:
            for hop in self.neighbours(node):
                if hop.neighbour.asn:
                    gateways[hop.neighbour.name].add(next(iter(self._interfaces[node].values())).ips[0])
        distances = self._distances_from([self._routers[name] for name in gateways], only_bgp=True)
        return {name: gateways.get(name) or set(self._shortest(self._routers[name], "", distances).gateways) for name in distances}

    def _specific(self, device: Device) -> Iterator[Path]:
        for subnet, distances in self._distances.items():
            if subnet not in self._interfaces[device.name]:
                yield self._shortest(device, subnet, distances)
        for prefix in () if device.asn else self._pool:
            yield self._shortest(device, prefix, self._to_bgp)

    def _default(self, device: Device) -> Path:
        if device.kind in ("machine", "switch"):
            return Path(DEFAULT, ())
        main = str(self._layout.subnet)
        path = self._shortest(device, DEFAULT, self._distances.get(main, {}))
        interface = self._interfaces[device.name].get(main)
        # A host prefers a router, which also knows what nodes announce.
        if interface and (device.kind == "router" or (interface.name == "eth0" and not (device.kind == "host" and path.hops))):
            return Path(DEFAULT, (Hop(self._switch, interface.name, self._layout.address(1)),))
        return path if device.kind == "router" else replace(path, hops=path.hops[:1])

    def _shortest(self, device: Device, destination: str, distances: dict[str, int]) -> Path:
        hops = [hop for hop in self.neighbours(device.name) if hop.neighbour.name in distances]
        least = min((distances[hop.neighbour.name] for hop in hops), default=0)
        hops = [hop for hop in hops if distances[hop.neighbour.name] == least]
        by_bgp = [hop for hop in hops if device.asn and hop.neighbour.asn]  # bird merges only routes of one protocol
        return Path(destination, tuple(by_bgp or hops), least + 1)

    def _distances_from(self, routers: Collection[Device], *, only_bgp: bool = False) -> dict[str, int]:
        queue = [router.name for router in routers]
        distances = dict.fromkeys(queue, 0)
        for router in queue:
            for hop in self.neighbours(router):
                if hop.neighbour.name not in distances and (hop.neighbour.asn or not only_bgp):
                    distances[hop.neighbour.name] = distances[router] + 1
                    queue.append(hop.neighbour.name)
        return distances

    def _mirrored(self, path: Path) -> Path:
        destination = DEFAULT_6 if path.destination == DEFAULT else self._layout.prefix6(path.destination)
        return Path(destination, tuple(replace(hop, gateway=self._layout.address6(hop.gateway)) for hop in path.hops), path.length)
