"""Index of pod affinity terms: how many pods on each node have a term, and how many a term selects. Kept up to date with every pod.

It costs nothing while no pod has such a term. Terms without owners are removed. Each term is found by a label that it requires, so that a
pod is compared with few of them, however many Deployments there are. The counts of selected pods are an LRU cache: they are computed again
when a pod with those terms is scheduled.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

import numpy as np

from .affinity_terms import NONE, AffinityTerm, LabelsOf
from .label_index import LabelIndex, LabelKeys, required_labels
from .node_array_types import Integers
from .pod_info import PodInfo

MAX_CACHED_TERMS = 256


@dataclass(slots=True)
class TermOwners:
    """A term, how many pods on each node have it, and how many in all."""

    term: AffinityTerm
    counts: Integers
    pods: int = 0


class PodAffinityIndex:
    """Counts by term and node position."""

    def __init__(self, capacity: int) -> None:
        self.labels_of: LabelsOf = lambda namespace: NONE
        self._capacity = capacity
        self._owners: dict[str, TermOwners] = {}
        self._by_label = LabelIndex[str, TermOwners]()
        self._about: dict[str, tuple[Sequence[AffinityTerm], Integers]] = {}
        self._about_by_label = LabelIndex[str, None]()
        self.keys = LabelKeys()
        """Those that the counts of selected pods depend on"""

    def __bool__(self) -> bool:
        """Whether any pod, scheduled or pending, has a term or had one recently."""
        return bool(self._owners or self._about)

    def count(self, pod: PodInfo, position: int, sign: int) -> None:
        """Count a pod that was added (1) or removed (-1)."""
        for term in pod.terms:
            owners = self._owners.get(term.name) or self._add(term)
            owners.counts[position] += sign
            self._add_pods(owners, sign)
        for name, _ in self._about_by_label.candidates(pod.labels.items()) if self._about else ():
            terms, counts = self._about[name]
            if self.all_select(terms, pod):
                counts[position] += sign

    def all_select(self, terms: Sequence[AffinityTerm], pod: PodInfo) -> bool:
        """Whether all of the terms select a pod."""
        return all(term.matches(pod.key.namespace, pod.labels, self.labels_of) for term in terms)

    def count_selected(self, terms: Sequence[AffinityTerm], placed: Iterable[tuple[int, PodInfo]]) -> Integers:
        """Return how many pods on each node are selected by all of the terms; placed: (position, pod) of all that may be."""
        name = "\n".join(term.name for term in terms)
        found = self._about.pop(name, None)
        if found is None:
            found = terms, self._counted(terms, placed)
            self._about_by_label.put(name, (label for term in terms for label in required_labels(term.selector)), None)
            for term in terms:
                self.keys.count(term.selector, 1)
        self._about[name] = found
        if len(self._about) > MAX_CACHED_TERMS:
            self._forget(next(iter(self._about)))
        return found[1]

    def _forget(self, name: str) -> None:
        self._about_by_label.remove(name)
        for term in self._about.pop(name)[0]:
            self.keys.count(term.selector, -1)

    def terms_selecting(self, namespace: str, labels: Mapping[str, str]) -> list[tuple[AffinityTerm, Integers]]:
        """Return the terms of existing pods that select a pod, with the number of their owners on each node."""
        found = (owners for _, owners in self._by_label.candidates(labels.items()))
        return [(owners.term, owners.counts) for owners in found if owners.term.matches(namespace, labels, self.labels_of)]

    def forget_matches(self) -> None:
        """Drop the cached counts: labels of namespaces have changed, so terms may select other pods."""
        for name in list(self._about):
            self._forget(name)

    def clear(self, position: int) -> None:
        """Reset the counts of a removed node."""
        for owners in list(self._owners.values()):
            gone, owners.counts[position] = int(owners.counts[position]), 0
            self._add_pods(owners, -gone)
        for _, counts in self._about.values():
            counts[position] = 0

    def grow(self, capacity: int) -> None:
        """Make room for more nodes."""
        more = np.zeros(capacity - self._capacity, np.int64)
        self._capacity = capacity
        for owners in self._owners.values():
            owners.counts = np.concatenate([owners.counts, more])
        self._about = {name: (terms, np.concatenate([counts, more])) for name, (terms, counts) in self._about.items()}

    def _add(self, term: AffinityTerm) -> TermOwners:
        owners = self._owners[term.name] = TermOwners(term, np.zeros(self._capacity, np.int64))
        self._by_label.put(term.name, required_labels(term.selector), owners)
        return owners

    def _add_pods(self, owners: TermOwners, number: int) -> None:
        """Count more or fewer owners; a term without any is removed."""
        owners.pods += number
        if not owners.pods:
            del self._owners[owners.term.name]
            self._by_label.remove(owners.term.name)

    def _counted(self, terms: Sequence[AffinityTerm], placed: Iterable[tuple[int, PodInfo]]) -> Integers:
        counts = np.zeros(self._capacity, np.int64)
        for position, pod in placed:
            counts[position] += self.all_select(terms, pod)
        return counts
