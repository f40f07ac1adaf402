"""Defaults, validates and admits objects as the cluster would, by an API server in this process that has the cluster's policies.

A dry run on the cluster itself would need the right to create pods, and could not know a namespace or a class of the same manifest.
"""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress

from moorings_core.client.resources import NAMESPACES, PODS, RESOURCE_QUOTAS, SERVICE_ACCOUNTS
from moorings_core.kubernetes.api.formats.json_body import deep_copy
from moorings_core.kubernetes.api.local_client import LocalClient
from moorings_core.kubernetes.api.requests.context import MASTERS, Context, User, WriteOptions
from moorings_core.kubernetes.api.rest_storage import RestStorage
from moorings_core.kubernetes.store.memory import MemoryStore
from moorings_core.ports.cluster import ClusterConfig, ServerConfig
from moorings_core.ports.errors import AlreadyExists
from moorings_core.ports.feature_gates import GENERIC_WORKLOAD
from moorings_core.ports.objects import Object, Resource, namespace_of, status_of

USER = User("what-if", (MASTERS,))
KEPT = ("name", "generateName", "namespace", "labels", "annotations", "ownerReferences")


class DryRun:
    """Methods raise ApiError where the cluster would refuse."""

    def __init__(self, core: RestStorage) -> None:
        self._core, self._client = core, LocalClient(core, USER)

    async def create(self, resource: Resource, obj: Object, *, strict: bool = True, keep: bool = True) -> Object:
        """Return an object as it would be stored. strict: an unknown field is an error, as it is for kubectl."""
        given = deep_copy(obj | {"metadata": {name: value for name, value in obj["metadata"].items() if name in KEPT}})
        if resource == PODS:
            await self._service_account(given)
        context = Context(USER, WriteOptions(field_validation="Strict" if strict else "Ignore", dry_run=not keep))
        made: Object = deep_copy(await self._core.writer.create(self._core.kind(resource), namespace_of(given), given, context))
        made["metadata"].pop("managedFields", None)
        return made

    async def copy(self, resource: Resource, obj: Object) -> None:
        """Take in an object of the cluster, unless one of that name is here."""
        with suppress(AlreadyExists):
            metadata = (await self.create(resource, obj, strict=False))["metadata"]
            if resource == RESOURCE_QUOTAS:
                status = {"status": status_of(obj)}
                await self._client.patch(resource, metadata["name"], metadata["namespace"], status, subresource="status")

    async def namespace(self, name: str) -> None:
        """See to it that a namespace is here."""
        await self.copy(NAMESPACES, {"metadata": {"name": name}})

    async def _service_account(self, pod: Object) -> None:
        spec = pod["spec"] if isinstance(pod.get("spec"), dict) else {}
        name = spec.get("serviceAccountName") or spec.get("serviceAccount") or "default"
        await self.copy(SERVICE_ACCOUNTS, {"metadata": {"name": name, "namespace": namespace_of(pod)}})


@asynccontextmanager
async def dry_run(*, pod_groups: bool) -> AsyncIterator[DryRun]:
    """Run an empty API server in memory until the end of the block. pod_groups: it serves them."""
    core = RestStorage(ClusterConfig(server=ServerConfig(feature_gates={GENERIC_WORKLOAD: pod_groups})), MemoryStore())
    await core.cache.load()
    following = asyncio.create_task(core.cache.follow())
    try:
        yield DryRun(core)
    finally:
        await core.store.close()
        await asyncio.gather(following, return_exceptions=True)
