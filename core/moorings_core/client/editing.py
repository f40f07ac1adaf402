"""Changes an object that others may change at the same time. Source: client-go, util/retry (RetryOnConflict)."""

from collections.abc import Awaitable, Callable
from typing import TypeVar

from moorings_core.base.backoff import Backoff
from moorings_core.base.polling import Attempts
from moorings_core.ports.client import Client
from moorings_core.ports.errors import AlreadyExists, Conflict
from moorings_core.ports.objects import Object, Resource, resource_version_of

T = TypeVar("T")
SECONDS = 30.0
"""How long other writers may keep winning."""
PAUSES = Backoff(0.005, 0.5)


async def retry_on_conflict(attempt: Callable[[], Awaitable[T]]) -> T:
    """Return the result of a function that reads and then writes. It is called again if another writer was faster.

    Raises Conflict or AlreadyExists after SECONDS, and whatever else the function raises.
    """
    async for _ in Attempts(SECONDS, PAUSES):
        try:
            return await attempt()
        except (AlreadyExists, Conflict):
            continue
    return await attempt()


async def edit(client: Client, resource: Resource, name: str, namespace: str, change: Callable[[Object], Object | None]) -> bool:
    """Apply the merge patch that `change` returns for the stored object, atomically. Return False if it returns None.

    Raises ApiError, and what `change` raises.
    """

    async def attempt() -> bool:
        stored = await client.get(resource, name, namespace)
        patch = change(stored)
        if patch is None:
            return False
        await client.patch(resource, name, namespace, only_for(stored, patch))
        return True

    return await retry_on_conflict(attempt)


def only_for(stored: Object, patch: Object) -> Object:
    """Return a patch that fails with Conflict if the object has changed since it was read."""
    return patch | {"metadata": patch.get("metadata", {}) | {"resourceVersion": resource_version_of(stored)}}
