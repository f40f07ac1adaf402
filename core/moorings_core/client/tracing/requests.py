"""Follows a request to the gateway, through its route, and on to the backends. Pure."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from urllib.parse import urlsplit

from . import names
from .connections import MAX_PATHS, Connection, trace_connection
from .inventory import Party, Untraceable, cluster_ips, external_addresses, valid_addresses
from .snapshot import Snapshot
from .tracers import Route, RouteTracer


@dataclass(frozen=True, slots=True)
class Request:
    """A request as the user describes it."""

    url: str
    method: str = "GET"
    headers: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Passage:
    """A request's way through one port of the gateway."""

    address: str
    """Where the client connects"""
    to_gateway: Connection
    route: Route
    to_backends: tuple[Connection, ...]

    @property
    def allowed(self) -> bool:
        """Whether the request is served on every path."""
        return self.to_gateway.allowed and self.route.served and all(leg.allowed for leg in self.to_backends)

    @property
    def enforcing_nodes(self) -> set[str]:
        """The nodes whose policies concern it."""
        return self.to_gateway.enforcing_nodes.union(*(leg.enforcing_nodes for leg in self.to_backends))


def parse_headers(lines: Iterable[str]) -> dict[str, str]:
    """Read the values of --header. Raises ValueError."""
    headers = {}
    for line in lines:
        name, colon, value = line.partition(":")
        if not colon:
            raise ValueError(f"--header {line!r}: expected 'NAME: VALUE'")
        headers[name.strip()] = value.strip()
    return headers


def trace_request(cluster: Snapshot, gateway: RouteTracer, source: Party, request: Request, arrival: str | None = None) -> list[Passage]:
    """Return a passage for each Gateway that has a route. A host name is assumed to resolve to its address. Raises Untraceable."""
    passages = []
    for route in gateway.routes(request.url, request.method, request.headers, None):
        if addresses := _addresses(cluster, route, request.url):
            address = names.reachable_address(source, addresses)
            # Which of its addresses the client uses is known only now.
            for_client = gateway.routes(request.url, request.method, request.headers, source.facing(address))
            route = next(each for each in for_client if each.frontend == route.frontend)
            to_gateway = trace_connection(cluster, source, address, route.protocol, route.port, arrival)
            nodes = {path.endpoint.node for path in to_gateway.deliveries if path.endpoint.node}
            passages.append(Passage(address, to_gateway, route, backend_legs(cluster, route, sorted(nodes))))
    if not passages:
        raise Untraceable(f"no Gateway or Ingress listens for {request.url}; for any other destination, write NAME:PORT")
    return passages


def backend_legs(cluster: Snapshot, route: Route, nodes: list[str]) -> tuple[Connection, ...]:
    """Return the connections from the gateways of some nodes to a route's endpoints. Raises Untraceable."""
    if len(nodes) * len(route.endpoints) > MAX_PATHS:
        raise Untraceable(f"there are more than {MAX_PATHS:,} paths to the backends: use `moorings trace gateway/NODE svc/NAME`")
    return tuple(
        trace_connection(cluster, cluster.inventory.gateway(node), address, route.protocol, port)
        for node in nodes
        for address, port in route.endpoints
    )


def _addresses(cluster: Snapshot, route: Route, url: str) -> list[str]:
    if route.service is None:
        return []
    service = cluster.inventory.services[route.service]
    named = valid_addresses([urlsplit(url).hostname or ""])
    return [address for address in (*external_addresses(service), *cluster_ips(service)) if not named or address in named]
