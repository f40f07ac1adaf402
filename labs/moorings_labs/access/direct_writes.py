"""`kubectl create namespace` and `kubectl delete KIND NAME`, without starting kubectl. After any error, kubectl has to try."""

from __future__ import annotations

import http.client
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from pathlib import Path

from moorings_core.client.resources import NAMESPACES

from .api_connection import FAILURES, request
from .direct_apply import NAME
from .direct_get import KINDS


def create_namespace(file: Path, name: str) -> bool:
    """Return whether it was created."""
    body = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}}
    with suppress(*FAILURES):
        return request(file, "POST", f"{NAMESPACES.path()}?fieldManager=kubectl-create", body).status == http.client.CREATED
    return False


def delete(file: Path, kind: str, name: str, namespace: str) -> Callable[[], bool] | None:
    """Ask for an object's deletion. Return a function that tells whether it is gone, or None if that was not accepted."""
    if kind not in KINDS or not NAME.fullmatch(name) or not NAME.fullmatch(namespace):
        return None
    path = KINDS[kind].path(namespace, name)
    with suppress(*FAILURES):
        status, body = request(file, "DELETE", path, {"propagationPolicy": "Background"})
        if status in (http.client.OK, http.client.ACCEPTED):
            return partial(_is_gone, file, path, body.get("metadata", {}).get("uid"))
    return None


def _is_gone(file: Path, path: str, uid: str | None) -> bool:
    """A controller may have made another object of that name. uid: None if the server has answered with a Status, as it is gone."""
    with suppress(*FAILURES):
        status, body = request(file, "GET", path)
        return status == http.client.NOT_FOUND or (status == http.client.OK and body["metadata"]["uid"] != uid)
    return False
