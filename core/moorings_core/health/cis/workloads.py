"""Checks of what pods may ask for, and of what those that run were given."""

from __future__ import annotations

import orjson

from moorings_core.client.resources import NODES, PODS
from moorings_core.ports.objects import Object, Resource, key_of, name_of, status_of

from .check import Target, require_none
from .settings import DRY_RUN

POD_TEMPLATES = Resource("", "v1", "podtemplates", "PodTemplate", True)
ESCAPES: dict[str, tuple[Object, Object]] = {
    "subPath": ({"emptyDir": {}}, {"subPath": "../x"}),
    "subPathExpr": ({"emptyDir": {}}, {"subPathExpr": "../x"}),
    "hostPath.path": ({"hostPath": {"path": "/var/log/../x"}}, {}),
    "configMap.items[0].path": ({"configMap": {"name": "x", "items": [{"key": "x", "path": "../x"}]}}, {}),
    "secret.items[0].path": ({"secret": {"secretName": "x", "items": [{"key": "x", "path": "../x"}]}}, {}),
}
"""A volume and its mount, by the field that leads out of its directory"""


async def user_namespaces(target: Target) -> str:
    """No pod with hostUsers: false has started on a node whose runtime lacks user namespaces (KEP-127)."""
    able = {name_of(node) async for node in target.objects(NODES) if _has_user_namespaces(node)}
    asking = [pod async for pod in target.objects(PODS) if pod["spec"].get("hostUsers") is False]
    ignored = [str(key_of(pod)) for pod in asking if _has_started(pod) and pod["spec"].get("nodeName") not in able]
    require_none(ignored, "hostUsers: false is ignored for", "delete them, and upgrade their nodes")
    return f"{len(asking)} pods ask for one, and none runs without; {len(able)} nodes offer them"


async def paths_and_mounts(target: Target) -> str:
    """Paths that lead out of a volume are refused."""
    accepted = [field for field, (volume, mount) in ESCAPES.items() if not await _is_refused(target, field, volume, mount)]
    require_none(accepted, "`..` is accepted in", "this is a bug of the server")
    return f"`..` is refused in {len(ESCAPES)} fields of volumes; symbolic links are not tried, since that takes a pod"


def _has_user_namespaces(node: Object) -> bool:
    return any((each.get("features") or {}).get("userNamespaces") for each in status_of(node).get("runtimeHandlers") or ())


def _has_started(pod: Object) -> bool:
    status = status_of(pod)
    return any(each.get("containerID") for field in ("initContainerStatuses", "containerStatuses") for each in status.get(field) or ())


async def _is_refused(target: Target, field: str, volume: Object, mount: Object) -> bool:
    """A template is validated as a pod is, and needs neither a service account nor a level of Pod Security."""
    container = {"name": "x", "image": "x", "volumeMounts": [{"name": "x", "mountPath": "/x", **mount}]}
    body = {"metadata": {"name": "moorings-cis"}, "template": {"spec": {"containers": [container], "volumes": [{"name": "x", **volume}]}}}
    answer = await target.client.raw("POST", POD_TEMPLATES.path("default"), DRY_RUN, body=orjson.dumps(body))
    return answer.status == 422 and field.encode() in answer.body
