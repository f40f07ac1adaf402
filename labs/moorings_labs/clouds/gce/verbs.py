"""The methods that all collections share: get, insert, patch, update, delete, setLabels."""

import re

from moorings_core.base.values.merge_patch import merge_patch

from .call import Call
from .cloud import Cloud
from .documents import Json
from .errors import exists, in_use, invalid, stale
from .registry import CHANGED, PREPARE

NAME = "Must be a match of regex '(?:[a-z](?:[-a-z0-9]{0,61}[a-z0-9])?)'"
FIXED = {"firewalls": {"network", "direction"}, "backendServices": {"loadBalancingScheme", "network"}}
"""Fields beside the name that can't be changed"""


def get(cloud: Cloud, call: Call) -> Json:
    return cloud.view(call.path)


def insert(cloud: Cloud, call: Call) -> Json:
    path, resource = prepare(cloud, call.path, call.body)
    cloud.make(path, resource)
    undo = lambda: cloud.remove(path)  # noqa: E731
    return cloud.operations.start(call, lambda: cloud.ready(path), target=path, undo=undo, exclusive=True)


def prepare(cloud: Cloud, parent: str, body: Json) -> tuple[str, Json]:
    """Return the path and the content of a resource that can be made. Raises GceError."""
    resource = cloud.links.expand({key: value for key, value in body.items() if value is not None})
    if not resource.get("name"):
        raise invalid("resource.name", "", NAME)
    check_labels(resource.get("labels", {}))
    path = f"{parent}/{resource['name']}"
    if cloud.store.get(path) is not None:
        raise exists(cloud.links.short(path))
    cloud.check_references(resource)
    if complete := PREPARE.get(parent.rpartition("/")[2]):
        complete(cloud, path, resource)
    cloud.quotas.check(path, resource)
    return path, resource


def check_labels(labels: Json) -> None:
    """Source: "Requirements for labels" in Compute Engine's docs."""
    for key, value in labels.items():
        if not re.fullmatch(r"[^\W\d_][\w-]{0,62}=[\w-]{0,63}", f"{key}={value}") or key + value != (key + value).lower():
            raise invalid("resource.labels", f"{key}={value}", "Labels can only contain lowercase letters, digits, underscores and dashes.")


def patch(cloud: Cloud, call: Call) -> Json:
    """Change some fields, by the rules of JSON merge patch."""
    before = cloud.require(call.path)
    return change(cloud, call, before, merge_patch(before, cloud.links.expand(given(cloud, call))))


def update(cloud: Cloud, call: Call) -> Json:
    """Change all fields: those that are not in the body lose their values."""
    before = cloud.require(call.path)
    kept = {key: value for key, value in before.items() if key.startswith("_") or key in server_fields(cloud, call.collection)}
    body = {key: value for key, value in given(cloud, call).items() if value is not None}
    return change(cloud, call, before, kept | cloud.links.expand(body))


def server_fields(cloud: Cloud, collection: str) -> set[str]:
    return cloud.api.output_only(collection) | {"fingerprint", "labelFingerprint", "labels"}


def given(cloud: Cloud, call: Call) -> Json:
    """Return what a client may change: the fields of the server come back from clients that have read the resource, and are ignored."""
    return {key: value for key, value in call.body.items() if key not in server_fields(cloud, call.collection)}


def change(cloud: Cloud, call: Call, before: Json, after: Json) -> Json:
    """Check a change and start it."""
    cloud.operations.require_free(call.path)
    check_fingerprint(cloud, call, before)
    after.setdefault("name", before["name"])
    for field in {"name"} | FIXED.get(call.collection, set()):
        if field in after and after[field] != before.get(field, after[field]):
            raise invalid(f"resource.{field}", after[field], "The field can't be changed.")
    cloud.check_references(after, before)
    if check := CHANGED.get(call.collection):
        check(cloud, call.path, before, after)
    elif complete := PREPARE.get(call.collection):
        complete(cloud, call.path, after)
    cloud.quotas.check(call.path, after, before)
    return cloud.operations.start(call, lambda: cloud.put(call.path, after))


def check_fingerprint(cloud: Cloud, call: Call, before: Json) -> None:
    """Compare the fingerprint of a change; whether one has to be there is in the document's text."""
    field = cloud.api.properties(call.collection).get("fingerprint", {})
    sent = call.body.get("fingerprint")
    needed = "must be provided in order to update" in " ".join(field.get("description", "").split())
    if field and (sent or needed) and sent != before["fingerprint"]:
        raise stale()


def delete(cloud: Cloud, call: Call) -> Json:
    cloud.require(call.path)
    cloud.operations.require_free(call.path)
    if users := cloud.store.users(call.path, soft=False):
        raise in_use(call.collection[:-1], cloud.links.short(call.path), cloud.links.short(users[0]))
    return cloud.operations.start(call, lambda: cloud.remove(call.path), exclusive=True)


def set_labels(cloud: Cloud, call: Call) -> Json:
    before = cloud.require(call.path)
    if call.body.get("labelFingerprint") != before["labelFingerprint"]:
        raise stale("labels fingerprint")
    labels = call.body.get("labels", {})
    return cloud.operations.start(call, lambda: cloud.put(call.path, cloud.require(call.path) | {"labels": labels}))
