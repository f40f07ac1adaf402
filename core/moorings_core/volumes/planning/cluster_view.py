"""What decides on moves, read once from the API into the form that controllers see."""

import asyncio
import time
from collections.abc import Sequence

from moorings_core.client import resources
from moorings_core.client.paging import pages_of
from moorings_core.kubernetes.controllers.framework import Cache, View
from moorings_core.ports.client import Client
from moorings_core.ports.errors import Forbidden, MooringsError, NotFound
from moorings_core.ports.objects import Object, Resource
from moorings_core.volumes.controllers.future_pods import WORKLOADS
from moorings_core.volumes.controllers.moves.controller import VolumeMoveController
from moorings_core.volumes.controllers.moves.switch import IN_PLACE, Switch
from moorings_core.volumes.controllers.moves.upstream.movers import MoverImage
from moorings_core.volumes.controllers.moves.upstream.switch import Recreating

PAGE = 500


class NoMoves(MooringsError):
    """The cluster's API has no VolumeMoves."""


async def read_view(client: Client, namespace: str = "") -> View:
    """Return claims, workloads and moves of a namespace or all, and all volumes, classes and nodes. Raises ApiError, NoMoves."""
    controller = VolumeMoveController()
    watches = [*controller.watches(), *filter(None, [controller.adopt(resources.VOLUME_MOVES)])]
    caches = {watch.resource: Cache(watch.resource, time.monotonic) for watch in watches}
    everywhere = (resources.CSI_STORAGE_CAPACITIES,)
    lists = await asyncio.gather(
        *(_visible(client, each, namespace if each.namespaced and each not in everywhere else "") for each in caches)
    )
    for watch, items in zip(watches, lists, strict=True):
        for name, function in watch.indexes.items():
            caches[watch.resource].add_index(name, function)
        for obj in items:
            caches[watch.resource].observe(None, obj)
    return View(caches)


async def is_upstream(client: Client) -> bool:
    """Whether the API server is not moorings' own. Raises ApiError."""
    try:
        version = await client.document("/version", {})
    except NotFound:  # a client in the server's process
        return False
    return not str(version.get("gitVersion", "")).endswith("+moorings")


async def switch_of(client: Client) -> Switch:
    """Return how the cluster's controller switches claims. A plan creates no mover, so it needs no image. Raises ApiError."""
    return Recreating(MoverImage("")) if await is_upstream(client) else IN_PLACE


async def _visible(client: Client, resource: Resource, namespace: str) -> Sequence[Object]:
    """A role for moves need not include workloads. The controller sees them, and places the volume."""
    try:
        return await listed(client, resource, namespace)
    except Forbidden:
        if resource not in WORKLOADS:
            raise
        return ()


async def listed(client: Client, resource: Resource, namespace: str = "", *, labels: str = "") -> Sequence[Object]:
    """Return a collection, read in pages. Raises ApiError, NoMoves."""
    try:
        return [item async for item in pages_of(client, resource, namespace, labels=labels)]
    except NotFound:
        if resource == resources.VOLUME_MOVES:
            raise NoMoves("this cluster's server can't move volumes: install the chart with moves.enabled=true") from None
        return ()
