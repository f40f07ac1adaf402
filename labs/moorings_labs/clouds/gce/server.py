"""The HTTP side of the double, with a thread a connection."""

from __future__ import annotations

import socket
import socketserver
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any
from urllib.parse import urlsplit

from .guest import guest_answer
from .service import Service
from .storage import part_of


class Handler(BaseHTTPRequestHandler):
    server: Server
    protocol_version = "HTTP/1.1"
    server_version = "double"
    disable_nagle_algorithm = True

    def setup(self) -> None:
        super().setup()
        self.server.connections.add(self.connection)

    def finish(self) -> None:
        super().finish()
        self.server.connections.discard(self.connection)

    def _serve(self) -> None:
        content = self.rfile.read(int(self.headers.get("Content-Length") or 0))
        if guest := guest_answer(self.server.service.cloud, urlsplit(self.path).path, content, self.client_address[0]):
            self._send(*guest)
            return
        token = self.headers.get("Authorization", "").removeprefix("Bearer ")
        version = self.headers.get("X-Goog-Api-Version", "")
        billed = self.headers.get("X-Goog-User-Project", "")
        status, body, call = self.server.service.serve(self.command, self.path, content, token, version, billed)
        if status == 200 and self.path.startswith("/download/"):
            status, body = part_of(body, self.headers.get("Range", ""))
        if call.lose_answer:
            self.connection.shutdown(socket.SHUT_RDWR)
            self.close_connection = True
        else:
            self._send(status, body, "application/json; charset=UTF-8")

    def _send(self, status: int, body: bytes, content_type: str) -> None:
        """Answer in one piece: two would wait for each other's acknowledgement."""
        head = f"HTTP/1.1 {status} {self.responses.get(status, ('',))[0]}\r\nContent-Type: {content_type}\r\nMetadata-Flavor: Google\r\n"
        self.wfile.write(f"{head}Content-Length: {len(body)}\r\n\r\n".encode() + body)

    do_GET = do_POST = do_PUT = do_PATCH = do_DELETE = _serve

    def log_message(self, *arguments: Any) -> None:
        pass


class Server(ThreadingHTTPServer):
    """Ends with all its connections, so that nothing is left of it."""

    daemon_threads = True
    request_queue_size = 256

    def __init__(self, service: Service, listen: tuple[str, int]) -> None:
        self.connections: set[socket.socket] = set()
        super().__init__(listen, Handler)
        self.url = f"http://{listen[0]}:{self.server_address[1]}"
        self.service = service
        self._thread = threading.Thread(target=self.serve_forever, kwargs={"poll_interval": 0.02}, name="gce-double", daemon=True)

    def server_bind(self) -> None:
        """Bind without HTTPServer's reverse lookup of the address, which waits for a resolver that a closed lab does not have."""
        socketserver.TCPServer.server_bind(self)

    def start(self) -> None:
        self._thread.start()

    def handle_error(self, request: object, client_address: object) -> None:
        """A client that goes away in the middle is nothing to report."""

    def close(self) -> None:
        """End the server and its connections."""
        self.shutdown()
        self._thread.join()
        self.server_close()
        for connection in list(self.connections):
            try:
                connection.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass
