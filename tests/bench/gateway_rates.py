"""Requests per second through the gateway with default settings, against HAProxy configured by hand for the same behaviour and log.

Load generator, proxy and endpoints share the cores. A round is the sum of short slices that alternate, because a machine drifts by more
than a tenth within seconds.
"""

from __future__ import annotations

import http.client
import re
import signal
import ssl
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

from moorings_core.base.pki.authority import Authority
from moorings_core.ports.objects import Key
from moorings_gateway.haproxy.configuration import Settings
from moorings_gateway.haproxy.driver import Haproxy
from moorings_gateway.model import HTTPS, Actions, Frontend, Rule
from moorings_gateway.node.endpoints import Endpoints, trim_slice
from moorings_gateway.parameters import IDLE_SECONDS
from moorings_gateway.routing_table import Changes, RoutingTable

from . import gateway_peers as peers
from . import wrk
from .gateway_changes import endpoint_slice
from .rounds import ROUNDS, alternate, compare

SLICES, SECONDS = 20, 0.05
WARM_UP_SLICES = 20
CONNECTIONS = 32
PEER = "HAProxy by hand"
ORIGIN = "https://shop.example"


class Case(NamedTuple):
    """One behaviour, as the gateway's actions and as a backend's rules. arrives: the path that the endpoint gets for /api/items."""

    name: str
    actions: Actions
    by_hand: str
    regex: str = ""
    arrives: str = "/api/items"


CASES = (
    Case("no annotations", {}, ""),
    Case(
        "body size and timeout",
        {"maxBody": 8 << 20, "timeout": 120_000},
        f"  timeout server 120s\n  http-request deny deny_status 413 if {{ req.hdr_val(content-length) gt {8 << 20} }}\n",
    ),
    Case(
        "allowlist, CORS and rewrite",
        {
            "allow": ["10.0.0.0/8", "127.0.0.0/8"],
            "cors": {"allowOrigins": [ORIGIN], "allowMethods": ["GET", "POST"]},
            "rewrite": {"template": "/$2"},
        },
        f"""\
  http-request deny unless {{ src 10.0.0.0/8 127.0.0.0/8 }}
  http-request deny deny_status 404 unless {{ path,url_dec -m reg -i ^/api(/|$) }}
  http-request set-var(txn.origin) req.fhdr(origin) if {{ req.fhdr(origin) -m str {ORIGIN} }}
  http-request return status 204 if METH_OPTIONS {{ req.fhdr(access-control-request-method) -m found }}
  http-request replace-path (?i)^/api(/|$)(.*) /\\2
  http-response add-header vary Origin
  http-response set-header access-control-allow-origin %[var(txn.origin)] if {{ var(txn.origin) -m found }}
  http-response set-header access-control-allow-methods "GET, POST" if {{ var(txn.origin) -m found }}
""",
        regex="(?i)^(?:/api(/|$)(.*))",
        arrives="/items",
    ),
)


class Slice(NamedTuple):
    """The requests that a proxy has logged in some time, and its CPU time."""

    requests: int
    seconds: float
    cpu_seconds: float


class Round(NamedTuple):
    """Requests per second, and the proxy's CPU time per request."""

    rate: float
    microseconds: float


@dataclass(frozen=True)
class Proxy:
    """A running proxy."""

    port: int
    pid_file: Path
    routes: int

    def check(self, tls: ssl.SSLContext, case: Case) -> None:
        """Fail unless a request and its response are changed as the case says."""
        connection = http.client.HTTPSConnection("127.0.0.1", self.port, context=tls, timeout=30)
        connection.request("GET", "/api/items", headers={"Host": peers.HOST % (self.routes - 1), "Origin": ORIGIN})
        response = connection.getresponse()
        answer = response.read().decode()
        connection.close()
        assert answer == f"{peers.ENDPOINTS[0]} https 127.0.0.1 {case.arrives}", answer
        assert response.getheader("access-control-allow-origin") == (ORIGIN if "cors" in case.actions else None)

    @contextmanager
    def loaded(self) -> Iterator[Callable[[], Slice]]:
        """Yield what measures one slice. Between slices the load generator is stopped, and keeps its connections."""
        script = self.pid_file.with_name("load.lua")
        script.write_text(wrk.HOSTS.replace("COUNT", str(self.routes)).replace("PATTERN", peers.HOST))
        command = ["wrk", "-t1", f"-c{CONNECTIONS}", "-d1h", "-s", script, f"https://127.0.0.1:{self.port}/api/items"]

        def one_slice() -> Slice:
            nonlocal used
            start = time.monotonic()
            load.send_signal(signal.SIGCONT)
            time.sleep(SECONDS)
            load.send_signal(signal.SIGSTOP)
            seconds = time.monotonic() - start
            before, used = used, peers.cpu_seconds(self.pid_file)
            statuses = re.findall(rb'"status":(-?\d+),', log.read())
            assert load.poll() is None, "wrk has ended"
            assert set(statuses) <= {b"200"}, set(statuses)
            return Slice(len(statuses), seconds, used - before)

        used = peers.cpu_seconds(self.pid_file)
        with subprocess.Popen(command, stdout=subprocess.DEVNULL) as load, self.pid_file.with_name("access.log").open("rb") as log:
            try:
                yield one_slice
            finally:
                load.kill()


