"""Puts back the routes that went with an interface, as the builder would, but in a millisecond. Source: rtnetlink(7), linux/rtnetlink.h."""

import errno
import socket
import struct
from collections.abc import Iterable, Mapping
from ipaddress import ip_address, ip_network

from moorings_core.kernel import netlink, rtnetlink
from moorings_core.kernel.rtnetlink import wire

from .plan import NextHop, Route

RTA_DST = 1
RTA_OIF = 4
RTA_GATEWAY = 5
RTA_MULTIPATH = 9
MAIN_TABLE = 254
STATIC = 4
UNICAST = 1
SCOPE_LINK = 253
_NEXT_HOP = struct.Struct("=H2xi")


def restore(netns: str, routes: Iterable[Route]) -> None:
    """Add the routes and next hops that are missing and whose interfaces are up. Raises RtnetlinkError, OSError."""
    with rtnetlink.connect(netns) as connection:
        indexes = {link.name: link.index for link in connection.links() if link.up}
        connection.apply([_request(route, indexes) for route in routes if any(hop.interface in indexes for hop in route.hops)])


def _request(route: Route, indexes: Mapping[str, int]) -> rtnetlink.Request:
    destination = ip_network(route.destination)
    hops = [hop for hop in route.hops if hop.interface in indexes]
    family = socket.AF_INET6 if destination.version == 6 else socket.AF_INET
    scope = SCOPE_LINK if family == socket.AF_INET and not hops[0].gateway else 0
    body = wire.ROUTE.pack(family, destination.prefixlen, 0, 0, MAIN_TABLE, STATIC, scope, UNICAST, 0)
    body += netlink.attribute(RTA_DST, destination.network_address.packed)
    label = f"restore route to {destination}"
    if len(route.hops) == 1:
        body += wire.u32(RTA_OIF, indexes[hops[0].interface]) + _gateway(hops[0])
        return rtnetlink.Request(label, wire.NEWROUTE, netlink.F_CREATE | netlink.F_EXCL, body, frozenset({errno.EEXIST}))
    paths = b"".join(_NEXT_HOP.pack(_NEXT_HOP.size + len(_gateway(hop)), indexes[hop.interface]) + _gateway(hop) for hop in hops)
    return rtnetlink.Request(label, wire.NEWROUTE, netlink.F_CREATE | netlink.F_REPLACE, body + netlink.attribute(RTA_MULTIPATH, paths))


def _gateway(hop: NextHop) -> bytes:
    return netlink.attribute(RTA_GATEWAY, ip_address(hop.gateway).packed) if hop.gateway else b""
