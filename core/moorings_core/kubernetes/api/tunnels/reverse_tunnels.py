"""Reverse tunnels: the way to nodes that a server can't dial. Each is a WebSocket that carries one TCP connection.

    GET TUNNELS/NODE/source    the node asks from which address its requests arrive, and whether the server can dial it
    GET TUNNELS/NODE           the node opens a tunnel. The server sends a port as text, the agent answers, then bytes follow as binary
    GET TUNNELS/NODE/PORT      another server asks for a connection through a tunnel that this one has

So a node needs to reach only one server, and any load balancer may be in between. The tunnel proves nothing: the TLS session
inside it ends at the agent, whose certificate is verified as on a direct connection.
"""

from __future__ import annotations

import asyncio
import socket
from collections.abc import Awaitable, Callable
from functools import partial
from urllib.parse import quote

import orjson

from moorings_core.base.addresses import url_host
from moorings_core.base.http import websocket
from moorings_core.base.http.message import Request, Response
from moorings_core.base.http.websocket_stream import WebSocketStream, upgrade_headers
from moorings_core.base.pki.authority import KUBELET_CLIENT
from moorings_core.base.pki.kubeconfig import SERVER_NAME
from moorings_core.client.transport import Connection, Endpoint, detect_dead_peers
from moorings_core.kubernetes.api.access.node_authorizer import node_of
from moorings_core.kubernetes.api.cache.watch_cache import WatchCache
from moorings_core.kubernetes.api.endpoints.non_resource_urls import no_page
from moorings_core.kubernetes.api.requests.context import User
from moorings_core.ports.errors import BadRequest, Forbidden, ServiceUnavailable
from moorings_core.ports.objects import Key, Object
from moorings_core.ports.sites import TUNNEL_PROTOCOL, TUNNELS

from .idle_tunnels import IdleTunnels
from .node_relay import NodeRelay, missing_node, streams_of

WAIT_SECONDS = 8.0
"""For a tunnel; less than callers wait for a connection, so that they learn the reason"""
DIAL_BACK_SECONDS = 5.0
REFUSED = 502


