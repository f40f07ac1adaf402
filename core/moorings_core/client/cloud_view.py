"""Services as one cloud sees them, so that a cluster can move from one cloud to another while both serve.

The status of a Service then has the addresses of both, and an annotation says which are whose: each cloud sees and writes its own. The
cloud that is left sees a Service that it is to give up as one of type ClusterIP, and does what it always does with those. So no cloud
has to know that there is another. Without the annotation a Service is seen as it is.

The annotation only divides what the status has: who may write annotations of a Service can't bring an address into its status by it.
"""

from __future__ import annotations

from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import aclosing
from typing import Any, cast

import orjson

from moorings_core.ports.client import Client, ObjectList, Patch, PatchType, WatchEvent, Write
from moorings_core.ports.errors import ApiError
from moorings_core.ports.objects import AnyObject, Object, Resource, annotations_of, status_of

from .editing import only_for, retry_on_conflict
from .resources import SERVICES

ADDRESSES = "moorings.dev/cloud-addresses"
"""Annotation of a Service: the entries of status.loadBalancer.ingress by the name of their cloud, as JSON"""
LEFT = "moorings.dev/cloud-left"
"""Annotation of a Service: the names of the clouds that give it up, separated by commas"""


def ingress_of(service: AnyObject) -> list[Object]:
    """Return status.loadBalancer.ingress."""
    return list((status_of(service).get("loadBalancer") or {}).get("ingress") or ())


def addresses_of(obj: Object) -> list[str]:
    """Return the addresses or host names in the status of a Service or an Ingress."""
    return [address for entry in ingress_of(obj) if (address := entry.get("ip") or entry.get("hostname"))]


def addresses_by_cloud(service: Object) -> dict[str, list[Object]]:
    """Return the addresses in a Service's status by cloud, as far as its annotation names one."""
    try:
        found = orjson.loads(annotations_of(service).get(ADDRESSES) or "{}")
        present = ingress_of(service)
        divided = {str(cloud): [entry for entry in present if entry in entries] for cloud, entries in found.items()}
    except (ValueError, AttributeError, TypeError):  # somebody has edited it
        return {}
    return {cloud: entries for cloud, entries in divided.items() if entries}


def is_left(service: Object, cloud: str) -> bool:
    """Whether a cloud is to give a Service up."""
    return cloud in str(annotations_of(service).get(LEFT) or "").split(",")


def seen_by(service: Object, cloud: str, *, leaving: bool) -> Object:
    """Return a Service as a cloud sees it; leaving: the cloud is being left, so it gets no Service that it does not serve. Pure."""
    annotations = annotations_of(service)
    if not leaving and ADDRESSES not in annotations:
        return service
    own, spec = addresses_by_cloud(service).get(cloud, []), service["spec"]
    if leaving and spec.get("type") == "LoadBalancer" and (not own or is_left(service, cloud)):
        spec = {**spec, "type": "ClusterIP"}  # with its class: a Service of another controller stays one
    rest = {name: value for name, value in annotations.items() if name not in (ADDRESSES, LEFT)}
    status = {**status_of(service), "loadBalancer": {"ingress": own} if own else {}}
    return {**service, "metadata": {**service["metadata"], "annotations": rest}, "spec": spec, "status": status}


