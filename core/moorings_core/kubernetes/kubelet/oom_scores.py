"""Whom the kernel kills first when the node's memory ends: a container's oom_score_adj. Pure. Source: upstream's pkg/kubelet/qos."""

from moorings_core.base.component_helpers.qos import qos_class
from moorings_core.base.component_helpers.resource_lists import aggregate_container_resources
from moorings_core.base.component_helpers.sidecars import sidecars
from moorings_core.base.values.quantity import to_int
from moorings_core.ports.objects import Object

# Of guaranteed pods, which the kernel kills last, and of pods that ask for nothing
LAST = -997
FIRST = 1000

NODE_CRITICAL = "system-node-critical"
CRITICAL = 2_000_000_000


def oom_score(pod: Object, container: Object, capacity: int) -> int:
    """Return the score of a container on a node with that many bytes of memory (0: not known)."""
    spec, quality = pod["spec"], qos_class(pod)
    if quality == "Guaranteed" or (spec.get("priorityClassName") == NODE_CRITICAL and (spec.get("priority") or 0) >= CRITICAL):
        return LAST
    if quality == "BestEffort":
        return FIRST
    requested = _requested(container)
    if any(each["name"] == container["name"] for each in sidecars(spec)):  # it is there for the others, and goes after them
        requested = max(requested, min(map(_requested, spec["containers"])))
    score = FIRST - (FIRST * (requested + _share(pod)) // capacity if capacity else 0)
    return min(max(score, FIRST + LAST), FIRST - 1)


def _requested(container: Object) -> int:
    return _memory(container.get("resources") or {})


def _memory(resources: Object) -> int:
    return to_int(str((resources.get("requests") or {}).get("memory", "0")))


def _share(pod: Object) -> int:
    """Return a container's share of the memory that its pod asks for beyond what its containers do."""
    spec, whole = pod["spec"], _memory(pod["spec"].get("resources") or {})
    asked = aggregate_container_resources(pod, "requests").get("memory")
    left = whole - (int(asked.value) if asked else 0)
    return max(left, 0) // len([*spec["containers"], *(spec.get("initContainers") or ())])
