"""Equivalence classes of pods: everything that filters and scores read of a pod. Pods of one template share a class and its results."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

import orjson

from moorings_core.component_helpers.node_features import required_features
from moorings_core.component_helpers.tolerations import Tolerations
from moorings_core.ports.objects import Key, Object

from .pod_resources import PodResources, pod_resources
from .profile import DEFAULT_PROFILE, Profile
from .topology_spread import TopologySpreadConstraint, constraints_of


@dataclass(frozen=True, slots=True, eq=False)
class EquivalenceClass:
    """What filters and scores see; `name` is equal for equal classes."""

    name: bytes
    resources: PodResources
    node_name: str
    node_selector: Mapping[str, str]
    affinity: Object
    tolerations: Tolerations
    spread: Sequence[TopologySpreadConstraint]
    priority: int = 0
    never_preempts: bool = False
    features: tuple[str, ...] = ()
    """what only some nodes can do and the pods need"""
    profile: Profile = DEFAULT_PROFILE


def equivalence_class(
    pod: Object, key: Key, default_selector: Object | None = None, profile: Profile = DEFAULT_PROFILE
) -> EquivalenceClass:
    """Return the class of a pod; default_selector selects the pods among which it is spread by default."""
    spec = pod["spec"]
    spread = constraints_of(pod, key.namespace, default_selector)
    taken = pod_resources(pod)
    affinity = spec.get("affinity", {}).get("nodeAffinity", {})
    selector, tolerations = spec.get("nodeSelector", {}), spec.get("tolerations", ())
    priority, never = spec.get("priority") or 0, spec.get("preemptionPolicy") == "Never"
    features = required_features(spec)
    parts = [
        sorted(taken.requests.items()),
        taken.nonzero_requested,
        sorted(taken.ports),
        spec.get("nodeName", ""),
        selector,
        affinity,
        list(tolerations),
        [constraint.name for constraint in spread],
        [constraint.matches_itself for constraint in spread],
        priority,
        never,
        features,
        profile.name,
    ]
    name = orjson.dumps(parts, option=orjson.OPT_SORT_KEYS)
    place = (spec.get("nodeName", ""), selector, affinity, Tolerations(tolerations))
    return EquivalenceClass(name, taken, *place, spread, priority, never, features, profile)
