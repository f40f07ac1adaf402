"""The scheduler's writes to ResourceClaims. Pure. Those that rest on the claim's state require its version.

Source: bindClaim, Unreserve and PostFilter of kube-scheduler's plugin.
"""

from moorings_core.client.resources import RESOURCE_CLAIMS
from moorings_core.ports.client import Delete, Patch, PatchType, Write
from moorings_core.ports.objects import Object, finalizers_of, key_of, name_of, namespace_of, uid_of

FINALIZER = "resource.kubernetes.io/delete-protection"


def is_protected(claim: Object) -> bool:
    """Whether a claim has the finalizer, which must be there before its allocation."""
    return FINALIZER in finalizers_of(claim)


def protect(claim: Object) -> Write:
    """Add the finalizer."""
    return _patch(claim, {"metadata": {**_version(claim), "finalizers": [*finalizers_of(claim), FINALIZER]}})


def allocate(claim: Object, allocation: Object, pod: Object, timestamp: str) -> Write:
    """Allocate a claim and reserve it for its first pod."""
    status = {"allocation": {**allocation, "allocationTimestamp": timestamp}, "reservedFor": [_consumer(pod)]}
    return _patch(claim, {"metadata": _version(claim), "status": status}, "status")


def reserve(claim: Object, pod: Object) -> Write:
    """Add a pod to the consumers; several pods may do so at once."""
    return _consumers_patch(claim, _consumer(pod))


def unreserve(claim: Object, pod: Object) -> Write:
    """Remove a pod from the consumers."""
    return _consumers_patch(claim, {"$patch": "delete", "uid": uid_of(pod)})


def deallocate(claim: Object) -> Write:
    """Clear the allocation with all that rests on it."""
    return _patch(claim, {"metadata": _version(claim), "status": {"allocation": None, "reservedFor": None, "devices": None}}, "status")


def delete(claim: Object) -> list[Write]:
    """Delete a claim that no running pod has used."""
    key, uid = key_of(claim), claim["metadata"].get("uid", "")
    unprotect = _patch(claim, {"metadata": {"uid": uid, "$deleteFromPrimitiveList/finalizers": [FINALIZER]}}, type="strategic")
    return [unprotect, Delete(RESOURCE_CLAIMS, key.namespace, key.name, uid)]


def _consumer(pod: Object) -> Object:
    return {"resource": "pods", "name": name_of(pod), "uid": uid_of(pod)}


def _consumers_patch(claim: Object, entry: Object) -> Write:
    return _patch(claim, {"metadata": {"uid": claim["metadata"].get("uid")}, "status": {"reservedFor": [entry]}}, "status", "strategic")


def _version(claim: Object) -> Object:
    return {"resourceVersion": claim["metadata"].get("resourceVersion")}


def _patch(claim: Object, patch: Object, subresource: str = "", type: PatchType = "merge") -> Write:
    return Patch(RESOURCE_CLAIMS, namespace_of(claim), name_of(claim), patch, type, subresource)
