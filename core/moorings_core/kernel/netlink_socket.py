"""Opens and empties the sockets of all netlink families. Source: netlink(7)."""

import errno
import socket

from .namespaces import call_in


def open_netlink(netns: str | int | None, protocol: int, flags: int = 0) -> socket.socket:
    """Return a bound socket of a network namespace, or for None of the caller's. Raises OSError."""
    sock = call_in(netns, lambda: socket.socket(socket.AF_NETLINK, socket.SOCK_RAW | flags, protocol))
    sock.bind((0, 0))
    return sock


def drain(sock: socket.socket) -> None:
    """Discard the notifications that wait in a socket that does not block."""
    while True:
        try:
            sock.recv(1)
        except BlockingIOError:
            return
        except OSError as error:
            if error.errno != errno.ENOBUFS:
                raise
