"""The relay for UDPRoutes. HAProxy has no UDP, and a service proxy has no weights.

Each client address gets a flow: a socket connected to one endpoint, until it is idle or the endpoint goes.
"""

import asyncio
import errno
import random
import socket
import time
from collections import OrderedDict
from collections.abc import Collection, Iterable, Iterator, Sequence
from contextlib import suppress
from ipaddress import IPv4Network, IPv6Network, ip_address, ip_network
from typing import Any, NamedTuple

from moorings_gateway.model import Backend, is_udp, node_ports
from moorings_gateway.routing_table import Changes, Host, Location, RoutingTable

from .endpoint_counts import Address
from .endpoints import Endpoints, Servers
from .sources import Sources

# Flows of one port; beyond that the one that has been idle longest ends
IDLE_SECONDS = 30
MAX_FLOWS = 4096
MAX_DATAGRAM = 65535


class _Flow(NamedTuple):
    socket: socket.socket
    endpoint: Address
    used: float


class _Backend:
    """listed: its endpoints, to draw from."""

    def __init__(self, backend: Backend) -> None:
        self.weight, self.target = backend["weight"], backend.get("target")
        self.servers, self.listed = Servers(), list[Address]()
        self._places: dict[Address, int] = {}

    def follow(self, endpoints: Endpoints) -> None:
        come, gone = self.servers.follow(endpoints, self.target)
        for each in gone:
            place, last = self._places.pop(each), self.listed.pop()
            if last != each:
                self.listed[place], self._places[last] = last, place
        for each in come:
            self._places[each] = len(self.listed)
            self.listed.append(each)


def _renewed(before: Sequence[_Backend], wanted: Iterable[Backend]) -> Iterator[_Backend]:
    """Yield the backends of a changed route; one whose target stays keeps its endpoints."""
    spare = list(before)
    for backend in wanted:
        place = next((place for place, each in enumerate(spare) if each.target == backend.get("target")), None)
        found = _Backend(backend) if place is None else spare.pop(place)
        found.weight = backend["weight"]
        yield found


class UdpRelay:
    """All UDP frontends of a node."""

    def __init__(self, addresses: Sequence[str], internal: Sequence[str] = ()) -> None:
        """internal: ranges that are admitted besides a frontend's source ranges."""
        self.internal = internal
        self.taken_ports: set[int] = set()
        self._addresses = addresses
        self._ports: dict[tuple[str, int], list[_Port]] = {}
        self._backends: dict[str, list[_Backend]] = {}

    def sync(self, table: RoutingTable, endpoints: Endpoints, changes: Changes, services: Collection[str]) -> None:
        """Follow the table, and end idle flows. A port that another program holds is tried again at each call. Raises OSError."""
        if changes.frontends or self.taken_ports:
            self._listen({(name, port) for name, each in table.frontends.items() if is_udp(each) for port in node_ports(each)})
            self._backends = {name: self._backends[name] for name, _ in self._ports if name in self._backends}
        for (name, _), ports in self._ports.items():
            location = Location(Host(name, ""), "/")
            if is_new := changes.frontends or name not in self._backends or location in changes.locations:
                wanted = (backend for rule in table.rules(location)[:1] for backend in rule["backends"])
                self._backends[name] = list(_renewed(self._backends.get(name, ()), wanted))
            due = [each for each in self._backends[name] if is_new or (each.target and each.target["service"] in services)]
            for backend in due:
                backend.follow(endpoints)
            for port in ports:
                if is_new:
                    ranges = table.frontends[name].get("sourceRanges")
                    port.restrict(None if ranges is None else [*ranges, *self.internal])
                if is_new or due:
                    port.choose_from(self._backends[name])
                port.send_from(endpoints.sources)
                port.expire()

    def close(self) -> None:
        """Close all sockets."""
        self._listen(set())

    def _listen(self, wanted: set[tuple[str, int]]) -> None:
        for key in self._ports.keys() - wanted:
            for port in self._ports.pop(key):
                port.close()
        self.taken_ports = set()
        for key in wanted - self._ports.keys():
            ports = self._ports[key] = []
            try:
                ports.extend(_Port((address, key[1])) for address in self._addresses)
            except OSError as error:
                if error.errno != errno.EADDRINUSE:
                    raise
                self.taken_ports.add(key[1])
                for port in self._ports.pop(key):
                    port.close()


class _Port:
    def __init__(self, address: Address) -> None:
        self._loop, self._socket = asyncio.get_running_loop(), _open(address)
        self._own = Sources()
        self._backends: Sequence[_Backend] = ()
        self._flows: OrderedDict[Any, _Flow] = OrderedDict()
        self._loop.add_reader(self._socket, self._from_client)
        self._sources: list[IPv4Network | IPv6Network] | None = None

    def restrict(self, ranges: Sequence[str] | None) -> None:
        self._sources = None if ranges is None else [ip_network(text) for text in ranges]
        for client in [client for client in self._flows if not self._admits(client[0])]:
            self._end(client)

    def _admits(self, source: str) -> bool:
        address = ip_address(source)
        return self._sources is None or any(address in network for network in self._sources)

    def send_from(self, own: Sources) -> None:
        before, self._own = self._own, own
        if own != before:
            for client, flow in list(self._flows.items()):
                if own.towards(flow.endpoint[0]) != before.towards(flow.endpoint[0]):
                    self._end(client)

    def choose_from(self, backends: Sequence[_Backend]) -> None:
        self._backends, gone = backends, {flow.endpoint for flow in self._flows.values()}
        for backend in backends:
            gone -= gone & backend.servers.addresses
        for client in [client for client, flow in self._flows.items() if flow.endpoint in gone]:
            self._end(client)

    def expire(self, keep: int = MAX_FLOWS) -> None:
        while self._flows and (len(self._flows) > keep or next(iter(self._flows.values())).used < time.monotonic() - IDLE_SECONDS):
            self._end(next(iter(self._flows)))

    def close(self) -> None:
        self.expire(0)
        self._loop.remove_reader(self._socket)
        self._socket.close()

    def _from_client(self) -> None:
        with suppress(OSError):  # a datagram may be lost
            data, client = self._socket.recvfrom(MAX_DATAGRAM)
            if client in self._flows or (self._admits(client[0]) and self._begin(client)):
                self._use(client).send(data)

    def _from_endpoint(self, client: Any) -> None:
        with suppress(OSError):
            self._socket.sendto(self._use(client).recv(MAX_DATAGRAM), client)

    def _use(self, client: Any) -> socket.socket:
        flow = self._flows[client] = self._flows.pop(client)._replace(used=time.monotonic())
        return flow.socket

    def _begin(self, client: Any) -> bool:
        endpoints = self._backends and random.choices(self._backends, [each.weight for each in self._backends])[0].listed
        if endpoints:
            self.expire(MAX_FLOWS - 1)
            endpoint: Any = random.choice(endpoints)
            source = self._own.towards(endpoint[0]) or ""
            flow = self._flows[client] = _Flow(_open((source, 0), endpoint), endpoint, 0)
            self._loop.add_reader(flow.socket, self._from_endpoint, client)
        return bool(endpoints)

    def _end(self, client: Any) -> None:
        flow = self._flows.pop(client)
        self._loop.remove_reader(flow.socket)
        flow.socket.close()


def _open(local: Address, remote: Address | None = None) -> socket.socket:
    family = socket.AF_INET6 if ":" in (remote or local)[0] else socket.AF_INET
    made = socket.socket(family, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK)
    try:
        made.bind(local)
        if remote:
            made.connect(remote)
    except OSError:
        made.close()
        raise
    return made
