"""Components use the Kubernetes API through a `Client`, either over HTTPS or within the server's process, without JSON encoding.

Every failure is an `errors.ApiError`. Selectors are strings in the API's own syntax ("app=web,tier!=db").
"""

from collections.abc import AsyncIterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Literal, NamedTuple, Protocol

from .errors import ApiError
from .objects import AnyObject, Object, Resource

PatchType = Literal["json", "merge", "strategic", "apply"]
"""The format of a patch: JSON Patch, JSON Merge Patch, strategic merge patch or server-side apply."""
Propagation = Literal["", "Background", "Foreground", "Orphan"]
"""What happens to the dependents of a deleted object. An empty string selects the default."""


class ObjectList(NamedTuple):
    """One page of a list of objects.

    Attributes:
        items: The objects in this page.
        version: The resourceVersion from which to watch for later changes.
        continue_: The token for the next page, or "" on the last page.
    """

    items: Sequence[Object]
    version: str
    continue_: str = ""


class WatchEvent(NamedTuple):
    """One event of a watch.

    Attributes:
        type: "ADDED", "MODIFIED", "DELETED" or "BOOKMARK".
        object: The affected object. For a bookmark, it carries only a resourceVersion.
        size: The object's approximate size as JSON in bytes, or 0 if unknown.
    """

    type: str
    object: Object
    size: int = 0


@dataclass(frozen=True, slots=True)
class Create:
    """A write for `Client.commit` that acts like `Client.create`.

    Attributes:
        resource: The object's resource.
        object: The object to create.
        subresource: A subresource to create instead, such as "binding" or "eviction".
        name: The object that the subresource belongs to.
    """

    resource: Resource
    object: Object
    subresource: str = ""
    name: str = ""


@dataclass(frozen=True, slots=True)
class Update:
    """A write for `Client.commit` that acts like `Client.update`.

    Attributes:
        resource: The object's resource.
        object: The replacement. If it has a `metadata.resourceVersion`, that must still be the stored one.
        subresource: A subresource to replace instead, such as "status".
    """

    resource: Resource
    object: Object
    subresource: str = ""


@dataclass(frozen=True, slots=True)
class Patch:
    """A write for `Client.commit` that acts like `Client.patch`.

    Attributes:
        resource: The object's resource.
        namespace: The object's namespace.
        name: The object's name.
        patch: A list of operations if `type` is "json", and otherwise a partial object.
        type: The format of the patch.
        subresource: A subresource to change instead, such as "status".
    """

    resource: Resource
    namespace: str
    name: str
    patch: Object | Sequence[Object]
    type: PatchType = "merge"
    subresource: str = ""


@dataclass(frozen=True, slots=True)
class Delete:
    """A write for `Client.commit` that acts like `Client.delete`.

    Attributes:
        resource: The object's resource.
        namespace: The object's namespace.
        name: The object's name.
        uid: If given, the UID that the object must have.
        grace: The grace period in seconds, or None for the object's own.
        propagation: What happens to the object's dependents.
        version: If given, the resourceVersion that the object must have.
    """

    resource: Resource
    namespace: str
    name: str
    uid: str = ""
    grace: int | None = None
    propagation: Propagation = ""
    version: str = ""


Write = Create | Update | Patch | Delete
"""Any write that `Client.commit` accepts."""


@dataclass(frozen=True, slots=True)
class ClientOptions:
    """The settings with which a client identifies itself.

    Attributes:
        user_agent: The name that managedFields and audit records show.
        headers: Additional HTTP headers for every request.
    """

    user_agent: str = "moorings"
    headers: Mapping[str, str] = field(default_factory=dict)


class Client(Protocol):
    """An asynchronous client of the Kubernetes API. The namespace of a cluster-scoped object is ""."""

    async def get(self, resource: Resource, name: str, namespace: str = "", *, subresource: str = "") -> Object:
        """Return one object, or one of its subresources, such as "scale".

        Args:
            resource: The resource that the object belongs to.
            name: The object's name.
            namespace: The object's namespace, or "" if it is cluster-scoped.
            subresource: The subresource's name, or "" for the object itself.

        Raises:
            NotFound: The object does not exist.
        """

    async def list(
        self,
        resource: Resource,
        namespace: str = "",
        *,
        labels: str = "",
        fields: str = "",
        limit: int = 0,
        continue_: str = "",
    ) -> ObjectList:
        """Return the current objects of a resource.

        Args:
            resource: The resource to list.
            namespace: The namespace to list, or "" for all.
            labels: A label selector.
            fields: A field selector.
            limit: The maximum number of objects in the page, or 0 for no limit.
            continue_: The token from the previous page.
        """

    def watch(
        self, resource: Resource, namespace: str = "", *, since: str, labels: str = "", fields: str = ""
    ) -> AsyncIterator[WatchEvent]:
        """Yield changes in order until the server closes the stream. Objects are selected as for `list`.

        Args:
            resource: The resource to watch.
            namespace: The namespace to watch, or "" for all.
            since: The resourceVersion after which to start.
            labels: A label selector.
            fields: A field selector.

        Raises:
            Expired: The server's history no longer goes back to `since`.
        """

    async def create(self, resource: Resource, obj: AnyObject, *, subresource: str = "", name: str = "") -> Object:
        """Create an object, and return it as stored.

        Args:
            resource: The resource that the object belongs to.
            obj: The new object, whose metadata gives the namespace.
            subresource: A subresource to create instead, such as "binding" or "eviction".
            name: The object that the subresource belongs to.

        Raises:
            AlreadyExists: The name is taken.
            Invalid: The object fails validation.
            Forbidden: The caller lacks permission, or admission refuses the object.
        """

    async def update(self, resource: Resource, obj: AnyObject, *, subresource: str = "") -> Object:
        """Replace an object, or a subresource such as "status", and return it as stored.

        Args:
            resource: The resource that the object belongs to.
            obj: The replacement, whose metadata gives the name and namespace.
            subresource: The subresource's name, or "" for the object itself.

        Raises:
            NotFound: The object does not exist.
            Conflict: The object has a `metadata.resourceVersion` that is no longer the stored one.
            Invalid: The object fails validation.
        """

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
        """Change part of an object or subresource, and return all of it.

        Args:
            resource: The resource that the object belongs to.
            name: The object's name.
            namespace: The object's namespace, or "" if it is cluster-scoped.
            patch: A list of operations if `type` is "json", and otherwise a partial object.
            type: The format of the patch.
            subresource: The subresource's name, or "" for the object itself.
        """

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
        """Delete an object.

        Args:
            resource: The resource that the object belongs to.
            name: The object's name.
            namespace: The object's namespace, or "" if it is cluster-scoped.
            uid: If given, delete the object only if it has this UID.
            grace: The grace period in seconds, or None for the object's own.
            propagation: What happens to the object's dependents.
            version: If given, delete the object only if it has this resourceVersion.

        Raises:
            NotFound: The object does not exist.
            Conflict: The stored object does not match `uid` or `version`.
        """

    async def commit(self, writes: Sequence[Write]) -> Sequence[Object | ApiError]:
        """Perform many independent writes at once. Within the server's process, they take one commit of the store.

        Returns:
            The result or the error of each write, in order.
        """

    async def document(self, path: str, query: Mapping[str, str]) -> Object:
        """Get a URL path from an aggregated API, such as that for metrics, and return the decoded response.

        Args:
            path: The URL path, beginning with a slash.
            query: The URL's query parameters.

        Raises:
            NotFound: No server behind the API serves the path.
        """

    async def close(self) -> None:
        """Release the connections, which ends all watches."""
