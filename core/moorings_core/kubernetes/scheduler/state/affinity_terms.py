"""Terms of podAffinity and podAntiAffinity, parsed. Pure.

Source: kube-scheduler's InterPodAffinity plugin. matchLabelKeys are part of a term's selector already: the API writes them out.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass

import orjson

from moorings_core.base.scheme.selectors import LabelSelector, from_label_selector
from moorings_core.ports.objects import Object, namespace_of

LabelsOf = Callable[[str], Mapping[str, str]]
"""labels_of(namespace) -> its labels"""
NONE: Mapping[str, str] = {}


@dataclass(frozen=True, slots=True, eq=False)
class AffinityTerm:
    """One term; `name` is equal for equal terms. weight: of a preference, 0 where it must hold; near: podAffinity, else podAntiAffinity."""

    name: str
    near: bool
    weight: int
    topology_key: str
    selector: LabelSelector
    namespaces: frozenset[str]
    namespace_selector: LabelSelector | None

    def matches(self, namespace: str, labels: Mapping[str, str], labels_of: LabelsOf) -> bool:
        """Whether the term selects a pod."""
        if not self.selector.matches(labels):
            return False
        if namespace in self.namespaces:
            return True
        return self.namespace_selector is not None and bool(self.namespace_selector.matches(labels_of(namespace)))


def affinity_terms(pod: Object) -> Sequence[AffinityTerm]:
    """Return all affinity and anti-affinity terms of a pod, required and preferred."""
    affinity = pod["spec"].get("affinity")
    if not affinity or not (affinity.get("podAffinity") or affinity.get("podAntiAffinity")):
        return ()
    found, namespace = [], namespace_of(pod)
    for kind, near in (("podAffinity", True), ("podAntiAffinity", False)):
        given = affinity.get(kind) or {}
        found += [_term(raw, namespace, near, 0) for raw in given.get("requiredDuringSchedulingIgnoredDuringExecution") or ()]
        preferred = given.get("preferredDuringSchedulingIgnoredDuringExecution") or ()
        found += [_term(each["podAffinityTerm"], namespace, near, each["weight"]) for each in preferred]
    return found


def _term(raw: Object, namespace: str, near: bool, weight: int) -> AffinityTerm:
    named, selector = raw.get("namespaces") or (), raw.get("namespaceSelector")
    namespaces = frozenset(named or ((namespace,) if selector is None else ()))
    parts = [near, weight, raw["topologyKey"], raw.get("labelSelector"), sorted(namespaces), selector]
    return AffinityTerm(
        orjson.dumps(parts, option=orjson.OPT_SORT_KEYS).decode(),
        near,
        weight,
        raw["topologyKey"],
        from_label_selector(raw.get("labelSelector")),
        namespaces,
        None if selector is None else from_label_selector(selector),
    )
