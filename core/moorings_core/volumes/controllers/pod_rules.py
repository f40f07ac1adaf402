"""What pods demand of their nodes and of each other, as far as it decides where a volume may be. Pure.

Source: core/v1 Affinity and TopologySpreadConstraint. The namespaces of a term are its own and those that it lists.
"""

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping
from typing import NamedTuple

from moorings_core.base.component_helpers.node_affinity import is_selected
from moorings_core.base.component_helpers.tolerations import Tolerations
from moorings_core.base.scheme.selectors import LabelSelector, from_label_selector
from moorings_core.ports.objects import Object, labels_of, name_of, namespace_of

Place = frozenset[str]
"""The names of the nodes that reach a volume, or on which a pod can be"""
Label = tuple[str, str]
REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
PREFERRED = "preferredDuringSchedulingIgnoredDuringExecution"
OF_CONDITIONS = "node.kubernetes.io/"
"""The prefix of the taints that come and go with a node's state"""


class Term(NamedTuple):
    """The pods that a rule is about, and the node label whose values are its domains."""

    namespaces: tuple[str, ...]
    selector: LabelSelector
    label: str

    def matches(self, pod: Object) -> bool:
        """Whether the rule is about a pod of one of its namespaces."""
        return self.selector.matches(labels_of(pod))

    @property
    def anchor(self) -> Label | None:
        """A label that all its pods have, by which they can be looked up."""
        equalities = (each for each in self.selector.requirements if each.operator == "In" and len(each.values) == 1)
        return next(((each.key, min(each.values)) for each in equalities), None)


def admits(node: Object, spec: Object) -> bool:
    """Whether a node's name, labels and lasting taints admit a pod. A cordon or an outage passes, while a volume stays."""
    taints = [taint for taint in node["spec"].get("taints") or () if _is_lasting(taint)]
    return (
        spec.get("nodeName") in (None, "", name_of(node))
        and is_selected(spec.get("nodeSelector") or {}, (spec.get("affinity") or {}).get("nodeAffinity") or {}, node)
        and (not taints or all(map(Tolerations(spec.get("tolerations") or ()).cover, taints)))
    )


def required_terms(pod: Object, kind: str) -> list[Term]:
    """Return the required terms of "podAffinity" or "podAntiAffinity"."""
    return [_term(pod, term) for term in _rules(pod, kind).get(REQUIRED) or ()]


def spreading_terms(pod: Object, *, are_required: bool) -> Iterator[Term]:
    """Yield the anti-affinities and spread constraints by which a pod must, or else should, keep away from others."""
    if are_required:
        yield from required_terms(pod, "podAntiAffinity")
    else:
        yield from (_term(pod, each["podAffinityTerm"]) for each in _rules(pod, "podAntiAffinity").get(PREFERRED) or ())
    for constraint in pod["spec"].get("topologySpreadConstraints") or ():
        if (constraint["whenUnsatisfiable"] == "DoNotSchedule") == are_required:
            yield _term(pod, constraint)


class Residents:
    """Counts the pods of one namespace by the domains that they are confined to. A term looks at each change only once."""

    def __init__(self, nodes: Mapping[str, Object]) -> None:
        self._nodes = nodes
        self._present: dict[str, tuple[Object, Place]] = {}
        self._changes: dict[Label | None, list[tuple[Object, Place, int]]] = defaultdict(list)
        self._counts: dict[Term, tuple[int, Counter[str]]] = {}
        self._domains: dict[tuple[Place, str], str] = {}
        self._repelling: dict[Label | None, dict[Term, Counter[str]]] = defaultdict(dict)

    def put(self, name: str, pod: Object, place: Place) -> None:
        """Note where a pod can be."""
        if name in self._present:
            self._change(*self._present[name], -1)
        self._present[name] = pod, place
        self._change(pod, place, 1)

    def get(self, name: str) -> tuple[Object, Place] | None:
        """Return a pod and where it can be."""
        return self._present.get(name)

    def matching(self, term: Term) -> Counter[str]:
        """Return the pods that a term is about. Those that can be in several domains count under ""."""
        seen, counts = self._counts.get(term) or (0, Counter[str]())
        changes = self._changes[term.anchor]
        for pod, place, step in changes[seen:]:
            if term.matches(pod):
                counts[self.domain(place, term.label)] += step
        self._counts[term] = len(changes), counts
        return counts

    def repelling(self, pod: Object) -> Iterator[tuple[Term, Counter[str]]]:
        """Yield the required anti-affinities that are about a pod, each with the pods that have it."""
        for anchor in (None, *labels_of(pod).items()):
            for term, counts in self._repelling.get(anchor, {}).items():
                if namespace_of(pod) in term.namespaces and term.matches(pod):
                    yield term, counts

    def domain(self, place: Place, label: str) -> str:
        """Return the value of a label that all nodes of a place share, or ""."""
        if (place, label) not in self._domains:
            values = {labels_of(self._nodes[name]).get(label, "") for name in place if name in self._nodes}
            self._domains[place, label] = values.pop() if len(values) == 1 else ""
        return self._domains[place, label]

    def _change(self, pod: Object, place: Place, step: int) -> None:
        for anchor in (None, *labels_of(pod).items()):
            self._changes[anchor].append((pod, place, step))
        for term in required_terms(pod, "podAntiAffinity"):
            self._repelling[term.anchor].setdefault(term, Counter())[self.domain(place, term.label)] += step


def _is_lasting(taint: Object) -> bool:
    return taint["effect"] != "PreferNoSchedule" and not taint["key"].startswith(OF_CONDITIONS)


def _rules(pod: Object, kind: str) -> Object:
    return (pod["spec"].get("affinity") or {}).get(kind) or {}


def _term(pod: Object, term: Object) -> Term:
    namespaces = tuple(term.get("namespaces") or (namespace_of(pod),))
    return Term(namespaces, from_label_selector(term.get("labelSelector")), term["topologyKey"])
