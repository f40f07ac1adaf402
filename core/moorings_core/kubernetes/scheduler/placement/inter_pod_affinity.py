"""Inter-pod affinity: which nodes pod affinity and anti-affinity exclude for a pod, and which they prefer. Pure.

A term holds for a whole topology domain: all nodes with the same value of its topology key. Source: kube-scheduler's InterPodAffinity.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence

import numpy as np

from moorings_core.kubernetes.scheduler.profiles.profile import DEFAULT_PROFILE, Profile
from moorings_core.kubernetes.scheduler.state.affinity_terms import AffinityTerm
from moorings_core.kubernetes.scheduler.state.domain_tally import DomainCount
from moorings_core.kubernetes.scheduler.state.node_array_types import Booleans, Integers
from moorings_core.kubernetes.scheduler.state.node_info import NodeInfoTable
from moorings_core.kubernetes.scheduler.state.pod_info import PodInfo

AFFINITY_MISMATCH = "node(s) didn't match pod affinity rules"
ANTI_AFFINITY_MISMATCH = "node(s) didn't match pod anti-affinity rules"
EXISTING_ANTI_AFFINITY_MISMATCH = "node(s) didn't satisfy existing pods anti-affinity rules"


class InterPodAffinity:
    """Filter and score for one pod, given the pods that are on nodes."""

    def __init__(
        self,
        columns: NodeInfoTable,
        terms: Sequence[AffinityTerm],
        namespace: str,
        labels: Mapping[str, str],
        profile: Profile = DEFAULT_PROFILE,
    ) -> None:
        self._columns, self._affinity_index = columns, columns.affinity_index
        others = self._affinity_index.terms_selecting(namespace, labels) if self._affinity_index else []
        filters = profile.runs("filter", "InterPodAffinity")
        required = [term for term in terms if filters and not term.weight]
        self._near = [term for term in required if term.near]
        self._own_far = [(term, columns.selected_pods([term])) for term in required if not term.near]
        self._unfriendly = [(term, counts) for term, counts in others if filters and not term.near and not term.weight]
        self.near = [(term, columns.selected_pods(self._near)) for term in self._near]
        self.far = self._own_far + self._unfriendly
        """(term, pods by node): a node's domain must have such pods for each of `near`, and none for `far`"""
        self.liked = self._liked(terms, others, profile) if profile.weight("InterPodAffinity") else []
        """(term, pods by node, what each adds to the raw score)"""
        self.is_own_kind = all(term.matches(namespace, labels, self._affinity_index.labels_of) for term in self._near)
        self._in_domain: dict[tuple[str, int], Integers] = {}

    def _liked(
        self, terms: Sequence[AffinityTerm], others: Sequence[tuple[AffinityTerm, Integers]], profile: Profile
    ) -> list[tuple[AffinityTerm, Integers, int]]:
        own = [(term, self._columns.selected_pods([term])) for term in terms if term.weight]
        if profile.ignore_preferred_terms_of_existing_pods and not own:
            return []
        hard = profile.hard_pod_affinity_weight
        weighted = [(term, counts, (term.weight or hard) if term.near else -term.weight) for term, counts in (*own, *others)]
        return [each for each in weighted if each[2]]

    def __bool__(self) -> bool:
        """Whether the pod has any term, or any existing pod has one that selects it."""
        return bool(self.near or self.far or self.liked)

    def domain_counts(self) -> list[DomainCount]:
        """Return what is counted for `near`, `far` and `liked`, in this order."""
        liked = [(term, counts) for term, counts, _ in self.liked]
        return [self._domain_count(term, counts) for term, counts in (*self.near, *self.far, *liked)]

    def identity(self) -> object:
        """Return what is equal where the same rules read the same arrays."""
        return [[(each[0].name, id(each[1])) for each in some] for some in (self.near, self.far, self.liked)], self.is_own_kind

    def rejected_nodes(self) -> list[tuple[str, Booleans, bool]]:
        """Return (reason, the rejected nodes, whether preemption could help)."""
        found: list[tuple[str, Booleans, bool]] = []
        if self._near:
            found.append((AFFINITY_MISMATCH, self._unmatched_affinity(), False))
        for reason, terms in ((ANTI_AFFINITY_MISMATCH, self._own_far), (EXISTING_ANTI_AFFINITY_MISMATCH, self._unfriendly)):
            if terms:
                found.append((reason, np.logical_or.reduce([self._here(term, counts) > 0 for term, counts in terms]), True))
        return found

    def score(self, feasible: Booleans) -> Integers | None:
        """Return 0..100 per node, None if all nodes are equal."""
        raw = np.zeros(self._columns.capacity, np.int64)
        for term, counts, weight in self.liked:
            raw += weight * self._here(term, counts)
        low, high = int(raw[feasible].min()), int(raw[feasible].max())
        return None if low == high else (100 * ((raw - low) / (high - low))).astype(np.int64)

    def reason(self, position: int, leaving: Collection[PodInfo]) -> str:
        """Return the reason why the node at `position` is rejected even without the pods in `leaving`, or ""."""
        if self._near and self._is_lonely_at(position, leaving):
            return AFFINITY_MISMATCH
        for term, counts in self._own_far:
            if self._there(term, counts, position) > self._count([term], leaving):
                return ANTI_AFFINITY_MISMATCH
        for term, counts in self._unfriendly:
            gone = sum(any(own.name == term.name for own in pod.terms) for pod in leaving)
            if self._there(term, counts, position) > gone:
                return EXISTING_ANTI_AFFINITY_MISMATCH
        return ""

    def _unmatched_affinity(self) -> Booleans:
        """Return the nodes that fail required affinity; the first pod of a group that selects itself needs no other."""
        about = self.near[0][1]
        among = [self._here(term, about) > 0 for term in self._near]
        if self.is_own_kind and not np.any(among):
            among = [self._columns.domains(term.topology_key) >= 0 for term in self._near]
        lonely: Booleans = ~np.logical_and.reduce(among)
        return lonely

    def _is_lonely_at(self, position: int, leaving: Collection[PodInfo]) -> bool:
        about, gone = self.near[0][1], self._count(self._near, leaving)
        if any(self._columns.domains(term.topology_key)[position] < 0 for term in self._near):
            return True
        if all(self._there(term, about, position) > gone for term in self._near):
            return False
        there = np.logical_or.reduce([self._here(term, about) > 0 for term in self._near])
        return not (self.is_own_kind and int(about[there].sum()) == gone)

    def _count(self, terms: Sequence[AffinityTerm], pods: Collection[PodInfo]) -> int:
        return sum(self._affinity_index.all_select(terms, pod) for pod in pods)

    def _here(self, term: AffinityTerm, counts: Integers) -> Integers:
        """Return for every node the sum over its topology domain; 0 without a domain."""
        return self._domain_count(term, counts).of_nodes()

    def _domain_count(self, term: AffinityTerm, counts: Integers) -> DomainCount:
        return DomainCount(counts, self._columns.topology(term.topology_key), self._columns.present)

    def _there(self, term: AffinityTerm, counts: Integers, position: int) -> int:
        """Only for preemption, during which no pod comes or goes."""
        if (name := (term.name, id(counts))) not in self._in_domain:
            self._in_domain[name] = self._here(term, counts)
        return int(self._in_domain[name][position])
