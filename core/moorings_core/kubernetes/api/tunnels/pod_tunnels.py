"""Tunnels from the API server to pods: port-forwarding through the agent of their node, as a server has no route to the pod network.

A tunnel is a socket pair: one end is the caller's, which may speak TLS on it, the other is joined with a WebSocket to the agent.
"""

import asyncio
import socket
from collections.abc import Mapping
from urllib.parse import quote

from moorings_core.base.http import websocket
from moorings_core.base.http.duplex import run_until_first_ends, websocket_messages
from moorings_core.base.http.websocket_stream import upgrade_headers
from moorings_core.base.log import get_logger
from moorings_core.client.transport import Connection, ConnectionBroken, Dial, request_head
from moorings_core.client.transport import Endpoint as Way
from moorings_core.kubernetes.api.cache.watch_cache import WatchCache
from moorings_core.ports.errors import ServiceUnavailable
from moorings_core.ports.objects import Key, Object

from .node_relay import NodeRelay
from .service_resolver import addresses_of

log = get_logger(__name__)
PROTOCOL = "v4.channel.k8s.io"
DATA = 0
ERROR = 1
CHUNK = 64 * 1024
OPEN_SECONDS = 10.0


class PodTunnels:
    """Opens tunnels to pods."""

    def __init__(self, cache: WatchCache, relay: NodeRelay) -> None:
        self._cache, self._relay = cache, relay
        self._joined: set[asyncio.Task[None]] = set()

    def to_pod(self, pod: Object, port: int) -> Dial | None:
        """Return a dialer for a pod's port, None if the machine's own routes do: the pod is in the host network, without NAT."""
        spec = pod["spec"]
        node = self._cache.collection("", "nodes").get(Key("", spec.get("nodeName", "")))
        if node is None or not self._relay.has_agent_certificate:
            return None
        if spec.get("hostNetwork"):
            return self._relay.dialer(node.object, port)
        return lambda: self._open(node.object, pod["metadata"], port)

    def to_endpoint(self, endpoint: Object, port: int) -> Dial | None:
        """Return a dialer for an endpoint of a service, None if it is not a pod, or its address is not the pod's."""
        target: Mapping[str, str] = endpoint.get("targetRef") or {}
        if target.get("kind") != "Pod":
            return None
        pod = self._cache.collection("", "pods").get(Key(target.get("namespace", ""), target.get("name", "")))
        if pod is None or endpoint["addresses"][0] not in addresses_of(pod.object):
            return None
        return self.to_pod(pod.object, port)

    async def _open(self, node: Object, metadata: Object, port: int) -> socket.socket:
        agent = self._relay.agent(node)
        tls = agent.tls
        connection = await Connection.open(Way(agent.host, agent.port, (lambda: tls) if tls else None, agent.server_name, agent.dial))
        path = f"/portForward/{quote(metadata['namespace'])}/{quote(metadata['name'])}?port={port}"
        headers = {"Host": f"{agent.host}:{agent.port}", **upgrade_headers(PROTOCOL)}
        try:
            async with asyncio.timeout(OPEN_SECONDS):
                await _upgrade(connection, path, headers)
        except (ConnectionBroken, asyncio.IncompleteReadError, OSError, TimeoutError) as error:
            connection.close()
            raise ServiceUnavailable(f"cannot connect to pod {metadata['name']} through its node: {str(error) or 'timed out'}") from error
        ours, theirs = socket.socketpair()
        for end in (ours, theirs):
            end.setblocking(False)
        joined = asyncio.create_task(_join(connection, theirs))
        self._joined.add(joined)
        joined.add_done_callback(self._joined.discard)
        return ours


async def _upgrade(connection: Connection, path: str, headers: Mapping[str, str]) -> None:
    connection.writer.write(request_head("GET", path, headers.items()))
    head = await connection.reader.readuntil(b"\r\n\r\n")
    first = head.split(b"\r\n", 1)[0].decode("latin-1")
    if " 101" not in first:
        rest = await connection.reader.read(CHUNK)
        raise ConnectionError(f"the node's agent returned {first}: {rest.decode(errors='replace')}")


async def _join(connection: Connection, sock: socket.socket) -> None:
    """Carry bytes between a WebSocket and a socket until either ends."""
    reader, writer = await asyncio.open_connection(sock=sock, limit=CHUNK)
    try:
        await run_until_first_ends(_up(reader, connection.writer), _down(connection, writer))
    finally:
        writer.close()
        connection.close()


async def _up(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    while data := await reader.read(CHUNK):
        writer.write(websocket.masked_frame(bytes([DATA]) + data))
        await writer.drain()


async def _down(connection: Connection, writer: asyncio.StreamWriter) -> None:
    named = set[int]()
    async for data in websocket_messages(connection.reader, connection.writer, masked=False):
        if data[0] not in named:  # the first message of a channel names its port
            named.add(data[0])
        elif data[0] == DATA:
            writer.write(data[1:])
            await writer.drain()
        elif data[0] == ERROR:
            log.info("port-forwarding to a pod failed", error=data[1:].decode(errors="replace"))
            return
