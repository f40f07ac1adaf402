"""The objects that a cluster's health is judged by."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from moorings_core.base.time_slice import TimeSlice
from moorings_core.client import resources
from moorings_core.client.paging import pages_of
from moorings_core.ports.client import Client
from moorings_core.ports.errors import NotFound
from moorings_core.ports.objects import Object, Resource

from .driver_findings import Waiting, waiting_objects

SLICE_SECONDS = 0.001
"""Short, because reading the next page adds to it"""


@dataclass(frozen=True, slots=True)
class Snapshot:
    """In a server the objects are those of its cache: never change one."""

    server_leases: Sequence[Object]
    nodes: Sequence[Object]
    services: Sequence[Object]
    api_services: Sequence[Object]
    swaps: Sequence[Object]
    moves: Sequence[Object]
    volumes: Sequence[Object]
    claims: Sequence[Object]
    attachments: Sequence[Object]
    waiting: Mapping[str, Waiting]
    warnings: Sequence[Object]
    """Events, which are read only while something is waiting"""
    backups: Sequence[Object]
    schedules: Sequence[Object]
    repositories: Sequence[Object]
    service_cidrs: Sequence[Object] = ()

    @classmethod
    async def read(cls, client: Client) -> Snapshot:
        """List them. Raises ApiError."""
        volumes = await _list(client, resources.PERSISTENT_VOLUMES)
        claims = await _list(client, resources.PERSISTENT_VOLUME_CLAIMS)
        waiting = await asyncio.to_thread(waiting_objects, claims, volumes)
        return cls(
            server_leases=await _list(client, resources.LEASES, "kube-system", labels=resources.API_SERVER_LEASES),
            nodes=await _list(client, resources.NODES),
            services=await _list(client, resources.SERVICES),
            api_services=await _list(client, resources.API_SERVICES),
            swaps=await _list(client, resources.BACKEND_SWAPS),
            moves=await _list(client, resources.VOLUME_MOVES),
            volumes=volumes,
            claims=claims,
            attachments=await _list(client, resources.VOLUME_ATTACHMENTS),
            waiting=waiting,
            warnings=(await client.list(resources.EVENTS, fields="type=Warning")).items if waiting else (),
            backups=await _list(client, resources.VOLUME_BACKUPS),
            schedules=await _list(client, resources.BACKUP_SCHEDULES),
            repositories=await _list(client, resources.BACKUP_REPOSITORIES),
            service_cidrs=await _list(client, resources.SERVICE_CIDRS),
        )


async def _list(client: Client, resource: Resource, namespace: str = "", *, labels: str = "") -> list[Object]:
    """The server's own client never waits, so this has to let requests in."""
    await asyncio.sleep(0)
    time_slice = TimeSlice(SLICE_SECONDS)
    objects = []
    try:
        async for obj in pages_of(client, resource, namespace, labels=labels):
            objects.append(obj)
            await time_slice.maybe_yield()
    except NotFound:  # the kind's CRD is not installed
        return []
    return objects
