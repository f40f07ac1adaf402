"""A scheduling profile: the enabled plugins, their weights and their arguments. A pod names its profile in spec.schedulerName.

Source: KubeSchedulerProfile, and default_plugins.go and defaults.go of kube-scheduler's pkg/scheduler/apis/config/v1.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from moorings_core.config.scheduler_plugins import resolved
from moorings_core.ports.objects import Object

from .scoring_strategies import ScoringStrategy, least_allocated

DEFAULT_SCHEDULER = "default-scheduler"
DEFAULT_WEIGHTS = dict(resolved({})["score"])
EXTENDERS = "extenders"
"""In place of a plugin's name; their scores have their weights already"""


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
    volume_shape: Sequence[tuple[int, int]] = ((0, 10), (100, 0))
    """(utilization, score 0..10) of VolumeBinding's score"""
    percentage_of_nodes_to_score: int = 0
    """Of the nodes, how many extenders are shown at once; 0: by the size of the cluster"""
    arguments: Mapping[str, Object] = field(default_factory=dict)
    """pluginConfig by the plugin's name, for those of `plugins.py`"""

    def runs(self, point: str, plugin: str) -> bool:
        """Whether a plugin is enabled at an extension point other than score."""
        return (point, plugin) not in self.disabled

    def weight(self, plugin: str) -> int:
        """Return the weight of a score plugin, 0 if it is disabled."""
        return self.weights.get(plugin, int(plugin == EXTENDERS))


DEFAULT_PROFILE = Profile()
