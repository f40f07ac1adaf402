"""Serves a repository in a bucket to restic, which then needs no credentials of the cloud.

Source: restic's doc/REST_backend.rst (version 2) and internal/backend/rest/rest.go. The bucket has the layout of doc/design.rst, so
restic's own backends for S3 and Cloud Storage read it, too.
"""

import base64
import hashlib
import json
import re
import secrets
import socket
import socketserver
import ssl
import threading
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler

from moorings_core.base.limits import MAX_RELAYED_FILE_BYTES
from moorings_core.ports.backup import ObjectStore
from moorings_core.ports.errors import MooringsError
from moorings_core.volumes.copier.backups.restic import printable
from moorings_core.volumes.volume_backups import RELAY_USER

KINDS = "data|index|keys|locks|snapshots"
FILE = re.compile(rf"/(?:config|(?P<kind>{KINDS})/(?P<digest>[0-9a-f]{{64}}))")
DIRECTORY = re.compile(rf"/(?P<directory>(?:{KINDS})/)")
RANGE = re.compile(r"bytes=(?P<first>\d{1,12})-(?P<last>\d{0,12})")
LISTING = "application/vnd.x.restic.rest.v2"
TRANSFERS = 8
"""At a time. Each holds a file of about 16 MiB in memory"""
IDLE_SECONDS = 120.0
"""Longer than the 90 s after which restic closes an idle connection itself"""


class Relay(socketserver.ThreadingTCPServer):
    """Admits the clients that have `token`, and only to the files of the repository. Raises OSError."""

    daemon_threads = True
    allow_reuse_address = True
    request_queue_size = 128

    def __init__(self, store: ObjectStore, host: str, port: int, tls: ssl.SSLContext | None = None) -> None:
        self.store = store
        self.token = secrets.token_urlsafe(32)
        self.transfers = threading.Semaphore(TRANSFERS)
        self._tls = tls
        self.address_family = socket.AF_INET6 if ":" in host else socket.AF_INET
        super().__init__((host, port), Handler)

    def get_request(self) -> tuple[socket.socket, object]:
        """The handshake is left to the connection's own thread."""
        connection, address = super().get_request()
        if self._tls:
            connection = self._tls.wrap_socket(connection, server_side=True, do_handshake_on_connect=False)
        return connection, address

    def handle_error(self, request: object, client_address: object) -> None:
        """restic reports a broken connection, and repeats its request."""

    def close(self) -> None:
        """End `serve_forever`, and stop listening."""
        self.shutdown()
        self.server_close()


class Handler(BaseHTTPRequestHandler):
    """One connection of restic."""

    server: Relay
    protocol_version = "HTTP/1.1"
    timeout = IDLE_SECONDS
    disable_nagle_algorithm = True

    def _serve(self) -> None:
        expected = b"Basic " + base64.b64encode(f"{RELAY_USER}:{self.server.token}".encode())
        if not secrets.compare_digest(self.headers.get("Authorization", "").encode(), expected):
            self._fail(HTTPStatus.UNAUTHORIZED, "the token is not that of the server's present relay")
            return
        with self.server.transfers:
            try:
                self._dispatch()
            except FileNotFoundError:
                self._answer(HTTPStatus.NOT_FOUND)
            except PermissionError as error:
                self._fail(HTTPStatus.FORBIDDEN, f"access denied: {error}")
            except (MooringsError, OSError) as error:
                self._fail(HTTPStatus.BAD_GATEWAY, str(error))

    do_DELETE = do_GET = do_HEAD = do_POST = _serve

    def _dispatch(self) -> None:
        store = self.server.store
        file = FILE.fullmatch(self.path)
        directory = DIRECTORY.fullmatch(self.path)
        if (self.command, self.path) == ("POST", "/?create=true"):
            self._answer(HTTPStatus.OK)  # a bucket has no directories to create
        elif directory and self.command == "GET":
            self._list(directory["directory"])
        elif not file:
            self._fail(HTTPStatus.BAD_REQUEST, "this is no file of a repository")
        elif self.command == "GET":
            self._read(_object_name(file))
        elif self.command == "HEAD":
            self._describe(_object_name(file))
        elif self.command == "POST":
            self._write(_object_name(file), file["digest"])
        else:
            store.delete(_object_name(file))
            self._answer(HTTPStatus.OK)

    def _list(self, directory: str) -> None:
        files = [{"name": name.rpartition("/")[2], "size": size} for name, size in self.server.store.sizes(directory).items()]
        self._answer(HTTPStatus.OK, json.dumps(files).encode(), content_type=LISTING)

    def _read(self, name: str) -> None:
        wanted = RANGE.fullmatch(self.headers.get("Range", "bytes=0-"))
        if wanted is None:
            self._fail(HTTPStatus.BAD_REQUEST, "expected one range of bytes")
            return
        last = int(wanted["last"]) if wanted["last"] else None
        self._answer(HTTPStatus.OK, self.server.store.read(name, int(wanted["first"]), last))

    def _describe(self, name: str) -> None:
        size = self.server.store.sizes(name).get(name)
        if size is None:
            raise FileNotFoundError(name)
        self._answer(HTTPStatus.OK, size=size)

    def _write(self, name: str, digest: str | None) -> None:
        length = self.headers.get("Content-Length", "")
        if not length.isdecimal() or int(length) > MAX_RELAYED_FILE_BYTES:
            self._fail(HTTPStatus.BAD_REQUEST, f"a file needs a length of at most {MAX_RELAYED_FILE_BYTES >> 20} MiB")
            return
        content = self.rfile.read(int(length))
        if len(content) != int(length) or digest not in (None, hashlib.sha256(content).hexdigest()):
            self._fail(HTTPStatus.BAD_REQUEST, "the file was damaged on its way")
            return
        self.server.store.put(name, content)
        self._answer(HTTPStatus.OK)

    def _answer(self, status: HTTPStatus, body: bytes = b"", *, size: int = 0, content_type: str = "application/octet-stream") -> None:
        self.send_response(status)
        self.send_header("Content-Type", content_type)
        self.send_header("Content-Length", str(size or len(body)))
        self.end_headers()
        self.wfile.write(body)

    def _fail(self, status: HTTPStatus, reason: str) -> None:
        """restic shows only the status line. The request's body may be unread, so the connection ends."""
        self.send_response(status, printable(reason).encode("ascii", "replace").decode())
        self.send_header("Content-Length", "0")
        self.send_header("Connection", "close")
        self.end_headers()

    def log_message(self, *arguments: object) -> None:
        """The tasks report what fails."""


def _object_name(file: re.Match[str]) -> str:
    if file["kind"] == "data":
        return f"data/{file['digest'][:2]}/{file['digest']}"
    return file[0].removeprefix("/")
