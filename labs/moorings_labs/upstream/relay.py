"""Lets an API server on a node without a pod network reach pods and Services, for webhooks, aggregated APIs and proxies.

The API server sends HTTP CONNECT to the controller's socket. The controller passes a request for the cluster's ranges on to the agent of
a node, and connects to anything else itself. So the connection crosses the lab's links, and meets their faults.
Source: k8s.io/apiserver, pkg/server/egressselector/egress_selector.go; RFC 9110, 9.3.6.
"""

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from contextlib import closing, suppress
from functools import partial
from ipaddress import ip_address, ip_network
from pathlib import Path

from moorings_core.base.component_helpers.node_conditions import is_ready
from moorings_core.client.informer import Informer
from moorings_core.client.resources import NODES
from moorings_core.ports.client import Client
from moorings_core.ports.simulation import REAL_NODES
from moorings_core.processes.standalone.connection import internal_addresses

SOCKET = "egress.sock"
PORT = 10247
CONNECT_SECONDS = 3.0
CHUNK = 1 << 16
HEAD_END = b"\r\n\r\n"
CONNECTED = b"HTTP/1.1 200 OK" + HEAD_END
FAILURES = (OSError, ValueError, IndexError, EOFError, asyncio.LimitOverrunError)
Streams = tuple[asyncio.StreamReader, asyncio.StreamWriter]
Dial = Callable[[str, int], Awaitable[Streams]]


async def serve_on_server(client: Client, run: Path, ranges: Sequence[str]) -> None:
    """Serve the API server until cancelled. ranges: those of pods and Services."""
    nodes = Informer(client, NODES, labels=REAL_NODES)

    async def dial(host: str, port: int) -> Streams:
        if not _is_within(host, ranges):
            return await _connect(host, port)
        ready = filter(is_ready, nodes.items.values())
        by_distance = sorted(ready, key=lambda node: not _is_within(host, node["spec"].get("podCIDRs") or ()))
        return await _through([address for node in by_distance for address in internal_addresses(node)[:1]], host, port)

    async with await asyncio.start_unix_server(partial(_serve, dial), run / SOCKET):
        await nodes.run()


async def serve_on_node(address: str, servers: Sequence[str]) -> None:
    """Serve the controllers until cancelled. Pods are refused, since the relay would take them past NetworkPolicies."""

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with closing(writer):
            if writer.get_extra_info("peername")[0] in servers:
                await _serve(_connect, reader, writer)

    async with await asyncio.start_server(serve, address, PORT) as server:
        await server.serve_forever()


async def _serve(dial: Dial, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    with closing(writer):
        try:
            host, _, port = (await reader.readuntil(HEAD_END)).split()[1].decode().rpartition(":")
            other_reader, other_writer = await dial(host.strip("[]"), int(port))
        except FAILURES as error:
            writer.write(f"HTTP/1.1 502 {error or 'no answer'}".encode() + HEAD_END)
            return
        with closing(other_writer):
            writer.write(CONNECTED)
            await asyncio.gather(_copy(reader, other_writer), _copy(other_reader, writer))


async def _connect(host: str, port: int) -> Streams:
    async with asyncio.timeout(CONNECT_SECONDS):
        return await asyncio.open_connection(host, port)


async def _through(agents: Sequence[str], host: str, port: int) -> Streams:
    for agent in agents:
        try:
            reader, writer = await _connect(agent, PORT)
        except OSError:
            continue
        try:
            writer.write(f"CONNECT [{host}]:{port} HTTP/1.1".encode() + HEAD_END)
            async with asyncio.timeout(2 * CONNECT_SECONDS):
                answer = await reader.readuntil(HEAD_END)
            if answer != CONNECTED:
                raise OSError(answer.decode().split(maxsplit=2)[-1].strip())
        except BaseException:
            writer.close()
            raise
        return reader, writer
    raise OSError("the agent of no Ready node answers")


async def _copy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    try:
        while chunk := await reader.read(CHUNK):
            writer.write(chunk)
            await writer.drain()
        writer.write_eof()
    except (OSError, RuntimeError):  # the other side has closed
        writer.close()


def _is_within(host: str, ranges: Sequence[str]) -> bool:
    with suppress(ValueError):  # a name
        return any(ip_address(host) in ip_network(cidr) for cidr in ranges)
    return False
