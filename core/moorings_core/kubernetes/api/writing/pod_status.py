"""Writes of a pod's status that leave its spec alone: the spec is most of a pod, and is neither copied, checked nor defaulted again.

The new pod then shares the stored one's spec, by which the planner knows. A spec that a client has sent is never the same object.
"""

from collections.abc import Callable
from typing import Any

from moorings_core.ports.client import PatchType
from moorings_core.ports.errors import ApiError
from moorings_core.ports.objects import Object, Resource


def is_pod_status(resource: Resource, subresource: str) -> bool:
    """Whether a write is of a pod's status; the defaults of other kinds' statuses may depend on their specs."""
    return subresource == "status" and resource.plural == "pods" and not resource.group


def patches_only_status(patch: Any, patch_type: PatchType) -> bool:
    """Whether a patch has only a status, and perhaps preconditions."""
    if patch_type not in ("merge", "strategic") or not isinstance(patch, dict) or not patch.keys() <= {"status", "metadata"}:
        return False
    metadata = patch.get("metadata", {})
    return isinstance(metadata, dict) and metadata.keys() <= {"uid", "resourceVersion"}


def keeping_spec(change: Callable[[Object], Object], pod: Object) -> Object:
    """Return change(pod) with the pod's own spec. It has no managedFields: a write to a subresource takes those of the stored object."""
    metadata = {name: value for name, value in pod["metadata"].items() if name != "managedFields"}
    try:
        new = change({**pod, "metadata": metadata, "spec": {}})
    except ApiError:
        return change(pod)  # an error may quote the whole pod
    new["spec"] = pod["spec"]
    return new
