"""An in-memory API with namespaces and their service accounts, and helpers that write to it."""

from __future__ import annotations

from dataclasses import dataclass

import pytest

from moorings_core.client.resources import PODS, RESOURCE_QUOTAS
from moorings_core.kubernetes.api.formats.json_body import deep_copy
from moorings_core.kubernetes.api.local_client import LocalClient
from moorings_core.kubernetes.api.requests.context import SYSTEM, Context, WriteOptions
from moorings_core.kubernetes.api.rest_storage import RestStorage
from moorings_core.ports.objects import Key, Resource


@dataclass
class Api:
    """A core, and what tests do with it."""

    core: RestStorage

    @property
    def client(self):
        return LocalClient(self.core, SYSTEM)

    async def create(self, resource: Resource, name, namespace="d", *, dry=False, metadata=None, **rest):
        context = Context(options=WriteOptions(dry_run=dry))
        body = deep_copy({"metadata": {"name": name, **(metadata or {})}, **rest})
        return await self.core.writer.create(self.core.kind(resource), namespace if resource.namespaced else "", body, context)

    async def pod(self, name, namespace="d", *, dry=False, metadata=None, **spec):
        spec = {"containers": [{"name": "c", "image": "i"}], **spec}
        return await self.create(PODS, name, namespace, dry=dry, metadata=metadata, spec=spec)

    async def patch(self, resource: Resource, name, patch, namespace="d", subresource=""):
        key = Key(namespace if resource.namespaced else "", name)
        return await self.core.writer.patch(self.core.kind(resource), key, patch, "merge", Context(), subresource)

    async def quota(self, name, hard, used=None, **spec):
        await self.create(RESOURCE_QUOTAS, name, spec={"hard": hard, **spec})
        status = {"hard": hard, "used": dict.fromkeys(hard, "0") if used is None else used}
        await self.patch(RESOURCE_QUOTAS, name, {"status": status}, subresource="status")

    def used(self, name="q"):
        return self.core.reader.get(RESOURCE_QUOTAS, Key("d", name)).object["status"]["used"]


@pytest.fixture
async def api(api):
    for name in ("d", "e"):
        await api.create_namespace(name)
    return Api(api.core)


@pytest.fixture
def store(api):
    return api.core.store
