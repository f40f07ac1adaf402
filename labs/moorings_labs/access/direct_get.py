"""Answers the simple forms of `kubectl get -o json` without starting kubectl, which costs 0.1 s of CPU each time.

The result has the shape that kubectl prints (k8s.io/kubectl/pkg/cmd/get, printGeneric): a collection is a `List` of items with their
own kind, keys are sorted, and managed fields are omitted.
"""

from __future__ import annotations

import http.client
import re
from collections.abc import Sequence
from pathlib import Path
from urllib.parse import urlencode

import orjson

from moorings_core.client import kubeconfig, resources
from moorings_core.ports.objects import Object, Resource

from .api_connection import FAILURES, READ_SECONDS, Answer, KubectlFailure, credentials_of, request, respond

TIMEOUT_SECONDS = READ_SECONDS
SIMPLE = re.compile(
    r"""(?P<kind>[a-z]+) (\0(?P<name>\w[\w.-]*))?
    ( \0-n\0(?P<namespace>[\w-]+) | \0(?P<everywhere>-A|--all-namespaces)
    | \0-l\0(?P<selector>[^\0]+) | \0--field-selector[\0=](?P<fields>[^\0]+) )*""",
    re.ASCII | re.VERBOSE,
)
"""KIND [NAME] [-n NAMESPACE] [-A] [-l SELECTOR] [--field-selector SELECTOR], joined by NUL, which no argument contains"""
POLLED = (
    resources.BACKEND_SWAPS,
    resources.CONFIG_MAPS,
    resources.CSI_DRIVERS,
    resources.CSI_NODES,
    resources.CSI_STORAGE_CAPACITIES,
    resources.DAEMON_SETS,
    resources.DEPLOYMENTS,
    resources.ENDPOINTS,
    resources.ENDPOINT_SLICES,
    resources.EVENTS,
    resources.INGRESSES,
    resources.JOBS,
    resources.LEASES,
    resources.NAMESPACES,
    resources.NETWORK_POLICIES,
    resources.NODES,
    resources.PODS,
    resources.REPLICA_SETS,
    resources.SECRETS,
    resources.SERVICES,
    resources.SERVICE_ACCOUNTS,
    resources.STATEFUL_SETS,
    resources.STORAGE_CLASSES,
    resources.VOLUME_ATTACHMENTS,
    resources.VOLUME_MOVES,
    resources.VOLUME_SNAPSHOTS,
    resources.VOLUME_SNAPSHOT_CONTENTS,
)
KINDS = {word: resource for resource in POLLED for word in (resource.plural, resource.kind.lower())} | {
    "pdb": resources.POD_DISRUPTION_BUDGETS,
    "pv": resources.PERSISTENT_VOLUMES,
    "pvc": resources.PERSISTENT_VOLUME_CLAIMS,
}


def get(file: Path, words: Sequence[str], *, reports_absence: bool = False) -> Object | None:
    """Return what kubectl would print with this kubeconfig, or None if kubectl has to answer: for other words, and for every error.

    With reports_absence, an object that does not exist raises KubectlFailure.
    """
    match = SIMPLE.fullmatch("\0".join(map(str, words)))
    if not match or match["kind"] not in KINDS:
        return None
    resource = KINDS[match["kind"]]
    selectors = {key: match[group] for key, group in (("labelSelector", "selector"), ("fieldSelector", "fields")) if match[group]}
    if match["name"] and (selectors or match["everywhere"]):
        return None
    try:
        namespace = "" if match["everywhere"] else match["namespace"] or credentials_of(file).namespace
        answer = request(file, "GET", f"{resource.path(namespace, match['name'] or '')}?{urlencode(selectors)}")
        if reports_absence and match["name"] and _is_absent(answer):
            _report_absence(file, answer, namespace if resource.namespaced else "")
    except FAILURES:
        return None
    if answer.status != http.client.OK:
        return None
    if match["name"]:
        return _printed(resource, answer.body)
    items = [_printed(resource, item) for item in answer.body["items"]]
    return {"apiVersion": "v1", "items": items, "kind": "List", "metadata": {"resourceVersion": ""}}


def read(credentials: kubeconfig.Credentials, path: str, timeout: float = TIMEOUT_SECONDS) -> Object | None:
    """Return the answer to a GET, None if it is refused."""
    with respond(credentials, "GET", path, None, timeout) as response:
        return dict(orjson.loads(response.read())) if response.status == http.client.OK else None


def _is_absent(answer: Answer) -> bool:
    """The 404 for a kind that is not served names no object."""
    return answer.status == http.client.NOT_FOUND and "name" in answer.body.get("details", {})


def _report_absence(file: Path, answer: Answer, namespace: str) -> None:
    """kubectl blames the namespace if that is missing, too. Source: k8s.io/cli-runtime/pkg/resource, Info.Get."""
    if namespace not in ("", "default") and _is_absent(outer := request(file, "GET", resources.NAMESPACES.path(name=namespace))):
        answer = outer
    raise KubectlFailure(f"Error from server (NotFound): {answer.body['message']}\n")


def _printed(resource: Resource, item: Object) -> Object:
    item["metadata"].pop("managedFields", None)
    typed = {"apiVersion": resource.api_version, "kind": resource.kind, **item}
    return dict(orjson.loads(orjson.dumps(typed, option=orjson.OPT_SORT_KEYS)))
