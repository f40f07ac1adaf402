"""The receiver of a copy: serves one volume as a target to the mover of one other node."""

import socket
import ssl
import threading
from collections import deque
from contextlib import closing, suppress
from typing import Any

from moorings_core.base.limits import MAX_MOVER_HANDSHAKES
from moorings_core.base.log import get_logger

from .errors import CopyFailed, CopyInterrupted, TargetFull
from .target import LocalTarget
from .wire import Certificates, Channel, authenticate

log = get_logger(__name__)
PORTS = range(10270, 10280)
ANSWERED = ("room", "listing", "checksums", "sync", "verify", "check")
UNANSWERED = ("make", "link", "remove", "truncate", "punch", "write", "set_attributes")


def listen(address: str) -> socket.socket:
    """Return a socket at the first free one of the movers' ports. Raises CopyInterrupted."""
    for port in PORTS:
        with suppress(OSError):
            return socket.create_server((address, port), family=socket.AF_INET6 if ":" in address else socket.AF_INET)
    raise CopyInterrupted(f"none of the TCP ports {PORTS[0]} to {PORTS[-1]} of {address} is free")


class Receiver:
    """Serves one connection at a time: a new one of the sender's node ends the one before, whose process or node has died."""

    def __init__(self, root: str, sender: str, certificates: Certificates) -> None:
        self._root, self._sender, self._tls = root, sender, certificates.context(is_server=True)
        self._strangers: deque[ssl.SSLSocket] = deque()
        self._current: ssl.SSLSocket | None = None
        self._choosing, self._serving = threading.Lock(), threading.Lock()

    def serve(self, listener: socket.socket) -> None:
        """Accept connections until the listener is shut down. Raises OSError then."""
        while True:
            plain, _ = listener.accept()
            with suppress(OSError), plain:
                connection = self._tls.wrap_socket(plain, server_side=True, do_handshake_on_connect=False)
                with self._choosing:
                    self._strangers.append(connection)
                    if len(self._strangers) > MAX_MOVER_HANDSHAKES:
                        _end(self._strangers.popleft())
                threading.Thread(target=self._connection, args=(connection,), daemon=True).start()

    def _connection(self, connection: ssl.SSLSocket) -> None:
        try:
            authenticate(connection, self._sender)
            with self._choosing:
                self._strangers.remove(connection)
                _end(self._current)
                self._current = connection
            with self._serving, closing(LocalTarget(self._root)) as target, closing(Channel(connection)) as channel:
                _answer(channel, target)
        except (OSError, ValueError, TypeError) as error:
            log.info("a connection to the mover has ended", error=str(error))
        finally:
            connection.close()


def _answer(channel: Channel, target: LocalTarget) -> None:
    """Do what is asked; after a failure nothing more, and every question gets that as its answer."""
    failure: list[Any] = []
    while True:
        (name, *arguments), data = channel.receive()
        if name not in (*ANSWERED, *UNANSWERED):
            raise ValueError(f"no call {name!r}")
        result = None
        try:
            if not failure and name == "check":
                result = target.sector_size()
            elif not failure:
                result = getattr(target, name)(*arguments, *([data] if name == "write" else []))
        except CopyFailed as error:
            failure = ["full" if isinstance(error, TargetFull) else "failed", str(error)]
        if name in ANSWERED:
            channel.send(failure or ["done", result])


def _end(connection: ssl.SSLSocket | None) -> None:
    if connection is not None:
        with suppress(OSError):
            socket.socket.shutdown(connection, socket.SHUT_RDWR)  # SSLSocket's own would leave its reader with plain TCP
