"""rtnetlink objects as values: links, addresses, routes, rules and neighbours, parsed from dumps, compared by equality.

Agents read the same links, addresses and routes every other second: what a message means is remembered.
"""

import socket
import struct
from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import lru_cache
from ipaddress import IPv4Address, IPv4Interface, IPv4Network, IPv6Address, IPv6Interface, IPv6Network, ip_interface, ip_network

from . import wire
from .wire import Ip, attributes, ip_of, mac_text, number, string

IFF_UP = 1
IFF_LOWER_UP = 0x10000
UNICAST = 1
LOCAL = 2
BLACKHOLE = 6
UNREACHABLE = 7
SCOPE_UNIVERSE = 0
SCOPE_LINK = 253
SCOPE_HOST = 254
MAIN = 254
STATIC = 4
BIRD = 12
# Settings of net/ipv4/conf/LINK by number. Source: linux/ip.h, IPV4_DEVCONF_*
ARP_IGNORE = 19
ROUTE_LOCALNET = 26

REMEMBERED = 4096
REMEMBERED_LINKS = 512
"""More than a node has pods. Each pod that is gone leaves messages of 1.5 KB, which never come again"""


@dataclass(frozen=True, slots=True)
class Link:
    """A network interface; vxlan holds vni, local, port and learning of a VXLAN device.

    ipv4: those of ARP_IGNORE and ROUTE_LOCALNET that are not 0. master: the index of its bridge, 0 without.
    """

    index: int
    name: str
    kind: str = ""
    mac: str = ""
    mtu: int = 0
    up: bool = False
    carrier: bool = False
    alias: str = ""
    vxlan: Mapping[str, object] = field(default_factory=dict)
    ipv4: Mapping[int, int] = field(default_factory=dict)
    master: int = 0
    peer: int = 0
    """the index of a veth's other end, in that end's namespace"""


@dataclass(frozen=True, slots=True)
class Address:
    """An address of a link, with its prefix."""

    link: int
    address: IPv4Interface | IPv6Interface
    scope: int = 0


@dataclass(frozen=True, slots=True)
class Route:
    """A route. protocol is its origin (rtnetlink(7): rtm_protocol), so that each component changes only its own."""

    destination: IPv4Network | IPv6Network
    link: int = 0
    gateway: Ip | None = None
    source: Ip | None = None
    protocol: int = STATIC
    scope: int = SCOPE_UNIVERSE
    type: int = UNICAST
    onlink: bool = False
    table: int = MAIN
    metric: int = 0

    def __str__(self) -> str:
        via = f" via {self.gateway}" if self.gateway else ""
        return f"{self.destination}{via} dev {self.link}"


@dataclass(frozen=True, slots=True)
class Rule:
    """Packets from these addresses are routed by a table, where it has a route for them. mark: only those with these bits set."""

    source: IPv4Network | IPv6Network
    table: int
    priority: int
    protocol: int = STATIC
    mark: int = 0

    def __str__(self) -> str:
        return f"from {self.source}{f' fwmark {self.mark:#x}' if self.mark else ''} lookup {self.table}"


@dataclass(frozen=True, slots=True)
class Neighbour:
    """A neighbour entry; permanent ones never ask the link."""

    link: int
    address: Ip
    mac: str
    permanent: bool = True


@dataclass(frozen=True, slots=True)
class Forwarding:
    """A VXLAN device's knowledge that a MAC is behind a node."""

    link: int
    mac: str
    destination: Ip


@lru_cache(REMEMBERED_LINKS)
def link(body: bytes) -> Link:
    """Parse RTM_NEWLINK."""
    _, _, index, flags, _ = wire.IFINFO.unpack_from(body)
    parts = attributes(body, wire.IFINFO.size)
    info = attributes(parts.get(18, b""))
    kind = string(info.get(1, b""))
    return Link(
        index, string(parts.get(3, b"")), kind, mac_text(parts.get(1, b"")), number(parts.get(4, b"")),
        bool(flags & IFF_UP), bool(flags & IFF_LOWER_UP), string(parts.get(20, b"")),
        _vxlan(attributes(info.get(2, b""))) if kind == "vxlan" else {}, _ipv4(parts.get(26, b"")), number(parts.get(10, b"")),
        number(parts.get(5, b"")),
    )  # fmt: skip


