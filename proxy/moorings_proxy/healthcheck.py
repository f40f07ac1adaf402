"""Service health checks (healthCheckNodePort) for external load balancers: does this node have ready endpoints of a Service?

One small HTTP server for each Service with a healthCheckNodePort: 200 with a local endpoint and a proxy that keeps up with changes,
else 503, and both in JSON. Terminating endpoints don't count, even while they still serve.
Source: Service API, spec.healthCheckNodePort; upstream pkg/proxy/healthcheck/service_health.go, proxy_health.go.
"""

import asyncio
import json
import time
from collections.abc import Callable, Sequence
from functools import partial

from moorings_core.base.http.pages import Reply, answer
from moorings_core.base.log import get_logger
from moorings_core.ports.objects import Key
from moorings_core.ports.proxy import Delta

log = get_logger(__name__)
LATE = 120.0
"""Seconds that changes may wait before the proxy counts as unhealthy: twice kube-proxy's period of syncs and more, as there."""


def wildcards_for(addresses: Sequence[str]) -> list[str]:
    """Return the unspecified address of each of a node's families.

    Health ports listen there, as kube-proxy's do: Google probes a passthrough load balancer's address, which its guest agent makes local.
    Source: Google Cloud's "Health checks overview", "Destination for probe packets".
    """
    return sorted({"::" if ":" in address else "0.0.0.0" for address in addresses})


class ProxyHealth:
    """Whether the kernel's tables keep up with what the API says."""

    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        self._clock = clock
        self._oldest: float | None = None
        self.updated: float | None = None
        """When everything known was served last, in seconds since 1970"""

    def queued(self) -> None:
        """Note that a change waits to be served."""
        if self._oldest is None:
            self._oldest = self._clock()

    def synced(self) -> None:
        """Note that everything known is served."""
        self._oldest, self.updated = None, time.time()

    @property
    def healthy(self) -> bool:
        """Whether no change has waited for too long."""
        return self._oldest is None or self._clock() - self._oldest < LATE


class HealthServers:
    """The servers by Service; `serve` makes them follow changes. Ports may be shared: while one backend takes over from another."""

    def __init__(self, addresses: Sequence[str], proxy: ProxyHealth) -> None:
        self._addresses, self._proxy = list(addresses), proxy
        self._servers: dict[tuple[Key, int], asyncio.Server] = {}
        self._told: dict[Key, tuple[int, int]] = {}
        """Service -> its health port and the number of its local endpoints."""
        self._unbound: set[tuple[Key, int]] = set()
        self._turn = asyncio.Lock()

    @property
    def has_unbound(self) -> bool:
        """Whether `serve` has something to try again."""
        return bool(self._unbound)

    async def serve(self, delta: Delta) -> None:
        """Listen for the services that have a health port. One that can't be bound is logged and tried with the next change."""
        for name, entry in delta.items():
            if entry and entry.health_port:
                self._told[name] = entry.health_port, entry.local_ready
            else:
                self._told.pop(name, None)
        async with self._turn:
            await self._bind()

    async def _bind(self) -> None:
        wanted = {(name, port) for name, (port, _) in self._told.items()}
        for gone in self._servers.keys() - wanted:
            self._servers.pop(gone).close()
        for name, port in wanted - self._servers.keys():
            try:
                handler = partial(answer, partial(self._reply, name))
                self._servers[name, port] = await asyncio.start_server(handler, self._addresses, port, reuse_port=True)
            except OSError as error:
                if (name, port) not in self._unbound:
                    log.warning("listening on a healthCheckNodePort failed", service=name, port=port, error=str(error))
        self._unbound = wanted - self._servers.keys()

    async def close(self) -> None:
        """Stop listening."""
        for server in self._servers.values():
            server.close()
        self._servers = {}

    def _reply(self, name: Key, path: str, client: str) -> Reply:
        (_, count), healthy = self._told.get(name, (0, 0)), self._proxy.healthy
        service = {"namespace": name.namespace, "name": name.name}
        body = json.dumps({"service": service, "localEndpoints": count, "serviceProxyHealthy": healthy}).encode()
        return Reply(200 if count and healthy else 503, "application/json", body, (("X-Load-Balancing-Endpoint-Weight", str(count)),))
