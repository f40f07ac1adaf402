"""Common writes of controllers: status updates, deletions and finalizers."""

from moorings_core.ports.client import Delete, Update
from moorings_core.ports.errors import NotFound
from moorings_core.ports.objects import Object, Resource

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
