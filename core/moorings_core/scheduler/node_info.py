"""Node state for filters and scores (upstream's NodeInfo) as numpy columns: one array per fact, one position per node.

A filter is one vector operation. Positions are stable while a node exists and reused afterwards. Changes are numbered, so that cached
results evaluate only changed nodes again (scheduler/position_changes.py).
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Collection, Container, Iterable
from typing import TypeVar

import numpy as np
from numpy.typing import NDArray

from moorings_core.component_helpers.host_ports import HostPort
from moorings_core.ports.objects import Key, Object
from moorings_core.scheme.selectors import LabelSelector

from .affinity_index import PodAffinityIndex
from .matching_pods import MatchingPods
from .node_array_types import Booleans, Integers
from .pod_info import PodInfo
from .pod_resources import CPU, MEMORY, PODS, STORAGE, amounts
from .position_changes import PositionChanges
from .requests_by_priority import RequestsByPriority

FIRST_CAPACITY = 16
D = TypeVar("D", bound=np.generic)


class NodeInfoTable:
    """All nodes, and the resources, ports, claims and affinity terms of the pods on them."""

    def __init__(self) -> None:
        self.index: dict[str, int] = {}
        self.nodes: list[Object | None] = [None] * FIRST_CAPACITY
        self.node_changes, self.usage_changes = PositionChanges(FIRST_CAPACITY), PositionChanges(FIRST_CAPACITY)
        """Changes of Node objects, and of what their pods request or they have"""
        self.present: Booleans = np.zeros(FIRST_CAPACITY, bool)
        self.nonzero_requested: Integers = np.zeros((2, FIRST_CAPACITY), np.int64)
        self._resources: dict[str, int] = {}
        self._by_priority: RequestsByPriority | None = None
        self.allocatable: Integers = np.zeros((0, FIRST_CAPACITY), np.int64)
        self.requested: Integers = np.zeros((0, FIRST_CAPACITY), np.int64)
        for name in (CPU, MEMORY, STORAGE, PODS):
            self.resource(name)
        self._placed: dict[Key, PodInfo] = {}
        self._priorities: Counter[int] = Counter()
        self._on_node: dict[str, dict[Key, PodInfo]] = {}
        self._users: dict[Key, set[Key]] = {}
        self._domains: dict[str, tuple[int, dict[str, int], Integers]] = {}
        self._in_namespace: dict[str, dict[Key, PodInfo]] = {}
        self._matching_pods = MatchingPods(FIRST_CAPACITY)
        self.affinity_index = PodAffinityIndex(FIRST_CAPACITY)

    @property
    def capacity(self) -> int:
        """The length of every column."""
        return len(self.nodes)

    def resource(self, name: str) -> int:
        """Return the row of a resource, adding it where it is new."""
        if name not in self._resources:
            self._resources[name] = len(self._resources)
            empty = np.zeros((1, self.capacity), np.int64)
            self.allocatable = np.vstack([self.allocatable, empty])
            self.requested = np.vstack([self.requested, empty])
            self._reshaped()
        return self._resources[name]

    def set_node(self, node: Object) -> None:
        """Add or update a Node."""
        name = node["metadata"]["name"]
        position = self.index.get(name)
        if position is None:
            position = self._free_position()
            self.index[name] = position
            self.present[position] = True
            for pod in self._on_node.get(name, {}).values():
                self._count(pod, position, 1)
        self.nodes[position] = node
        self.node_changes.note(position)
        self.usage_changes.note(position)
        self.allocatable[:, position] = 0
        for resource, value in amounts(node.get("status", {}).get("allocatable", {})).items():
            row = self.resource(resource)  # first, as a new resource makes new columns
            self.allocatable[row, position] = value

    def remove_node(self, name: str) -> None:
        """Remove a node; its pods are counted again if it returns."""
        position = self.index.pop(name, None)
        if position is None:
            return
        self.nodes[position] = None
        self.present[position] = False
        self.node_changes.note(position)
        self.usage_changes.note(position)
        self.allocatable[:, position] = 0
        self.requested[:, position] = 0
        self.nonzero_requested[:, position] = 0
        if self._by_priority is not None:
            self._by_priority.clear(position)
        self._matching_pods.clear(position)
        self.affinity_index.clear(position)

    def add_pod(self, pod: PodInfo) -> None:
        """Add a pod to its node, or replace it."""
        self.remove_pod(pod.key)
        self._placed[pod.key] = self._in_namespace.setdefault(pod.key.namespace, {})[pod.key] = pod
        if not pod.nominated:
            self._priorities[pod.priority] += 1
        self._on_node.setdefault(pod.node, {})[pod.key] = pod
        for claim in pod.claims:
            self._users.setdefault(Key(pod.key.namespace, claim), set()).add(pod.key)
        position = self.index.get(pod.node)
        if position is not None:
            self._count(pod, position, 1)

    def remove_pod(self, key: Key) -> PodInfo | None:
        """Remove a pod from its node and return it; None if it was not there."""
        pod = self._placed.pop(key, None)
        if pod is None:
            return None
        self._on_node[pod.node].pop(key)
        del self._in_namespace[key.namespace][key]
        if not self._in_namespace[key.namespace]:
            del self._in_namespace[key.namespace]
        for claim in pod.claims:
            self._users[Key(key.namespace, claim)].discard(key)
            if not self._users[Key(key.namespace, claim)]:
                del self._users[Key(key.namespace, claim)]
        if not pod.nominated:
            self._priorities -= Counter({pod.priority: 1})
        position = self.index.get(pod.node)
        if position is not None:
            self._count(pod, position, -1)
        return pod

    def node_of(self, key: Key) -> str:
        """Return the node on which a pod counts, or ""."""
        pod = self._placed.get(key)
        return pod.node if pod else ""

    def is_nominated(self, key: Key) -> bool:
        """Whether a pod is here only as a nominated one."""
        return key in self._placed and self._placed[key].nominated

    def lowest_priority(self) -> float:
        """Return the lowest priority of all pods that are bound or assumed; infinite without any."""
        return min(self._priorities, default=math.inf)

    def requested_below(self, priority: int) -> Integers:
        """Return the requests of pods of lower priority on each node, by resource; nominated pods don't count."""
        if self._by_priority is None:
            self._by_priority = RequestsByPriority((len(self._resources), self.capacity))
            for pod in self._placed.values():
                if pod.node in self.index:
                    self._count_priority(pod, self.index[pod.node], 1)
        return self._by_priority.below(priority)

    def placed(self) -> Iterable[tuple[int, PodInfo]]:
        """Return (position, pod) of every pod whose node is known."""
        return ((self.index[pod.node], pod) for pod in self._placed.values() if pod.node in self.index)

    def pods_at(self, position: int) -> Collection[PodInfo]:
        """Return the pods of the node at `position`, nominated ones included."""
        node = self.nodes[position]
        return self._on_node.get(node["metadata"]["name"], {}).values() if node else ()

    def ports_in_use(self, position: int, leaving: Container[Key] = ()) -> Iterable[HostPort]:
        """Return the host ports in use on the node at `position`, except those of pods in `leaving`."""
        return (port for pod in self.pods_at(position) if pod.key not in leaving for port in pod.resources.ports)

    def claims_on(self, node: str, leaving: Container[Key] = ()) -> set[Key]:
        """Return the claims in use on a node, except by pods in `leaving`."""
        there = self._on_node.get(node, {}).values()
        return {Key(pod.key.namespace, claim) for pod in there if pod.key not in leaving for claim in pod.claims}

    def users_of(self, claim: Key) -> Collection[Key]:
        """Return the pods on nodes, bound or assumed, that use a claim."""
        return self._users.get(claim, ())

    def domains(self, topology_key: str) -> Integers:
        """Return each node's domain number for a topology key, -1 where it lacks the label."""
        seen, numbers, column = self._domains.get(topology_key, (0, {}, np.full(self.capacity, -1, np.int64)))
        if len(column) < self.capacity:
            column = _grown(column, self.capacity, -1)
        for position in self.node_changes.since(seen).tolist():
            node = self.nodes[position]
            value = node["metadata"].get("labels", {}).get(topology_key) if node else None
            column[position] = -1 if value is None else numbers.setdefault(value, len(numbers))
        self._domains[topology_key] = (self.node_changes.last, numbers, column)
        return column

    def matching_pods(self, namespace: str, selector_text: str, selector: LabelSelector) -> Integers:
        """Return how many pods of a namespace match a selector on each node, terminating ones excluded.

        selector_text names the selector: equal texts must mean equal selectors.
        """
        pods = self._in_namespace.get(namespace, {}).values()
        placed = ((self.index[pod.node], pod) for pod in pods if pod.node in self.index)
        return self._matching_pods.of(namespace, selector_text, selector, placed)

    def _count(self, pod: PodInfo, position: int, sign: int) -> None:
        self.usage_changes.note(position)
        for name, value in pod.resources.requests.items():
            row = self.resource(name)
            self.requested[row, position] += sign * value
        self.nonzero_requested[0, position] += sign * pod.resources.nonzero_requested[0]
        self.nonzero_requested[1, position] += sign * pod.resources.nonzero_requested[1]
        self._count_priority(pod, position, sign)
        self.affinity_index.count(pod, position, sign)
        self._matching_pods.count(pod, position, sign)

    def _count_priority(self, pod: PodInfo, position: int, sign: int) -> None:
        if self._by_priority is not None and not pod.nominated:
            self._by_priority.count(pod.priority, pod.resources.requests, self.resource, position, sign)

    def _reshaped(self) -> None:
        if self._by_priority is not None:
            self._by_priority.reshape((len(self._resources), self.capacity))

    def _free_position(self) -> int:
        free = np.flatnonzero(~self.present)
        if len(free):
            return int(free[0])
        position, size = self.capacity, self.capacity * 2
        self.nodes.extend([None] * (size - position))
        self.present = _grown(self.present, size, 0)
        self.node_changes.grow(size)
        self.usage_changes.grow(size)
        self.nonzero_requested = _grown(self.nonzero_requested, size, 0)
        self.allocatable = _grown(self.allocatable, size, 0)
        self.requested = _grown(self.requested, size, 0)
        self._matching_pods.grow(size)
        self.affinity_index.grow(size)
        self._reshaped()
        return position


def _grown(column: NDArray[D], size: int, fill: int) -> NDArray[D]:
    shape = (*column.shape[:-1], size - column.shape[-1])
    return np.concatenate([column, np.full(shape, fill, column.dtype)], axis=-1)
