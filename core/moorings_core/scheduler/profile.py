"""A scheduling profile: the enabled plugins, their weights and their arguments. A pod names its profile in spec.schedulerName.

Source: KubeSchedulerProfile, and default_plugins.go and defaults.go of kube-scheduler's pkg/scheduler/apis/config/v1.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from moorings_core.ports.objects import Object

from .scoring_strategies import ScoringStrategy, least_allocated

DEFAULT_SCHEDULER = "default-scheduler"
DEFAULT_WEIGHTS = {
    "TaintToleration": 3,
    "NodeAffinity": 2,
    "NodeResourcesFit": 1,
    "VolumeBinding": 1,
    "PodTopologySpread": 2,
    "InterPodAffinity": 2,
    "DynamicResources": 2,
    "NodeResourcesBalancedAllocation": 1,
    "ImageLocality": 1,
}


@dataclass(frozen=True, slots=True, eq=False)
class Profile:
    """The defaults are upstream's."""

    name: str = DEFAULT_SCHEDULER
    weights: Mapping[str, int] = field(default_factory=DEFAULT_WEIGHTS.copy)
    """Of the enabled score plugins"""
    disabled: frozenset[tuple[str, str]] = frozenset()
    """(extension point, plugin) other than scores, as ("filter", "NodePorts")"""
    scoring_strategy: ScoringStrategy = least_allocated
    scored_resources: Sequence[tuple[str, int]] = (("cpu", 1), ("memory", 1))
    """(name, weight) of what the scoring strategy is given"""
    ignored_resources: frozenset[str] = frozenset()
    ignored_resource_groups: frozenset[str] = frozenset()
    balanced_resources: Sequence[str] = ("cpu", "memory")
    added_affinity: Object = field(default_factory=dict)
    default_constraints: Sequence[Object] | None = None
    """None: the system's"""
    hard_pod_affinity_weight: int = 1
    ignore_preferred_terms_of_existing_pods: bool = False
    min_candidate_nodes_percentage: int = 10
    min_candidate_nodes_absolute: int = 100
    arguments: Mapping[str, Object] = field(default_factory=dict)
    """pluginConfig by the plugin's name, for those of `plugins.py`"""

    def runs(self, point: str, plugin: str) -> bool:
        """Whether a plugin is enabled at an extension point other than score."""
        return (point, plugin) not in self.disabled

    def weight(self, plugin: str) -> int:
        """Return the weight of a score plugin, 0 if it is disabled."""
        return self.weights.get(plugin, 0)


DEFAULT_PROFILE = Profile()
