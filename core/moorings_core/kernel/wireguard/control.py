"""The connection on which a WireGuard device is read and changed. Source: wireguard.com/xplatform."""

import io
import os
import socket

from .settings import Settings, from_text, to_text

PATIENCE = 60.0
"""Seconds for one answer. On a slow machine the process for the kernel's module needs many to start"""


class Control:
    """Talks to wireguard-go, or to our process for the kernel's module. Methods block, and raise OSError."""

    def __init__(self, connection: socket.socket) -> None:
        connection.settimeout(PATIENCE)
        self._connection = connection

    def read(self) -> Settings:
        """Return what the device has."""
        return from_text(self._request("get=1\n"))

    def write(self, change: Settings) -> None:
        """Apply a change, in its order."""
        if change != Settings():
            self._request(f"set=1\n{to_text(change)}")

    def _request(self, text: str) -> str:
        self._connection.sendall(f"{text}\n".encode())
        with self._connection.makefile() as stream:
            answer = read_message(stream)
        body, has_status, status = answer.rpartition("errno=")
        if not has_status:
            raise ConnectionResetError("the WireGuard device closed the connection without an answer")
        if number := abs(int(status)):
            raise OSError(number, os.strerror(number))
        return body


def read_message(stream: io.TextIOBase) -> str:
    """Return the lines up to an empty one; "" at the end of the stream."""
    lines = []
    while (line := stream.readline()).strip():
        lines.append(line)
    return "".join(lines)
