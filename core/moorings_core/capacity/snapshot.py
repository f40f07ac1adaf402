"""A snapshot of a cluster: what its scheduler, its admission plugins and its DaemonSet controller read. Only lists are asked for."""

import asyncio
import gc
from collections import defaultdict
from collections.abc import Iterable, Iterator
from contextlib import contextmanager

from moorings_core.client import resources as r
from moorings_core.client.paging import pages_of
from moorings_core.ports.client import Client
from moorings_core.ports.errors import Forbidden, NotFound
from moorings_core.ports.objects import Object, Resource

Snapshot = defaultdict[Resource, list[Object]]
POLICIES = (r.PRIORITY_CLASSES, r.RUNTIME_CLASSES, r.STORAGE_CLASSES, r.LIMIT_RANGES)
"""What admission plugins read, beside namespaces and quotas"""
MUTATING = tuple(
    Resource("admissionregistration.k8s.io", "v1", plural, kind, False)
    for plural, kind in (
        ("mutatingwebhookconfigurations", "MutatingWebhookConfiguration"),
        ("mutatingadmissionpolicies", "MutatingAdmissionPolicy"),
    )
)
NOT_FINISHED = "status.phase!=Succeeded,status.phase!=Failed"
CONNECTIONS = 4
"""Most lists are short, and take less time than a TLS handshake"""


async def take(client: Client, of_scheduler: Iterable[Resource]) -> Snapshot:
    """List them; a resource that the cluster does not serve has no key. Raises ApiError."""
    resources = list(dict.fromkeys((*of_scheduler, *POLICIES, *MUTATING, r.RESOURCE_QUOTAS, r.DAEMON_SETS, r.POD_GROUPS)))
    turns = asyncio.Semaphore(CONNECTIONS)
    async with asyncio.TaskGroup() as tasks:
        lists = {resource: tasks.create_task(_listed(client, resource, turns)) for resource in resources}
    return Snapshot(list, {resource: found for resource, task in lists.items() if (found := task.result()) is not None})


@contextmanager
def without_collector() -> Iterator[None]:
    """A snapshot is millions of objects without cycles, which each full collection would walk through."""
    gc.disable()
    try:
        yield
    finally:
        gc.enable()


async def _listed(client: Client, resource: Resource, turns: asyncio.Semaphore) -> list[Object] | None:
    try:
        async with turns:
            return [_slim(each) async for each in pages_of(client, resource, fields=NOT_FINISHED if resource == r.PODS else "")]
    except NotFound:
        return None
    except Forbidden:
        if resource != r.POD_GROUPS:  # no role has them while their feature gate is off
            raise
        return None


def _slim(obj: Object) -> Object:
    """Leave out the managed fields, which take most of an object's memory."""
    return obj | {"metadata": {name: value for name, value in obj["metadata"].items() if name != "managedFields"}}
