"""Blocking requests to a lab's API server."""

from __future__ import annotations

import http.client
import ssl
from collections.abc import Iterator
from contextlib import closing, contextmanager
from functools import lru_cache
from pathlib import Path
from urllib.parse import urlsplit

import orjson

from moorings_core.client import kubeconfig
from moorings_core.kernel.namespaces import call_in
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.objects import Object

READ_SECONDS = 2.0
JSON = {"Accept": "application/json", "Content-Type": "application/json"}
FAILURES = (OSError, http.client.HTTPException, MooringsError, orjson.JSONDecodeError)
"""What leaves a request without an answer"""


def connect(credentials: kubeconfig.Credentials, timeout: float, netns: str | None = None) -> http.client.HTTPSConnection:
    """Return a new connection to the server, from the caller's network namespace or another. Raises one of FAILURES."""
    stamps = tuple(pem.stamp() for pem in (credentials.ca, credentials.certificate, credentials.key))
    address = urlsplit(credentials.server).netloc
    connection = http.client.HTTPSConnection(address, timeout=timeout, context=_context(credentials, stamps))
    if netns:
        call_in(netns, connection.connect)
    return connection


@contextmanager
def respond(
    credentials: kubeconfig.Credentials, method: str, path: str, body: Object | None, timeout: float, netns: str | None = None
) -> Iterator[http.client.HTTPResponse]:
    """Give the response to read. Connects each time, because tests restart servers. Raises one of FAILURES."""
    with closing(connect(credentials, timeout, netns)) as connection:
        connection.request(method, path, None if body is None else orjson.dumps(body), JSON)
        with connection.getresponse() as response:
            yield response


def read(credentials: kubeconfig.Credentials, path: str, timeout: float = READ_SECONDS, netns: str | None = None) -> Object | None:
    """Return the answer to a GET, None if it is refused."""
    with respond(credentials, "GET", path, None, timeout, netns) as response:
        return dict(orjson.loads(response.read())) if response.status == http.client.OK else None


def credentials_of(file: Path) -> kubeconfig.Credentials:
    """Return what a kubeconfig says now. Raises OSError, KubeconfigError."""
    return _parse(file, file.read_bytes())


@lru_cache(maxsize=16)
def _parse(file: Path, content: bytes) -> kubeconfig.Credentials:
    """The content is part of the cache's key, because tests replace certificates."""
    return kubeconfig.load(file)


@lru_cache(maxsize=16)
def _context(credentials: kubeconfig.Credentials, stamps: object) -> ssl.SSLContext:
    return kubeconfig.tls_context(credentials)
