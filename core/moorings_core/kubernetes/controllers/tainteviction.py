"""Taint-based eviction: deletes pods that don't tolerate a NoExecute taint of their node, at once or after tolerationSeconds.

The time runs from the taint's timeAdded, so a restart of the controller does not restart it; removing the taint cancels the eviction.
Source of behaviour: upstream pkg/controller/tainteviction.
"""

from collections.abc import Iterable, Sequence
from datetime import datetime

from moorings_core.base.component_helpers.tolerations import Tolerations
from moorings_core.client.resources import NODES, PODS
from moorings_core.ports import conditions, timestamps
from moorings_core.ports.objects import Object, key_of, name_of

from . import pods, writes
from .framework import Intent, PendingEvent, Result, View, Watch, WorkKey
from .nodelifecycle import by_node


class TaintEvictionController:
    """Deletes pods that do not tolerate their node's NoExecute taints, or do no longer."""

    name = "taint-eviction-controller"

    def __init__(self) -> None:
        self._since: dict[str, dict[str, datetime]] = {}
        """By node and key: when a taint without timeAdded was first seen"""
        self._leaving: set[WorkKey] = set()
        """The pods that leave when the time that they tolerate a taint for is over"""

    def watches(self) -> Sequence[Watch]:
        """Reads nodes and pods."""
        return (Watch(NODES, self._pods_of), Watch(PODS, self._if_concerned, {"node": by_node}))

    def reconcile(self, key: WorkKey, view: View, now: datetime) -> Result:
        """Decide on one pod."""
        pod = view.get(PODS, key[1], key[0])
        node = view.get(NODES, pod["spec"].get("nodeName") or "") if pod is not None else None
        if pod is None or node is None or not pods.is_active(pod):
            self._leaving.discard(key)
            return Result()
        taints = no_execute(node)
        left = self._left(node, taints, Tolerations(pod["spec"].get("tolerations") or ()), now) if taints else None
        if left is None:
            return Result(events=self._stays(key, pod))
        if left > 0:
            self._leaving.add(key)
            return Result(requeue_after=left)
        return self._evict(pod, now)

    def _if_concerned(self, view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
        pod = new or old or {}
        node = view.get(NODES, name) if (name := pod["spec"].get("nodeName")) else None
        return [key_of(pod)] if node is not None and no_execute(node) else ()

    def _pods_of(self, view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
        name, taints = name_of(new or old or {}), no_execute(new or {})
        if taints == no_execute(old or {}):
            return ()
        since = self._since.pop(name, {})
        if still := {taint["key"]: since[taint["key"]] for taint in taints if taint["key"] in since}:
            self._since[name] = still
        return [key_of(pod) for pod in view.by_index(PODS, "node", name)]

    def _stays(self, key: WorkKey, pod: Object) -> Sequence[PendingEvent]:
        """Record an event that a scheduled eviction was cancelled."""
        if key not in self._leaving:
            return ()
        self._leaving.discard(key)
        return [PendingEvent(pod, "Normal", "TaintManagerEviction", f"Cancelling deletion of Pod {'/'.join(key)}")]

    def _left(self, node: Object, taints: Sequence[Object], tolerations: Tolerations, now: datetime) -> float | None:
        """Return the seconds until the eviction; None: never."""
        left: list[float] = []
        for taint in taints:
            if not tolerations.cover(taint):
                return 0.0
            seconds = tolerations.seconds(taint)
            if seconds is not None:
                left.append(seconds - self._age(node, taint, now))
        return min(left) if left else None

    def _age(self, node: Object, taint: Object, now: datetime) -> float:
        """Manually added taints have no timeAdded: then it counts from when the taint was first seen."""
        if taint.get("timeAdded"):
            return timestamps.since(taint["timeAdded"], now)
        first = self._since.setdefault(name_of(node), {}).setdefault(taint["key"], now)
        return (now - first).total_seconds()

    @staticmethod
    def _evict(pod: Object, now: datetime) -> Result:
        """First the reason goes into the pod's status, then it is deleted: two steps, as the second takes the first away."""
        if not conditions.is_true(pod, "DisruptionTarget"):
            said = "Taint manager: deleting due to NoExecute taint"
            return Result(disrupt(pod, "DeletionByTaintManager", said, now))
        metadata = pod["metadata"]
        note = PendingEvent(pod, "Normal", "TaintManagerEviction", f"Marking for deletion Pod {metadata['namespace']}/{metadata['name']}")
        return Result([writes.delete(PODS, pod, done=note)])


def disrupt(pod: Object, reason: str, message: str, now: datetime, phase: str = "") -> list[Intent]:
    """Return the write of the DisruptionTarget condition, which Jobs use to recognize disruptions."""
    status = pod.get("status", {})
    new: Object = {"type": "DisruptionTarget", "status": "True", "reason": reason, "message": message}
    new["lastTransitionTime"] = timestamps.stamp(now)
    new |= {"observedGeneration": pod["metadata"]["generation"]} if "generation" in pod["metadata"] else {}
    updated = conditions.put(status.get("conditions") or (), new)
    return writes.status(PODS, pod, {**status, "conditions": updated} | ({"phase": phase} if phase else {}))


def no_execute(node: Object) -> Sequence[Object]:
    """Return the taints with the effect NoExecute."""
    return [taint for taint in node.get("spec", {}).get("taints") or () if taint.get("effect") == "NoExecute"]
