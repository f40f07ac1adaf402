"""Node state for filters and scores (upstream's NodeInfo) as numpy columns: one array per fact, one position per node.

A filter is one vector operation. Positions are stable while a node exists and reused afterwards. Changes are numbered, so that cached
results evaluate only changed nodes again (scheduler/state/position_changes.py).
"""

from __future__ import annotations

import heapq
import math
from collections import Counter
from collections.abc import Collection, Container, Iterable, Iterator, Mapping, Sequence
from typing import TypeVar

import numpy as np
import orjson
from numpy.typing import NDArray

from moorings_core.base.bounded_cache import BoundedCache
from moorings_core.base.component_helpers.host_ports import HostPort, collides
from moorings_core.base.scheme.selectors import LabelSelector
from moorings_core.ports.objects import Key, Object, labels_of, name_of

from .affinity_index import PodAffinityIndex
from .affinity_terms import AffinityTerm
from .label_index import required_labels
from .matching_pods import MatchingPods
from .node_array_types import Booleans, Integers
from .node_domains import Domains
from .node_images import NodeImages
from .pod_info import PodInfo
from .pod_resources import CPU, MEMORY, PODS, STORAGE, PodResources, amounts
from .pods_by_label import Label, PodsByLabel, entries_of
from .position_changes import PositionChanges
from .requests_by_priority import RequestsByPriority

FIRST_CAPACITY = 16
SPARE = 8
"""Columns grow by an eighth: a vector operation also pays for the positions without a node"""
MAX_TOPOLOGY_KEYS = 256
K = TypeVar("K")
D = TypeVar("D", bound=np.generic)


