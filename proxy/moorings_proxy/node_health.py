"""The node's health for external load balancers: does it take traffic for Services? kube-proxy serves this on port 10256.

Source: upstream pkg/proxy/healthcheck/proxy_health.go.
"""

import asyncio
import json
import socket
import time
from collections.abc import Callable, Sequence
from datetime import UTC, datetime
from functools import partial

from moorings_core.base.http.pages import PLAIN, Page, listen
from moorings_core.base.log import get_logger
from moorings_core.ports.objects import Object, is_deleting, spec_of
from moorings_core.ports.proxy import HEALTH_PORT

from .healthcheck import ProxyHealth

log = get_logger(__name__)
PORT = HEALTH_PORT
STATUS_PORT = 10249
LOOPBACK = "127.0.0.1"
FAMILIES = ("IPv4", "IPv6")
Health = Callable[[bool], tuple[int, bytes]]
"""Returns code and body, by whether only the proxy's own health is asked for."""


def health(proxy: ProxyHealth, node: Object | None, *, live: bool) -> tuple[int, bytes]:
    """Return code and body of /healthz, which asks whether the node is to get traffic, or (live) of /livez, which doesn't."""
    now = time.time()
    in_time = proxy.updated is not None and proxy.healthy
    eligible = node is not None and _is_eligible(node)
    healthy = in_time and (live or eligible)
    updated = _stamp(proxy.updated or 0)
    body = {"lastUpdated": _stamp(now) if healthy else updated, "currentTime": _stamp(now)}
    rest = {} if live else {"nodeEligible": eligible}
    status = {f: {"lastUpdated": updated, "healthy": in_time} for f in FAMILIES if proxy.updated}
    return 200 if healthy else 503, json.dumps(body | rest | {"healthy": healthy, "status": status}).encode()


def _is_eligible(node: Object) -> bool:
    taints = spec_of(node).get("taints") or ()
    return not is_deleting(node) and not any(t["key"] == "ToBeDeletedByClusterAutoscaler" for t in taints)


def _stamp(when: float) -> str:
    return datetime.fromtimestamp(when, UTC).isoformat().replace("+00:00", "Z")


class NodeHealthServers:
    """The servers of the node's health and of the proxy's mode. Ports are shared while one backend takes over from another."""

    def __init__(self, addresses: Sequence[str], port: int, answer: Health, mode: str = "") -> None:
        """mode: the backend's name; without one nothing is served on loopback."""
        pages: dict[str, Page] = {path: partial(_page, answer, live) for path, live in (("/healthz", False), ("/livez", True))}
        self._places = {(address, port): pages for address in addresses}
        if mode:
            status: dict[str, Page] = {"/proxyMode": lambda: (200, PLAIN, mode.encode()), "/healthz": lambda: (200, PLAIN, b"ok")}
            self._places |= {(LOOPBACK, port): pages, (LOOPBACK, STATUS_PORT): status}
        self._servers: dict[tuple[str, int], asyncio.Server] = {}
        self._unbound: set[tuple[str, int]] = set()

    @property
    def has_unbound(self) -> bool:
        """Whether `start` has something to try again."""
        return bool(self._unbound - self._servers.keys())

    async def start(self) -> None:
        """Listen. An address that can't be bound is logged: another program may serve there."""
        for (address, port), pages in self._places.items():
            if (address, port) in self._servers:
                continue
            family = socket.AF_INET6 if ":" in address else socket.AF_INET
            try:
                bound = socket.create_server((address, port), family=family, reuse_port=True)
            except OSError as error:
                if (address, port) not in self._unbound:
                    self._unbound.add((address, port))
                    log.warning("listening for health checks of the node failed", address=address, port=port, error=str(error))
                continue
            self._servers[address, port] = await listen(pages, sock=bound)

    async def close(self) -> None:
        """Stop listening."""
        for server in self._servers.values():
            server.close()
        self._servers = {}


def _page(answer: Health, live: bool) -> tuple[int, str, bytes]:
    code, body = answer(live)
    return code, "application/json", body
