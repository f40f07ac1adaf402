"""A registry mirror by which a lab downloads each image once: the first node is sent to the registry, the others read from its disk.

It stores nothing and never contacts a registry. Every node resolves the image's name at the registry, with its own credentials.
Source: OCI distribution-spec, "Pull"; containerd, remotes/docker: resolver.go (the parameter `ns`; redirects are followed with
credentials), fetcher.go (the first host's error is the one reported), httpreadseeker.go (a body that ends early is resumed by Range).
"""

import re
import socket
from collections.abc import Mapping
from contextlib import suppress
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler
from socketserver import ThreadingTCPServer
from urllib.parse import parse_qs, urlsplit

from moorings_labs import layout as layouts
from moorings_labs.layout import Layout

from .blobs import Blob, Blobs
from .loopback import is_loopback
from .registry_hosts import REDIRECTING

PORT = 80
CONTENT = re.compile(r"/v2/[a-z0-9._/-]+/(?:blobs|manifests)/(sha256:[0-9a-f]{64}|sha512:[0-9a-f]{128})")
REGISTRY = re.compile(r"([A-Za-z0-9.-]+)(:[0-9]+)?")
OPEN_RANGE = re.compile(r"bytes=([0-9]{1,18})-")


class Mirror(ThreadingTCPServer):
    """Serves on a socket that listens already. local_registries: the URLs of the registries on the machine's loopback, by name."""

    daemon_threads = True

    def __init__(self, listener: socket.socket, layout: Layout, local_registries: Mapping[str, str]) -> None:
        super().__init__(listener.getsockname(), _Request, bind_and_activate=False)
        self.socket.close()
        self.socket = listener
        self._layout = layout
        self._blobs = Blobs(layout.root / "nodes")
        self._urls = {"docker.io": "https://registry-1.docker.io", **local_registries}

    def blob(self, client: str, digest: str) -> Blob | None:
        """Return a blob for the node at an address, as `Blobs.open` does."""
        state = layouts.load(self._layout.name)
        nodes = {address: node for node, address in state.nodes} if state else {}
        return self._blobs.open(nodes[client], digest) if client in nodes else None

    def url_of(self, registry: str) -> str:
        """Return where containerd would look for a registry, "" where that depends on its version."""
        name = REGISTRY.fullmatch(registry)
        return self._urls.get(registry) or (f"https://{registry}" if name and not is_loopback(name[1]) else "")


class _Request(BaseHTTPRequestHandler):
    server: Mirror
    timeout = 120

    def do_HEAD(self) -> None:
        """Leave it to the registry to resolve an image, even by digest: that is where it checks who may pull it."""
        self._send_on()

    def do_GET(self) -> None:
        """Send a blob that another node has or is downloading."""
        content = self._content()
        offset = OPEN_RANGE.fullmatch(self.headers.get("Range", "bytes=0-"))
        if content and offset and (blob := self.server.blob(self.client_address[0], content[1])):
            with blob.file, suppress(ConnectionError):
                self._send(blob, int(offset[1]))
        else:
            self._send_on()

    def _content(self) -> re.Match[str] | None:
        return CONTENT.fullmatch(urlsplit(self.path).path.removeprefix(REDIRECTING))

    def _send_on(self) -> None:
        """After a redirect, the pod's event has the registry's error, such as a rate limit, instead of our 404."""
        content = self._content()
        registry = self.server.url_of(parse_qs(urlsplit(self.path).query).get("ns", [""])[0])
        if content and registry and self.path.startswith(REDIRECTING):
            self.send_response(HTTPStatus.TEMPORARY_REDIRECT)
            self.send_header("Location", registry + content[0])
            self.end_headers()
        else:
            self.send_error(HTTPStatus.NOT_FOUND)

    def _send(self, blob: Blob, offset: int) -> None:
        if offset and offset >= blob.size:
            self.send_error(HTTPStatus.REQUESTED_RANGE_NOT_SATISFIABLE)
            return
        self.send_response(HTTPStatus.PARTIAL_CONTENT if offset else HTTPStatus.OK)
        if offset:
            self.send_header("Content-Range", f"bytes {offset}-{blob.size - 1}/{blob.size}")
        self.send_header("Content-Length", str(blob.size - offset))
        self.end_headers()
        self.wfile.writelines(blob.chunks(offset))
