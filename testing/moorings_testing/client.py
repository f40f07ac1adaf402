"""The client of a user, as it would be over HTTPS: RBAC decides, kinds have to be served, and results are the caller's own."""

from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import aclosing
from typing import Any, cast

from moorings_core.base import patience
from moorings_core.client.resources import CUSTOM_RESOURCE_DEFINITIONS, NAMESPACES
from moorings_core.kubernetes.api.access.attributes import Attributes
from moorings_core.kubernetes.api.access.authorizer import UnionAuthorizer
from moorings_core.kubernetes.api.apiextensions.crd_controller import CrdController
from moorings_core.kubernetes.api.formats.json_body import deep_copy
from moorings_core.kubernetes.api.local_client import LocalClient
from moorings_core.kubernetes.api.requests.context import Guard, User
from moorings_core.kubernetes.api.rest_storage import RestStorage
from moorings_core.ports.client import Create, Delete, ObjectList, Patch, PatchType, Propagation, Update, WatchEvent, Write
from moorings_core.ports.errors import ApiError
from moorings_core.ports.objects import AnyObject, Object, Resource, key_of

REVIEWS = ("authentication.k8s.io", "authorization.k8s.io")
CREATED = ("", "binding", "eviction")
DEFINITION_SECONDS = 30.0


async def wait_for_definition(definitions: CrdController, name: str) -> None:
    """Wait until a CustomResourceDefinition is served or rejected, for longer on an overloaded machine. Raises TimeoutError."""
    try:
        await patience.wait_for(definitions.settled(name), DEFINITION_SECONDS)
    except TimeoutError:
        raise TimeoutError(f"the CustomResourceDefinition {name} is not served within {DEFINITION_SECONDS:g} s") from None


class UserClient:
    """`ports.client.Client` of one user. Every method raises Forbidden for what no role allows, and NotFound for unknown kinds.

    guard: refuses writes by their content. definitions: the controller that serves new CustomResourceDefinitions.
    """

    def __init__(
        self, core: RestStorage, access: UnionAuthorizer, user: User, guard: Guard | None = None, definitions: CrdController | None = None
    ) -> None:
        self._client, self._core, self._access, self._user = LocalClient(core, user, guard), core, access, user
        self._definitions = definitions

    async def get(self, resource: Resource, name: str, namespace: str = "", *, subresource: str = "") -> Object:
        """Return one object. Raises NotFound."""
        self._check("get", resource, namespace, name, subresource)
        return _own(await self._client.get(resource, name, namespace, subresource=subresource))

    async def list(self, resource: Resource, namespace: str = "", **selection: Any) -> ObjectList:
        """Return a page of a collection."""
        self._check("list", resource, namespace)
        found = await self._client.list(resource, namespace, **selection)
        return found._replace(items=[_own(obj) for obj in found.items])

    async def watch(
        self, resource: Resource, namespace: str = "", *, since: str, labels: str = "", fields: str = ""
    ) -> AsyncIterator[WatchEvent]:
        """Yield changes after a version."""
        self._check("watch", resource, namespace)
        events = self._client.watch(resource, namespace, since=since, labels=labels, fields=fields)
        async with aclosing(cast("Any", events)):
            async for event in events:
                yield event._replace(object=_own(event.object))

    async def create(self, resource: Resource, obj: AnyObject, *, subresource: str = "", name: str = "") -> Object:
        """Create an object. A CustomResourceDefinition is served on return."""
        self._check_write(Create(resource, dict(obj), subresource, name))
        created = _own(await self._client.create(resource, obj, subresource=subresource, name=name))
        if self._definitions and resource == CUSTOM_RESOURCE_DEFINITIONS:
            await wait_for_definition(self._definitions, key_of(created).name)
        return created

    async def update(self, resource: Resource, obj: AnyObject, *, subresource: str = "") -> Object:
        """Replace an object."""
        self._check_write(Update(resource, dict(obj), subresource))
        return _own(await self._client.update(resource, obj, subresource=subresource))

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
        """Change part of an object."""
        self._check_write(Patch(resource, namespace, name, patch, type, subresource))
        return _own(await self._client.patch(resource, name, namespace, patch, type=type, subresource=subresource))

    async def delete(
        self,
        resource: Resource,
        name: str,
        namespace: str = "",
        *,
        uid: str = "",
        grace: int | None = None,
        propagation: Propagation = "",
        version: str = "",
    ) -> None:
        """Delete an object."""
        self._check_write(Delete(resource, namespace, name))
        await self._client.delete(resource, name, namespace, uid=uid, grace=grace, propagation=propagation, version=version)

    async def commit(self, writes: Sequence[Write]) -> Sequence[Object | ApiError]:
        """Do many writes; each has its own result or error."""
        results: dict[int, Object | ApiError] = {}
        for index, write in enumerate(writes):
            try:
                self._check_write(write)
            except ApiError as error:
                results[index] = error
        allowed = [index for index in range(len(writes)) if index not in results]
        done = await self._client.commit([writes[index] for index in allowed])
        results |= {index: result if isinstance(result, ApiError) else _own(result) for index, result in zip(allowed, done, strict=True)}
        return [results[index] for index in range(len(writes))]

    async def document(self, path: str, query: Mapping[str, str]) -> Object:
        """Return the response of an aggregated API server. Raises NotFound: there is none."""
        return await self._client.document(path, query)

    async def close(self) -> None:
        """Nothing to release."""

    def _check_write(self, write: Write) -> None:
        match write:
            case Create():
                if write.resource.group in REVIEWS or write.subresource not in CREATED:
                    what = "/".join(part for part in (write.resource.kind, write.subresource) if part)
                    raise NotImplementedError(f"{what}: the in-memory API does not serve this; use a lab's API")
                self._check("create", write.resource, write.object.get("metadata", {}).get("namespace", ""), write.name, write.subresource)
            case Update():
                key = key_of(write.object)
                self._check("update", write.resource, key.namespace, key.name, write.subresource)
            case Patch():
                self._check("patch", write.resource, write.namespace, write.name, write.subresource)
            case Delete():
                self._check("delete", write.resource, write.namespace, write.name)

    def _check(self, verb: str, resource: Resource, namespace: str = "", name: str = "", subresource: str = "") -> None:
        """Raise Forbidden unless a role allows it, and NotFound for an unknown kind. A Namespace is authorized as an object in itself."""
        own = name if resource == NAMESPACES else namespace
        self._access.check(Attributes(self._user, verb, resource.group, resource.plural, subresource, own, name))
        self._core.kind(resource)


def _own(obj: Object) -> Object:
    """Return a copy: what the in-process client returns is shared with the server."""
    return deep_copy(obj)
