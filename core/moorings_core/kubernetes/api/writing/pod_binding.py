"""Subresource pods/binding: assigns a pod to a node. A cluster that fills up binds thousands a second, so this has a path of its own.

Source: upstream's pod storage, BindingREST.
"""

from dataclasses import replace

from moorings_core.base.scheme.field_errors import invalid, not_supported, required
from moorings_core.base.values import names
from moorings_core.kubernetes.api.requests import status_errors
from moorings_core.ports.errors import ApiError
from moorings_core.ports.objects import Key, Object, Resource, status_of
from moorings_core.ports.timestamps import now


def _shown(resource: Resource) -> Resource:
    """Return the name of a pod's binding in error messages."""
    return replace(resource, plural=f"{resource.plural}/binding")


def bind(resource: Resource, key: Key, pod: Object, binding: Object) -> Object:
    """Return a stored pod on the node that a binding names; what has not changed is shared. Raises ApiError, Conflict."""
    node = _target(binding)
    problem = _precondition(binding.get("metadata") or {}, pod["metadata"])
    if problem:
        raise status_errors.conflict(resource, key.name, f"Precondition failed: {problem}")
    if "deletionTimestamp" in pod["metadata"]:
        raise status_errors.conflict(_shown(resource), key.name, f"pod {key.name} is being deleted, cannot be assigned to a host")
    if pod["spec"].get("nodeName"):
        text = f'pod {key.name} is already assigned to node "{pod["spec"]["nodeName"]}"'
        raise status_errors.conflict(_shown(resource), key.name, text)
    if pod["spec"].get("schedulingGates"):
        raise status_errors.conflict(_shown(resource), key.name, f"pod {key.name} has non-empty .spec.schedulingGates")
    metadata, given = dict(pod["metadata"]), binding.get("metadata") or {}
    for field in ("labels", "annotations"):
        if given.get(field):
            metadata[field] = {**(metadata.get(field) or {}), **given[field]}
    status = with_condition(pod, {"type": "PodScheduled", "status": "True"})
    status.pop("nominatedNodeName", None)  # a nomination ends with the binding
    return {**pod, "metadata": metadata, "spec": {**pod["spec"], "nodeName": node}, "status": status}


def with_condition(pod: Object, condition: Object) -> Object:
    """Return a pod's status with a condition that is new."""
    status = status_of(pod)
    others = [c for c in status.get("conditions") or () if c["type"] != condition["type"]]
    return {**status, "conditions": [*others, {"lastProbeTime": None, **condition, "lastTransitionTime": now()}]}


def _target(binding: Object) -> str:
    """Return the node that a binding names. Raises ApiError."""
    target = binding.get("target") or {}
    kind, name = target.get("kind") or "", target.get("name") or ""
    found = [] if kind in ("", "Node") else [not_supported("target.kind", kind, ("Node", "<empty>"))]
    if not name:
        found.append(required("target.name"))
    elif not found:
        found = [invalid("target.name", name, text) for text in names.complaints(names.subdomain, name)]
    if found:
        texts = ", ".join(map(str, found))
        raise ApiError(texts if len(found) == 1 else f"[{texts}]", reason="")
    return str(name)


def _precondition(given: Object, have: Object) -> str:
    """Return which precondition of a binding (UID, resourceVersion) fails."""
    for field, name in (("uid", "UID"), ("resourceVersion", "ResourceVersion")):
        if given.get(field) and given[field] != have[field]:
            return f"{name} in precondition: {given[field]}, {name} in object meta: {have[field]}"
    return ""
