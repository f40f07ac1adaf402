"""Pod garbage collection: pods of deleted nodes, terminating pods without a node, and finished pods beyond a threshold.

A pod on an unreachable node is not touched while the node exists (its containers may be running), unless an administrator has
declared the node out of service. Source of behaviour: upstream pkg/controller/podgc.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from datetime import datetime
from typing import Any

from sortedcontainers import SortedDict

from moorings_core.client.resources import NODES, PODS
from moorings_core.ports import conditions, timestamps
from moorings_core.ports.cluster import Timing
from moorings_core.ports.errors import NotFound
from moorings_core.ports.objects import Object, is_deleting, key_of, name_of

from . import pods, writes
from .framework import Intent, LiveRead, Result, View, Watch, WorkKey
from .nodelifecycle import by_node
from .tainteviction import disrupt

# Values of the index "garbage", and keys of work as ("", value); a node's key is ("", "node", name)
FINISHED = "finished"
UNSCHEDULED = "unscheduled and terminating"

THRESHOLD = 12_500
OUT_OF_SERVICE = "node.kubernetes.io/out-of-service"
BURST = 500


class PodGarbageCollector:
    """Removes the pods that no kubelet and no other controller will."""

    name = "pod-garbage-collector-controller"

    def __init__(self, timing: Timing, threshold: int = THRESHOLD) -> None:
        self._quarantine, self._threshold = timing.lease_duration, threshold
        self._missing: dict[str, datetime] = {}

    def watches(self) -> Sequence[Watch]:
        """Reads nodes and pods."""
        return (Watch(NODES, _of_node), Watch(PODS, _of_pod, {"node": by_node, "garbage": _garbage}))

    def reconcile(self, key: WorkKey, view: View, now: datetime) -> Result:
        """Collect the pods of one node, the unscheduled ones, or the finished ones."""
        if key[1] == FINISHED:
            surplus = min(view.count(PODS, "garbage", FINISHED) - self._threshold, BURST)
            oldest = view.summary(PODS, "garbage", FINISHED, _ByAge).first(surplus) if surplus > 0 else ()
            return Result([writes.delete(PODS, pod, grace=0) for pod in oldest], requeue_after=0 if oldest else None)
        if key[1] == UNSCHEDULED:
            return _collect(view.values(PODS, "garbage", UNSCHEDULED), "unscheduled pod is terminating", now)
        name = key[2]
        node = view.get(NODES, name)
        if node is None and view.count(PODS, "node", name):
            return self._of_missing_node(name, view, now)
        self._missing.pop(name, None)
        if node is None or not _is_out_of_service(node):
            return Result()
        return _collect(filter(is_deleting, view.values(PODS, "node", name)), "node out-of-service", now)

    def _of_missing_node(self, name: str, view: View, now: datetime) -> Result:
        """Its pods are collected once it has been absent for a while, and a live read confirms that."""
        left = self._quarantine - (now - self._missing.setdefault(name, now)).total_seconds()
        if left > 0:
            return Result(requeue_after=left)
        question = LiveRead(NODES, "", name)
        if question not in view.answers:
            return Result(reads=[question])
        gone = isinstance(view.answers[question], NotFound)
        intents = _collect(view.values(PODS, "node", name), "node no longer exists", now).intents if gone else ()
        return Result(intents, requeue_after=self._quarantine / 2)


class _ByAge:
    """Summary: pods, oldest first."""

    def __init__(self) -> None:
        self._pods: Any = SortedDict()

    def add(self, pod: Object) -> None:
        self._pods[timestamps.created(pod), key_of(pod)] = pod

    def remove(self, pod: Object) -> None:
        del self._pods[timestamps.created(pod), key_of(pod)]

    def first(self, count: int) -> Sequence[Object]:
        return list(self._pods.values()[:count])


def _collect(garbage: Iterable[Object], reason: str, now: datetime) -> Result:
    """A pod is marked as Failed, which brings its key back, and then deleted. Finalizers may keep it after that."""
    intents: list[Intent] = []
    for pod in garbage:
        if not pods.is_finished(pod):
            intents.extend(disrupt(pod, "DeletionByPodGC", f"PodGC: {reason}", now, phase="Failed"))
        elif pod["metadata"].get("deletionGracePeriodSeconds") != 0:
            intents.append(writes.delete(PODS, pod, grace=0))
        if len(intents) >= BURST:
            break
    return Result(intents)


def _garbage(pod: Object) -> Iterable[str]:
    """Index function "garbage"."""
    if not is_deleting(pod):
        return (FINISHED,) if pods.is_finished(pod) else ()
    held = pods.is_finished(pod) and pod["metadata"].get("deletionGracePeriodSeconds") == 0
    return () if held or pod["spec"].get("nodeName") else (UNSCHEDULED,)


def _is_out_of_service(node: Object) -> bool:
    taints = node.get("spec", {}).get("taints")
    return bool(taints) and any(taint.get("key") == OUT_OF_SERVICE for taint in taints) and not conditions.is_true(node, "Ready")


def _of_node(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    node = new or old
    return [("", "node", name_of(node))] if node and (old is None or new is None or _is_out_of_service(new)) else ()


def _of_pod(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    if new is None:
        return ()
    keys: list[WorkKey] = [("", value) for value in _garbage(new)]
    if name := new["spec"].get("nodeName"):
        node = view.get(NODES, name)
        if node is None or _is_out_of_service(node):
            keys.append(("", "node", name))
    return keys
