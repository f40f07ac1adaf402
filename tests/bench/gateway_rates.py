"""Requests a second through the gateway's HAProxy, as its driver configures it, and through its peers.

They take turns in short rounds, so that other load on the machine meets all alike. Generator, proxy and endpoints share the cores.
"""

from __future__ import annotations

import http.client
import ssl
import statistics
from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path

from moorings_core.pki.authority import Authority
from moorings_core.ports.objects import Key
from moorings_gateway.haproxy.access_log import AccessLog
from moorings_gateway.haproxy.configuration import Settings
from moorings_gateway.haproxy.driver import Haproxy
from moorings_gateway.model import Actions, Fragment, Rule
from moorings_gateway.node.endpoints import Endpoints, trim_slice
from moorings_gateway.parameters import IDLE_SECONDS
from moorings_gateway.routing_table import Changes, RoutingTable

from . import gateway_peers as peers
from . import wrk
from .gateway_changes import endpoint_slice
from .report import figure

ROUNDS, SECONDS, CONNECTIONS = 5, 3, 64
FRONTEND, BARE, OURS = "default/bench:443", "bare HAProxy", "gateway"
MODIFIER: Actions = {"requestHeaders": {"set": [{"name": "x-more", "value": "set"}]}}


@dataclass
class Proxy:
    """A running proxy, and its rounds. more: the header that it should add."""

    port: int
    pid_file: Path
    more: str = ""
    rates: list[float] = field(default_factory=list)
    microseconds: list[float] = field(default_factory=list)

    def check(self, tls: ssl.SSLContext, routes: int) -> None:
        """Fail unless a request arrives with the headers that all have to add; then open the connections to endpoints."""
        connection = http.client.HTTPSConnection("127.0.0.1", self.port, context=tls, timeout=30)
        connection.request("GET", "/", headers={"Host": peers.HOST % (routes - 1)})
        answer = connection.getresponse().read().decode()
        connection.close()
        assert answer == f"{peers.ENDPOINTS[0]} https 127.0.0.1 {self.more}", answer
        wrk.hosts(self.port, CONNECTIONS, peers.HOST, routes, 1)

    def round(self, routes: int) -> None:
        """Measure once."""
        before = peers.cpu_seconds(self.pid_file)
        rate = wrk.hosts(self.port, CONNECTIONS, peers.HOST, routes, SECONDS)
        self.rates.append(rate.rate)
        self.microseconds.append((peers.cpu_seconds(self.pid_file) - before) * 1e6 / rate.requests)


async def measure(folder: Path, routes: int) -> None:
    """Measure and print."""
    authority, pem = Authority.load_or_create(folder, "bench"), folder / "site.pem"
    issued = authority.issue("site", hosts=["127.0.0.1", "*.bench.example"])
    pem.write_bytes(issued.cert_pem + issued.key_pem)
    proxies = {
        BARE: Proxy(9000, peers.bare_haproxy(folder, 9000, pem, routes)),
        OURS: await _ours(folder, 9001, pem, routes, {}),
        "nginx": Proxy(9002, peers.nginx(folder, 9002, pem, routes)),
        "gateway with access log": await _ours(folder, 9003, pem, routes, {}, AccessLog(folder / "access.log", 1 << 30, 2)),
        "gateway with two paths a host": await _ours(folder, 9005, pem, routes, {}, paths=("/", "/api")),
        "gateway with header modifier": await _ours(folder, 9004, pem, routes, MODIFIER),
    }
    for proxy in proxies.values():
        proxy.check(ssl.create_default_context(cadata=authority.cert_pem.decode()), routes)
    for number in range(ROUNDS):
        for proxy in list(proxies.values())[:: -1 if number % 2 else 1]:
            proxy.round(routes)
    _report(proxies, f"{routes} routes, TLS")


def _report(proxies: dict[str, Proxy], what: str) -> None:
    for name, proxy in proxies.items():
        figure(f"{name}, {what}, {CONNECTIONS} connections", statistics.median(proxy.rates), "/s")
        figure(f"{name}, {what}, CPU a request", statistics.median(proxy.microseconds), "us")
    ratios = [ours / bare for ours, bare in zip(proxies[OURS].rates, proxies[BARE].rates, strict=True)]
    figure(f"gateway, {what}, requests a second to bare HAProxy's", statistics.median(ratios), "x", ">= 0.95")


async def _ours(
    folder: Path, port: int, pem: Path, routes: int, actions: Actions, log: AccessLog | None = None, paths: Sequence[str] = ("/",)
) -> Proxy:
    table, endpoints, changes, services = RoutingTable(), Endpoints(), Changes(), set[str]()
    table.update("gateway", _gateway(port, pem.read_text()), changes)
    for number in range(routes):
        table.update(f"r{number}", {"rules": [_rule(number, path, actions) for path in paths]}, changes)
        services |= endpoints.update(Key("default", f"r{number}"), trim_slice(endpoint_slice(number, peers.ENDPOINTS[0])))
    haproxy = Haproxy(Settings(folder / str(port), ("127.0.0.1",), IDLE_SECONDS, peers.CONNECTIONS), log)
    await haproxy.sync(table, endpoints, changes, services)
    await haproxy.close()
    return Proxy(port, folder / str(port) / "haproxy.pid", "set" if actions else "")


def _gateway(port: int, pem: str) -> Fragment:
    listener = {"name": "web", "hostname": "", "protocol": "HTTPS", "valid": True}
    return {
        "frontends": [{"name": FRONTEND, "port": 443, "nodePort": port, "listeners": [listener]}],
        "certificates": [{"frontend": FRONTEND, "hostname": "", "pems": [pem], "order": [0]}],
    }


def _rule(number: int, path: str, actions: Actions) -> Rule:
    return {
        "route": f"HTTPRoute/default/r{number}",
        "field": "spec.rules[0]",
        "hosts": [(FRONTEND, peers.HOST % number)],
        "pathType": "Prefix",
        "path": path,
        "order": [0],
        "backends": [{"weight": 1, "target": {"service": f"default/r{number}", "port": "", "protocol": "http"}}],
        "actions": actions,
    }
