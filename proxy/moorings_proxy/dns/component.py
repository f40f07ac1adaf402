"""Cluster DNS component of a node: serves at the node's own address, and publishes it in an EndpointSlice of its own.

Pods ask the ClusterIP of kube-system/kube-dns. Its traffic policy is Local, so every node's proxy leads them to the server on
their own node. No other node writes this node's slice, and it goes with the Node (ownerReference).
"""

import asyncio
import contextlib
import ipaddress
from collections.abc import Callable, Iterable, Mapping, Sequence
from itertools import zip_longest
from pathlib import Path
from socket import AF_INET, AF_INET6, SO_REUSEADDR, SOCK_STREAM, SOL_SOCKET, socket
from typing import Any, cast

from moorings_core.base import dns_answers
from moorings_core.base.addresses import Network
from moorings_core.base.http.pages import PLAIN, listen
from moorings_core.base.log import get_logger
from moorings_core.base.monitoring.metrics import Metric
from moorings_core.base.polling import is_set_within
from moorings_core.base.values.dns_patterns import WILDCARD
from moorings_core.client.informer import Informer
from moorings_core.client.resources import ENDPOINT_SLICES, NODES, SERVICES
from moorings_core.config.resolv_conf import Upstream, parse_upstreams
from moorings_core.ports import dns
from moorings_core.ports.cluster import DnsConfig
from moorings_core.ports.dns import (
    NAME,
    NAMESPACE,
    SERVICE_NAME,
    EndpointRole,
    Question,
    ReconfigurableDns,
    Responder,
    cluster_dns_ip,
    service,
)
from moorings_core.ports.errors import AlreadyExists, ApiError, NotFound
from moorings_core.ports.kinds import EndpointSlice, Node, Service
from moorings_core.ports.node import NodeContext
from moorings_core.ports.objects import labels_of, namespace_of, owner_references_of, resource_version_of, spec_of

from . import trimmed_objects, wire
from .acl import ClientAcl, OpenSocket
from .custom_names import CustomNames
from .forward import Forwarder
from .resolver import Resolver
from .server import Server
from .service_records import Zone
from .standby.agent_side import Standby
from .standby.saved_state import Settings
from .trimmed_objects import Source, cluster_ips, endpoint_addresses, service_of
from .upstreams import ResolvConf

log = get_logger(__name__)
CHECK_EVERY = 30.0
RETRY = 1.0
PAGE = 500
"""Objects in one page of a list."""
METRICS_PORT = 9153
"""CoreDNS' own"""


class InformerCluster:
    """Looks up what the zone needs in two informers."""

    def __init__(self, services: Informer[Service], slices: Informer[EndpointSlice]) -> None:
        self._services, self._slices = services, slices
        services.add_index("namespace", lambda obj: [namespace_of(obj)])
        services.add_index("address", cluster_ips)
        slices.add_index("service", service_of)
        slices.add_index("address", endpoint_addresses)

    def service(self, namespace: str, name: str) -> Service | None:
        """Return a Service."""
        return self._services.get(name, namespace)

    def slices(self, namespace: str, name: str) -> Iterable[EndpointSlice]:
        """Return the EndpointSlices of a Service."""
        return self._slices.by_index("service", f"{namespace}/{name}")

    def has_namespace(self, name: str) -> bool:
        """Whether a namespace has services."""
        return bool(self._services.by_index("namespace", name))

    def by_address(self, address: str) -> Iterable[tuple[Service | None, EndpointSlice | None]]:
        """Return what has an address."""
        yield from ((service, None) for service in self._services.by_index("address", address))
        yield from ((None, piece) for piece in self._slices.by_index("address", address))


