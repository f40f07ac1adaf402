"""Compares new ranges with what a host reaches by its own routes."""

import asyncio
from collections.abc import Iterator, Sequence
from socket import AF_INET, AF_INET6, gaierror, getaddrinfo
from urllib.parse import urlsplit

from moorings_core.client.http import HttpClient
from moorings_core.client.paging import all_of
from moorings_core.client.resources import SERVICE_CIDRS
from moorings_core.kernel import rtnetlink
from moorings_core.kernel.rtnetlink.objects import LOCAL, UNICAST
from moorings_core.ports.client import Client
from moorings_core.ports.objects import spec_of
from moorings_core.ports.ranges import is_within, overlapping

from .change import RangeChange

DEFAULT_PREFIX = 1
"""Up to this length a route stands for everything else: VPNs replace the default route by its halves. Source: openvpn(8), def1"""
TABLES = range(1 << 32)
"""VPNs such as Tailscale and strongSwan have tables of their own, and the local one has the host's addresses"""


def read_routes() -> dict[str, str]:
    """Return the destinations of all tables, with the names of their links. Blocks. Raises RtnetlinkError, OSError."""
    with rtnetlink.connect() as node:
        names = {link.index: link.name for link in node.links()}
        routes = [route for family in (AF_INET, AF_INET6) for route in node.routes(family, tables=TABLES)]
    specific = (route for route in routes if route.type in (UNICAST, LOCAL) and route.destination.prefixlen > DEFAULT_PREFIX)
    return {str(route.destination): names.get(route.link, "several links") for route in specific}


async def first_collision(client: Client, change: RangeChange) -> str:
    """Return the first route of this host that the new ranges would hide, or "". Raises ApiError, RtnetlinkError, OSError."""
    service_cidrs = [cidr for each in await all_of(client, SERVICE_CIDRS) for cidr in spec_of(each)["cidrs"]]
    in_use = [*change.present.pods_in_use, *service_cidrs]
    routes = await asyncio.to_thread(read_routes)
    if isinstance(client, HttpClient):  # a node that has lost the API would not hear of a rollback
        routes |= dict.fromkeys(await asyncio.to_thread(_addresses_of, client.configured_server), "the way to the API")
    return next(collisions([*change.new_pods, *change.new_services], in_use, routes), "")


def _addresses_of(url: str) -> list[str]:
    try:
        return [str(address[0]) for *_, address in getaddrinfo(urlsplit(url).hostname, None)]
    except gaierror:  # the client has moved to another server, and the forecast knows those
        return []


def collisions(new: Sequence[str], in_use: Sequence[str], routes: dict[str, str]) -> Iterator[str]:
    """Yield the routes that new ranges would hide. The cluster's own don't count, nor one around a range that it uses already. Pure."""
    foreign = [destination for destination in routes if not overlapping(destination, in_use)]
    for cidr in new:
        for destination in overlapping(cidr, foreign)[:1]:
            relation = "contains" if is_within(destination, [cidr]) else "is a part of"
            yield f"{cidr} {relation} its route to {destination} on {routes[destination]}: choose another range"
