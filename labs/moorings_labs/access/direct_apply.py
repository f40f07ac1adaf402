"""Creates the objects of `kubectl apply` that do not exist yet, with the request that kubectl would send. Changes are left to kubectl.

Source: k8s.io/kubectl/pkg/cmd/apply, applyOneObject, and pkg/util, CreateApplyAnnotation.
"""

from __future__ import annotations

import http.client
import json
import re
from pathlib import Path
from typing import NamedTuple

from moorings_core.client import resources
from moorings_core.ports.objects import Object, Resource

from . import plain_yaml
from .api_connection import FAILURES, request

LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"
OPTIONS = "?fieldManager=kubectl-client-side-apply&fieldValidation=Strict"
NAME = re.compile(r"\w[\w.:-]*", re.ASCII)
GO_ESCAPES = {ord(sign): f"\\u{ord(sign):04x}" for sign in "<>&\u2028\u2029"}
"""Source: Go's encoding/json"""
KINDS = {(kind.api_version, kind.kind): kind for kind in vars(resources).values() if isinstance(kind, Resource)}


class Remainder(NamedTuple):
    """The manifests that kubectl has to apply, and what it would have printed for those before them."""

    text: str
    output: str = ""


class _Manifest(NamedTuple):
    text: str
    resource: Resource
    body: Object


def create_new(file: Path, text: str, namespace: str) -> Remainder | None:
    """Create objects in their order, up to the first that exists or is refused. Return None if all were created."""
    try:
        manifests = _manifests(text, namespace)
    except plain_yaml.NotPlain:
        return Remainder(text)
    output = ""
    for index, manifest in enumerate(manifests):
        if not _create(file, manifest, namespace):
            return Remainder("".join(f"---\n{later.text}" for later in manifests[index:]) if index else text, output)
        kind = ".".join(filter(None, (manifest.resource.kind.lower(), manifest.resource.group)))
        output += f"{kind}/{manifest.body['metadata']['name']} created\n"
    return None


def _manifests(text: str, namespace: str) -> list[_Manifest]:
    values = ((document, plain_yaml.parse(document)) for document in plain_yaml.split(text))
    manifests = [_manifest(document, value, namespace) for document, value in values if value is not None]
    if not manifests or not NAME.fullmatch(namespace):
        raise plain_yaml.NotPlain
    return manifests


def _manifest(document: str, value: object, namespace: str) -> _Manifest:
    match value:
        case {"apiVersion": str(version), "kind": str(kind), "metadata": {"name": str(name)}} if isinstance(value, dict):
            resource = KINDS.get((version, kind))
            if resource and NAME.fullmatch(name):
                return _Manifest(document, resource, _annotated(value, namespace if resource.namespaced else ""))
    raise plain_yaml.NotPlain


def _annotated(given: Object, namespace: str) -> Object:
    metadata = {"annotations": {}} | ({"namespace": namespace} if namespace else {}) | given["metadata"]
    annotations = metadata["annotations"]
    if metadata.get("namespace", "") != namespace or not isinstance(annotations, dict) or LAST_APPLIED in annotations:
        raise plain_yaml.NotPlain
    applied = json.dumps(given | {"metadata": metadata}, sort_keys=True, separators=(",", ":"), ensure_ascii=False)
    return given | {"metadata": metadata | {"annotations": annotations | {LAST_APPLIED: applied.translate(GO_ESCAPES) + "\n"}}}


def _create(file: Path, manifest: _Manifest, namespace: str) -> bool:
    """It looks first, because admission and quotas would see the creation of an object that exists."""
    collection = manifest.resource.path(namespace)
    try:
        is_new = request(file, "GET", f"{collection}/{manifest.body['metadata']['name']}").status == http.client.NOT_FOUND
        return is_new and request(file, "POST", collection + OPTIONS, manifest.body).status == http.client.CREATED
    except FAILURES:
        return False
