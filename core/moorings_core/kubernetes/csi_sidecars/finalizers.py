"""Finalizers of an object, written for exactly the version that was read."""

from collections.abc import Sequence

from moorings_core.ports.client import Client
from moorings_core.ports.objects import Object, Resource, finalizers_of, name_of, namespace_of, resource_version_of


def has(obj: Object, finalizer: str) -> bool:
    """Whether an object has a finalizer."""
    return finalizer in finalizers_of(obj)


def with_(obj: Object, finalizer: str) -> list[str]:
    """Return an object's finalizers and one more."""
    return [*finalizers_of(obj), finalizer]


def without(obj: Object, finalizer: str) -> list[str]:
    """Return an object's finalizers less one."""
    return [each for each in finalizers_of(obj) if each != finalizer]


async def set_finalizers(client: Client, resource: Resource, obj: Object, finalizers: Sequence[str]) -> Object:
    """Write finalizers. Raises Conflict where the object has changed since it was read."""
    metadata = {"finalizers": list(finalizers), "resourceVersion": resource_version_of(obj)}
    return await client.patch(resource, name_of(obj), namespace_of(obj), {"metadata": metadata})
