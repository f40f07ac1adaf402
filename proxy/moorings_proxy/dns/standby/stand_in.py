"""The DNS server that answers from saved state until its standard input is closed. Arguments: the directory, and the sockets."""

from __future__ import annotations

import asyncio
import gc
import select
import socket
import sys
import time
from collections.abc import Iterable, Sequence
from ipaddress import ip_network
from pathlib import Path

from moorings_core.base import dns_answers
from moorings_core.base.dns_answers import DnsAnswer
from moorings_core.base.log import get_logger, setup_logging
from moorings_core.ports import dns
from moorings_core.ports.kinds import EndpointSlice, Service
from moorings_core.ports.objects import Key, key_of
from moorings_proxy.dns.acl import ClientAcl
from moorings_proxy.dns.custom_names import CustomNames
from moorings_proxy.dns.forward import Forwarder
from moorings_proxy.dns.resolver import Resolver
from moorings_proxy.dns.server import Server
from moorings_proxy.dns.service_records import Zone
from moorings_proxy.dns.trimmed_objects import Source, cluster_ips, endpoint_addresses, is_service, is_slice, service_of

from . import saved_state
from .saved_state import Settings

log = get_logger(__name__)
MAX_NOTED_ANSWERS = 4096


class SavedCluster:
    """A `service_records.Cluster` that never changes."""

    def __init__(self, objects: Sequence[Source]) -> None:
        self._services = {key_of(obj): obj for obj in filter(is_service, objects)}
        self._namespaces = {key.namespace for key in self._services}
        self._slices: dict[str, list[EndpointSlice]] = {}
        self._holders: dict[str, list[tuple[Service | None, EndpointSlice | None]]] = {}
        for service in self._services.values():
            for address in cluster_ips(service):
                self._holders.setdefault(address, []).append((service, None))
        for piece in filter(is_slice, objects):
            for name in service_of(piece):
                self._slices.setdefault(name, []).append(piece)
            for address in endpoint_addresses(piece):
                self._holders.setdefault(address, []).append((None, piece))

    def service(self, namespace: str, name: str) -> Service | None:
        """Return a Service."""
        return self._services.get(Key(namespace, name))

    def slices(self, namespace: str, name: str) -> Iterable[EndpointSlice]:
        """Return the EndpointSlices of a Service."""
        return self._slices.get(f"{namespace}/{name}", ())

    def has_namespace(self, name: str) -> bool:
        """Whether a namespace has Services."""
        return name in self._namespaces

    def by_address(self, address: str) -> Iterable[tuple[Service | None, EndpointSlice | None]]:
        """Return what has an address."""
        return self._holders.get(address, ())


def load(directory: Path) -> tuple[Server, Settings]:
    """Return the server that the saved state describes. Raises OSError, ValueError."""
    [fields] = saved_state.read(directory / saved_state.SETTINGS)
    settings = Settings(**fields)
    cluster = SavedCluster(saved_state.read(directory / saved_state.RECORDS))
    nodes = {address for piece in cluster.slices(dns.NAMESPACE, dns.NAME) for address in endpoint_addresses(piece)}
    clients = ClientAcl("DNS", "services.dns.allowQueriesFrom", settings.allowed_cidrs, nodes.__contains__)
    return Server(_resolver(settings, cluster), clients), settings


def _resolver(settings: Settings, cluster: SavedCluster) -> Resolver:
    services = [ip_network(cidr, strict=False) for cidr in settings.service_cidrs]
    pods = [ip_network(cidr, strict=False) for cidr in settings.pod_cidrs]
    zone = Zone(settings.domain, cluster, services + pods, pods)
    upstreams = _tuples(settings.upstreams)
    resolver = Resolver(CustomNames(zone, settings.hosts, settings.rewrites), Forwarder(lambda: upstreams))
    resolver.stub_domains.configure({domain: _tuples(servers) for domain, servers in settings.stub_domains.items()})
    return resolver


def _tuples(servers: Iterable[tuple[str, int]]) -> list[tuple[str, int]]:
    """JSON has made lists of them."""
    return [(address, port) for address, port in servers]


async def serve(directory: Path, sockets: Sequence[socket.socket]) -> None:
    """Answer until dismissed, and leave the answers to watched clients for the agent. Raises OSError, ValueError."""
    server, settings = load(directory)
    gc.freeze()
    gc.enable()
    if select.select([sys.stdin], [], [], 0)[0]:
        return  # the agent is back already, and has newer records
    noted: dict[tuple[str, ...], tuple[float, DnsAnswer]] = {}

    async def note(answer: DnsAnswer) -> None:
        key = (answer.client, answer.name, *sorted(answer.addresses))
        noted.pop(key, None)
        noted[key] = (time.monotonic(), answer)
        if len(noted) > MAX_NOTED_ANSWERS:
            del noted[next(iter(noted))]

    dns_answers.listeners |= dict.fromkeys(settings.watched_clients, note)
    await server.serve(sockets)
    log.info("answering from saved records while the agent is away")
    await asyncio.to_thread(sys.stdin.read)
    await server.drain()
    if noted:
        saved_state.write(directory / saved_state.ANSWERS, noted.values())
    log.info("the agent is back")


if __name__ == "__main__":
    setup_logging()
    gc.disable()  # queries are waiting, and loading makes no garbage
    try:
        asyncio.run(serve(Path(sys.argv[1]), [socket.socket(fileno=int(number)) for number in sys.argv[2:]]))
    except (OSError, ValueError) as error:
        sys.exit(f"DNS can't be answered from saved state: {error}")
