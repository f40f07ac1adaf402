"""The API server (kube-apiserver): wires its components, creates the bootstrap objects, listens."""

from __future__ import annotations

import asyncio
import ssl
import time
from collections import deque
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import UTC, datetime

from prometheus_client.registry import Collector

from moorings_core.base.http.server import HttpServer
from moorings_core.base.log import get_logger
from moorings_core.base.monitoring.histogram import compilations, evaluations
from moorings_core.base.pki.jwt_keys import TokenSigner
from moorings_core.base.supervise import Run, run_all
from moorings_core.base.tasks import cancel_all
from moorings_core.client.resources import NAMESPACES, SECRETS
from moorings_core.kubernetes.api.local_client import LocalClient
from moorings_core.ports.client import Write
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import AlreadyExists, ApiError, Conflict, ServiceUnavailable
from moorings_core.ports.feature_gates import GENERIC_WORKLOAD
from moorings_core.ports.objects import Key, Object, Resource, name_of
from moorings_core.ports.store import Store, StoreError

from .access import bootstrap_policy
from .access.authorizer import UnionAuthorizer
from .access.node_authorizer import NodeAuthorizer
from .access.node_view import NodeIndexes
from .access.oidc import OidcIssuer
from .access.rbac import RbacAuthorizer
from .access.registered_nodes import SecretsForRegisteredNodes
from .access.service_account_tokens import ServiceAccountTokens
from .admission import extensions
from .admission.cel_authorizer import cel_authorizer
from .admission.write_guards import WriteGuards
from .aggregator.aggregation import Aggregator
from .aggregator.proxy_identity import CONFIG_MAP, ProxyIdentity
from .apiextensions.crd_controller import CrdController
from .apiextensions.own_definitions import upgrade_definitions
from .audit.audit_log import AuditLog
from .authentication import Authenticator
from .bootstrap import create_missing, objects, token_tracking, with_recorded_ranges, with_stored_storage
from .collectors import HistogramCollector
from .encoding.response_encoding import ResponseEncoder
from .endpoints import health
from .endpoints.health import Health
from .endpoints.metrics_endpoint import Metrics
from .endpoints.non_resource_urls import VERSION, NonResourceUrls
from .flowcontrol.dangling import DanglingCondition
from .flowcontrol.priority_and_fairness import FlowControl
from .legacy_token_tracking import TokenLastUsed
from .requests.context import MASTERS, SYSTEM, Context, User
from .requests.request_info import parse
from .resource_metrics import objects as metrics_api
from .resource_metrics.endpoint import ResourceMetrics
from .resource_metrics.scraper import Scraper
from .rest_storage import RestStorage
from .serving.component_statuses import ComponentStatuses
from .serving.early_authentication import EarlyAuthentication
from .serving.fast_path import FastPathReads
from .serving.handler import Handler
from .serving.reviews import Reviews
from .serving.state_collector import StateCollector
from .tunnels.node_relay import NodeRelay
from .tunnels.pod_tunnels import PodTunnels

log = get_logger(__name__)
AUDIENCE = "https://kubernetes.default.svc.cluster.local"
LAG_SECONDS = 0.5
BOOTSTRAP_RETRY_SECONDS = 1.0
# Every minute store and cache forget changes older than five: paged lists and watches that resume have that long.
HISTORY_STEP = 60.0
HISTORY_STEPS = 5


@dataclass(frozen=True, slots=True)
class ServerOptions:
    """tls: for clients; agent_tls: client certificate for node agents; tokens: static bearer tokens by user; audit None: no audit log."""

    config: ClusterConfig
    cluster_file: str
    signer: TokenSigner
    advertise: str
    tls: ssl.SSLContext | None = None
    agent_tls: ssl.SSLContext | None = None
    tokens: Mapping[str, User] = field(default_factory=dict)
    audit: AuditLog | None = None
    proxy_identity: ProxyIdentity | None = None
    """The client certificate for aggregated API servers (front proxy); None: a new one at each start"""
    cluster_uid: str = ""
    """The UID that the namespace kube-system gets if it does not exist yet; "": a random one"""


