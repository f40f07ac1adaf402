"""Which pod is evicted first, with what message, and which pods a node under pressure admits. Pure.

Source: upstream's pkg/kubelet/eviction, helpers.go (rankMemoryPressure and its kin) and eviction_manager.go (Admit).
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from fractions import Fraction

from moorings_core.base.component_helpers.qos import qos_class
from moorings_core.base.component_helpers.resource_lists import ZERO, total_pod_resources
from moorings_core.base.component_helpers.tolerations import Tolerations
from moorings_core.base.values.quantity import render
from moorings_core.kubernetes.kubelet.local_storage_eviction import SYSTEM_CRITICAL
from moorings_core.ports.objects import Object, name_of, uid_of

from .thresholds import MEMORY, STORAGE, Observation, Threshold, amount

MEMORY_TAINT = {"key": "node.kubernetes.io/memory-pressure", "effect": "NoSchedule"}


def ranked(pods: Iterable[Object], resource: str, usage: Mapping[str, int]) -> list[Object]:
    """Return the pods that may be evicted: those beyond their request first, then by priority, then by how far beyond they are.

    usage: by uid; a pod of which nothing is known counts as the farthest beyond its request.
    """

    def rank(pod: Object) -> tuple[bool, bool, int, float]:
        used = usage.get(uid_of(pod))
        if resource not in (MEMORY, STORAGE):  # nothing is requested of these
            return False, False, _priority(pod), -float("inf") if used is None else -used
        beyond = (used or 0) - _request(pod, resource)
        return used is not None, used is not None and beyond <= 0, _priority(pod), -beyond

    return sorted((pod for pod in pods if _priority(pod) < SYSTEM_CRITICAL), key=rank)


def message(pod: Object, threshold: Threshold, found: Observation, used: int | None) -> str:
    """Return why a pod is evicted, in upstream's words."""
    resource, least = threshold.resource, amount(threshold.value, found.capacity)
    text = f"The node was low on resource: {resource}. Threshold quantity: {_shown(least)}, available: {_shown(found.available)}. "
    if used is not None and resource in (MEMORY, STORAGE) and used > (request := _request(pod, resource)):
        name = name_of(pod)
        text += f"Pod {name} was using {_shown(used)}, request is {_shown(request)}, has larger consumption of {resource}. "
    return text


def refusal(pod: Object, conditions: Sequence[str]) -> tuple[str, str] | None:
    """Return (reason, message) if a node with these conditions rejects a new pod."""
    if not conditions or _priority(pod) >= SYSTEM_CRITICAL:
        return None
    if list(conditions) == ["MemoryPressure"] and (
        qos_class(pod) != "BestEffort" or Tolerations(pod["spec"].get("tolerations") or ()).cover(MEMORY_TAINT)
    ):
        return None
    return "Evicted", f"The node had condition: [{' '.join(conditions)}]. "


def _priority(pod: Object) -> int:
    return int(pod["spec"].get("priority") or 0)


def _request(pod: Object, resource: str) -> int:
    return int(total_pod_resources(pod, "requests", overhead=True).get(resource, ZERO).value)


def _shown(units: int) -> str:
    return render(Fraction(units), binary=True)
