"""Lists a collection in pages."""

from collections.abc import AsyncIterator

from moorings_core.ports.client import Client
from moorings_core.ports.errors import NotFound
from moorings_core.ports.objects import Object, Resource

PAGE = 500


async def pages_of(client: Client, resource: Resource, namespace: str = "", *, labels: str = "", fields: str = "") -> AsyncIterator[Object]:
    """Yield the objects of a collection; only one page is in memory. Raises ApiError."""
    page = await client.list(resource, namespace, labels=labels, fields=fields, limit=PAGE)
    while True:
        for item in page.items:
            yield item
        if not page.continue_:
            return
        page = await client.list(resource, namespace, labels=labels, fields=fields, limit=PAGE, continue_=page.continue_)


async def all_of(client: Client, resource: Resource, namespace: str = "", *, labels: str = "") -> list[Object]:
    """Return a whole collection, which is empty if the cluster does not have the kind. Raises ApiError."""
    try:
        return [item async for item in pages_of(client, resource, namespace, labels=labels)]
    except NotFound:
        return []
