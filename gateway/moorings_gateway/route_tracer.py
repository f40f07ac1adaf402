"""The gateway's part of a computed trace, from the routing table that its nodes have; and the work of `moorings gateway trace`."""

from collections.abc import Mapping
from dataclasses import replace

from moorings_core.client.http import HttpClient
from moorings_core.client.paging import all_of
from moorings_core.client.resources import ENDPOINT_SLICES, NODES
from moorings_core.client.tracing import explanation, queries, requests
from moorings_core.client.tracing.inventory import Inventory, Party, Untraceable
from moorings_core.client.tracing.snapshot import Snapshot, read_cluster
from moorings_core.client.tracing.tracers import Route, RouteTracer
from moorings_core.ports.client import Client
from moorings_core.ports.errors import Forbidden
from moorings_core.ports.objects import Key, annotations_of, key_of

from . import model
from .cluster_state import read_table
from .controller.ownership import OWNER
from .node.endpoints import Endpoints, trim_slice
from .resources import is_reachable, served_ports
from .routing_table import RoutingTable
from .trace import Request, Trace, traces


async def read(client: Client, inventory: Inventory) -> RouteTracer:
    """Return the tracer. Raises MooringsError, OSError."""
    return Routes(await read_table(client), inventory)


class Routes:
    """A `RouteTracer`."""

    def __init__(self, table: RoutingTable, inventory: Inventory) -> None:
        self._table = table
        self._services = [service for service in inventory.services.values() if OWNER in annotations_of(service)]
        self._served_ports = {port for node in inventory.nodes.values() if is_reachable(node) for port in served_ports(node)}
        self._endpoints = Endpoints()
        for piece in inventory.slices:
            self._endpoints.update(key_of(piece), trim_slice(piece))

    def routes(self, url: str, method: str, headers: Mapping[str, str], client: Party | None) -> list[Route]:
        try:
            request = replace(Request.parse(url, method, headers), client=client.address if client else "")
        except ValueError as error:
            raise Untraceable(f"{url}: {error}") from None
        return list(map(self._route, traces(self._table, self._endpoints, request, self._served_ports)))

    def _route(self, trace: Trace) -> Route:
        frontend = self._table.frontends[trace.frontend]
        return Route(
            frontend=trace.frontend,
            service=self._service(frontend),
            protocol="UDP" if model.is_udp(frontend) else "TCP",
            port=frontend["port"],
            node_port=frontend["nodePort"],
            steps=tuple(trace.steps),
            served=trace.served,
            endpoints=tuple(sorted(trace.endpoints)),
        )

    def _service(self, frontend: model.Frontend) -> Key | None:
        for service in self._services:
            if any(port.get("targetPort") == frontend["nodePort"] for port in service["spec"].get("ports", ())):
                return key_of(service)
        return None


async def judged_routes(client: HttpClient, request: requests.Request) -> list[Route]:
    """Return a request's routes. One is not served if policies keep any node's gateway from any endpoint. Raises MooringsError."""
    inventory = Inventory((), await all_of(client, NODES), (), await all_of(client, ENDPOINT_SLICES))
    routes = (await read(client, inventory)).routes(request.url, request.method, request.headers, None)
    try:
        cluster = await read_cluster(client)
    except Forbidden as error:
        return [_failed(route, [f"not checked: {error}"]) if route.endpoints else route for route in routes]
    return [await _judged(client, cluster, route) for route in routes]


async def _judged(client: HttpClient, cluster: Snapshot, route: Route) -> Route:
    nodes = [name for name, node in cluster.inventory.nodes.items() if route.node_port in served_ports(node)]
    legs = await queries.as_enforced(client, cluster, lambda: list(requests.backend_legs(cluster, route, nodes)))
    denied = [leg for leg in legs if not leg.allowed]
    return _failed(route, list(explanation.of_connections(denied))) if denied else route


def _failed(route: Route, lines: list[str]) -> Route:
    return replace(route, served=False, steps=(*route.steps, *(("policy", line) for line in lines)))
