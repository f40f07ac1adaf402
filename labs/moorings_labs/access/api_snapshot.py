"""Lists of objects for one decision: each is read once, and all over one connection, since a handshake costs more than a list."""

from __future__ import annotations

import http.client
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from urllib.parse import quote

import orjson

from moorings_core.base.scheme.selectors import parse_labels
from moorings_core.ports.objects import Object, Resource, labels_of
from moorings_labs.lab import Lab

from . import api_connection, api_objects


class _Snapshot:
    def __init__(self) -> None:
        self.connection: http.client.HTTPSConnection | None = None
        self._lists: dict[str, list[Object]] = {}

    def list_of(self, lab: Lab, resource: Resource, namespace: str) -> list[Object]:
        path = resource.path(quote(namespace, safe=""), "")
        if path not in self._lists:
            access = api_objects.access_to(lab)
            if self.connection is None:
                credentials = api_connection.credentials_of(access.kubeconfig)
                self.connection = api_connection.connect(credentials, api_connection.READ_SECONDS, access.netns)
            self.connection.request("GET", path, headers=api_connection.JSON)
            with self.connection.getresponse() as response:
                self._lists[path] = orjson.loads(response.read())["items"]
        return self._lists[path]


_current: ContextVar[_Snapshot | None] = ContextVar("snapshot", default=None)


@contextmanager
def taken() -> Iterator[None]:
    """Let the calls of `list_of` in a block share their answers. They must concern one lab."""
    snapshot = _Snapshot()
    token = _current.set(snapshot)
    try:
        yield
    finally:
        _current.reset(token)
        if snapshot.connection:
            snapshot.connection.close()


def list_of(lab: Lab, resource: Resource, namespace: str, selector: str = "") -> list[Object]:
    """As `api_objects.list_of`, which also waits for a slow server and explains a failure. Raises LabError."""
    if snapshot := _current.get():
        labels = parse_labels(selector)
        with suppress(KeyError, *api_connection.FAILURES):
            return [obj for obj in snapshot.list_of(lab, resource, namespace) if labels.matches(labels_of(obj))]
    return api_objects.list_of(lab, resource, namespace, selector)