class ReverseTunnels:
    """Accepts tunnels, and connects through them."""

    def __init__(self, cache: WatchCache, relay: NodeRelay) -> None:
        self._cache = cache
        self._relay = relay
        self._idle = IdleTunnels()
        self._joined: set[asyncio.Task[None]] = set()

    async def answer(self, request: Request, user: User) -> Response:
        """Answer a request below TUNNELS. RBAC may allow every non-resource URL, so the user is checked here, too. Raises ApiError."""
        match request.path.removeprefix(f"{TUNNELS}/").split("/"):
            case [name] if node_of(user) == name:
                self._node(name)
                return _upgraded(_key(request), partial(self._idle.serve, name))
            case [name, "source"] if node_of(user) == name:
                await self._cache.catch_up()  # the node may have registered at another server
                return await self._source(request, self._node(name))
            case [name, port] if user.name == KUBELET_CLIENT and port.isdecimal() and len(port) <= 5:
                return await self._for_server(_key(request), name, int(port))
            case [_] | [_, _]:
                raise Forbidden("only a node itself may open its tunnels, and only API servers may use them")
        return no_page()

    async def dial(self, node: str, port: int) -> socket.socket:
        """Return a connection to a port of a node, through whichever server has a tunnel. Raises OSError."""
        attempts: list[asyncio.Task[socket.socket | None]] = [asyncio.create_task(self._idle.connect(node, port))]
        if not self._idle.has(node):
            attempts += [asyncio.create_task(self._through(server, node, port)) for server in self._servers()]
        winner = None
        try:
            async with asyncio.timeout(WAIT_SECONDS):
                for attempt in asyncio.as_completed(attempts):
                    if winner := await attempt:
                        return winner
            raise TimeoutError
        except TimeoutError:
            raise ConnectionError(f"node {node} is behind NAT, and its agent has no tunnel to an API server") from None
        finally:
            for task in attempts:
                task.cancel()
                task.add_done_callback(partial(_close_unless, winner))

    def _node(self, name: str) -> Object:
        stored = self._cache.collection("", "nodes").get(Key("", name))
        if stored is None:
            raise missing_node(name)
        return stored.object

    async def _source(self, request: Request, node: Object) -> Response:
        report: dict[str, str | bool] = {"address": request.remote}
        if request.query.get("dial") == "true":
            report["reachable"] = await self._relay.reaches_directly(node, DIAL_BACK_SECONDS)
        return Response(200, orjson.dumps(report), {"Content-Type": "application/json"})

    async def _for_server(self, key: str, node: str, port: int) -> Response:
        try:
            async with asyncio.timeout(WAIT_SECONDS):
                sock = await self._idle.connect(node, port)
        except TimeoutError:
            raise ServiceUnavailable(f"node {node} has no tunnel to this server") from None
        except ConnectionRefusedError as error:
            return Response(REFUSED, str(error).encode(), {"Content-Type": "text/plain"})
        return _upgraded(key, lambda stream: stream.join(sock))

    def _servers(self) -> list[Endpoint]:
        """Return the live servers if there are several. This one is among them, which costs a connection and does no harm."""
        stored = self._cache.collection("discovery.k8s.io", "endpointslices").get(Key("default", "kubernetes"))
        tls = self._relay.tls
        endpoints = (stored.object.get("endpoints") or ()) if stored else ()
        if stored is None or tls is None or len(endpoints) < 2:
            return []
        return [Endpoint(endpoint["addresses"][0], stored.object["ports"][0]["port"], lambda: tls, SERVER_NAME) for endpoint in endpoints]

    async def _through(self, server: Endpoint, node: str, port: int) -> socket.socket | None:
        """Return a connection through another server, None if it has none. Raises ConnectionRefusedError if the node refuses."""
        try:
            connection = await Connection.open(server)
        except OSError:
            return None
        headers = {"Host": f"{url_host(server.host)}:{server.port}", **upgrade_headers(TUNNEL_PROTOCOL)}
        is_joined = False
        try:
            response = await connection.exchange("GET", f"{TUNNELS}/{quote(node)}/{port}", headers, b"")
            is_joined = response.status == 101
            reason = await response.read() if response.status == REFUSED else b""
        except OSError:
            return None
        finally:
            if not is_joined:
                connection.close()
        if reason:
            raise ConnectionRefusedError(reason.decode(errors="replace"))
        return self._join(connection) if is_joined else None

    def _join(self, connection: Connection) -> socket.socket:
        connection.forget_response()
        ours, theirs = socket.socketpair()
        theirs.setblocking(False)
        joined = asyncio.create_task(WebSocketStream(connection.reader, connection.writer, is_client=True).join(ours))
        self._joined.add(joined)
        joined.add_done_callback(self._joined.discard)
        return theirs


def _close_unless(winner: socket.socket | None, attempt: asyncio.Future[socket.socket | None]) -> None:
    if not attempt.cancelled() and not attempt.exception() and (sock := attempt.result()) and sock is not winner:
        sock.close()


def _key(request: Request) -> str:
    """Return the key of a WebSocket handshake. Raises BadRequest."""
    if request.headers.get("sec-websocket-protocol") != TUNNEL_PROTOCOL or "sec-websocket-key" not in request.headers:
        raise BadRequest(f"expected a WebSocket with the subprotocol {TUNNEL_PROTOCOL}")
    return request.headers["sec-websocket-key"]


def _upgraded(key: str, serve: Callable[[WebSocketStream], Awaitable[None]]) -> Response:
    async def take_over(transport: asyncio.Transport, leftover: bytes) -> None:
        detect_dead_peers(transport.get_extra_info("socket"))
        reader, writer = streams_of(transport)
        reader.feed_data(leftover)
        await serve(WebSocketStream(reader, writer, is_client=False))

    accepted = {"Sec-WebSocket-Accept": websocket.accept_key(key), "Sec-WebSocket-Protocol": TUNNEL_PROTOCOL}
    return Response(101, headers={"Upgrade": "websocket", "Connection": "Upgrade", **accepted}, takeover=take_over)