class NodeInfoTable:
    """All nodes, and the resources, ports, claims and affinity terms of the pods on them."""

    def __init__(self) -> None:
        self.index: dict[str, int] = {}
        self.nodes: list[Object | None] = [None] * FIRST_CAPACITY
        self.node_changes, self.usage_changes = PositionChanges(FIRST_CAPACITY), PositionChanges(FIRST_CAPACITY)
        """Changes of Node objects, and of what their pods request or they have"""
        self.present: Booleans = np.zeros(FIRST_CAPACITY, bool)
        self._free = list(range(FIRST_CAPACITY))
        self._resources: dict[str, int] = {}
        self._by_priority: RequestsByPriority | None = None
        self._set_numbers(np.zeros((2, FIRST_CAPACITY), np.int64))
        for name in (CPU, MEMORY, STORAGE, PODS):
            self.resource(name)
        self._placed: dict[Key, PodInfo] = {}
        self._priorities: Counter[int] = Counter()
        self._on_node: dict[str, dict[Key, PodInfo]] = {}
        self._users: dict[Key, set[Key]] = {}
        self._port_users: dict[tuple[str, int], Counter[str]] = {}
        self._domains = BoundedCache[str, Domains](MAX_TOPOLOGY_KEYS)
        self._kinds, self._by_label, self.images = Domains(_kind), PodsByLabel(), NodeImages()
        self._matching_pods = MatchingPods(FIRST_CAPACITY)
        self.affinity_index = PodAffinityIndex(FIRST_CAPACITY)

    @property
    def capacity(self) -> int:
        """The length of every column."""
        return len(self.nodes)

    def _set_numbers(self, numbers: Integers) -> None:
        self.numbers = numbers
        """All amounts, a column for each node; the other three are views of its rows"""
        self.nonzero_requested, self.allocatable, self.requested = numbers[:2], numbers[2::2], numbers[3::2]

    def step(self, resources: PodResources) -> Integers:
        """Return what a pod adds to a column of `numbers`."""
        return np.array(
            [*resources.nonzero_requested, *(each for name in self._resources for each in (0, resources.requests.get(name, 0)))]
        )

    def resource(self, name: str) -> int:
        """Return the row of a resource, adding it where it is new."""
        if name not in self._resources:
            self._resources[name] = len(self._resources)
            self._set_numbers(np.vstack([self.numbers, np.zeros((2, self.capacity), np.int64)]))
            self._reshaped()
        return self._resources[name]

    def set_node(self, node: Object) -> None:
        """Add or update a Node."""
        name = name_of(node)
        position = self.index.get(name)
        if position is None:
            position = self._free_position()
            self.index[name] = position
            self.present[position] = True
            for pod in self._on_node.get(name, {}).values():
                self._count(pod, position, 1)
        self.nodes[position] = node
        self.node_changes.note(position)
        self.set_images(node)
        self.allocatable[:, position] = 0
        for resource, value in amounts(node.get("status", {}).get("allocatable", {})).items():
            row = self.resource(resource)  # first, as a new resource makes new columns
            self.allocatable[row, position] = value

    def set_images(self, node: Object) -> None:
        """Update only the images of a node."""
        position = self.index[name_of(node)]
        self.images.set(position, node.get("status", {}).get("images") or ())
        self.usage_changes.note(position)

    def set_allocatable(self, resource: str, positions: Integers, amount: int) -> None:
        """Override what nodes have of a resource, until their Node objects change."""
        row = self.resource(resource)
        self.allocatable[row, positions] = amount
        for position in positions.tolist():
            self.usage_changes.note(position)

    def remove_node(self, name: str) -> None:
        """Remove a node; its pods are counted again if it returns."""
        position = self.index.pop(name, None)
        if position is None:
            return
        self.nodes[position] = None
        self.present[position] = False
        self.node_changes.note(position)
        self.usage_changes.note(position)
        self.numbers[:, position] = 0
        self.images.set(position, ())
        heapq.heappush(self._free, position)
        if self._by_priority is not None:
            self._by_priority.clear(position)
        self._matching_pods.clear(position)
        self.affinity_index.clear(position)

    def add_pod(self, pod: PodInfo) -> None:
        """Add a pod to its node, or replace it."""
        if pod.key in self._placed:
            self.remove_pod(pod.key)
        self._placed[pod.key] = pod
        self._by_label.add(pod.key, entries_of(pod))
        for port in pod.resources.ports:
            self._port_users.setdefault(port[1:], Counter())[pod.node] += 1
        if not pod.nominated:
            self._priorities[pod.priority] += 1
        self._on_node.setdefault(pod.node, {})[pod.key] = pod
        for claim in pod.claims:
            self._users.setdefault(Key(pod.key.namespace, claim), set()).add(pod.key)
        position = self.index.get(pod.node)
        if position is not None:
            self._count(pod, position, 1)

    def relabel_pod(self, key: Key, labels: Mapping[str, str]) -> None:
        """Change a pod's labels. The Binding adds those of the node's topology, which few selectors read: then no count changes."""
        old = self._placed[key]
        new, added = old._replace(labels=labels), labels.items() - old.labels.items()
        names = [name for name, _ in added]
        is_read = not (self._matching_pods.keys.keys().isdisjoint(names) and self.affinity_index.keys.keys().isdisjoint(names))
        if is_read or not old.labels.items() <= labels.items():
            self.add_pod(new)
            return
        self._placed[key] = self._on_node[old.node][key] = new
        self._by_label.add(key, added)

    def remove_pod(self, key: Key) -> PodInfo | None:
        """Remove a pod from its node and return it; None if it was not there."""
        pod = self._placed.pop(key, None)
        if pod is None:
            return None
        del self._on_node[pod.node][key]
        if not self._on_node[pod.node]:
            del self._on_node[pod.node]
        self._by_label.remove(key, entries_of(pod))
        for port in pod.resources.ports:
            _count_down(self._port_users[port[1:]], pod.node)
            if not self._port_users[port[1:]]:
                del self._port_users[port[1:]]
        for claim in pod.claims:
            self._users[Key(key.namespace, claim)].discard(key)
            if not self._users[Key(key.namespace, claim)]:
                del self._users[Key(key.namespace, claim)]
        if not pod.nominated:
            _count_down(self._priorities, pod.priority)
        position = self.index.get(pod.node)
        if position is not None:
            self._count(pod, position, -1)
        return pod

    def name_at(self, position: int) -> str:
        """Return the name of a node."""
        node = self.nodes[position]
        return name_of(node) if node else ""

    def pod(self, key: Key) -> PodInfo | None:
        """Return a pod that counts on a node, or None."""
        return self._placed.get(key)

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

    def _candidates(self, required: Iterable[Label | str]) -> Iterator[tuple[int, PodInfo]]:
        """Yield (position, pod) of the pods on known nodes that may have these labels or be in this namespace."""
        keys = self._by_label.candidates(required)
        for pod in self._placed.values() if keys is None else map(self._placed.__getitem__, keys):
            if pod.node in self.index:
                yield self.index[pod.node], pod

    def pods_at(self, position: int) -> Collection[PodInfo]:
        """Return the pods of the node at `position`, nominated ones included."""
        node = self.nodes[position]
        return self._on_node.get(name_of(node), {}).values() if node else ()

    def ports_in_use(self, position: int, leaving: Container[Key] = ()) -> Iterable[HostPort]:
        """Return the host ports in use on the node at `position`, except those of pods in `leaving`."""
        return (port for pod in self.pods_at(position) if pod.key not in leaving for port in pod.resources.ports)

    def has_conflict(self, position: int, ports: Collection[HostPort]) -> bool:
        """Whether one of the host ports is in use on a node."""
        return collides(ports, self.ports_in_use(position))

    def port_conflicts(self, ports: Collection[HostPort]) -> Booleans:
        """Return the nodes where one of the host ports is in use."""
        taken = np.zeros(self.capacity, bool)
        for port in ports:
            users = [self.index[node] for node in self._port_users.get(port[1:], ()) if node in self.index]
            taken[users if port[0] == "0.0.0.0" else [each for each in users if self.has_conflict(each, (port,))]] = True
        return taken

    def claims_on(self, node: str, leaving: Container[Key] = ()) -> set[Key]:
        """Return the claims in use on a node, except by pods in `leaving`."""
        there = self._on_node.get(node, {}).values()
        return {Key(pod.key.namespace, claim) for pod in there if pod.key not in leaving for claim in pod.claims}

    def users_of(self, claim: Key) -> Collection[Key]:
        """Return the pods on nodes, bound or assumed, that use a claim."""
        return self._users.get(claim, ())

    def domains(self, topology_key: str) -> Integers:
        """Return each node's domain number for a topology key, -1 where it lacks the label."""
        return self.topology(topology_key).column

    def topology(self, key: str) -> Domains:
        """Return the domains of a label."""
        found = self._domains.get(key) or Domains(lambda node: labels_of(node).get(key))
        self._domains[key] = found
        return found.refresh(self.nodes, self.node_changes)

    def kinds(self) -> Domains:
        """Return the sets of nodes that are equal in taints, cordon and declared features."""
        return self._kinds.refresh(self.nodes, self.node_changes)

    def matching_pods(self, namespace: str, selector_text: str, selector: LabelSelector) -> Integers:
        """Return how many pods of a namespace match a selector on each node, terminating ones excluded.

        selector_text names the selector: equal texts must mean equal selectors.
        """
        found = self._matching_pods.get(namespace, selector_text)
        if found is None:
            found = self._matching_pods.add(namespace, selector_text, selector, self._candidates((namespace, *required_labels(selector))))
        return found

    def selected_pods(self, terms: Sequence[AffinityTerm]) -> Integers:
        """Return how many pods on each node all of the affinity terms select."""
        return self.affinity_index.count_selected(
            terms, self._candidates(label for term in terms for label in required_labels(term.selector))
        )

    def _count(self, pod: PodInfo, position: int, sign: int) -> None:
        self.usage_changes.note(position)
        for name, value in pod.resources.requests.items():
            row = self._resources[name] if name in self._resources else self.resource(name)
            self.requested[row, position] = self.requested.item(row, position) + sign * value
        for row, value in enumerate(pod.resources.nonzero_requested):
            self.numbers[row, position] = self.numbers.item(row, position) + sign * value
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
        if self._free:
            return heapq.heappop(self._free)
        position, size = self.capacity, self.capacity + max(FIRST_CAPACITY, self.capacity // SPARE)
        self.nodes.extend([None] * (size - position))
        self.present = _grown(self.present, size, 0)
        self.node_changes.grow(size)
        self.usage_changes.grow(size)
        self._set_numbers(_grown(self.numbers, size, 0))
        self._free = list(range(position + 1, size))
        self._matching_pods.grow(size)
        self.affinity_index.grow(size)
        self._reshaped()
        return position


def _kind(node: Object) -> str:
    spec = node.get("spec", {})
    taints = [(taint.get("key"), taint.get("value"), taint.get("effect")) for taint in spec.get("taints", ())]
    return orjson.dumps([taints, spec.get("unschedulable"), node.get("status", {}).get("declaredFeatures")]).decode()


def _count_down(counts: Counter[K], key: K) -> None:
    counts[key] -= 1
    if not counts[key]:
        del counts[key]


def _grown(column: NDArray[D], size: int, fill: int) -> NDArray[D]:
    shape = (*column.shape[:-1], size - column.shape[-1])
    return np.concatenate([column, np.full(shape, fill, column.dtype)], axis=-1)
