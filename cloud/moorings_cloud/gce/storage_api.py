"""Calls of Cloud Storage's JSON API. Source: the discovery document storage.v1."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from http import HTTPStatus
from typing import Any
from urllib.parse import quote

from moorings_cloud.engine.errors import ResourceNotFound

from .api import PLAIN_HTTP, TIMEOUT, Api, load_credentials, require_success
from .logged_calls import operation_of
from .paths import Json
from .settings import Settings

OBJECTS_SCOPE = "https://www.googleapis.com/auth/devstorage.read_write"
POLICIES_SCOPE = "https://www.googleapis.com/auth/devstorage.full_control"


class StorageApi(Api):
    """All methods raise CloudError."""

    def __init__(self, settings: Settings, scope: str = OBJECTS_SCOPE) -> None:
        super().__init__(settings)
        self._scope = scope
        self._root = self.endpoint_of("storage")

    def call(self, verb: str, path: str, body: Json | None = None, /, **query: str) -> Json:
        """Return the answer of a method. path: such as "b/BUCKET/iam"."""
        return self._request(verb, f"{self._root}/storage/v1/{path}", query, body)

    def items(self, path: str, **query: str) -> Iterator[Json]:
        """Yield the items of all pages."""
        while True:
            page = self.call("GET", path, **query)
            yield from page.get("items", ())
            if not page.get("nextPageToken"):
                return
            query["pageToken"] = page["nextPageToken"]

    def upload(self, bucket: str, name: str, content: bytes) -> None:
        """Store an object, whole or not at all."""
        headers = {"Content-Type": "application/octet-stream"}
        self._transfer("POST", f"upload/storage/v1/{objects_path(bucket)}", content, headers, uploadType="media", name=name)

    def download(self, bucket: str, name: str, byte_range: str = "") -> bytes:
        """Return an object's content, or what it has of a range."""
        headers = {"Range": byte_range} if byte_range else {}
        return self._transfer("GET", f"download/storage/v1/{object_path(bucket, name)}", None, headers, alt="media")

    def delete(self, path: str, **query: str) -> None:
        """Delete a bucket or an object, unless it is gone."""
        with suppress(ResourceNotFound):
            self._transfer("DELETE", f"storage/v1/{path}", None, {}, **query)

    def _transfer(self, verb: str, path: str, content: bytes | None, headers: dict[str, str], /, **query: str) -> bytes:
        def send(session: Any) -> Json:
            response = session.request(verb, f"{self._root}/{path}", params=query, data=content, headers=headers, timeout=TIMEOUT)
            if response.status_code == HTTPStatus.REQUESTED_RANGE_NOT_SATISFIABLE:
                return {"content": b""}
            require_success(response)
            return {"content": response.content}

        return bytes(self._repeated(PLAIN_HTTP, operation_of(verb, f"/{path}"), send)["content"])

    def _load_credentials(self) -> Any:
        """A gcloud login names a project to bill, which may be an old one. A server names none, and lacks the permission to."""
        credentials = load_credentials(self._settings, [self._scope])
        return credentials.with_quota_project(self.project) if self.project and credentials.quota_project_id else credentials


def objects_path(bucket: str) -> str:
    """Return the path of a bucket's objects."""
    return f"b/{quote(bucket, safe='')}/o"


def object_path(bucket: str, name: str) -> str:
    """Return the path of one object."""
    return f"{objects_path(bucket)}/{quote(name, safe='')}"
