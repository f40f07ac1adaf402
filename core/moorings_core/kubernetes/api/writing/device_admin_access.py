"""Dynamic resource allocation, adminAccess: claims for devices in use are limited to namespaces with the admin-access label.

Source: upstream's pkg/registry/resource/utils.go.
"""

from collections.abc import Sequence

from moorings_core.base.scheme.field_errors import FieldError, Path, forbidden
from moorings_core.kubernetes.api.cache.watch_cache import WatchCache
from moorings_core.ports.objects import Key, Object, Resource, labels_of, namespace_of, spec_of, status_of

GROUP = "resource.k8s.io"
LABEL = "resource.kubernetes.io/admin-access"
CLAIMS = {"resourceclaims": (), "resourceclaimtemplates": ("spec",)}
"""Kinds that request devices, with the path to their claim's spec below their own"""


def admin_access(cache: WatchCache, resource: Resource, obj: Object) -> list[FieldError]:
    """Return the errors of a new claim, or template, with adminAccess that its namespace does not allow."""
    if resource.group != GROUP or resource.plural not in CLAIMS:
        return []
    spec = spec_of(obj)
    for step in CLAIMS[resource.plural]:
        spec = spec.get(step) or {}
    requests = (spec.get("devices") or {}).get("requests") or ()
    return _refused(cache, obj, "spec.devices.requests", [(r.get("exactly") or {}).get("adminAccess") for r in requests])


def admin_access_given(cache: WatchCache, resource: Resource, new: Object, old: Object) -> list[FieldError]:
    """Return the errors of a claim whose status allocates adminAccess that its namespace does not allow."""
    if (resource.group, resource.plural) != (GROUP, "resourceclaims") or any(_given(old)):
        return []
    return _refused(cache, new, "status.allocation.devices.results", _given(new))


def _given(claim: Object) -> list[bool | None]:
    allocation = status_of(claim).get("allocation") or {}
    return [result.get("adminAccess") for result in (allocation.get("devices") or {}).get("results") or ()]


def _refused(cache: WatchCache, obj: Object, where: str, asked: Sequence[bool | None]) -> list[FieldError]:
    if True not in asked:
        return []
    namespace = cache.collection("", "namespaces").get(Key("", namespace_of(obj)))
    labels = labels_of(namespace.object) if namespace is not None else {}
    if labels.get(LABEL) == "true":
        return []
    path = Path(where).at(asked.index(True)) / "adminAccess"
    return [forbidden(path, f"admin access to devices requires the `{LABEL}: true` label on the containing namespace")]