def _rounds(slices: Sequence[Slice]) -> list[Round]:
    totals = (Slice(*map(sum, zip(*slices[at : at + SLICES], strict=True))) for at in range(WARM_UP_SLICES, len(slices), SLICES))
    return [Round(total.requests / total.seconds, total.cpu_seconds * 1e6 / total.requests) for total in totals]


async def measure(folder: Path, routes: int) -> None:
    """Measure and print."""
    authority = Authority.load_or_create(folder, "bench")
    issued = authority.issue("site", hosts=["127.0.0.1", "*.bench.example"])
    pem = folder / "site.pem"
    pem.write_bytes(issued.cert_pem + issued.key_pem)
    for number, case in enumerate(CASES):
        port = 9000 + 2 * number
        pid_file = peers.by_hand(folder / str(port), _frontend(port), pem, routes, case.by_hand)
        proxies = {"gateway": await _gateway(folder / str(port + 1), port + 1, pem, routes, case), PEER: Proxy(port, pid_file, routes)}
        for proxy in proxies.values():
            proxy.check(ssl.create_default_context(cadata=authority.cert_pem.decode()), case)
        with ExitStack() as stack:
            sides = {name: stack.enter_context(proxy.loaded()) for name, proxy in proxies.items()}
            own, other = map(_rounds, alternate(sides, WARM_UP_SLICES + ROUNDS * SLICES).values())
        name = f"Gateway, {case.name}"
        compare(name, "/s", [each.rate for each in own], PEER, [each.rate for each in other])
        compare(
            f"{name}, CPU per request",
            "µs",
            [each.microseconds for each in own],
            PEER,
            [each.microseconds for each in other],
            budget="<= 1.11 x",
        )


async def _gateway(folder: Path, port: int, pem: Path, routes: int, case: Case) -> Proxy:
    table = RoutingTable()
    endpoints = Endpoints()
    changes = Changes()
    services: set[str] = set()
    certificate = {"frontend": HTTPS, "hostname": "", "pems": [pem.read_text()], "order": [0]}
    table.update("class", {"frontends": [_frontend(port)], "certificates": [certificate]}, changes)
    for number in range(routes):
        table.update(f"r{number}", {"rules": [_rule(number, case)]}, changes)
        services |= endpoints.update(Key("default", f"r{number}"), trim_slice(endpoint_slice(number, peers.ENDPOINTS[0])))
    haproxy = Haproxy(Settings(folder, ("127.0.0.1",), IDLE_SECONDS, peers.CONNECTIONS), peers.access_log(folder))
    await haproxy.sync(table, endpoints, changes, services)
    await haproxy.close()
    return Proxy(port, folder / "haproxy.pid", routes)


def _frontend(port: int) -> Frontend:
    listener = {"name": "web", "hostname": "", "protocol": "HTTPS", "valid": True}
    return {"name": HTTPS, "port": 443, "nodePort": port, "listeners": [listener], "ingress": True}


def _rule(number: int, case: Case) -> Rule:
    return {
        "route": f"Ingress/default/r{number}",
        "field": "spec.rules[0].http.paths[0]",
        "hosts": [(HTTPS, peers.HOST % number)],
        "pathType": "Regex" if case.regex else "Prefix",
        "path": case.regex or "/",
        "order": [0],
        "backends": [{"weight": 1, "target": {"service": f"default/r{number}", "port": "", "protocol": "http"}}],
        "actions": case.actions,
    }
