"""Helpers for pods: active, ready, available; the order of deletion when scaling down; a pod from a template."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Callable, Sequence
from datetime import datetime

from moorings_core.base.values.lenient import whole_number
from moorings_core.ports import timestamps
from moorings_core.ports.conditions import is_ready as is_ready
from moorings_core.ports.objects import Object, annotations_of, condition_of, is_deleting, namespace_of

from .controller_ref import reference_to

DELETION_COST = "controller.kubernetes.io/pod-deletion-cost"
PHASES = {"Pending": 0, "Unknown": 1, "Running": 2}
DeletionClass = tuple[bool, int, bool, int]


def phase(pod: Object) -> str:
    """Return status.phase, Pending when there is none yet."""
    return str(pod.get("status", {}).get("phase") or "Pending")


def node_of(pod: Object) -> str:
    """Return the name of its node, "" for none."""
    return str(pod["spec"].get("nodeName") or "")


def is_finished(pod: Object) -> bool:
    """Whether it has Succeeded or Failed for good."""
    return "status" in pod and pod["status"].get("phase") in ("Succeeded", "Failed")


def is_active(pod: Object) -> bool:
    """Whether it counts as a replica."""
    return not is_finished(pod) and not is_deleting(pod)


def is_available(pod: Object, min_ready: int, now: datetime) -> bool:
    """Whether it has been ready for min_ready seconds."""
    condition = condition_of(pod, "Ready")
    if condition is None or condition.get("status") != "True":
        return False
    return min_ready == 0 or timestamps.since(condition.get("lastTransitionTime"), now) >= min_ready


def until_available(pods: Sequence[Object], min_ready: int, now: datetime) -> float | None:
    """Return the seconds until the next ready pod becomes available after minReadySeconds; None without such a pod."""
    if not min_ready:
        return None
    waits = [
        min_ready - timestamps.since((condition_of(pod, "Ready") or {}).get("lastTransitionTime"), now)
        for pod in pods
        if is_ready(pod) and not is_available(pod, min_ready, now)
    ]
    return min(waits, default=None)


def from_template(template: Object, owner: Object, prefix: str) -> Object:
    """Return a pod of a template, controlled by owner, with a name made from prefix by the API."""
    metadata = template.get("metadata") or {}
    made: Object = {
        "generateName": prefix,
        "namespace": namespace_of(owner),
        "labels": dict(metadata.get("labels") or {}),
        "ownerReferences": [reference_to(owner)],
    }
    for field in ("annotations", "finalizers"):
        if metadata.get(field):
            made[field] = metadata[field].copy()
    return {"apiVersion": "v1", "kind": "Pod", "metadata": made, "spec": template["spec"]}


def to_delete(pods: Sequence[Object], related: Sequence[Object], count: int, now: datetime) -> Sequence[Object]:
    """Return the `count` pods to delete first; `related` ones crowd their nodes."""
    crowd = Counter(node_of(pod) for pod in related if is_active(pod))
    return in_deletion_order(pods, crowd.__getitem__, now)[:count]


def in_deletion_order(pods: Sequence[Object], crowd: Callable[[str], int], now: datetime) -> list[Object]:
    """Sort pods as upstream's ActivePodsWithRanks does; crowd: how many related pods a node has.

    In order: by `deletion_class`, on a crowded node, ready for the shortest time (by powers of two, so that the choice is not always
    the newest), restarted often, young.
    """

    def cost(pod: Object) -> tuple[object, ...]:
        condition, node = condition_of(pod, "Ready") or {}, node_of(pod)
        age = _magnitude(timestamps.since(condition.get("lastTransitionTime"), now)) if condition.get("status") == "True" else 0
        restarts = max((c.get("restartCount", 0) for c in pod.get("status", {}).get("containerStatuses") or ()), default=0)
        young = _magnitude(timestamps.since(pod["metadata"].get("creationTimestamp"), now))
        return (deletion_class(pod), -crowd(node) if node else 0, age, -restarts, young, pod["metadata"].get("uid", ""))

    return sorted(pods, key=cost)


def deletion_class(pod: Object) -> DeletionClass:
    """Return what decides first in a scale-down: unassigned, pending, not ready and cheap by annotation come before the others."""
    return bool(node_of(pod)), PHASES.get(phase(pod), 2), is_ready(pod), _deletion_cost(pod)


def _magnitude(seconds: float) -> int:
    return int(math.log2(seconds)) + 1 if seconds >= 1 else 0


def _deletion_cost(pod: Object) -> int:
    return whole_number(annotations_of(pod).get(DELETION_COST), 0)
