"""RequestInfo: the resource and the verb of a request, parsed from its URL path. Source: apiserver pkg/endpoints/request."""

from dataclasses import dataclass

from moorings_core.base.bounded_cache import memoize
from moorings_core.base.scheme.kinds import Kind, Scheme

NAMESPACE_SUBRESOURCES = ("status", "finalize")
MAX_CACHED_PATHS = 8192
VERBS = {"POST": "create", "PUT": "update", "PATCH": "patch", "DELETE": "delete"}


@dataclass(frozen=True, slots=True)
class RequestInfo:
    """A resource request; rest is what follows a proxy subresource."""

    group: str
    version: str
    plural: str
    namespace: str = ""
    name: str = ""
    subresource: str = ""
    rest: str = ""

    @property
    def scope(self) -> str:
        """The scope (resource, namespace or cluster), as upstream's metrics name it."""
        return "resource" if self.name else "namespace" if self.namespace else "cluster"


@memoize(MAX_CACHED_PATHS)
def parse(path: str) -> RequestInfo | None:
    """Return the resource of a path, or None for a non-resource path."""
    parts = [p for p in path.split("/") if p]
    if len(parts) >= 3 and parts[0] == "api":
        group, version, parts = "", parts[1], parts[2:]
    elif len(parts) >= 4 and parts[0] == "apis":
        group, version, parts = parts[1], parts[2], parts[3:]
    else:
        return None
    namespace = ""
    if parts[0] == "namespaces" and len(parts) > 2 and parts[2] not in NAMESPACE_SUBRESOURCES:
        namespace, parts = parts[1], parts[2:]
    plural, name = parts[0], parts[1] if len(parts) > 1 else ""
    subresource = parts[2] if len(parts) > 2 else ""
    return RequestInfo(group, version, plural, namespace, name, subresource, "/".join(parts[3:]))


def find(scheme: Scheme, target: RequestInfo) -> Kind | None:
    """Return the kind of a request, or None if the resource or subresource is not served."""
    kind = scheme.lookup(target.group, target.version, target.plural)
    if kind is None or (target.subresource and target.subresource not in kind.subresources):
        return None
    if target.namespace and not kind.resource.namespaced and target.plural != "namespaces":
        return None
    return kind


def verb(method: str, target: RequestInfo, watching: bool) -> str:
    """Return the API's verb for a method."""
    if method in ("GET", "HEAD"):
        if watching and not target.name:
            return "watch"
        return "get" if target.name else "list"
    found = VERBS.get(method, method.lower())
    return "deletecollection" if found == "delete" and not target.name else found