class DnsComponent(ReconfigurableDns):
    """Serves DNS on one node. Each run reads the API anew: by what an earlier one knew it would deny Services that came meanwhile."""

    def __init__(self, context: NodeContext, upstreams: Callable[[], Sequence[Upstream]], *, open_socket: OpenSocket = socket) -> None:
        self._context = context
        self._upstreams = upstreams
        self._open_socket = open_socket
        self._role = EndpointRole.READY
        self._running: _Run | None = None
        self._has_standby = False

    @property
    def port(self) -> int:
        """Where it listens; 0 before it does."""
        return self._running.port if self._running else 0

    def configure(self, context: NodeContext, role: EndpointRole) -> None:
        """See `ports.dns.ReconfigurableDns`."""
        old = self._context.config.services.dns
        new = context.config.services.dns
        if (old.upstreams, old.resolv_conf) != (new.upstreams, new.resolv_conf):
            self._upstreams = _upstreams_of(context)
        self._context = context
        self._role = role
        if self._running:
            self._running.configure(new, self._upstreams, role)

    def questions_in_use(self) -> Sequence[Question]:
        """See `ports.dns.ReconfigurableDns`."""
        return self._running.questions_in_use() if self._running else ()

    def responder(self, context: NodeContext) -> Responder:
        """See `ports.dns.ReconfigurableDns`."""
        assert self._running
        resolver = Resolver(self._running.zone, Forwarder(_upstreams_of(context)))
        _use_custom_names(resolver, self._running.zone, context.config.services.dns, _own_addresses(context))
        return resolver.respond

    def enable_standby(self) -> bool:
        """See `ports.dns.ReconfigurableDns`."""
        self._has_standby = True
        return True

    async def run(self) -> None:
        """Serve until cancelled. Raises OSError when no port can be had."""
        self._running = _Run(self._context, self._upstreams, self._open_socket, has_standby=self._has_standby)
        self.configure(self._context, self._role)
        await self._running.run()


