"""How many pods match a selector on each node: counted when a selector is first asked for, and kept up to date while it is in use."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

import numpy as np

from moorings_core.base.scheme.selectors import LabelSelector

from .label_index import LabelIndex, LabelKeys, required_labels
from .node_array_types import Integers
from .pod_info import PodInfo

MAX_SELECTORS = 1000
"""How many selectors are cached: every revision of a Deployment has one of its own"""
Name = tuple[str, str]
"""(namespace, text of a selector)"""


@dataclass(slots=True)
class MatchCounts:
    """A selector and how many pods match it on each node."""

    selector: LabelSelector
    counts: Integers
    required: frozenset[tuple[str, str]]
    """Its labels, if it asks for nothing else: these are quicker to compare"""


class MatchingPods:
    """Counts for recently used selectors (LRU): a pod is compared with those of its namespace that require one of its labels."""

    def __init__(self, capacity: int) -> None:
        self._capacity = capacity
        self._used: dict[Name, MatchCounts] = {}
        self._index = LabelIndex[Name, MatchCounts]()
        self.keys = LabelKeys()

    def get(self, namespace: str, selector_text: str) -> Integers | None:
        """Return how many pods match a selector on each node; None if it is not counted."""
        name = namespace, selector_text
        found = self._used.pop(name, None)
        if found is None:
            return None
        self._used[name] = found
        return found.counts

    def add(self, namespace: str, selector_text: str, selector: LabelSelector, placed: Iterable[tuple[int, PodInfo]]) -> Integers:
        """Begin to count a selector, and return its counts; placed: (position, pod) of all pods that it may select."""
        own = (each for each in placed if each[1].key.namespace == namespace)
        labels = frozenset(required_labels(selector))
        plain = labels if len(labels) == len(selector.requirements) else frozenset()
        found = self._used[namespace, selector_text] = MatchCounts(selector, self._counted(selector, own), plain)
        required = [(namespace, label) for label in required_labels(selector)]
        self._index.put((namespace, selector_text), required or [namespace], found)
        self.keys.count(selector, 1)
        if len(self._used) > MAX_SELECTORS:
            oldest = next(iter(self._used))
            self.keys.count(self._used.pop(oldest).selector, -1)
            self._index.remove(oldest)
        return found.counts

    def count(self, pod: PodInfo, position: int, sign: int) -> None:
        """Count a pod that was added (1) or removed (-1)."""
        if pod.terminating or not self._used:
            return
        namespace = pod.key.namespace
        for _, found in self._index.candidates([namespace, *[(namespace, label) for label in pod.labels.items()]]):
            if found.required <= pod.labels.items() if found.required else found.selector.matches(pod.labels):
                found.counts[position] = found.counts.item(position) + sign

    def clear(self, position: int) -> None:
        """Reset the counts of a removed node."""
        for found in self._used.values():
            found.counts[position] = 0

    def grow(self, capacity: int) -> None:
        """Make room for more nodes."""
        more = np.zeros(capacity - self._capacity, np.int64)
        self._capacity = capacity
        for found in self._used.values():
            found.counts = np.concatenate([found.counts, more])

    def _counted(self, selector: LabelSelector, placed: Iterable[tuple[int, PodInfo]]) -> Integers:
        counts = np.zeros(self._capacity, np.int64)
        for position, pod in placed:
            counts[position] += not pod.terminating and selector.matches(pod.labels)
        return counts
