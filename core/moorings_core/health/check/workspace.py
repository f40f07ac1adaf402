"""Where a run creates its objects. All are owned by one anchor: a new Namespace, or a Lease in the namespace that the user gives.

A run keeps extending its anchor's lifetime, which counts from the creation time. Another run compares that with the creation time
of its own anchor, so only the API server's clock decides whether a run is dead.
"""

from __future__ import annotations

import asyncio
import secrets
import time
from contextlib import suppress
from datetime import datetime

from moorings_core.client.resources import LEASES, NAMESPACES
from moorings_core.ports.client import Client
from moorings_core.ports.errors import ApiError, Forbidden
from moorings_core.ports.objects import Object, Resource, name_of, owner_references_of, uid_of

from .waiting import attempts

RUN = "moorings.dev/check"
ROLE = "moorings.dev/check-role"
LIFETIME = "moorings.dev/check-lifetime-seconds"
PREFIX = "moorings-check-"
RENEW_SECONDS = 5
SILENCE_SECONDS = 30
ACCOUNT_SECONDS = 10
"""For the ServiceAccount `default` of a new namespace to appear"""


class Workspace:
    """The objects of one run. `anchor` is empty until it is created or read."""

    def __init__(self, client: Client, namespace: str, anchor: Object | None = None) -> None:
        self.client = client
        self.anchor = anchor or {}
        self.id: str = anchor["metadata"]["labels"][RUN] if anchor else secrets.token_hex(4)
        self.name = PREFIX + self.id
        self.namespace = namespace or self.name
        self.anchor_resource = LEASES if namespace else NAMESPACES
        self.anchor_namespace = namespace
        self.selector = f"{RUN}={self.id}"
        self._began = time.monotonic()
        self._creations: list[asyncio.Task[Object]] = []

    async def open(self) -> None:
        """Create the anchor. Raises ApiError."""
        metadata: Object = {"name": self.name, "labels": {RUN: self.id}, "annotations": {LIFETIME: str(SILENCE_SECONDS)}}
        if self.anchor_namespace:
            metadata["namespace"] = self.namespace
        else:
            metadata["labels"]["pod-security.kubernetes.io/enforce"] = "restricted"
        self.anchor = await self._create(self.anchor_resource, metadata, {})

    async def keep_alive(self) -> None:
        """Extend the anchor's lifetime until cancelled."""
        while True:
            await asyncio.sleep(RENEW_SECONDS)
            with suppress(ApiError):  # the checks report an API that is away
                await self.annotate({LIFETIME: str(round(time.monotonic() - self._began) + SILENCE_SECONDS)})

    async def annotate(self, annotations: dict[str, str]) -> None:
        """Note something on the anchor."""
        await self.client.patch(self.anchor_resource, self.name, self.anchor_namespace, {"metadata": {"annotations": annotations}})

    def labels(self, role: str) -> dict[str, str]:
        """Return the labels of the object with a role."""
        return {RUN: self.id, ROLE: role}

    async def create(self, resource: Resource, role: str, spec: Object) -> Object:
        """Create an object of this run. Raises ApiError."""
        kind = self.anchor_resource
        owner = {"apiVersion": kind.api_version, "kind": kind.kind, "name": self.name, "uid": uid_of(self.anchor)}
        metadata = {"name": f"{self.name}-{role}", "namespace": self.namespace, "labels": self.labels(role), "ownerReferences": [owner]}
        async for _ in attempts(ACCOUNT_SECONDS):
            try:
                return await self._create(resource, metadata, spec)
            except Forbidden as error:
                if "error looking up service account" not in str(error):  # upstream's plugin/pkg/admission/serviceaccount
                    raise
        return await self._create(resource, metadata, spec)

    async def read(self, resource: Resource, known: Object) -> Object:
        """Return an object as it is now."""
        return await self.client.get(resource, name_of(known), self.namespace)

    async def owned(self, resource: Resource) -> list[Object]:
        """Return this run's objects of a kind."""
        labelled = await self.client.list(resource, self.namespace, labels=self.selector)
        uid = uid_of(self.anchor)
        return [item for item in labelled.items if any(owner["uid"] == uid for owner in owner_references_of(item))]

    async def finish_creations(self) -> None:
        """Wait for requests that an interruption has left under way."""
        await asyncio.gather(*self._creations, return_exceptions=True)

    async def abandoned(self) -> list[Workspace]:
        """Return the workspaces of runs that are dead."""
        anchors = await self.client.list(self.anchor_resource, self.anchor_namespace, labels=RUN)
        return [Workspace(self.client, self.anchor_namespace, anchor) for anchor in anchors.items if self._has_expired(anchor)]

    def _has_expired(self, anchor: Object) -> bool:
        metadata = anchor["metadata"]
        lifetime = (metadata.get("annotations") or {}).get(LIFETIME, "")
        is_anchor = metadata["name"] == PREFIX + metadata["labels"][RUN] and lifetime.isdecimal()
        return bool(is_anchor and _created(anchor) + float(lifetime) < _created(self.anchor))

    async def _create(self, resource: Resource, metadata: Object, spec: Object) -> Object:
        body = {"apiVersion": resource.api_version, "kind": resource.kind, "metadata": metadata, "spec": spec}
        creation = asyncio.create_task(self.client.create(resource, body))
        self._creations.append(creation)
        return await asyncio.shield(creation)


def _created(anchor: Object) -> float:
    return datetime.fromisoformat(anchor["metadata"]["creationTimestamp"]).timestamp()
