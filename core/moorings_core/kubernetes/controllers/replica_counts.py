"""Summaries of a ReplicaSet's pods: how many there are in each state, and which are deleted first."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Iterator, Mapping
from datetime import datetime
from typing import Any

from sortedcontainers import SortedList

from moorings_core.base.scheme.selectors import LabelSelector
from moorings_core.ports import timestamps
from moorings_core.ports.objects import Key, Object, condition_of, is_deleting, key_of, labels_of

from . import pods


class ReplicaCounts:
    """Counts the pods that a selector matches; `unselected` has the others. labels: those of the template."""

    def __init__(self, selector: LabelSelector, labels: Mapping[str, str], min_ready: int) -> None:
        self._selector, self._labels, self._min_ready = selector, labels.items(), min_ready
        self._implied = selector.matches(labels) and all(each.operator in ("In", "Exists") for each in selector.requirements)
        """Whether a pod with the template's labels is selected, whichever else it has"""
        self.active = self.fully_labeled = self.ready = self.terminating = 0
        self.unselected: dict[Key, Object] = {}
        self._ready_since: Any = SortedList()

    def add(self, pod: Object) -> None:
        """Count a pod."""
        if not self._count(pod, 1):
            self.unselected[key_of(pod)] = pod

    def remove(self, pod: Object) -> None:
        """Take back `add`."""
        if not self._count(pod, -1):
            del self.unselected[key_of(pod)]

    def available(self, now: datetime) -> int:
        """Return how many have been ready for minReadySeconds."""
        return int(self._ready_since.bisect_right(now.timestamp() - self._min_ready)) if self._min_ready else self.ready

    def until_available(self, now: datetime) -> float | None:
        """Return the seconds until the next ready pod becomes available; None without such a pod."""
        available = self.available(now)
        if available == self.ready:
            return None
        return self._min_ready - max(now.timestamp() - float(self._ready_since[available]), 0)

    def _count(self, pod: Object, step: int) -> bool:
        labels = labels_of(pod)
        full = self._labels <= labels.items()
        if not (full and self._implied) and not self._selector.matches(labels):
            return False
        if pods.is_finished(pod):
            return True
        if is_deleting(pod):
            self.terminating += step
            return True
        self.active += step
        self.fully_labeled += step * full
        if (ready := condition_of(pod, "Ready")) is not None and ready.get("status") == "True":
            self._count_ready(ready, step)
        return True

    def _count_ready(self, condition: Object, step: int) -> None:
        self.ready += step
        if self._min_ready:
            since = timestamps.parse(condition.get("lastTransitionTime"))
            (self._ready_since.add if step > 0 else self._ready_since.remove)(since.timestamp() if since else math.inf)


class DeletionOrder:
    """The active pods by `pods.deletion_class`, and within a class by how many of it share their node."""

    def __init__(self) -> None:
        self.on_node: Counter[str] = Counter()
        self._classes: dict[pods.DeletionClass, _Crowds] = {}
        self._order: Any = SortedList()

    def __iter__(self) -> Iterator[Object]:
        return (pod for rank in self._order for pod in self._classes[rank])

    def add(self, pod: Object) -> None:
        """File a pod."""
        if not pods.is_active(pod):
            return
        rank, node = pods.deletion_class(pod), pods.node_of(pod)
        if rank not in self._classes:
            self._classes[rank] = _Crowds()
            self._order.add(rank)
        self._classes[rank].put(node, key_of(pod), pod)
        self.on_node[node] += 1

    def remove(self, pod: Object) -> None:
        """Take back `add`."""
        if not pods.is_active(pod):
            return
        rank, node = pods.deletion_class(pod), pods.node_of(pod)
        self._classes[rank].put(node, key_of(pod), None)
        if not self._classes[rank]:
            del self._classes[rank]
            self._order.remove(rank)
        self.on_node[node] -= 1
        if not self.on_node[node]:
            del self.on_node[node]


class _Crowds:
    """Pods by node; iteration begins with the nodes that have the most, and there with the latest to arrive."""

    def __init__(self) -> None:
        self._pods: dict[str, dict[Key, Object]] = {}
        self._nodes: dict[int, dict[str, None]] = {}

    def __bool__(self) -> bool:
        return bool(self._pods)

    def __iter__(self) -> Iterator[Object]:
        for size in sorted(self._nodes, reverse=True):
            for node in reversed(self._nodes[size]):
                yield from reversed(self._pods[node].values())

    def put(self, node: str, key: Key, pod: Object | None) -> None:
        there = self._pods.pop(node, {})
        if there:
            del self._nodes[len(there)][node]
            if not self._nodes[len(there)]:
                del self._nodes[len(there)]
        if pod is None:
            del there[key]
        else:
            there[key] = pod
        if there:
            self._pods[node] = there
            self._nodes.setdefault(len(there), {})[node] = None