class ApiServer:
    """One API server on one store."""

    def __init__(self, options: ServerOptions, store: Store) -> None:
        self._options = options
        self.core = RestStorage(options.config, store)
        self._metrics = Metrics()
        self._follower: asyncio.Task[None] | None = None
        self._tasks: list[asyncio.Task[None]] = []
        self._ready = self._closing = False
        cache = self.core.cache
        accounts = self._accounts = ServiceAccountTokens(cache, options.signer, (AUDIENCE,))
        self._last_used = TokenLastUsed(self.core.writer, self.core.kind(SECRETS))
        accounts.on_legacy_token_use = self._last_used.note
        issuers = [OidcIssuer(config) for config in options.config.server.oidc]
        authenticator = Authenticator(cache, accounts, options.tokens, issuers)
        rbac = RbacAuthorizer(cache)
        indexes = NodeIndexes(cache)
        nodes = NodeAuthorizer(cache, bootstrap_policy.node_rules(), indexes, extensions.node_secrets)
        access = UnionAuthorizer({"node": nodes, "rbac": SecretsForRegisteredNodes(cache, rbac)})
        self.core.admission.set_authorizer(cel_authorizer(access))
        reviews = Reviews(cache, authenticator, accounts, access, rbac)
        readiness = health.readiness(self._write_problem, self._follow_problem, lambda: "process is shutting down" if self._closing else "")
        self.health = Health(health.checks(self._store_problem, self._start_problem), readiness)
        non_resource_urls = NonResourceUrls(self.core.scheme, options.signer, self._metrics, self.health)
        relay = self._relay = NodeRelay(options.agent_tls)
        self._identity = options.proxy_identity or ProxyIdentity.create()
        core = self.core
        self._aggregator = Aggregator(core.cache, core.scheme, core.writer, core.resolver, self._identity, non_resource_urls.forget)
        self._scraper = Scraper(cache, relay)
        self._resource_metrics = ResourceMetrics(core.reader, self._scraper)
        core.scheme.computed[metrics_api.GROUP, metrics_api.VERSION] = metrics_api.KINDS
        core.aggregated_get = self._read_aggregated
        core.resolver.pod_dialer = PodTunnels(cache, relay)
        guards = WriteGuards(access, rbac, cache, indexes)
        self._audit = options.audit
        if options.audit is not None:
            self._metrics.count_audit(options.audit)
        self._flows = FlowControl(cache, self._metrics.registry)
        self._dangling = DanglingCondition(cache, core.scheme, core.writer)
        self._metrics.before_collect.append(self._flows.metrics.look)
        self._definitions = CrdController(self.core.cache, self.core.scheme, self.core.writer, lambda: self._changed(non_resource_urls))
        self.components = ComponentStatuses(cache, self._store_problem, options.config.server.run)
        handler = Handler(
            self.core,
            authenticator,
            access,
            guards,
            options.audit,
            reviews,
            relay,
            non_resource_urls,
            self._metrics,
            self._definitions,
            self._flows,
            self._aggregator,
            self.components,
            self._resource_metrics,
        )
        represented = ResponseEncoder(handler, core.scheme)
        self.handler = represented
        self.fast_path = FastPathReads(core, authenticator, access, options.audit, self._metrics, self._flows, self._aggregator)
        self._http = HttpServer(self.handler, self.fast_path, EarlyAuthentication(authenticator, access))
        for collector in (
            StateCollector(core.scheme, cache, self._flows.watch_tracker, represented.inflight, VERSION),
            *(collector(cache) for extension in extensions.registered() for collector in extension.collectors),
            core.admission.steps,
            core.admission.plugins,
            core.admission.webhooks.calls,
            core.admission.policies.environment.checks,
            self._flows.watch_tracker.events,
            self._flows.watch_tracker.lists,
            accounts.uses,
            HistogramCollector(
                {"apiserver_cel_compilation_duration_seconds": compilations, "apiserver_cel_evaluation_duration_seconds": evaluations}
            ),
        ):
            self._metrics.registry.register(collector)

    async def start(self, host: str | None, port: int) -> int:
        """Load the store, create the bootstrap objects, listen; return the port."""
        await self.core.cache.load()
        self._definitions.start()
        self._flows.start()
        self._dangling.start()
        self._aggregator.start()
        self._follower = asyncio.create_task(self.core.cache.follow())
        background: dict[str, Run] = {
            "definitions": self._definitions.run,
            "aggregation": self._aggregator.run,
            "dangling flow schemas": self._dangling.run,
            "flow control": self._flows.run,
            "loop lag": self._measure_lag,
            "compaction": self._compact,
        }
        self._tasks = [self._follower, asyncio.create_task(run_all(background))]
        if self._audit is not None:
            self._audit.start()
        bound = await self._http.start(host, port, self._options.tls)
        wanted = objects(self._options.config, self._options.cluster_file, self._options.advertise, bound)
        wanted += [(CONFIG_MAP, self._identity.config_map()), token_tracking(datetime.now(UTC).date())]
        try:
            await self._bootstrap(wanted)
        except ServiceUnavailable as error:  # a full disk, above all: reads are served, and /readyz says why writes fail
            log.warning("creating the bootstrap objects failed, retrying", error=str(error))
            self._tasks.append(asyncio.create_task(self._retry_bootstrap(wanted)))
        self._ready = True
        return bound

    async def use_keys(self, tls: ssl.SSLContext, agent_tls: ssl.SSLContext, proxy_identity: ProxyIdentity, token_keys: bytes) -> None:
        """Use and publish the keys of a CA rotation. Raises ApiError."""
        self._http.use_tls(tls)
        self._relay.use_tls(agent_tls)
        self._accounts.use_keys(token_keys)
        self._aggregator.use_identity(proxy_identity)
        wanted = proxy_identity.config_map()
        await self.client("system:apiserver").patch(CONFIG_MAP, name_of(wanted), "kube-system", {"data": wanted["data"]})

    def register_metrics(self, collector: Collector) -> None:
        """Add to /metrics."""
        self._metrics.registry.register(collector)

    def client(self, user: str) -> LocalClient:
        """Return a client for a component in this process.

        It carries the component's own name into managed fields and admission, and is not authorized: a component that shares the
        server's memory could bypass that anyway.
        """
        groups = (MASTERS,) if user == SYSTEM.name else ()
        return LocalClient(self.core, User(user, (*groups, "system:authenticated")))

    async def close(self) -> None:
        """Stop serving and close the store."""
        self._closing = True
        await self._http.close()
        await self._scraper.close()
        await self._last_used.close()
        if self._audit is not None:
            await asyncio.to_thread(self._audit.close)
        await self.core.store.close()
        await cancel_all(self._tasks)

    async def _read_aggregated(self, path: str, query: Mapping[str, str]) -> Object:
        """Read from an aggregated API, or from the built-in metrics while no APIService replaces them. Raises ApiError."""
        target = parse(path)
        if target and self._resource_metrics.serves(target) and self._aggregator.remote(path) is None:
            return await self._resource_metrics.read(target, query)
        return await self._aggregator.read(path, query)

    async def _bootstrap(self, wanted: list[tuple[Resource, Object]]) -> None:
        """Create the bootstrap objects that are missing. Raises ApiError."""
        client = self.client("system:apiserver")
        if self._options.cluster_uid:
            namespace = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "kube-system"}}
            with suppress(AlreadyExists):
                await self.core.writer.create(self.core.kind(NAMESPACES), "", namespace, Context(uid=self._options.cluster_uid))
        wanted = await with_recorded_ranges(client, await with_stored_storage(client, wanted))
        definitions = [each for each in wanted if each[0].kind == "CustomResourceDefinition"]
        await create_missing(client, [each for each in wanted if each[0].kind != "CustomResourceDefinition"])
        await create_missing(LocalClient(self.core, SYSTEM, validates=False), definitions)  # to validate these takes 0.3 s
        await upgrade_definitions(LocalClient(self.core, SYSTEM, validates=False), (definition for _, definition in definitions))
        pod_groups = self._options.config.server.has_gate(GENERIC_WORKLOAD)
        await _commit(client, bootstrap_policy.plan_reconciliation(self._stored, pod_groups=pod_groups))

    async def _retry_bootstrap(self, wanted: list[tuple[Resource, Object]]) -> None:
        """Create the bootstrap objects once the store accepts writes."""
        while True:
            await asyncio.sleep(BOOTSTRAP_RETRY_SECONDS)
            with suppress(ServiceUnavailable):
                return await self._bootstrap(wanted)

    def _changed(self, non_resource_urls: NonResourceUrls) -> None:
        """Invalidate discovery and OpenAPI after a change of the served resources."""
        non_resource_urls.forget()
        self._aggregator.wake()

    async def _measure_lag(self) -> None:
        while True:
            before = time.monotonic()
            await asyncio.sleep(LAG_SECONDS)
            self._metrics.loop_lag.set(time.monotonic() - before - LAG_SECONDS)

    async def _compact(self) -> None:
        """Compact the store's history every minute, until cancelled."""
        marks: deque[int] = deque(maxlen=HISTORY_STEPS + 1)
        while True:
            marks.append(self.core.store.revision)
            if len(marks) > HISTORY_STEPS:
                try:
                    await self.core.store.compact(marks[0])
                except StoreError as error:
                    log.warning("compaction of the store failed", error=str(error))
                await self.core.cache.forget(marks[0], self._resources)
            await asyncio.sleep(HISTORY_STEP)

    def _resources(self) -> set[tuple[str, str]]:
        """Return the group and plural of all served resources."""
        return {(kind.resource.group, kind.resource.plural) for kind in self.core.scheme.kinds()}

    def _stored(self, resource: Resource, namespace: str, name: str) -> Object | None:
        found = self.core.cache.collection(resource.group, resource.plural).get(Key(namespace, name))
        return None if found is None else found.object

    def _store_problem(self) -> str:
        """Return why the server has to be restarted (upstream's check `etcd`): a store that only refuses writes is no reason."""
        if self._follower is None or not self._follower.done():
            return ""
        return "the store is closed"

    def _follow_problem(self) -> str:
        """Return why reads from this server are stale, so that requests go to another one."""
        return f"changes cannot be followed: {self.core.cache.problem}" if self.core.cache.problem else ""

    def _write_problem(self) -> str:
        """Return why the store refuses writes: another server's store may accept them."""
        problem = self.core.store.problem
        return f"writes are refused: {problem}" if problem else ""

    def _start_problem(self) -> str:
        return "" if self._ready else "not started yet"


async def _commit(client: LocalClient, writes: Sequence[Write]) -> None:
    """Create missing bootstrap objects in one commit; another server may have been faster."""
    for answer in await client.commit(writes):
        if isinstance(answer, ApiError) and not isinstance(answer, AlreadyExists | Conflict):
            raise answer
