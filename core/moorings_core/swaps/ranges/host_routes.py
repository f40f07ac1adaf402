"""Compares new ranges with what a node reaches by its own routes."""

from collections.abc import Iterator, Sequence
from socket import AF_INET, AF_INET6

from moorings_core.kernel import rtnetlink
from moorings_core.kernel.rtnetlink.objects import UNICAST
from moorings_core.ports.ranges import is_within, overlapping

DEFAULT_PREFIX = 1
"""Up to this length a route stands for everything else: VPNs replace the default route by its halves. Source: openvpn(8), def1"""


def read_routes() -> dict[str, str]:
    """Return the destinations of the main table, with the names of their links. Blocks. Raises RtnetlinkError, OSError."""
    with rtnetlink.connect() as node:
        names = {link.index: link.name for link in node.links()}
        routes = [route for family in (AF_INET, AF_INET6) for route in node.routes(family) if route.type == UNICAST]
    specific = (route for route in routes if route.destination.prefixlen > DEFAULT_PREFIX)
    return {str(route.destination): names.get(route.link, "several links") for route in specific}


def collisions(new: Sequence[str], in_use: Sequence[str], routes: dict[str, str]) -> Iterator[str]:
    """Yield the routes that new ranges would hide. The cluster's own don't count, nor one around a range that it uses already. Pure."""
    foreign = [destination for destination in routes if not overlapping(destination, in_use)]
    for cidr in new:
        for destination in overlapping(cidr, foreign)[:1]:
            relation = "contains" if is_within(destination, [cidr]) else "is a part of"
            yield f"{cidr} {relation} its route to {destination} on {routes[destination]}: choose another range"
