"""Equivalence classes of pods: everything that filters and scores read of a pod. Pods of one template share a class and its results."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

import orjson

from moorings_core.base.bounded_cache import BoundedCache
from moorings_core.base.component_helpers.host_ports import HostPort
from moorings_core.base.component_helpers.node_features import required_features
from moorings_core.base.component_helpers.tolerations import Tolerations
from moorings_core.kubernetes.scheduler.profiles.profile import DEFAULT_PROFILE, Profile
from moorings_core.kubernetes.scheduler.state.affinity_terms import AffinityTerm, affinity_terms
from moorings_core.kubernetes.scheduler.state.node_images import image_names
from moorings_core.kubernetes.scheduler.state.pod_resources import PodResources, pod_resources
from moorings_core.ports.objects import Key, Object

from .topology_spread import TopologySpreadConstraint, constraints_of

MAX_TEMPLATES = 1000


@dataclass(frozen=True, slots=True, eq=False)
class EquivalenceClass:
    """What filters and scores see; `name` is equal for equal classes."""

    name: bytes
    profile: Profile
    resources: PodResources
    checked: Mapping[str, int]
    """The requests that must fit, by the profile; none is 0"""
    ports: frozenset[HostPort]
    """The host ports that must be free, by the profile"""
    node_name: str
    node_selector: Mapping[str, str]
    affinity: Object
    tolerations: Tolerations
    spread: Sequence[TopologySpreadConstraint]
    terms: Sequence[AffinityTerm]
    images: Sequence[str]
    priority: int
    never_preempts: bool
    features: tuple[str, ...]
    """what only some nodes can do and the pods need"""


def equivalence_class(
    pod: Object, key: Key, default_selector: Object | None = None, profile: Profile = DEFAULT_PROFILE
) -> EquivalenceClass:
    """Return the class of a pod; default_selector selects the pods among which it is spread by default."""
    spec, taken, terms = pod["spec"], pod_resources(pod), affinity_terms(pod)
    spread = constraints_of(pod, key.namespace, default_selector, profile)
    place = (spec.get("nodeName", ""), spec.get("nodeSelector", {}), spec.get("affinity", {}).get("nodeAffinity", {}))
    tolerations, images = spec.get("tolerations", ()), image_names(spec) if profile.weight("ImageLocality") else ()
    priority, never, features = spec.get("priority") or 0, spec.get("preemptionPolicy") == "Never", required_features(spec)
    names = [(each.name, each.matches_itself) for each in spread], [term.name for term in terms]
    parts = [
        profile.name,
        taken.requests,
        taken.nonzero_requested,
        sorted(taken.ports),
        place,
        tolerations,
        names,
        images,
        priority,
        never,
        features,
    ]
    ports = taken.ports if profile.runs("filter", "NodePorts") else frozenset()
    name = orjson.dumps(parts, option=orjson.OPT_SORT_KEYS)
    placement = (*place, Tolerations(tolerations), spread, terms)
    return EquivalenceClass(name, profile, taken, _checked(taken, profile), ports, *placement, images, priority, never, features)


def _checked(taken: PodResources, profile: Profile) -> Mapping[str, int]:
    """Only extended resources can be ignored."""

    def is_ignored(name: str) -> bool:
        group = name.rpartition("/")[0]
        named = name in profile.ignored_resources or group in profile.ignored_resource_groups
        return named and bool(group) and not group.endswith("kubernetes.io")

    requests = taken.requests if profile.runs("filter", "NodeResourcesFit") else {}
    return {name: amount for name, amount in requests.items() if amount and not is_ignored(name)}


class RecentTemplates:
    """The class of the last pod of each name prefix: to compare the next pod with it takes a tenth of the time to classify it."""

    def __init__(self) -> None:
        self._last = BoundedCache[tuple[str, str], tuple[object, EquivalenceClass]](MAX_TEMPLATES)

    def get(self, pod: Object, default_selector: Object) -> EquivalenceClass | None:
        """Return the class of a pod if it is known."""
        found = self._last.get(_prefix(pod))
        return found[1] if found is not None and found[0] == _template(pod, default_selector) else None

    def put(self, pod: Object, default_selector: Object, pods: EquivalenceClass) -> None:
        """Remember the class of a pod."""
        self._last[_prefix(pod)] = _template(pod, default_selector), pods


def _prefix(pod: Object) -> tuple[str, str]:
    metadata = pod["metadata"]
    return metadata.get("namespace", ""), metadata.get("generateName", "")


def _template(pod: Object, default_selector: Object) -> object:
    """Return all that a class may depend on. Volumes and mounts are left out: admission gives the token's a random name."""
    spec, status = pod["spec"], pod.get("status", {})
    containers = [{**each, "volumeMounts": None} for each in (*spec.get("containers", ()), *spec.get("initContainers", ()))]
    images = [volume for volume in spec.get("volumes", ()) if "image" in volume]
    rest = {**spec, "containers": containers, "initContainers": len(spec.get("initContainers", ())), "volumes": images}
    return rest, pod["metadata"].get("labels"), default_selector, status.get("containerStatuses"), status.get("initContainerStatuses")
