"""Sockets and programs on the real machine, for processes in the namespaces of rootless labs."""

import os
import socket
import sys
from collections.abc import Mapping, Sequence

from moorings_labs import layout

from . import channel, mode


def open_socket(family: int = socket.AF_INET, kind: int = socket.SOCK_STREAM) -> socket.socket:
    """Return a new socket in the machine's network, with or without root. Raises OSError."""
    if not mode.is_active():
        return socket.socket(family, kind)
    with _holder() as connection:
        channel.send(connection, {"socket": [family, kind]})
        _, (descriptor,) = channel.receive(connection)
    return socket.socket(fileno=descriptor)


def bound_socket(address: str, port: int, kind: int = socket.SOCK_STREAM) -> socket.socket:
    """Return a socket that is bound to a port of the machine. Raises OSError."""
    with open_socket(socket.AF_INET6 if ":" in address else socket.AF_INET, kind) as opened:
        opened.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, kind == socket.SOCK_STREAM)
        opened.bind((address, port))
        return opened.dup()


def as_user(command: Sequence[str]) -> list[str]:
    """Return a command that runs outside of all these namespaces: Podman, for one, needs the user's own."""
    return [sys.executable, "-P", "-m", f"{__package__}.outside", *command] if mode.is_active() else list(command)


def start_in_machine_network(command: Sequence[str], environment: Mapping[str, str], descriptors: Sequence[int]) -> int:
    """Start a program in the labs' other namespaces, and return its PID. descriptors: its 0, 1 and 2, then any others. Raises OSError."""
    with _holder() as connection:
        return _start(connection, [sys.executable, "-P", "-m", f"{__package__}.entry", *command], environment, descriptors)


def _start(connection: socket.socket, command: list[str], environment: Mapping[str, str], descriptors: Sequence[int]) -> int:
    channel.send(connection, {"command": command, "environment": dict(environment), "directory": os.getcwd()}, descriptors)
    answer, _ = channel.receive(connection)
    return int(answer["pid"])


def _holder() -> socket.socket:
    if connection := channel.connect(layout.root()):
        return connection
    raise OSError(f"no process holds the namespaces of {layout.root()}: `moorings unshare true` in another shell starts one")


def _run(command: list[str]) -> int:
    with _holder() as connection:
        _start(connection, command, os.environ, (0, 1, 2))
        connection.settimeout(None)  # the caller of this program has the limit
        answer, _ = channel.receive(connection)
    return int(answer["code"])


if __name__ == "__main__":
    try:
        sys.exit(_run(sys.argv[1:]))
    except OSError as error:
        sys.exit(str(error))
