"""Local routes for virtual addresses: an IP virtual server only takes packets that are addressed to the node itself.

They are of type local, but in the main table: so programs that list the node's own addresses don't see them.
"""

from collections.abc import Collection, Sequence
from ipaddress import IPv4Address, IPv6Address, ip_address, ip_network
from socket import AF_INET, AF_INET6

from moorings_core.kernel import rtnetlink
from moorings_core.kernel.rtnetlink import Route
from moorings_core.kernel.rtnetlink.objects import LOCAL, SCOPE_HOST
from moorings_core.ports.proxy import ProxySettings

PROTOCOL = 79
"""rtm_protocol by which these routes are known as ours"""
LOOPBACK = 1
METRIC = 1023
"""Below the default of IPv6 routes: an administrator's route to the same range is outranked instead of replaced"""


def wanted(addresses: Collection[str], settings: ProxySettings) -> set[Route]:
    """Return the routes for the service ranges and for single addresses. Pure."""
    return _routes((*settings.service_cidrs, *addresses), settings)


def change(come: Collection[str], gone: Collection[str], settings: ProxySettings) -> None:
    """Add and delete the routes of single addresses, without reading the others. Raises as `apply`."""
    if come or gone:
        with rtnetlink.connect(settings.netns) as connection:
            connection.apply([*map(rtnetlink.put_route, _routes(come, settings)), *map(rtnetlink.delete_route, _routes(gone, settings))])


def _routes(destinations: Collection[str], settings: ProxySettings) -> set[Route]:
    own = [ip_address(text) for text in settings.node_addresses]
    networks = (ip_network(text, strict=False) for text in destinations)
    return {_route(network, next((a for a in own if a.version == network.version), None)) for network in networks}


def installed(netns: str | None) -> list[Route]:
    """Return the routes of this backend. Protocol numbers are not reserved, so the rest of a route has to match too. Raises OSError."""
    with rtnetlink.connect(netns) as connection:
        routes = [route for family in (AF_INET, AF_INET6) for route in connection.routes(family, PROTOCOL)]
    return [route for route in routes if (route.type, route.link) == (LOCAL, LOOPBACK) and route.metric == METRIC]


def apply(routes: Collection[Route], netns: str | None, *, only_add: bool = False) -> int:
    """Make the kernel's routes of ours be these; return how many differences there were. Raises OSError."""
    with rtnetlink.connect(netns) as connection:
        have = {_key(r): r for r in installed(netns)}
        want = {_key(r): r for r in routes}
        missing = [want[key] for key in want.keys() - have.keys()]
        surplus: Sequence[Route] = [] if only_add else [have[key] for key in have.keys() - want.keys()]
        connection.apply([*map(rtnetlink.put_route, missing), *map(rtnetlink.delete_route, surplus)])
    return len(missing) + len(surplus)


def _route(network: object, source: IPv4Address | IPv6Address | None) -> Route:
    return Route(
        ip_network(network),  # type: ignore[arg-type]
        LOOPBACK,
        source=source,
        protocol=PROTOCOL,
        scope=SCOPE_HOST,
        type=LOCAL,
        metric=METRIC,
    )


def _key(route: Route) -> tuple[str, str, int]:
    return str(route.destination), str(route.source or ""), route.metric
