"""Messages between the holder and its clients: one JSON object each, with file descriptors. Source: unix(7)."""

import json
import os
import socket
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from moorings_core.base.descriptors import short_path

SOCKET = ".rootless"
"""In the directory of labs. It stays as long as there are labs, also across a reboot, and so marks them as rootless"""
MAX_BYTES = 1 << 20
MAX_DESCRIPTORS = 8
ANSWER_SECONDS = 120.0
Message = dict[str, Any]


def listen(labs: Path) -> socket.socket:
    """Replace the socket with one to which only this user can connect. Raises OSError."""
    listener = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
    (labs / SOCKET).unlink(missing_ok=True)
    with short_path(labs) as directory:
        listener.bind(str(directory / SOCKET))
        os.chmod(directory / SOCKET, 0o600)
    listener.listen()
    return listener


def connect(labs: Path) -> socket.socket | None:
    """Return a connection to the holder, or None if none runs. Raises OSError."""
    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as connection:
        connection.settimeout(ANSWER_SECONDS)
        try:
            with short_path(labs) as directory:
                connection.connect(str(directory / SOCKET))
        except (FileNotFoundError, ConnectionRefusedError):
            return None
        return connection.dup()


def send(connection: socket.socket, message: Message, descriptors: Sequence[int] = ()) -> None:
    """Send a message. Raises OSError."""
    socket.send_fds(connection, [json.dumps(message).encode()], descriptors)


def receive(connection: socket.socket) -> tuple[Message, list[int]]:
    """Return the next message. Raises OSError, also for an error that the peer reports."""
    data, descriptors, _, _ = socket.recv_fds(connection, MAX_BYTES, MAX_DESCRIPTORS)
    if not data:
        raise ConnectionResetError("the process that holds the namespaces of rootless labs has ended")
    for descriptor in descriptors:
        os.set_inheritable(descriptor, False)
    message: Message = json.loads(data)
    if "error" in message:
        raise OSError(*message["error"])
    return message, descriptors