class CloudView:
    """A client for a cloud's component. Everything but Services passes through."""

    def __init__(self, client: Client, cloud: str, *, leaving: bool = False) -> None:
        self._client, self._cloud, self._leaving = client, cloud, leaving

    async def get(self, resource: Resource, name: str, namespace: str = "", *, subresource: str = "") -> Object:
        """Return one object. Raises NotFound."""
        return self._seen(resource, await self._client.get(resource, name, namespace, subresource=subresource))

    async def list(self, resource: Resource, namespace: str = "", **selection: Any) -> ObjectList:
        """Return a page of a collection."""
        found = await self._client.list(resource, namespace, **selection)
        if resource != SERVICES:
            return found
        return found._replace(items=[await self._delivered(service) for service in found.items])

    async def watch(
        self, resource: Resource, namespace: str = "", *, since: str, labels: str = "", fields: str = ""
    ) -> AsyncIterator[WatchEvent]:
        """Yield changes after a version."""
        events = self._client.watch(resource, namespace, since=since, labels=labels, fields=fields)
        async with aclosing(cast("Any", events)):
            async for event in events:
                if resource != SERVICES or event.type == "BOOKMARK":
                    yield event
                else:
                    yield event._replace(object=await self._delivered(event.object, is_deleted=event.type == "DELETED"))

    async def create(self, resource: Resource, obj: AnyObject, *, subresource: str = "", name: str = "") -> Object:
        """Create an object."""
        return await self._client.create(resource, obj, subresource=subresource, name=name)

    async def update(self, resource: Resource, obj: AnyObject, *, subresource: str = "") -> Object:
        """Replace an object. A Service keeps what this cloud does not see of it."""
        if resource != SERVICES:
            return await self._client.update(resource, obj, subresource=subresource)
        metadata = obj["metadata"]
        stored = await self._client.get(SERVICES, metadata["name"], metadata["namespace"])
        if self._seen(SERVICES, stored) is stored:
            return await self._client.update(SERVICES, obj, subresource=subresource)
        hidden = {name: value for name, value in annotations_of(stored).items() if name in (ADDRESSES, LEFT)}
        whole = {**obj, "metadata": {**metadata, "annotations": {**(metadata.get("annotations") or {}), **hidden}}, "spec": stored["spec"]}
        divided = self._divided(stored, ingress_of(obj), whole)
        return self._seen(SERVICES, await self._client.update(SERVICES, divided, subresource=subresource))

    async def patch(
        self,
        resource: Resource,
        name: str,
        namespace: str,
        patch: Object | Sequence[Object],
        *,
        type: PatchType = "merge",
        subresource: str = "",
    ) -> Object:
        """Change part of an object; addresses of other clouds stay in a Service's status."""
        written = status_of(patch).get("loadBalancer") if isinstance(patch, Mapping) and resource == SERVICES else None
        if written is None:
            return self._seen(resource, await self._client.patch(resource, name, namespace, patch, type=type, subresource=subresource))
        assert isinstance(patch, dict)
        is_versioned = "resourceVersion" in (patch.get("metadata") or {})

        async def attempt() -> Object:
            stored = await self._client.get(SERVICES, name, namespace)
            if self._seen(SERVICES, stored) is stored:
                return await self._client.patch(SERVICES, name, namespace, patch, type=type, subresource=subresource)
            whole = self._divided(stored, written.get("ingress") or [], patch)
            whole = whole if is_versioned else only_for(stored, whole)
            return self._seen(SERVICES, await self._client.patch(SERVICES, name, namespace, whole, type=type, subresource=subresource))

        return await (attempt() if is_versioned else retry_on_conflict(attempt))

    async def delete(self, resource: Resource, name: str, namespace: str = "", **options: Any) -> None:
        """Delete an object."""
        await self._client.delete(resource, name, namespace, **options)

    async def commit(self, writes: Sequence[Write]) -> Sequence[Object | ApiError]:
        """Do many writes; those to Services one by one."""
        if not any(write.resource == SERVICES for write in writes):
            return await self._client.commit(writes)
        return [await self._one(write) for write in writes]

    async def document(self, path: str, query: Mapping[str, str]) -> Object:
        """Return the response of an aggregated API server."""
        return await self._client.document(path, query)

    async def close(self) -> None:
        """Release connections."""
        await self._client.close()

    async def _one(self, write: Write) -> Object | ApiError:
        if isinstance(write, Patch) and write.resource == SERVICES:
            try:
                return await self.patch(SERVICES, write.name, write.namespace, write.patch, type=write.type, subresource=write.subresource)
            except ApiError as error:
                return error
        (result,) = await self._client.commit([write])
        return result

    async def _delivered(self, service: Object, *, is_deleted: bool = False) -> Object:
        """Return a Service of a list or a watch as the cloud sees it."""
        return self._seen(SERVICES, service)

    def _seen(self, resource: Resource, obj: Object) -> Object:
        return seen_by(obj, self._cloud, leaving=self._leaving) if resource == SERVICES else obj

    def _divided(self, stored: Object, own: Sequence[Object], change: Object) -> Object:
        """Return a change of a Service with the addresses of all clouds in its status; own: what this one writes."""
        others = {cloud: entries for cloud, entries in addresses_by_cloud(stored).items() if cloud != self._cloud}
        mine = [{"ipMode": "VIP", **entry} if entry.get("ip") else entry for entry in own]
        divided = others | ({self._cloud: mine} if mine else {})
        together = [*mine, *(entry for entries in others.values() for entry in entries if entry not in mine)]
        metadata, status = change.get("metadata") or {}, status_of(change)
        annotations = {**(metadata.get("annotations") or {}), ADDRESSES: orjson.dumps(divided).decode()}
        return {
            **change,
            "metadata": {**metadata, "annotations": annotations},
            "status": {**status, "loadBalancer": {"ingress": together or None}},
        }
