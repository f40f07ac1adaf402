"""A request through a node's data plane: a rule for a random host name leads to an endpoint in this process."""

from __future__ import annotations

import asyncio
import secrets
from contextlib import closing, suppress
from functools import partial
from ipaddress import ip_address, ip_network

from moorings_core.base.http.pages import Reply, answer
from moorings_core.client.transport import Connection, any_certificate
from moorings_core.ports.errors import MooringsError, reason_of
from moorings_core.ports.gateway import NAMESPACE, Parameters
from moorings_core.ports.objects import Key
from moorings_gateway.model import HTTP, HTTPS, Fragment, Rule

from .feed import Feed

KEY = Key(NAMESPACE, "_probe")
"""No object can have this name"""
SECONDS = 10.0
"""Without progress; a busy data plane may need longer for all requests together"""
RETRY_SECONDS = 0.1
MAX_ANSWER = 4096
IN_A_ROW = 16
"""Requests that must pass: another program of root can share a port by SO_REUSEPORT, and then gets half of the connections"""


class ProbeFailed(MooringsError):
    """A request has not reached its endpoint."""


async def probe(feed: Feed, address: str, parameters: Parameters) -> None:
    """Send a request to the Ingresses' HTTP and HTTPS ports of a running feed. Raises ProbeFailed."""
    host = f"{secrets.token_hex(8)}.probe.invalid"
    token = secrets.token_hex(16).encode()
    endpoint = partial(answer, lambda path, client: Reply(200, "text/plain", token))
    is_balancer = any(ip_address(address) in ip_network(text) for text in parameters.get("proxyProtocolFrom") or ())
    with closing(await asyncio.start_server(endpoint, address, 0)) as server:
        ports = {"": server.sockets[0].getsockname()[1]}
        piece = {"service": str(KEY), "family": "IPv6" if ":" in address else "IPv4", "ports": ports, "ready": [address], "terminating": []}
        feed.inject(KEY, _fragment(host), piece)
        try:
            await feed.until(lambda: feed.is_current(KEY) and {HTTP, HTTPS} <= feed.frontends.keys())
            for name in (HTTP, HTTPS):
                port = feed.frontends[name]["nodePort"]
                await _expect(token, address, port, host, is_secure=name == HTTPS, is_balancer=is_balancer)
        finally:
            feed.inject(KEY, None, None)


def _fragment(host: str) -> Fragment:
    rule = Rule(route=f"Probe/{KEY}", field="", hosts=[(HTTP, host), (HTTPS, host)], pathType="Prefix", path="/", order=[], backends=[])
    rule["backends"] = [{"weight": 1, "target": {"service": str(KEY), "port": "", "protocol": "http"}}]
    return {"rules": [rule]}


async def _expect(token: bytes, address: str, port: int, host: str, *, is_secure: bool, is_balancer: bool) -> None:
    """A data plane may apply a rule some time after its `sync`, and one that was told to stop may still listen."""
    result = "no answer"
    longest_streak = 0
    with suppress(TimeoutError):
        async with asyncio.timeout(SECONDS) as deadline:
            while True:
                try:
                    for streak in range(1, IN_A_ROW + 1):
                        status, body = await _request(address, port, host, is_secure=is_secure, is_balancer=is_balancer)
                        if body != token:
                            break
                        if streak > longest_streak:
                            longest_streak = streak
                            deadline.reschedule(asyncio.get_running_loop().time() + SECONDS)
                    else:
                        return
                    result = f"HTTP {status}"
                except OSError as error:
                    result = reason_of(error)
                await asyncio.sleep(RETRY_SECONDS)
    raise ProbeFailed(f"an {'HTTPS' if is_secure else 'HTTP'} request to {address} port {port} did not reach its endpoint: {result}")


async def _request(address: str, port: int, host: str, *, is_secure: bool, is_balancer: bool) -> tuple[int, bytes]:
    reader, writer = await asyncio.open_connection(address, port, local_addr=(address, 0))
    with closing(Connection(reader, writer)) as connection:
        if is_balancer:
            writer.write(b"PROXY UNKNOWN\r\n")
        if is_secure:
            await writer.start_tls(any_certificate(), server_hostname=host)  # no certificate has the random name
        response = await connection.exchange("GET", "/", {"host": host, "connection": "close"}, b"")
        return response.status, await response.read(MAX_ANSWER)
