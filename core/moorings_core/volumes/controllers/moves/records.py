"""Objects whose immutable fields a move changes by deleting and creating them. Meanwhile the move's status has a record of each.

Source: upstream's documentation of Server-Side Apply, "Field management": whoever creates an object owns all its fields, and only an
update can write managedFields.
"""

import json
import re

from moorings_core.base.values.quantity import compare
from moorings_core.kubernetes.controllers.framework import Answer, Intent, TrialCreate
from moorings_core.ports.client import Create, Delete, Patch
from moorings_core.ports.errors import AlreadyExists, ApiError, NotFound
from moorings_core.ports.objects import Object, Resource, name_of, namespace_of, resource_version_of, uid_of

COPIED = ("name", "namespace", "labels", "annotations", "ownerReferences")
QUOTA = re.compile(r"exceeded quota: \S+ requested: \S+ used: (\S+), limited: (\S+)$")
"""Source: k8s.io/apiserver, pkg/admission/plugin/resourcequota, CheckRequest"""


def record_of(obj: Object) -> Object:
    """Return what has to survive of an object, and its uid. Changes of its status don't alter the record."""
    metadata = {field: obj["metadata"][field] for field in (*COPIED, "uid") if obj["metadata"].get(field)}
    managers = [entry for entry in obj["metadata"].get("managedFields") or () if not entry.get("subresource")]
    return {"metadata": metadata | ({"managedFields": managers} if managers else {}), "spec": obj["spec"]}


def manifest_of(resource: Resource, record: Object) -> Object:
    """Return a record as an object to create."""
    metadata = {field: value for field, value in record["metadata"].items() if field in COPIED}
    return {"apiVersion": resource.api_version, "kind": resource.kind, "metadata": metadata, "spec": record["spec"]}


def trial(resource: Resource, manifest: Object) -> TrialCreate:
    """Return the dry run of a successor's creation."""
    return TrialCreate(resource, json.dumps(manifest, sort_keys=True))


def refusal(answer: Answer) -> str:
    """Return why a `trial` has failed, or ""."""
    is_refused = isinstance(answer, ApiError) and not isinstance(answer, AlreadyExists) and not _fits_in_place(str(answer))
    return str(answer) if is_refused else ""


def _fits_in_place(error: str) -> bool:
    """Whether a quota refuses only because it also counts the present object, which is gone before its successor is created."""
    found = QUOTA.search(error)
    if found is None:
        return False
    used, limited = (dict(pair.split("=") for pair in amounts.split(",")) for amounts in found.groups())
    return all(compare(amount, limited[name]) <= 0 for name, amount in used.items())


def delete(resource: Resource, obj: Object) -> Intent:
    """Delete exactly the version that was recorded, and keep what it owns."""
    write = Delete(resource, namespace_of(obj), name_of(obj), uid=uid_of(obj), propagation="Orphan", version=resource_version_of(obj))
    return Intent(write, ignored_errors=(NotFound,))


def create(resource: Resource, manifest: Object) -> Intent:
    """Create the successor of a recorded object."""
    return Intent(Create(resource, manifest), ignored_errors=(AlreadyExists,))


def restore_managers(resource: Resource, obj: Object, record: Object, mark: str) -> Intent:
    """Give the fields back to their managers, whose next apply would conflict otherwise, and remove the annotation `mark`."""
    metadata = {"uid": uid_of(obj), "annotations": {mark: None}, "managedFields": record["metadata"].get("managedFields") or [{}]}
    return Intent(Patch(resource, namespace_of(obj), name_of(obj), {"metadata": metadata}), ignored_errors=(NotFound,))
