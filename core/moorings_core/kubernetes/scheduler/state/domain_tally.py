"""A count of pods by topology domain, for all nodes at once (DomainCount), and kept up to date node by node (DomainTally). Pure."""

from __future__ import annotations

from collections import Counter
from typing import NamedTuple

import numpy as np

from .node_array_types import Booleans, Integers
from .node_domains import Domains


class DomainCount(NamedTuple):
    """pods: by node; counted: the nodes whose pods count for their domain; by_node: each node is a domain of its own."""

    pods: Integers
    domains: Domains
    counted: Booleans
    by_node: bool = False

    def of_nodes(self) -> Integers:
        """Return the count of each node's domain, 0 without one."""
        if self.by_node or self.domains.is_local:
            return self.pods * (self.counted & (self.domains.column >= 0))
        return self.domains.sums(self.pods, self.counted)[self.domains.column]

    def of_domains(self) -> tuple[Integers, Booleans]:
        """Return the count by domain number, and which domains have a counted node."""
        known = np.zeros(self.domains.size + 1, bool)
        known[self.domains.column[self.counted]] = True
        known[-1] = False
        return self.domains.sums(self.pods, self.counted), known


class DomainTally:
    """A node's `part` is what its domain's count can be read from: the count itself where domains are single nodes, else the domain's
    number; -1 without a domain. Nodes with equal parts stay equal whatever happens on others."""

    def __init__(self, count: DomainCount, *, totals: bool) -> None:
        """totals: keep `histogram`."""
        self.count, self.is_local = count, count.by_node or count.domains.is_local
        self._totals, self._is_kept = totals, totals or not self.is_local
        self.sums: dict[int, int] = {}
        self.histogram = Counter[int]()
        """How many domains with a counted node have each count"""
        if self._is_kept:
            self._fill()

    def _fill(self) -> None:
        sums, known = self.count.of_domains()
        domains = np.where(self.count.counted, self.count.domains.column, -1)
        self._domain_of: list[int] = domains.tolist()
        self._pods_of: list[int] = self.count.pods.tolist()
        numbers = np.flatnonzero(known).tolist()
        self._members = dict(zip(numbers, np.bincount(domains[domains >= 0], minlength=len(known))[known].tolist(), strict=True))
        self.sums = dict(zip(numbers, sums[known].tolist(), strict=True))
        self.histogram.update(self.sums.values())

    def parts(self) -> Integers:
        """Return the part of each node."""
        column = self.count.domains.column
        return np.where(column >= 0, self.count.of_nodes(), -1) if self.is_local else column

    def values(self, parts: tuple[int, ...]) -> tuple[int, ...] | list[int]:
        """Return the counts of the domains of nodes with these parts, -1 without a domain."""
        get = self.sums.get
        return parts if self.is_local else [get(part, 0) if part >= 0 else -1 for part in parts]

    def update(self, position: int) -> int:
        """Take in the changes of a node; return its part."""
        count = self.count
        domain, pods, counted = count.domains.column.item(position), count.pods.item(position), count.counted.item(position)
        if self._is_kept:
            now, before = domain if counted else -1, self._domain_of[position]
            if now != before:
                self._add(before, -self._pods_of[position], -1)
                self._add(now, pods, 1)
            elif self._totals:
                self._add(now, pods - self._pods_of[position], 0)
            elif now >= 0:
                self.sums[now] += pods - self._pods_of[position]
            self._domain_of[position], self._pods_of[position] = now, pods
        return pods * counted if self.is_local and domain >= 0 else domain

    def _add(self, domain: int, pods: int, members: int) -> None:
        if domain < 0:
            return
        before, histogram = self.sums.pop(domain, None), self.histogram
        if self._totals and before is not None and (left := histogram.pop(before) - 1):
            histogram[before] = left
        if members := self._members.pop(domain, 0) + members:
            total = self.sums[domain] = (before or 0) + pods
            self._members[domain] = members
            if self._totals:
                histogram[total] = histogram.get(total, 0) + 1
