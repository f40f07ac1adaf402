"""Common writes of controllers: status updates, deletions and finalizers."""

from collections.abc import Sequence

from moorings_core.client.resources import PODS
from moorings_core.ports.client import Delete, Patch, Update
from moorings_core.ports.errors import ApiError, NotFound
from moorings_core.ports.objects import Object, Resource, name_of

from .framework import Intent, PendingEvent


def status(resource: Resource, obj: Object, new: Object) -> list[Intent]:
    """Write a status if it differs, for exactly the version that was read; otherwise it is a Conflict and reconciled again."""
    if new == obj.get("status", {}):
        return []
    return [Intent(Update(resource, {**obj, "status": new}, subresource="status"), ignored_errors=(NotFound,))]


def delete(
    resource: Resource, obj: Object, *, done: PendingEvent | None = None, failed: PendingEvent | None = None, grace: int | None = None
) -> Intent:
    """Delete this incarnation of an object, and what depends on it (Jobs would leave it behind); an absent object counts as success."""
    metadata = obj["metadata"]
    namespace, name, uid = metadata.get("namespace", ""), metadata["name"], metadata["uid"]
    write = Delete(resource, namespace, name, uid=uid, grace=grace, propagation="Background")
    return Intent(write, done, failed, ignored_errors=(NotFound,))


def without_finalizer(resource: Resource, obj: Object, finalizer: str) -> Intent:
    """Take a finalizer off, from exactly the object that was read."""
    metadata = obj["metadata"]
    left = [each for each in metadata.get("finalizers") or () if each != finalizer]
    return Intent(Update(resource, {**obj, "metadata": {**metadata, "finalizers": left}}), ignored_errors=(NotFound,))


def with_finalizer(resource: Resource, obj: Object, finalizer: str) -> Intent:
    """Put a finalizer on."""
    metadata = obj["metadata"]
    finalizers = [*(metadata.get("finalizers") or ()), finalizer]
    return Intent(Update(resource, {**obj, "metadata": {**metadata, "finalizers": finalizers}}), ignored_errors=(NotFound,))


def delete_pod(owner: Object, pod: Object) -> Intent:
    """Delete a pod, and tell its owner how that went."""
    done = PendingEvent(owner, "Normal", "SuccessfulDelete", f"Deleted pod: {name_of(pod)}")
    failed = PendingEvent(owner, "Warning", "FailedDelete", "Error deleting: {error}")
    return delete(PODS, pod, done=done, failed=failed)


def set_owners(resource: Resource, obj: Object, references: Sequence[Object], *ignored: type[ApiError]) -> Intent:
    """Replace the owner references of this version of an object. An absent object counts as success, and so do the ignored errors."""
    metadata = obj["metadata"]
    guard = {"uid": metadata["uid"], "resourceVersion": metadata["resourceVersion"]}
    patch: Object = {"metadata": {**guard, "ownerReferences": list(references) or None}}
    return Intent(Patch(resource, metadata.get("namespace", ""), metadata["name"], patch), ignored_errors=(NotFound, *ignored))
