"""The agent's end of reverse tunnels: it keeps a few idle ones open, and replaces each that a server takes. See `api.tunnels`."""

import asyncio
import os
import socket
import time
from contextlib import suppress
from urllib.parse import quote

from moorings_core.base import problems
from moorings_core.base.backoff import Backoff
from moorings_core.base.http import websocket
from moorings_core.base.http.websocket_stream import WebSocketStream, upgrade_headers
from moorings_core.base.log import RepeatFilter, get_logger
from moorings_core.client.http import HttpClient
from moorings_core.ports.errors import ApiError
from moorings_core.ports.sites import CONNECTED, PING_SECONDS, TUNNEL_PROTOCOL, TUNNELS

log = get_logger(__name__)
# Spare ones are added while tunnels are in demand: opening one takes several round trips
IDLE_TUNNELS = 4
MAX_SPARE = 24

RETRY = Backoff(0.2, 4.0)
CONNECT_SECONDS = 2.0
BURST_SECONDS = 0.5


class ReverseTunnels:
    """address: the node's own, the only one that tunnels are connected to."""

    def __init__(self, client: HttpClient, node: str, address: str) -> None:
        self._client = client
        self._path = f"{TUNNELS}/{quote(node)}"
        self._address = address
        self._warn = RepeatFilter(log.warning)
        self._spare = 0
        self._used_at = 0.0

    async def run(self) -> None:
        """Serve until cancelled."""
        try:
            async with asyncio.TaskGroup() as tasks:
                for _ in range(IDLE_TUNNELS):
                    tasks.create_task(self._keep_one(tasks))
        finally:
            problems.clear("tunnel")

    async def _keep_one(self, tasks: asyncio.TaskGroup) -> None:
        delay = RETRY.first
        while True:
            try:
                stream = await self._open()
            except (ApiError, OSError) as error:
                self._warn("opening a reverse tunnel failed, retrying", error=str(error))
                problems.report("tunnel", f"logs, exec and webhooks can't reach this node behind NAT: {error}")
                delay = RETRY.after(delay)
            else:
                problems.clear("tunnel")
                delay = RETRY.first
                if port := await _requested_port(stream):
                    self._use(tasks, stream, port)
                    continue
            await asyncio.sleep(delay)

    async def _keep_spare(self, tasks: asyncio.TaskGroup) -> None:
        """Replace a tunnel until one ends unused."""
        try:
            with suppress(ApiError, OSError):
                while port := await _requested_port(stream := await self._open()):
                    self._use(tasks, stream, port)
        finally:
            self._spare -= 1

    def _use(self, tasks: asyncio.TaskGroup, stream: WebSocketStream, port: int) -> None:
        tasks.create_task(self._carry(stream, port))
        now = time.monotonic()
        if self._spare < MAX_SPARE and now - self._used_at < BURST_SECONDS:
            self._spare += 1
            tasks.create_task(self._keep_spare(tasks))
        self._used_at = now

    async def _open(self) -> WebSocketStream:
        upgraded = await self._client.upgrade(self._path, upgrade_headers(TUNNEL_PROTOCOL), method="GET")
        return WebSocketStream(upgraded.reader, upgraded.writer, is_client=True)

    async def _carry(self, stream: WebSocketStream, port: int) -> None:
        try:
            with socket.socket(socket.AF_INET6 if ":" in self._address else socket.AF_INET) as sock:
                sock.setblocking(False)
                async with asyncio.timeout(CONNECT_SECONDS):
                    await asyncio.get_running_loop().sock_connect(sock, (self._address, port))
                stream.send(CONNECTED, websocket.TEXT)
                await stream.join(socket.socket(fileno=sock.detach()))
        except OSError as error:
            stream.send((os.strerror(error.errno) if error.errno else "timed out").encode(), websocket.TEXT)
        finally:
            stream.close()


async def _requested_port(stream: WebSocketStream) -> int:
    """Return the port that the server asks for. 0: the tunnel has ended, or has missed a ping, and is closed."""
    port = 0
    is_answered = True
    try:
        while True:
            try:
                async with asyncio.timeout(PING_SECONDS):
                    message = await stream.receive()
            except TimeoutError:
                if not is_answered:
                    return 0
                is_answered = False
                stream.send(b"", websocket.PING)
                continue
            is_answered = True
            if message.kind == websocket.TEXT:
                port = int(message.data) if message.data.isdigit() and len(message.data) <= 5 and int(message.data) < 1 << 16 else 0
                return port
    except OSError:
        return 0
    finally:
        if not port:
            stream.close()