class _Run:
    """Answers from the API, and keeps the Service and this node's EndpointSlice."""

    def __init__(
        self, context: NodeContext, upstreams: Callable[[], Sequence[Upstream]], open_socket: OpenSocket, *, has_standby: bool
    ) -> None:
        self._context, self._upstreams, self._open_socket = context, upstreams, open_socket
        self._services = Informer(context.client, SERVICES, transform=trimmed_objects.trim_service, page=PAGE, probe=True)
        self._slices = Informer(
            context.client, ENDPOINT_SLICES, transform=trimmed_objects.trim_slice(self._slice_name), page=PAGE, probe=True
        )
        config = context.config
        cluster = (*context.service_cidrs, *context.pod_cidrs)
        self._networks = _networks(cluster)
        self._pod_networks = _networks(context.pod_cidrs)
        """Both are shared with the zone, and change in place"""
        domain = config.services.dns.domain.rstrip(".").lower()
        zone = Zone(domain, InformerCluster(self._services, self._slices), self._networks, self._pod_networks)
        self.zone = zone
        self._resolver = Resolver(zone, Forwarder(upstreams))
        self._clients = ClientAcl("DNS", "services.dns.allowQueriesFrom", cluster, self._is_node, open_socket)
        self._readers = ClientAcl("metrics", "services.dns.allowMetricsFrom", cluster, self._is_node, open_socket)
        self._role = EndpointRole.READY
        self._server = Server(self._resolver, self._clients)
        self._pages: asyncio.Server | None = None
        self.port = 0
        self._woken = asyncio.Event()
        self._config = config.services.dns
        self._stubs: Mapping[str, Sequence[Upstream]] = {}
        self._standby = Standby(context.run, self._settings, self._records) if has_standby else None

    def configure(self, config: DnsConfig, upstreams: Callable[[], Sequence[Upstream]], role: EndpointRole) -> None:
        """Change the settings while the sockets stay open. Other upstreams start with an empty cache."""
        self._clients.configure(config.allow_queries_from)
        self._readers.configure(config.allow_metrics_from)
        self._stubs = _use_custom_names(self._resolver, self.zone, config, _own_addresses(self._context))
        self._config = config
        if upstreams is not self._upstreams:
            self._upstreams = upstreams
            self._resolver.use_forwarder(Forwarder(upstreams))
        self._role = role
        self._woken.set()

    def questions_in_use(self) -> list[Question]:
        """Return the rewritten names, those that ExternalName Services lead to, and those that were resolved lately."""
        rewritten = [name for name in self._config.rewrites if not name.startswith(WILDCARD)]
        aliases = filter(None, (spec_of(service).get("externalName") for service in self._services.items.values()))
        configured = [Question(name.lower().removesuffix("."), wire.A) for name in (*rewritten, *aliases)]
        recent = [Question(*question) for question in self._resolver.resolved()]
        return list(dict.fromkeys(question for turn in zip_longest(configured, recent) for question in turn if question))

    async def run(self) -> None:
        """See `DnsComponent.run`."""
        try:
            async with asyncio.TaskGroup() as group:
                group.create_task(self._services.run())
                group.create_task(self._slices.run())
                group.create_task(self._context.ranges.follow("dns", self._adopt_ranges))
                await self._services.synced(timeout=3600)
                await self._slices.synced(timeout=3600)
                with contextlib.suppress(ApiError, OSError, TimeoutError):  # it is asked for again when the slice is published
                    await self._node()
                # Only now: an answer from empty caches would be a false NXDOMAIN.
                port = self.port = await self._listen()
                log.info("serving", addresses=",".join(self._context.addresses), port=port, upstreams=len(self._upstreams()))
                for informer in (self._services, self._slices):
                    informer.on_change(self._changed)
                if self._standby:
                    group.create_task(self._standby.run(self._server.sockets))
                await self._tell()
                await self._publish_for_ever(port)
        finally:
            if self._pages is not None:
                self._pages.close()
            await self._server.close()

    async def _adopt_ranges(self) -> None:
        cluster = (*self._context.service_cidrs, *self._context.pod_cidrs)
        self._networks[:] = _networks(cluster)
        self._pod_networks[:] = _networks(self._context.pod_cidrs)
        self._clients.use(cluster)
        self._readers.use(cluster)
        self._resolver.changed()
        self._woken.set()  # to add the Node's own ranges again

    async def _listen(self) -> int:
        kept = await asyncio.to_thread(self._standby.kept_sockets) if self._standby else []
        try:
            return await self._server.listen(self._context.addresses, open_socket=self._open_socket, kept=kept)
        finally:
            for sock in kept:
                sock.close()

    def _settings(self) -> Settings:
        return Settings(
            domain=self.zone.domain,
            service_cidrs=self._context.service_cidrs,
            pod_cidrs=self._context.pod_cidrs,
            allowed_cidrs=self._clients.cidrs,
            hosts=dict(self._config.hosts),
            rewrites=dict(self._config.rewrites),
            stub_domains=self._stubs,
            upstreams=self._upstreams(),
            watched_clients=sorted(dns_answers.listeners),
        )

    def _records(self) -> list[Source]:
        return [*self._services.items.values(), *filter(self._affects_answers, self._slices.items.values())]

    def _affects_answers(self, obj: Source) -> bool:
        """Services do. Of the slices, those of headless Services have records, and those of kube-dns tell which clients are nodes."""
        if "spec" in obj:
            return True
        namespace = namespace_of(obj)
        name = labels_of(obj).get(SERVICE_NAME, "")
        owner = self._services.get(name, namespace)
        return (namespace, name) == (NAMESPACE, NAME) or (owner is not None and not cluster_ips(owner))

    async def _tell(self) -> None:
        """Serve metrics at the node's first address; DNS goes on without them."""
        address = self._context.addresses[0]
        sock = self._open_socket(AF_INET6 if ":" in address else AF_INET, SOCK_STREAM)
        try:
            sock.setsockopt(SOL_SOCKET, SO_REUSEADDR, 1)
            sock.bind((address, METRICS_PORT))
            self._pages = await listen({"/metrics": lambda: (200, PLAIN, self._metrics())}, sock=sock, refused=self._refused)
        except OSError as error:
            sock.close()
            log.warning("serving metrics failed", port=METRICS_PORT, error=str(error))

    def _refused(self, address: str) -> str:
        return "" if self._readers.allows(address) else f"{address} is outside of the cluster: {self._readers.setting} allows it"

    def _is_node(self, address: str) -> bool:
        """Whether a node publishes itself by an address."""
        return any(service_of(piece) == [f"{NAMESPACE}/{NAME}"] for piece in self._slices.by_index("address", address))

    async def _node(self) -> Node:
        """Return the Node. Its pods may ask also where their ranges are others than the cluster file's: `allocateNodeCIDRs: false`."""
        node = cast("Node", await self._context.client.get(NODES, self._context.name))
        for clients in (self._clients, self._readers):
            clients.add(node.get("spec", {}).get("podCIDRs") or ())
        return node

    def _metrics(self) -> bytes:
        problem = self._services.problem or self._slices.problem
        counts = self._resolver.counts
        samples = [
            Metric("coredns_dns_requests_total", "Queries", (), counts["requests"]),
            Metric("coredns_cache_hits_total", "Queries that were answered from the cache", (), counts["hits"]),
            Metric("coredns_forward_requests_total", "Queries that were forwarded", (), counts["forwarded"]),
            Metric("moorings_dns_forward_failures_total", "Forwarded queries that failed", (), counts["failed"]),
            Metric("moorings_dns_refused_total", "Queries that were refused", (), counts["refused"]),
            Metric("moorings_dns_api_reachable", "Whether the records follow the API", (), int(not problem), "gauge"),
            Metric("moorings_dns_services", "Services that are known", (), len(self._services.items), "gauge"),
        ]
        lines = (f"# HELP {each.name} {each.help}\n# TYPE {each.name} {each.kind}\n{each.name} {each.value}\n" for each in samples)
        return "".join(lines).encode()

    def _changed(self, old: Source | None, new: Source | None) -> None:
        self._resolver.changed()
        if self._standby and any(self._affects_answers(obj) for obj in (old, new) if obj):
            self._standby.records_changed.set()
        changed = new or old
        assert changed is not None
        metadata = changed["metadata"]
        if metadata.get("namespace") == NAMESPACE and metadata["name"] in (NAME, self._slice_name):
            self._woken.set()
        if metadata.get("namespace") == NAMESPACE and metadata["name"].startswith(f"{NAME}-"):
            self._forget_clients()

    def _forget_clients(self) -> None:
        self._clients.forget()
        self._readers.forget()

    @property
    def _slice_name(self) -> str:
        return dns.slice_name(self._context.name)

    async def _publish_for_ever(self, port: int) -> None:
        while True:
            wait = CHECK_EVERY
            self._woken.clear()
            self._forget_clients()
            try:
                await self._ensure_service()
                await self._ensure_slice(port)
            except (ApiError, OSError) as error:
                log.warning("publishing the DNS server failed, retrying", error=str(error), retry=RETRY)
                wait = RETRY
            await is_set_within(self._woken, wait)

    async def _ensure_service(self) -> None:
        if self._services.get(NAME, NAMESPACE) is None:
            with contextlib.suppress(AlreadyExists):
                await self._context.client.create(SERVICES, dict(service(self._context.config.services.cidrs[0])))

    async def _ensure_slice(self, port: int) -> None:
        node = await self._node()
        six = ":" in self._context.config.services.cidrs[0]
        wanted = dns.endpoint_slice(node, min(self._context.addresses, key=lambda address: (":" in address) != six), port, self._role)
        have = self._slices.get(self._slice_name, NAMESPACE)
        if have is None:
            with contextlib.suppress(AlreadyExists):
                await self._context.client.create(ENDPOINT_SLICES, dict(wanted))
        elif any(have.get(part) != wanted.get(part) for part in ("endpoints", "ports", "addressType")) or _foreign(have, wanted):
            # addressType can't be changed, and a slice of an earlier Node of this name is about to be collected.
            if have.get("addressType") != wanted["addressType"] or _foreign(have, wanted):
                with contextlib.suppress(NotFound):
                    await self._context.client.delete(ENDPOINT_SLICES, self._slice_name, NAMESPACE)
                await self._context.client.create(ENDPOINT_SLICES, dict(wanted))
            else:
                wanted["metadata"]["resourceVersion"] = resource_version_of(have)
                await self._context.client.update(ENDPOINT_SLICES, dict(wanted))


