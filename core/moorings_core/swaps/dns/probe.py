"""DNS queries by which a node checks and verifies a swap. Source: RFC 1035, 4.1 and 4.2."""

from __future__ import annotations

import asyncio
import secrets
import socket
import struct
from collections.abc import Collection
from contextlib import closing
from functools import partial
from pathlib import Path
from typing import NamedTuple

from moorings_core.base.tasks import all_in_background
from moorings_core.config.resolv_conf import Upstream, parse_upstreams, read_resolv_conf, upstream_resolv_conf
from moorings_core.ports.cluster import DnsConfig, ServicesConfig
from moorings_core.swaps.backend_swap import SwapFailed
from moorings_core.swaps.probing import probe_failure

A = 1
NS = 2
AAAA = 28
HEADER = struct.Struct(">6H")
RECURSION_DESIRED = 0x0100
RESPONSE = 0x8000
TRUNCATED = 0x0200
RCODE = 0x000F
UPSTREAM_SECONDS = 5.0
"""How long a pod's resolver waits. Source: resolv.conf(5)"""
MAX_RESOLV_CONF_BYTES = 1 << 16


class Header(NamedTuple):
    """What a probe needs of a response. answers: the number of its records."""

    rcode: int
    answers: int
    is_truncated: bool


def configured_upstreams(config: DnsConfig, own: Collection[str]) -> list[Upstream]:
    """Return the servers that the settings name; none if they leave that to the node. Raises SwapFailed if they are unusable here."""
    servers = parse_upstreams(config.upstreams, own, loopback=True)
    if config.upstreams and not servers:
        raise SwapFailed("services.dns.upstreams names only cluster DNS itself")
    if not config.resolv_conf:
        return servers
    file = Path(config.resolv_conf)
    subject = f"services.dns.resolvConf: {file}"
    if not file.is_file():
        raise SwapFailed(f"{subject} is not a file on this node; create it on every node first")
    if file.stat().st_size > MAX_RESOLV_CONF_BYTES:
        raise SwapFailed(f"{subject} is larger than {MAX_RESOLV_CONF_BYTES} bytes")
    try:
        listed = parse_upstreams(read_resolv_conf(upstream_resolv_conf(file))[0], own)
    except (OSError, ValueError) as error:
        raise SwapFailed(f"{subject} can't be read: {error}") from error
    if not servers and not listed:
        raise SwapFailed(f"{subject} has no nameserver other than loopback and this node")
    return servers or listed


async def probe_upstreams(servers: Collection[Upstream]) -> None:
    """Raise SwapFailed unless one server responds. Any response counts, because a site's server need not know the root zone."""
    async with all_in_background(probe_failure(partial(_responds, server), UPSTREAM_SECONDS) for server in servers) as probes:
        for probe in asyncio.as_completed(probes):
            if not await probe:
                return
    names = ", ".join(f"{address} port {port}" for address, port in servers)
    raise SwapFailed(f"no upstream DNS server answers ({names}); correct the setting, or use --skip-probes")


async def probe_server(server: Upstream, config: ServicesConfig) -> None:
    """Raise SwapFailed unless a server resolves the Service `kubernetes` by UDP and by TCP."""
    name = f"kubernetes.default.svc.{config.dns.domain.rstrip('.')}"
    query = query_for(name, AAAA if ":" in config.cidrs[0] else A)

    async def resolves() -> None:
        for exchange in (over_udp, _over_tcp):
            if not header_of(query, await exchange(server, query)).answers:
                raise SwapFailed("its response has no address")

    if failure := await probe_failure(resolves):
        raise SwapFailed(f"the DNS server at {server[0]} port {server[1]} does not resolve {name}: {failure}")


async def _responds(server: Upstream) -> None:
    query = query_for("", NS)
    header_of(query, await over_udp(server, query))


def query_for(name: str, kind: int) -> bytes:
    """Return a recursive query with a random ID."""
    labels = b"".join(bytes([len(label)]) + label for label in name.encode().split(b".") if label)
    return HEADER.pack(secrets.randbits(16), RECURSION_DESIRED, 1, 0, 0, 0) + labels + struct.pack(">BHH", 0, kind, 1)


def header_of(query: bytes, response: bytes) -> Header:
    """Read the response to a query. Raises SwapFailed."""
    if len(response) < HEADER.size or response[:2] != query[:2] or not HEADER.unpack_from(response)[1] & RESPONSE:
        raise SwapFailed("its response is not DNS")
    _, flags, _, answers, _, _ = HEADER.unpack_from(response)
    return Header(flags & RCODE, answers, bool(flags & TRUNCATED))


async def over_udp(server: Upstream, query: bytes) -> bytes:
    """Return the header of a server's response. Raises OSError."""
    with socket.socket(socket.AF_INET6 if ":" in server[0] else socket.AF_INET, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK) as sock:
        sock.connect(server)
        sock.send(query)
        return await asyncio.get_running_loop().sock_recv(sock, HEADER.size)


async def _over_tcp(server: Upstream, query: bytes) -> bytes:
    reader, writer = await asyncio.open_connection(*server)
    with closing(writer):
        writer.write(len(query).to_bytes(2, "big") + query)
        return await reader.readexactly(int.from_bytes(await reader.readexactly(2), "big"))
