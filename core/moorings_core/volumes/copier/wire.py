"""Messages between the movers of two nodes: two lengths, a JSON array, and bytes. Both sides show their node's certificate."""

import json
import socket
import ssl
import struct
from typing import Any, NamedTuple

from moorings_core.base.limits import MAX_MOVER_MESSAGE_BYTES

LENGTHS = struct.Struct("!II")
# For a TLS handshake, and until a node that acknowledges nothing counts as gone
HANDSHAKE_SECONDS = 10.0
SILENT_SECONDS = 20


class Certificates(NamedTuple):
    """Paths of a node's certificate, its key and the cluster's authority."""

    certificate: str
    key: str
    authority: str

    def context(self, *, is_server: bool) -> ssl.SSLContext:
        """Return TLS settings that demand a certificate of the cluster from the other side."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER if is_server else ssl.PROTOCOL_TLS_CLIENT)
        context.minimum_version = ssl.TLSVersion.TLSv1_3
        context.check_hostname, context.verify_mode = False, ssl.CERT_REQUIRED
        context.load_cert_chain(self.certificate, self.key)
        context.load_verify_locations(self.authority)
        return context


def authenticate(connection: ssl.SSLSocket, node: str) -> None:
    """Do the handshake, and make sure that the other side is the agent of a node. Raises OSError."""
    connection.settimeout(HANDSHAKE_SECONDS)
    connection.do_handshake()
    certificate: Any = connection.getpeercert()
    subject = {pair for part in certificate["subject"] for pair in part}
    if not {("commonName", f"system:node:{node}"), ("organizationName", "system:nodes")} <= subject:
        raise ssl.SSLCertVerificationError(f"the certificate does not belong to node {node}")
    connection.settimeout(None)  # a sync takes as long as the disk needs: only the kernel's probes tell that a node is gone (tcp(7))
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    probes = {socket.TCP_KEEPIDLE: 2, socket.TCP_KEEPINTVL: 2, socket.TCP_USER_TIMEOUT: SILENT_SECONDS * 1000, socket.TCP_NODELAY: 1}
    for option, value in probes.items():
        connection.setsockopt(socket.IPPROTO_TCP, option, value)


class Channel:
    """One connection. Calls raise OSError, and ValueError for what is no message."""

    def __init__(self, connection: socket.socket) -> None:
        self._connection, self._reader = connection, connection.makefile("rb", 1 << 16)

    def close(self) -> None:
        """End the connection."""
        self._reader.close()
        self._connection.close()

    def send(self, words: list[Any], data: bytes | memoryview = b"") -> None:
        """Send a message."""
        text = json.dumps(words, separators=(",", ":")).encode()
        self._connection.sendall(LENGTHS.pack(len(text), len(data)) + text)
        if data:
            self._connection.sendall(data)

    def receive(self) -> tuple[list[Any], bytes]:
        """Return the next message."""
        text, data = LENGTHS.unpack(self._exactly(LENGTHS.size))
        if text + data > MAX_MOVER_MESSAGE_BYTES:
            raise ValueError(f"a message of {text + data} bytes; the limit is {MAX_MOVER_MESSAGE_BYTES}")
        try:
            words = json.loads(self._exactly(text))
        except RecursionError:
            raise ValueError("a message is nested too deeply") from None
        if not isinstance(words, list) or not words or not isinstance(words[0], str):
            raise ValueError("a message is not a list that begins with a name")
        return words, self._exactly(data)

    def _exactly(self, count: int) -> bytes:
        data: bytes = self._reader.read(count)
        if len(data) < count:
            raise ConnectionResetError("the connection was closed")
        return data
