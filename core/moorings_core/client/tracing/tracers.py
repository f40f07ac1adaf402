"""What backends contribute to a computed trace.

The entry points `services`, `policies` and `routes` of the group moorings.tracer are `async read(client, inventory)`, and return these.
"""

from collections.abc import Collection, Mapping
from dataclasses import dataclass
from typing import Any, Literal, NamedTuple, Protocol

from moorings_core.base.entry_points import entry_points
from moorings_core.client.http import HttpClient
from moorings_core.ports.client import Client
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.objects import Key
from moorings_core.ports.proxy import ServiceEntry, ServicePort

from .inventory import Inventory, Party

GROUP = "moorings.tracer"
AddressKind = Literal["ClusterIP", "NodePort", "load balancer address", "external IP"]


class Frontend(NamedTuple):
    """An address and port of a Service, as one node serves it."""

    service: Key
    kind: AddressKind
    entry: ServiceEntry
    port: ServicePort


class ServiceTracer(Protocol):
    """The service proxy's part."""

    def frontend(self, node: str, address: str, protocol: str, port: int) -> Frontend | None:
        """Return what a node's proxy serves at a destination. NodePorts are at every node's addresses."""

    def dead_end(self, address: str, protocol: str, port: int) -> str:
        """Return why a destination without a frontend can't be followed, or "" if its address is not for Services."""


@dataclass(frozen=True, slots=True)
class Side:
    """The policies' verdict on leaving the source, or on entering the destination."""

    allowed: bool
    reason: str
    policies: tuple[str, ...] = ()
    counters: tuple[str, ...] = ()
    notes: tuple[str, ...] = ()


class PolicyTracer(Protocol):
    """The pod network's part."""

    def gateway_source(self, node: str, target: Party) -> Party:
        """Return a node's gateway as a target sees it: with an address of its own, or as the node."""

    def source_at_node(self, source: Party, node: Party) -> Party:
        """Return a source as another node sees it at one of its own addresses."""

    def leaving(self, source: Party, target: Party, protocol: str, port: int) -> Side:
        """Judge the source's egress."""

    def entering(self, source: Party, target: Party, protocol: str, port: int) -> Side:
        """Judge the target's ingress."""

    async def consult(self, client: HttpClient, nodes: Collection[str]) -> None:
        """Let later verdicts include these nodes' counters, and the policies that they failed to load."""


@dataclass(frozen=True, slots=True)
class Route:
    """What one port of the gateway does with a request."""

    frontend: str
    service: Key | None
    """The Service that leads from `port` to the `node_port` of the gateway's nodes"""
    protocol: str
    port: int
    node_port: int
    steps: tuple[tuple[str, str], ...]
    served: bool
    endpoints: tuple[tuple[str, int], ...]
    """All that the gateway may have to reach, including those that authenticate the request"""


class RouteTracer(Protocol):
    """The gateway's part."""

    def routes(self, url: str, method: str, headers: Mapping[str, str], client: Party | None) -> list[Route]:
        """Return the routes of a request. With a client, their address lists are checked. Raises Untraceable."""


async def read_tracer(name: str, client: Client, inventory: Inventory) -> Any:
    """Return a tracer with the objects that it needs. Raises MooringsError."""
    if entry := entry_points(GROUP).get(name):
        return await entry.load()(client, inventory)
    raise MooringsError(f"the entry point {name!r} of {GROUP} is missing: install moorings again")
