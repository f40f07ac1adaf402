"""Renewals of Leases: 5,000 nodes write 500 a second that change nothing but spec.renewTime, so these have a path of their own.

It gives what the general path gives, and leaves to that whatever is not plainly a renewal by the Lease's only manager.
"""

from moorings_core.base.scheme.rfc3339 import parse_error
from moorings_core.kubernetes.api.server_side_apply.managed_fields import UPDATE
from moorings_core.ports.objects import Object, Resource, spec_of
from moorings_core.ports.timestamps import now


def is_lease(resource: Resource) -> bool:
    """Whether a resource is that of Leases."""
    return resource.plural == "leases" and resource.api_version == "coordination.k8s.io/v1"


def renewed(new: Object, old: Object, manager: str) -> Object | None:
    """Return the Lease to store if `new` only renews `old`; what has not changed is shared."""
    spec, before = new.get("spec"), spec_of(old)
    if type(spec) is not dict or not _is_time(time := spec.get("renewTime")) or time == before.get("renewTime"):
        return None
    if {**new, "spec": {**spec, "renewTime": before.get("renewTime")}} != old:
        return None
    if any(type(value) is not type(before[name]) for name, value in spec.items()):  # Python takes true and 1.0 for 1
        return None
    match old["metadata"].get("managedFields"):
        case [{"manager": name, "operation": operation, "fieldsV1": {"f:spec": {"f:renewTime": _}}} as entry]:
            if (name, operation, entry.get("apiVersion"), entry.get("subresource")) == (manager, UPDATE, old["apiVersion"], None):
                metadata = {**old["metadata"], "managedFields": [{**entry, "time": now()}]}
                return {**old, "metadata": metadata, "spec": {**before, "renewTime": time}}
    return None


def _is_time(value: object) -> bool:
    return type(value) is str and value.endswith("Z") and not parse_error(value, micro=True)
