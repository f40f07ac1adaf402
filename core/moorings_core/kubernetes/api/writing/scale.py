"""The scale subresource: any workload with replicas as an autoscaling/v1 Scale.

The scale shows the manager of the replicas, and a client that applies a scale becomes a manager of the workload. Source: apimachinery
managedfields.ScaleHandler.
"""

from collections.abc import Sequence

from moorings_core.base.scheme.custom_resources import served_kinds
from moorings_core.base.scheme.custom_resources.printer_columns import path
from moorings_core.base.scheme.field_errors import invalid
from moorings_core.base.scheme.kinds import Kind
from moorings_core.base.scheme.printer_column import NONE, selector
from moorings_core.base.scheme.validation import to_invalid
from moorings_core.kubernetes.api.formats.json_body import deep_copy
from moorings_core.kubernetes.api.requests import status_errors
from moorings_core.kubernetes.api.server_side_apply.field_paths import Path
from moorings_core.kubernetes.api.server_side_apply.fields_v1 import difference, holds, in_order, tree_of
from moorings_core.ports.errors import ApiError, BadRequest
from moorings_core.ports.objects import Object, Resource, name_of, spec_of

VERSION = "autoscaling/v1"
REPLICAS = ("f:spec", "f:replicas")
SCALES = Resource("autoscaling", "v1", "scales", "Scale", True)


def scale_of(resource: Resource, obj: Object) -> Object:
    """Return the scale of a workload."""
    names = ("name", "namespace", "uid", "resourceVersion", "creationTimestamp")
    metadata = {k: obj["metadata"][k] for k in names if k in obj["metadata"]}
    custom = served_kinds.of(resource)
    if custom is not None and custom.scale is not None:
        return _custom(custom.scale, obj, metadata)
    given = obj["spec"].get("selector")
    wanted = {"matchLabels": given} if resource.plural == "replicationcontrollers" else given
    text = selector(wanted)
    return {
        "kind": "Scale",
        "apiVersion": VERSION,
        "metadata": metadata,
        "spec": _wanted(obj["spec"].get("replicas", 0)),
        "status": {"replicas": obj.get("status", {}).get("replicas", 0), "selector": "" if text == NONE else text},
    }


def _custom(places: Object, obj: Object, metadata: Object) -> Object:
    """Return the scale of an object of a custom kind, whose definition has the paths of its replicas. Raises Invalid."""
    replicas, ready, chosen = (path(places.get(f) or ".")(obj) for f in ("specReplicasPath", "statusReplicasPath", "labelSelectorPath"))
    if not replicas or replicas[0] is None:
        text = f"the spec replicas field {places['specReplicasPath']} does not exist"
        raise ApiError(f"Internal error occurred: {text}", details={"causes": [{"message": text}]})
    status: Object = {"replicas": ready[0] if ready and isinstance(ready[0], int) else 0}
    if places.get("labelSelectorPath") and chosen and isinstance(chosen[0], str):
        status["selector"] = chosen[0]
    body = {"spec": _wanted(replicas[0]), "status": status}
    return {"kind": "Scale", "apiVersion": VERSION, "metadata": metadata, **body}


def _wanted(replicas: int) -> Object:
    return {"replicas": replicas} if replicas else {}


def replicas_path(kind: Kind) -> str:
    """Return the JSON path of the desired replicas of a workload."""
    return ".spec.replicas" if kind.custom is None else str((kind.custom.scale or {}).get("specReplicasPath", ""))


def apply_scale(obj: Object, scale: Object, place: str = ".spec.replicas") -> Object:
    """Return the workload with the replicas of a scale; place: their path. Raises BadRequest, Invalid."""
    replicas = spec_of(scale).get("replicas", 0)
    if not isinstance(replicas, int) or isinstance(replicas, bool):
        raise BadRequest('Scale in version "v1" cannot be handled as a Scale: spec.replicas is not a number')
    if replicas < 0:
        error = invalid("spec.replicas", replicas, "must be greater than or equal to 0")
        raise to_invalid(SCALES, name_of(obj), [error])
    new: Object = deep_copy(obj)
    holder = new
    *above, last = place.strip(".").split(".")
    for name in above:
        holder = holder.setdefault(name, {})
    holder[last] = replicas
    return new


def check_scale(resource: Resource, obj: Object, scale: Object) -> None:
    """Refuse a scale whose name, namespace, uid or resourceVersion is not this workload's. Raises BadRequest, Conflict."""
    given, have = scale.get("metadata") or {}, obj["metadata"]
    if given.get("name") not in (None, "", have["name"]):
        raise BadRequest(f"the name of the object ({given['name']}) does not match the name on the URL ({have['name']})")
    if given.get("uid") and given["uid"] != have["uid"]:
        text = f"Precondition failed: UID in precondition: {given['uid']}, UID in object meta: {have['uid']}"
        raise status_errors.conflict(resource, have["name"], text)
    if given.get("resourceVersion") and given["resourceVersion"] != have["resourceVersion"]:
        raise status_errors.conflict(resource, have["name"])


def managers(entries: Sequence[Object], place: str) -> list[Object]:
    """Return a workload's managedFields as its scale has them; place: the path of its replicas."""
    path = _elements(place)
    return [{**entry, "apiVersion": VERSION, "fieldsV1": tree_of(REPLICAS)} for entry in entries if holds(entry["fieldsV1"], path)]


def managed_fields_of_scale(entries: Sequence[Object], scales: Sequence[Object], version: str, place: str) -> list[Object]:
    """Return a workload's managedFields with those of its changed scale: a manager that the scale does not name loses the replicas."""
    path, left = _elements(place), {_name(entry): entry for entry in scales}
    found = []
    for entry in entries:
        fields = in_order(entry["fieldsV1"])
        if holds(fields, path) and left.pop(_name(entry), None) is None:
            fields = difference(fields, tree_of(path))
        if fields:
            found.append({**entry, "fieldsV1": fields})
    return found + [{**entry, "apiVersion": version, "fieldsV1": tree_of(path)} for entry in left.values()]


def _elements(place: str) -> Path:
    return tuple(f"f:{name}" for name in place.strip(".").split("."))


def _name(entry: Object) -> tuple[str, ...]:
    return tuple(entry.get(field, "") for field in ("manager", "operation", "subresource"))
