"""The target of a copy on another node: calls go to `receiver`; those without a result are not waited for."""

import socket
from collections.abc import Mapping, Sequence
from typing import Any

from .errors import CopyFailed, CopyInterrupted, TargetFull
from .port import Listed
from .ranges import Range
from .wire import HANDSHAKE_SECONDS, Certificates, Channel, authenticate

UNANSWERED_CALLS = 256
"""After as many the receiver is asked whether one has failed"""


class RemoteTarget:
    """A `port.Target` behind the receiver of a node. Raises CopyInterrupted."""

    def __init__(self, address: str, port: int, node: str, certificates: Certificates) -> None:
        self._node, self._unanswered = node, 0
        try:
            plain = socket.create_connection((address, port), HANDSHAKE_SECONDS)
            connection = certificates.context(is_server=False).wrap_socket(plain, do_handshake_on_connect=False)
            try:
                authenticate(connection, node)
            except OSError:
                connection.close()
                raise
        except OSError as error:
            raise CopyInterrupted(f"connecting to node {node} at {address}, TCP port {port}: {error}") from error
        self._channel = Channel(connection)

    def close(self) -> None:
        self._channel.close()

    def room(self) -> int:
        return int(self._ask("room"))

    def sector_size(self) -> int | None:
        size = self._ask("check")
        return size if isinstance(size, int) else None

    def listing(self, start: int) -> Sequence[Listed]:
        return list(self._ask("listing", start))

    def checksums(self, path: str, pieces: Sequence[Range]) -> Sequence[str]:
        return list(self._ask("checksums", path, pieces))

    def make(self, path: str, kind: int, rdev: int, link: str) -> None:
        self._tell(["make", path, kind, rdev, link])

    def link(self, present: str, path: str) -> None:
        self._tell(["link", present, path])

    def remove(self, path: str) -> None:
        self._tell(["remove", path])

    def truncate(self, path: str, size: int) -> None:
        self._tell(["truncate", path, size])

    def punch(self, path: str, start: int, end: int) -> None:
        self._tell(["punch", path, start, end])

    def write(self, path: str, start: int, checksum: str, data: bytes | memoryview) -> None:
        self._tell(["write", path, start, checksum], data)

    def set_attributes(self, path: str, owner: Sequence[int], mode: int, times: Sequence[int], extended: Mapping[str, str]) -> None:
        self._tell(["set_attributes", path, owner, mode, times, extended])

    def sync(self) -> None:
        self._ask("sync")

    def verify(self) -> None:
        self._ask("verify")

    def _tell(self, words: list[Any], data: bytes | memoryview = b"") -> None:
        try:
            self._channel.send(words, data)
        except OSError as error:
            raise CopyInterrupted(f"sending to node {self._node}: {error}") from error
        self._unanswered += 1
        if self._unanswered > UNANSWERED_CALLS:
            self._ask("check")

    def _ask(self, *words: Any) -> Any:
        self._unanswered = 0
        try:
            self._channel.send(list(words))
            (outcome, value), _ = self._channel.receive()
        except (OSError, ValueError) as error:
            raise CopyInterrupted(f"waiting for node {self._node}: {error}") from error
        if outcome != "done":
            raise (TargetFull if outcome == "full" else CopyFailed)(str(value))
        return value
