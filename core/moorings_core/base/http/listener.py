"""TCP listener: accepts connections on one port.

The event loops' own servers close connections silently once file descriptors run out (libuv's uv__emfile_trick), and don't expose
connections whose TLS handshake never ends. Here the first is logged and closes idle connections, the second are counted.
"""

import asyncio
import errno
import socket
import ssl
from collections.abc import Callable, Sequence
from typing import Any

from moorings_core.base.limits import MAX_UNAUTHENTICATED_SECONDS
from moorings_core.base.log import get_logger

from .connection import Connection
from .connection_limits import ConnectionLimits, descriptor_limit

log = get_logger(__name__)
BACKLOG = 4096
AT_ONCE = 16
"""Connections accepted before the event loop serves the others: handshakes take its time, too"""
PAUSE_SECONDS = 0.02
DROPPED = 16
Place = tuple[socket.AddressFamily, socket.SocketKind, int, str, Any]
"""A result of getaddrinfo"""
EXHAUSTED = (errno.EMFILE, errno.ENFILE, errno.ENOBUFS, errno.ENOMEM)


class Listener:
    """One listening socket."""

    def __init__(
        self, sock: socket.socket, tls: ssl.SSLContext | None, clients: ConnectionLimits, make: Callable[[socket.socket], Connection]
    ) -> None:
        self._socket, self.tls, self._clients, self._make = sock, tls, clients, make
        self._loop = asyncio.get_running_loop()
        self._opening: dict[asyncio.Task[None], Connection] = {}
        self._paused: asyncio.TimerHandle | None = None
        self._resume()

    @property
    def port(self) -> int:
        """The port that it listens on."""
        number: int = self._socket.getsockname()[1]
        return number

    @property
    def opening(self) -> list[Connection]:
        """The connections whose TLS handshake is under way."""
        return list(self._opening.values())

    def close(self) -> None:
        """Stop listening, and close connections whose handshake is not done."""
        if self._paused is not None:
            self._paused.cancel()
        self._loop.remove_reader(self._socket)
        self._socket.close()
        for task in self._opening:
            task.cancel()

    def _resume(self) -> None:
        self._paused = None
        self._loop.add_reader(self._socket, self._accept)

    def _pause(self) -> None:
        """Leave new connections in the kernel's queue for a moment."""
        self._loop.remove_reader(self._socket)
        self._paused = self._loop.call_later(PAUSE_SECONDS, self._resume)

    def _accept(self) -> None:
        for _ in range(AT_ONCE):
            if not self._clients.has_room():
                self._pause()
                return
            try:
                sock, _ = self._socket.accept()
            except (BlockingIOError, InterruptedError, ConnectionAbortedError):
                return
            except OSError as error:
                if error.errno not in EXHAUSTED:
                    log.exception("accepting a connection failed")
                self._clients.warn("no file descriptors left for connections", error=str(error))
                self._clients.drop_idle(DROPPED)
                self._pause()
                return
            if sock.fileno() >= descriptor_limit() and not self._make_room(sock):
                return
            self._open(sock)

    def _make_room(self, sock: socket.socket) -> bool:
        """Close idle connections for one that took a reserved descriptor; return whether it can stay."""
        self._clients.warn("no file descriptors left for connections", most=descriptor_limit())
        if self._clients.drop_idle(DROPPED):
            return True
        sock.close()
        self._pause()
        return False

    def _open(self, sock: socket.socket) -> None:
        sock.setblocking(False)
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        connection = self._make(sock)
        self._clients.accepted(connection)
        task = self._loop.create_task(self._connect(sock, connection))
        self._opening[task] = connection
        task.add_done_callback(self._opening.pop)

    async def _connect(self, sock: socket.socket, connection: Connection) -> None:
        seconds = MAX_UNAUTHENTICATED_SECONDS if self.tls else None
        try:
            await self._loop.connect_accepted_socket(lambda: connection, sock, ssl=self.tls, ssl_handshake_timeout=seconds)
        except OSError as error:  # ssl.SSLError and TimeoutError among them
            log.debug("TLS handshake failed", error=str(error) or type(error).__name__)
            self._clients.gone(connection)
        except asyncio.CancelledError:
            self._clients.gone(connection)
            raise


def bind(places: Sequence[Place]) -> list[socket.socket]:
    """Return listening sockets for what getaddrinfo found. Raises OSError.

    Where the kernel chooses the port (0), all of them get the same.
    """
    found: list[socket.socket] = []
    missing: OSError | None = None
    for family, kind, protocol, _, address in places:
        port = found[0].getsockname()[1] if found else address[1]
        try:
            found.append(_bound(socket.socket(family, kind, protocol), (address[0], port, *address[2:])))
        except OSError as error:
            if error.errno not in (errno.EADDRNOTAVAIL, errno.EAFNOSUPPORT):
                for sock in found:
                    sock.close()
                raise
            missing = error  # a machine without IPv6: getaddrinfo finds its addresses all the same
    if not found:
        raise missing or OSError("no address to listen on")
    return found


def _bound(sock: socket.socket, address: tuple[Any, ...]) -> socket.socket:
    try:
        sock.setblocking(False)
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        if sock.family == socket.AF_INET6:
            sock.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 1)
        sock.bind(address)
        sock.listen(BACKLOG)
    except OSError:
        sock.close()
        raise
    return sock
