"""The routes into the WireGuard device. Pure.

A route goes with its link, and the default route would then carry its packets in the clear. So each has a blackhole route behind it,
which belongs to no link. The next transport's `carry` removes both, like any other route of ours.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from ipaddress import ip_address, ip_network

from moorings_cni import routes
from moorings_cni.routes import State
from moorings_cni.uplink import LOOPBACK_INDEX
from moorings_core.kernel.rtnetlink import Route
from moorings_core.kernel.rtnetlink.objects import BLACKHOLE, MAIN

from .peers import TunnelPeer

BLACKHOLE_METRIC = 4096
"""Behind the routes of every transport, and those that bird installs"""


def desired_state(link: int, local: Sequence[str], peers: Sequence[TunnelPeer]) -> State:
    """Return the routes to some peers. link 0: there is no device, so only the blackholes. local: this node's addresses."""
    tunnelled = [route for peer in peers if link and peer.public_key for route in _routes(link, local, peer)]
    blackholes = [_blackhole(route) for peer in peers for route in _routes(link, (), peer)]
    return State((*tunnelled, *blackholes))


def _routes(link: int, local: Sequence[str], peer: TunnelPeer) -> Iterator[Route]:
    for cidr in peer.ranges:
        yield device_route(cidr, link, routes.same_family(local, cidr), MAIN)
    for address in peer.addresses:
        if routes.same_family(peer.ranges, address):  # else no pod has that family, and the device may be without it
            yield device_route(address, link, "", routes.NODES)


def device_route(destination: str, link: int, source: str, table: int) -> Route:
    """Return a route into the device."""
    metric = 1024 if ":" in destination else 0  # as in `routes.to_range`, whose routes these replace
    return Route(ip_network(destination), link, None, ip_address(source) if source else None, routes.PROTOCOL, table=table, metric=metric)


def _blackhole(route: Route) -> Route:
    link = LOOPBACK_INDEX if route.destination.version == 6 else 0  # as the kernel reports it
    return replace(route, link=link, type=BLACKHOLE, metric=BLACKHOLE_METRIC)