def _networks(cidrs: Iterable[str]) -> list[Network]:
    return [ipaddress.ip_network(cidr, strict=False) for cidr in cidrs]


def _foreign(have: EndpointSlice, wanted: EndpointSlice) -> bool:
    owners = {o.get("uid") for o in owner_references_of(have)}
    return wanted["metadata"]["ownerReferences"][0]["uid"] not in owners


def create(context: NodeContext, parameters: Mapping[str, Any]) -> DnsComponent:
    """Return the DNS server of this node.

    Parameters: `resolvConf`, a file that names upstream servers, before the one in the cluster file.
    """
    return DnsComponent(context, _upstreams_of(context, parameters.get("resolvConf") or ""))


def _use_custom_names(resolver: Resolver, zone: Zone, config: DnsConfig, own: Sequence[str]) -> Mapping[str, Sequence[Upstream]]:
    """Give a resolver the hosts, rewrites and stub domains of a configuration; return the servers of the stub domains."""
    resolver.use_zone(CustomNames(zone, config.hosts, config.rewrites) if config.hosts or config.rewrites else zone)
    stubs = {domain: parse_upstreams(servers, own, loopback=True) for domain, servers in config.stub_domains.items()}
    resolver.stub_domains.configure(stubs)
    return stubs


def _own_addresses(context: NodeContext) -> list[str]:
    return [*context.addresses, cluster_dns_ip(context.config.services.cidrs[0])]


def _upstreams_of(context: NodeContext, resolv_conf: str = "") -> Callable[[], Sequence[Upstream]]:
    config = context.config.services
    own = _own_addresses(context)
    if config.dns.upstreams:
        fixed = parse_upstreams(config.dns.upstreams, own, loopback=True)
        return lambda: fixed
    return ResolvConf(Path(resolv_conf or config.dns.resolv_conf or "/etc/resolv.conf"), own)
