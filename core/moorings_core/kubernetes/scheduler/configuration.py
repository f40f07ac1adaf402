"""What a scheduler is configured with, from a checked KubeSchedulerConfiguration (config/scheduler_configuration.py)."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from moorings_core.config import scheduler_configuration
from moorings_core.config.scheduler_plugins import PLUGINS, resolved
from moorings_core.ports.objects import Object

from .profiles.built_in_profiles import BUILT_IN
from .profiles.packing import PACKING
from .profiles.profile import DEFAULT_PROFILE, DEFAULT_SCHEDULER, Profile
from .profiles.scoring_strategies import ScoringStrategy, least_allocated, most_allocated, requested_to_capacity_ratio
from .scheduling_queue import INITIAL_BACKOFF, MAX_BACKOFF


@dataclass(frozen=True, slots=True)
class Configuration:
    """extenders: as in the file; backoff: the first and the longest, in seconds."""

    profiles: Sequence[Profile] = tuple(BUILT_IN)
    extenders: Sequence[Object] = ()
    backoff: tuple[float, float] = INITIAL_BACKOFF, MAX_BACKOFF


def configuration(source: str | Mapping[str, Any]) -> Configuration:
    """Return the configuration of `server.scheduler`. Raises ConfigError.

    Built-in profiles stay, unless one of their name is given; default-scheduler is there only if it is given, or no profile is.
    """
    if source == PACKING.name:
        return Configuration((replace(PACKING, name=DEFAULT_SCHEDULER), PACKING))
    given = scheduler_configuration.load(source)
    profiles: Sequence[Object] = given.get("profiles") or ({},)
    own = [_profile(each, given) for each in profiles]
    others = [each for each in BUILT_IN if each.name not in (DEFAULT_SCHEDULER, *(profile.name for profile in own))]
    backoff = given.get("podInitialBackoffSeconds", INITIAL_BACKOFF), given.get("podMaxBackoffSeconds", MAX_BACKOFF)
    return Configuration((*own, *others), given.get("extenders", ()), backoff) if given else Configuration()


def _profile(given: Object, whole: Object) -> Profile:
    plugins, arguments = given.get("plugins") or resolved({}), {each["name"]: each["args"] for each in given.get("pluginConfig", ())}
    flat = {name: value for plugin, own in arguments.items() if plugin != "DynamicResources" for name, value in own.items()}
    strategy, default = flat.get("scoringStrategy", {}), DEFAULT_PROFILE
    managed = [each for extender in whole.get("extenders", ()) for each in extender.get("managedResources", ())]
    return Profile(
        name=given.get("schedulerName", DEFAULT_SCHEDULER),
        weights=plugins["score"],
        disabled=frozenset((point, name) for name, (_, points) in PLUGINS.items() for point in points if name not in plugins[point]),
        scoring_strategy=_strategy(strategy),
        scored_resources=[(each["name"], each.get("weight") or 1) for each in strategy.get("resources", ())] or default.scored_resources,
        ignored_resources=frozenset(
            [*flat.get("ignoredResources", ()), *(each["name"] for each in managed if each.get("ignoredByScheduler"))]
        ),
        ignored_resource_groups=frozenset(flat.get("ignoredResourceGroups", ())),
        balanced_resources=[each["name"] for each in flat.get("resources", ())] or default.balanced_resources,
        added_affinity=flat.get("addedAffinity", {}),
        default_constraints=flat.get("defaultConstraints", ()) if flat.get("defaultingType") == "List" else None,
        hard_pod_affinity_weight=flat.get("hardPodAffinityWeight", default.hard_pod_affinity_weight),
        ignore_preferred_terms_of_existing_pods=flat.get("ignorePreferredTermsOfExistingPods", False),
        min_candidate_nodes_percentage=flat.get("minCandidateNodesPercentage", default.min_candidate_nodes_percentage),
        min_candidate_nodes_absolute=flat.get("minCandidateNodesAbsolute", default.min_candidate_nodes_absolute),
        volume_shape=_points(flat.get("shape", ())) or default.volume_shape,
        percentage_of_nodes_to_score=(whole | given).get("percentageOfNodesToScore", 0),
        arguments=arguments,
    )


def _strategy(given: Object) -> ScoringStrategy:
    if given.get("type") == "RequestedToCapacityRatio":
        return requested_to_capacity_ratio(_points(given["requestedToCapacityRatio"]["shape"]))
    return most_allocated if given.get("type") == "MostAllocated" else least_allocated


def _points(shape: Sequence[Object]) -> list[tuple[int, int]]:
    return [(point["utilization"], point["score"]) for point in shape]
