"""HTTP server: listens on one port and serves its connections, within common limits."""

import asyncio
import socket
import ssl

from .connection import Connection, TakesBody
from .connection_limits import ConnectionLimits, OpenConnection
from .listener import Listener, bind
from .message import FastPath, Handler

SWEEP_SECONDS = 1.0


class HttpServer:
    """One server. takes_body: decides by the headers whether a request's body is received."""

    def __init__(self, handler: Handler, fast_path: FastPath = lambda request: None, takes_body: TakesBody = lambda request: True) -> None:
        self._handler, self._fast_path, self._takes_body = handler, fast_path, takes_body
        self._connections: set[OpenConnection] = set()
        self._clients = ConnectionLimits()
        self._listeners: list[Listener] = []
        self._sweeping: asyncio.TimerHandle | None = None

    async def start(self, host: str | None, port: int, tls: ssl.SSLContext | None) -> int:
        """Listen and return the port (that the kernel chose when 0 was given). Raises OSError."""
        found = await asyncio.get_running_loop().getaddrinfo(host, port, type=socket.SOCK_STREAM, flags=socket.AI_PASSIVE)
        return self.start_on(bind(found), tls)

    def start_on(self, sockets: list[socket.socket], tls: ssl.SSLContext | None) -> int:
        """Serve sockets that listen and don't block, and return the port of the first."""
        self._listeners = [Listener(sock, tls, self._clients, self._connection) for sock in sockets]
        self._sweep()
        return self._listeners[0].port

    def use_tls(self, tls: ssl.SSLContext) -> None:
        """Use another context for new connections, and close those whose client's certificate is of a CA that is no longer trusted."""
        retired = frozenset(ca["subject"] for listener in self._listeners if listener.tls for ca in listener.tls.get_ca_certs())
        retired -= {ca["subject"] for ca in tls.get_ca_certs()}
        for listener in self._listeners:
            listener.tls = tls
        if retired:
            for connection in self._connections.union(*(listener.opening for listener in self._listeners)):
                connection.distrust(retired)

    def _connection(self, sock: socket.socket) -> Connection:
        return Connection(sock, self._handler, self._fast_path, self._takes_body, self._connections, self._clients, self._serve_http2)

    def _serve_http2(self, transport: asyncio.Transport) -> OpenConnection:
        from .http2.server_connection import ServerConnection  # an agent's own port never needs it

        connection = ServerConnection(transport, self._handler, self._connections, self._clients)
        connection.start()
        return connection

    def _sweep(self) -> None:
        """Check the deadlines of all connections: a timer for each request costs more than reading it."""
        loop = asyncio.get_running_loop()
        self._sweeping = loop.call_later(SWEEP_SECONDS, self._sweep)
        for connection in list(self._connections):
            connection.close_if_late(loop.time())

    async def close(self) -> None:
        """Stop listening and close all connections."""
        if self._sweeping is not None:
            self._sweeping.cancel()
        for listener in self._listeners:
            listener.close()
        for connection in list(self._connections):
            connection.close()
