"""Reads, creates and deletes objects that may or may not exist."""

from contextlib import suppress

from moorings_core.ports.client import Client
from moorings_core.ports.errors import AlreadyExists, Conflict, NotFound
from moorings_core.ports.objects import Object, Resource, name_of, namespace_of, uid_of


async def find(client: Client, resource: Resource, name: str, namespace: str = "") -> Object | None:
    """Return an object, or None if it does not exist. Raises ApiError."""
    try:
        return await client.get(resource, name, namespace)
    except NotFound:
        return None


async def is_gone(client: Client, resource: Resource, obj: Object) -> bool:
    """Whether an object has been deleted. A successor with the same name does not count. Raises ApiError."""
    found = await find(client, resource, name_of(obj), namespace_of(obj))
    return found is None or uid_of(found) != uid_of(obj)


async def create_or_get(client: Client, resource: Resource, obj: Object) -> Object:
    """Create an object, or return the one that has its name already. Raises ApiError."""
    try:
        return await client.create(resource, obj)
    except AlreadyExists:
        return await client.get(resource, name_of(obj), namespace_of(obj))


async def get_or_create(client: Client, resource: Resource, obj: Object) -> Object:
    """Like `create_or_get`, but read first: a create needs more rights, and runs admission even if the object exists."""
    return await find(client, resource, name_of(obj), namespace_of(obj)) or await create_or_get(client, resource, obj)


async def delete_exactly(client: Client, resource: Resource, obj: Object) -> None:
    """Delete an object unless it is gone. A successor with the same name stays. Raises ApiError."""
    with suppress(NotFound, Conflict):
        await client.delete(resource, name_of(obj), namespace_of(obj), uid=uid_of(obj))
