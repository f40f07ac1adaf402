"""Components handle Kubernetes objects as JSON trees, each identified by a resource and a key."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple

Object = dict[str, Any]
"""One Kubernetes object as decoded JSON. Objects handed out by a client or an informer are shared: copy before changing."""
AnyObject = Mapping[str, Any]
"""An `Object`, or an object with one of the types in `kinds`, that is only read."""


class Key(NamedTuple):
    """The identity of an object within its resource.

    Attributes:
        namespace: Its namespace, or "" if it is cluster-scoped.
        name: Its name.
    """

    namespace: str
    name: str

    def __str__(self) -> str:
        return f"{self.namespace}/{self.name}" if self.namespace else self.name


@dataclass(frozen=True, slots=True)
class Resource:
    """A type of object that the API serves, such as `Resource("apps", "v1", "deployments", "Deployment", True)`.

    Attributes:
        group: The API group, or "" for the core group.
        version: The version within that group.
        plural: The resource's name in URLs.
        kind: The `kind` of its objects.
        namespaced: Whether its objects belong to namespaces.
    """

    group: str
    version: str
    plural: str
    kind: str
    namespaced: bool

    def __hash__(self) -> int:
        return hash(self.plural)  # resources are the keys of caches, and a text keeps its hash

    @property
    def api_version(self) -> str:
        """The `apiVersion` of its objects, e.g. "v1" or "apps/v1"."""
        return f"{self.group}/{self.version}" if self.group else self.version

    def path(self, namespace: str = "", name: str = "", subresource: str = "") -> str:
        """Return the URL path of the collection, of one object, or of a subresource of it.

        Args:
            namespace: The namespace, or "" for all. A cluster-scoped resource ignores it.
            name: The object's name, or "" for the collection.
            subresource: A subresource of the named object, such as "status".
        """
        root = f"/apis/{self.group}/{self.version}" if self.group else f"/api/{self.version}"
        scope = f"/namespaces/{namespace}" if self.namespaced and namespace else ""
        return "/".join(part for part in (f"{root}{scope}/{self.plural}", name, subresource) if part)


def key_of(obj: AnyObject) -> Key:
    """Return the key of an object from its metadata."""
    metadata = obj["metadata"]
    return tuple.__new__(Key, (metadata.get("namespace", ""), metadata["name"]))  # in half the time of Key(...), at every event


def name_of(obj: AnyObject) -> str:
    """Return an object's name."""
    name: str = obj["metadata"]["name"]
    return name


def namespace_of(obj: AnyObject) -> str:
    """Return an object's namespace, which is "" if the object is cluster-scoped."""
    namespace: str = obj["metadata"].get("namespace", "")
    return namespace


def resource_version_of(obj: AnyObject) -> str:
    """Return the resourceVersion of a stored object."""
    version: str = obj["metadata"]["resourceVersion"]
    return version


def uid_of(obj: AnyObject) -> str:
    """Return the UID of a stored object."""
    uid: str = obj["metadata"]["uid"]
    return uid


def labels_of(obj: AnyObject) -> Mapping[str, str]:
    """Return an object's labels."""
    return obj["metadata"].get("labels") or {}


def annotations_of(obj: AnyObject) -> Mapping[str, str]:
    """Return an object's annotations."""
    return obj["metadata"].get("annotations") or {}


def is_deleting(obj: AnyObject) -> bool:
    """Whether an object's deletion has been requested."""
    return bool(obj["metadata"].get("deletionTimestamp"))


def annotation_of(obj: AnyObject, key: str) -> str:
    """Return one annotation, "" if the object lacks it.

    Args:
        obj: The object to read.
        key: The annotation's key, including any prefix.
    """
    return annotations_of(obj).get(key) or ""


def finalizers_of(obj: AnyObject) -> Sequence[str]:
    """Return an object's finalizers."""
    return obj["metadata"].get("finalizers") or ()


def owner_references_of(obj: AnyObject) -> Sequence[Object]:
    """Return the references to an object's owners."""
    return obj["metadata"].get("ownerReferences") or ()


def spec_of(obj: AnyObject) -> Object:
    """Return an object's spec, or an empty one."""
    return obj.get("spec") or {}


def status_of(obj: AnyObject) -> Object:
    """Return an object's status, or an empty one."""
    return obj.get("status") or {}


def condition_of(obj: AnyObject, kind: str) -> Object | None:
    """Return the condition of a type from an object's status, or None.

    Args:
        obj: The object to read.
        kind: The condition's `type`, such as "Ready".
    """
    conditions: Iterable[Object] = (obj.get("status") or {}).get("conditions") or ()
    for condition in conditions:
        if condition.get("type") == kind:
            return condition
    return None


def condition_status(obj: AnyObject, kind: str) -> str:
    """Return the status of the condition of a type: "True", "False", "Unknown", or "" if the object lacks it.

    Args:
        obj: The object to read.
        kind: The condition's `type`, such as "Ready".
    """
    status: str = (condition_of(obj, kind) or {}).get("status", "")
    return status
