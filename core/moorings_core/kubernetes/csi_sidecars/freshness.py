"""Confirms a cached object before data is deleted on its account."""

from moorings_core.client.lookup import find
from moorings_core.ports.client import Client
from moorings_core.ports.objects import Object, Resource, name_of


async def is_current(client: Client, resource: Resource, cached: Object) -> bool:
    """Whether the API still has this version. A cache may have missed a change to Retain; its watch will bring that. Raises ApiError."""
    live = await find(client, resource, name_of(cached))
    return live is not None and all(live["metadata"][field] == cached["metadata"][field] for field in ("uid", "resourceVersion"))
