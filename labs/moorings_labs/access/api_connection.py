"""Blocking requests to a lab's API server, for the answers that need no kubectl process."""

from __future__ import annotations

import http.client
import ssl
from collections.abc import Iterator
from contextlib import closing, contextmanager
from functools import lru_cache
from pathlib import Path
from typing import NamedTuple
from urllib.parse import urlsplit

import orjson

from moorings_core.client import kubeconfig
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.objects import Object

READ_SECONDS = 2.0
WRITE_SECONDS = 90.0
"""Long, because kubectl repeats a write that was given up, and could collide with it"""
JSON = {"Accept": "application/json", "Content-Type": "application/json"}
FAILURES = (OSError, http.client.HTTPException, MooringsError, orjson.JSONDecodeError)
"""What leaves a request without an answer. kubectl then tries, and reports it in its own words"""


class KubectlFailure(Exception):
    """kubectl would exit with 1, and print this."""

    def __init__(self, stderr: str, stdout: str = "") -> None:
        super().__init__(stderr)
        self.stderr = stderr
        self.stdout = stdout


class Answer(NamedTuple):
    """An HTTP status, and an object or a Status."""

    status: int
    body: Object


def request(file: Path, method: str, path: str, body: Object | None = None) -> Answer:
    """Send one request with a kubeconfig. Raises one of FAILURES."""
    timeout = READ_SECONDS if method == "GET" else WRITE_SECONDS
    with respond(credentials_of(file), method, path, body, timeout) as response:
        return Answer(response.status, orjson.loads(response.read()))


@contextmanager
def respond(
    credentials: kubeconfig.Credentials, method: str, path: str, body: Object | None, timeout: float
) -> Iterator[http.client.HTTPResponse]:
    """Give the response to read. Connects each time, because tests restart servers. Raises one of FAILURES."""
    stamps = tuple(pem.stamp() for pem in (credentials.ca, credentials.certificate, credentials.key))
    address = urlsplit(credentials.server).netloc
    with closing(http.client.HTTPSConnection(address, timeout=timeout, context=_context(credentials, stamps))) as connection:
        connection.request(method, path, None if body is None else orjson.dumps(body), JSON)
        with connection.getresponse() as response:
            yield response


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