def _ipv4(families: bytes) -> dict[int, int]:
    """Read IFLA_AF_SPEC: the kernel tells all settings of AF_INET as one array, the first of them has number 1."""
    settings = attributes(attributes(families).get(2, b"")).get(1, b"")
    found = {number: struct.unpack_from("=I", settings, 4 * (number - 1))[0] for number in (ARP_IGNORE, ROUTE_LOCALNET) if settings}
    return {number: value for number, value in found.items() if value}


def _vxlan(parts: Mapping[int, bytes]) -> dict[str, object]:
    packed = parts.get(4) or parts.get(17)
    port = struct.unpack(">H", parts[15])[0] if 15 in parts else 0
    return {
        "vni": number(parts.get(1, b"")), "local": ip_of(packed) if packed else None, "port": port,
        "learning": bool(number(parts.get(7, b""))),
    }  # fmt: skip


@lru_cache(REMEMBERED)
def address(body: bytes) -> Address:
    """Parse RTM_NEWADDR."""
    _, prefix, _, scope, index = wire.IFADDR.unpack_from(body)
    parts = attributes(body, wire.IFADDR.size)
    return Address(index, ip_interface((ip_of(parts.get(2) or parts[1]), prefix)), scope)


@lru_cache(REMEMBERED)
def route(body: bytes) -> Route:
    """Parse RTM_NEWROUTE."""
    family, prefix, _, _, table, protocol, scope, kind, flags = wire.ROUTE.unpack_from(body)
    parts = attributes(body, wire.ROUTE.size)
    zero: Ip = IPv4Address(0) if family == socket.AF_INET else IPv6Address(0)
    target = ip_of(parts[1]) if 1 in parts else zero
    return Route(
        ip_network((target, prefix)), number(parts.get(4, b"")), ip_of(parts[5]) if 5 in parts else None,
        ip_of(parts[7]) if 7 in parts else None, protocol, scope, kind, bool(flags & 4),
        number(parts[15]) if 15 in parts else table, number(parts.get(6, b"")),
    )  # fmt: skip


def rule(body: bytes) -> Rule | None:
    """Parse RTM_NEWRULE; None for a rule that goes by neither source nor mark."""
    family, _, length, _, table, _, _, _, _ = wire.RULE.unpack_from(body)
    parts = attributes(body, wire.RULE.size)
    if 2 not in parts and 10 not in parts:
        return None
    table = number(parts[15]) if 15 in parts else table
    source = ip_network((ip_of(parts.get(2) or bytes(4 if family == socket.AF_INET else 16)), length))
    return Rule(source, table, number(parts.get(6, b"")), number(parts.get(21, b"")), number(parts.get(10, b"")))


def neighbour(body: bytes) -> Neighbour | None:
    """Parse RTM_NEWNEIGH of the IP families; None for an entry without a MAC."""
    _, link_index, state, _, _ = wire.NEIGH.unpack_from(body)
    parts = attributes(body, wire.NEIGH.size)
    if 1 not in parts:
        return None
    return Neighbour(link_index, ip_of(parts[1]), mac_text(parts.get(2, b"")), bool(state & 0x80))


def forwarding(body: bytes) -> Forwarding | None:
    """Parse RTM_NEWNEIGH of AF_BRIDGE; None when it names no remote address."""
    _, link_index, _, _, _ = wire.NEIGH.unpack_from(body)
    parts = attributes(body, wire.NEIGH.size)
    if 1 not in parts or 2 not in parts:
        return None
    return Forwarding(link_index, mac_text(parts[2]), ip_of(parts[1]))
