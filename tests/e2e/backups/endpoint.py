"""The API of a double at an address of this machine that a lab's nodes reach; the double itself listens on loopback."""

from __future__ import annotations

import contextlib
import socket
import threading
from typing import Self
from urllib.parse import urlsplit

IP_FREEBIND = 15
"""The address comes with the lab. Source: ip(7)"""


class Endpoint:
    """Carries connections to `url` until the context ends."""

    def __init__(self, target: str, address: str) -> None:
        self._target = urlsplit(target).port
        self._listener = socket.socket()
        self._listener.setsockopt(socket.IPPROTO_IP, IP_FREEBIND, 1)
        self._listener.bind((address, 0))
        self._listener.listen(128)
        self.url = f"http://{address}:{self._listener.getsockname()[1]}"
        self._open: dict[threading.Thread, tuple[socket.socket, socket.socket]] = {}
        self._thread = threading.Thread(target=self._accept, name="endpoint", daemon=True)

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._listener.shutdown(socket.SHUT_RDWR)
        self._thread.join()
        self._listener.close()
        for thread, pair in list(self._open.items()):
            for connection in pair:
                with contextlib.suppress(OSError):
                    connection.shutdown(socket.SHUT_RDWR)
            thread.join(5)

    def _accept(self) -> None:
        while True:
            try:
                near, _ = self._listener.accept()
            except OSError:
                return
            far = socket.create_connection(("127.0.0.1", self._target))
            thread = threading.Thread(target=self._carry, args=(near, far), daemon=True)
            self._open[thread] = near, far
            thread.start()

    def _carry(self, near: socket.socket, far: socket.socket) -> None:
        with near, far:
            back = threading.Thread(target=_copy, args=(far, near), daemon=True)
            back.start()
            _copy(near, far)
            back.join()
        self._open.pop(threading.current_thread())


def _copy(source: socket.socket, target: socket.socket) -> None:
    with contextlib.suppress(OSError):
        while data := source.recv(1 << 16):
            target.sendall(data)
    with contextlib.suppress(OSError):
        target.shutdown(socket.SHUT_WR)
