"""The node's uplink: the interface that leads to other nodes, its subnets and its MTU."""

import contextlib
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from ipaddress import IPv4Interface, IPv6Interface, ip_address
from itertools import islice

from moorings_core.kernel import rtnetlink, sysctl
from moorings_core.kernel.rtnetlink import Link
from moorings_core.ports.network import NotReady

LOOSE = 2
LOOPBACK_INDEX = 1
ETHERNET_MTU = 1500
SAMPLED_PEERS = 32
"""Addresses whose routes are looked up: a node has few links, however many peers it has"""


@dataclass(frozen=True, slots=True)
class Uplink:
    """The node's link that carries its InternalIPs; addresses are all of that link, the node's own are in `local`."""

    link: Link
    addresses: tuple[IPv4Interface | IPv6Interface, ...]
    local: tuple[str, ...]

    def source(self, version: int) -> str:
        """Return the node's own address of an IP version that is really on the link, or ""."""
        return next((a for a in self.local if ip_address(a).version == version), "")

    def on_link(self, address: str) -> bool:
        """Whether an address is reached without a router."""
        ip = ip_address(address)
        return any(ip in own.network for own in self.addresses if own.version == ip.version)


def find(addresses: Sequence[str]) -> Uplink:
    """Return the underlay of a node with these addresses. Raises NotReady when no link has one of them."""
    with rtnetlink.connect() as connection:
        links = {link.index: link for link in connection.links()}
        have = connection.addresses()
    for wanted in addresses:
        for entry in have:
            if str(entry.address.ip) == wanted:
                mine = tuple(a.address for a in have if a.link == entry.link)
                local = tuple(a for a in addresses if any(str(m.ip) == a for m in mine))
                return Uplink(links[entry.link], mine, local)
    raise NotReady(f"no interface of this node has one of its addresses: {', '.join(addresses) or 'none given'}")


def links_to(under: Uplink, peers: Iterable[str]) -> list[Link]:
    """Return the links by which packets leave for other nodes. With routing to the host, the node's address is on none of them."""
    if _carries_packets(under.link):
        return [under.link]
    with rtnetlink.connect() as connection:
        routes = [connection.route_to(ip_address(address)) for address in islice(peers, SAMPLED_PEERS)]
        indexes = {route.link for route in routes if route}
        return [link for link in connection.links() if link.index in indexes and _carries_packets(link)]


def smallest_mtu(links: Sequence[Link]) -> int:
    """Return the MTU between nodes for the result of `links_to`; a cautious one while no peer has a route."""
    return min(link.mtu for link in links) if links else min(default_route_mtu(), ETHERNET_MTU)


def default_route_mtu() -> int:
    """Return the smallest MTU of the interfaces with a default route; without any, that of Ethernet."""
    with rtnetlink.connect() as connection:
        links = {link.index: link.mtu for link in connection.links() if _carries_packets(link)}
        ways = [r.link for family in (2, 10) for r in connection.routes(family) if not r.destination.prefixlen and r.link]
    return min((links[index] for index in ways if index in links), default=ETHERNET_MTU)


def _carries_packets(link: Link) -> bool:
    return link.index != LOOPBACK_INDEX and link.kind != "dummy"


def enable_forwarding(versions: set[int]) -> None:
    """Let this network namespace forward packets of these IP versions. Raises OSError.

    A router ignores router advertisements unless an interface says otherwise: without that the node would lose its default route, and its
    address when that expires. Only the interface's own setting counts, not that of `all`; `default` is for interfaces that come later.
    Source: Linux net/ipv6/route.c, __rt6_purge_dflt_routers; include/net/ipv6.h, ipv6_accept_ra.
    """
    if 4 in versions:
        sysctl.ensure("net/ipv4/ip_forward", 1)
    if 6 in versions and sysctl.read("net/ipv6/conf/all/forwarding") != "1":
        for name in sysctl.names("net/ipv6/conf"):
            with contextlib.suppress(FileNotFoundError):  # a pod's interface may go at any time
                if sysctl.read(f"net/ipv6/conf/{name}/accept_ra") == "1":
                    sysctl.ensure(f"net/ipv6/conf/{name}/accept_ra", 2)
        sysctl.ensure("net/ipv6/conf/all/forwarding", 1)


def loosen_reverse_path_filter(link: str) -> None:
    """Set the reverse path filter of a link to loose mode: while transports are swapped, answers may leave by another interface."""
    name = f"net/ipv4/conf/{link}/rp_filter"
    if max(int(sysctl.read("net/ipv4/conf/all/rp_filter")), int(sysctl.read(name))) == 1:
        sysctl.ensure(name, LOOSE)
