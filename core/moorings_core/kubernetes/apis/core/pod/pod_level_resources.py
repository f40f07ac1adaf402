"""Defaults of pod-level resources: from the containers' and from each other. Source: upstream's DefaultPodLevelResources."""

from moorings_core.base.component_helpers.pod_references import all_containers
from moorings_core.base.component_helpers.resource_lists import (
    POD_LEVEL,
    ZERO,
    aggregate_container_resources,
    is_pod_level_resource,
    parse_quantity,
)
from moorings_core.base.values.names import HUGE_PAGES
from moorings_core.ports.objects import Object


def fill(spec: Object) -> None:
    """Set the defaults of a pod's own requests and limits, if it has any. Invalid quantities are left to validation."""
    own = spec.get("resources") or {}
    if not own.get("requests") and not own.get("limits"):
        return
    try:
        _fill(spec, own)
    except ValueError:
        return


def _fill(spec: Object, own: Object) -> None:
    pod = {"spec": spec}
    requests, limits = dict(own.get("requests") or {}), dict(own.get("limits") or {})
    sums = aggregate_container_resources(pod, "limits")
    limits |= {k: str(v) for k, v in sums.items() if k.startswith(HUGE_PAGES) and k not in requests and k not in limits}
    requests |= {k: str(v) for k, v in aggregate_container_resources(pod, "requests").items() if k in POD_LEVEL and k not in requests}
    requests |= {k: v for k, v in limits.items() if k not in requests and is_pod_level_resource(k)}
    for name in [n for n in requests if n not in limits and is_pod_level_resource(n) and _all_limited(spec, n)]:
        limits[name] = str(max(sums.get(name, ZERO), parse_quantity(requests[name]), key=lambda a: a.value))
    spec["resources"] = {**own} | ({"requests": requests} if requests else {}) | ({"limits": limits} if limits else {})


def _all_limited(spec: Object, name: str) -> bool:
    return all(name in ((c.get("resources") or {}).get("limits") or {}) for c in all_containers(spec))
