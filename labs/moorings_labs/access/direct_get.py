"""Answers the simple forms of `kubectl get -o json` without starting kubectl, which costs 0.1 s of CPU each time.

The result has the shape that kubectl prints (k8s.io/kubectl/pkg/cmd/get, printGeneric): a collection is a `List` of items with their
own kind, keys are sorted, and managed fields are omitted.
"""

from __future__ import annotations

import http.client
import re
from collections.abc import Sequence
from contextlib import closing
from pathlib import Path
from urllib.parse import urlencode, urlsplit

import orjson

from moorings_core.client import kubeconfig, resources
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.objects import Object, Resource

TIMEOUT_SECONDS = 2.0
SIMPLE = re.compile(r"(?P<kind>[a-z]+)(\0(?P<name>\w[\w.-]*))?(\0-n\0(?P<namespace>[\w-]+))?(\0-l\0(?P<selector>[^\0]+))?", re.ASCII)
"""KIND [NAME] [-n NAMESPACE] [-l SELECTOR], joined by NUL, which no argument contains"""
POLLED = (
    resources.CONFIG_MAPS,
    resources.DAEMON_SETS,
    resources.DEPLOYMENTS,
    resources.ENDPOINT_SLICES,
    resources.EVENTS,
    resources.JOBS,
    resources.LEASES,
    resources.NODES,
    resources.PODS,
    resources.REPLICA_SETS,
    resources.SERVICE_ACCOUNTS,
    resources.SERVICES,
    resources.STATEFUL_SETS,
    resources.VOLUME_MOVES,
)
KINDS = {word: resource for resource in POLLED for word in (resource.plural, resource.kind.lower())} | {
    "pv": resources.PERSISTENT_VOLUMES,
    "pvc": resources.PERSISTENT_VOLUME_CLAIMS,
}


def get(file: Path, words: Sequence[str]) -> Object | None:
    """Return what kubectl would print with this kubeconfig, or None if kubectl has to answer: for other words, and for every error."""
    match = SIMPLE.fullmatch("\0".join(map(str, words)))
    if not match or match["kind"] not in KINDS or (match["name"] and match["selector"]):
        return None
    resource = KINDS[match["kind"]]
    query = f"?{urlencode({'labelSelector': match['selector']})}" if match["selector"] else ""
    try:
        credentials = kubeconfig.load(file)
        body = read(credentials, resource.path(match["namespace"] or credentials.namespace, match["name"] or "") + query)
    except (OSError, http.client.HTTPException, MooringsError):
        return None
    if body is None:
        return None
    if match["name"]:
        return _printed(resource, body)
    items = [_printed(resource, item) for item in body["items"]]
    return {"apiVersion": "v1", "items": items, "kind": "List", "metadata": {"resourceVersion": ""}}


def read(credentials: kubeconfig.Credentials, path: str, timeout: float = TIMEOUT_SECONDS) -> Object | None:
    """Return the answer to a GET, None if it is refused. Connects each time: tests restart servers and replace their certificates."""
    address = urlsplit(credentials.server).netloc
    with closing(http.client.HTTPSConnection(address, timeout=timeout, context=kubeconfig.tls_context(credentials))) as connection:
        connection.request("GET", path, headers={"Accept": "application/json"})
        with connection.getresponse() as response:
            return dict(orjson.loads(response.read())) if response.status == http.client.OK else None


def _printed(resource: Resource, item: Object) -> Object:
    item["metadata"].pop("managedFields", None)
    typed = {"apiVersion": resource.api_version, "kind": resource.kind, **item}
    return dict(orjson.loads(orjson.dumps(typed, option=orjson.OPT_SORT_KEYS)))
