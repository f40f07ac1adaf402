"""Declared node features: which of them a pod requires, by the names under which nodes declare them. Pure.

Source: KEP-5328, upstream's component-helpers/nodedeclaredfeatures; those that 1.37 has on by default.
"""

from collections.abc import Iterator, Sequence
from fractions import Fraction

from moorings_core.ports.objects import Object, status_of

from .resource_lists import parse_resources
from .restart_policy import restarts_all
from .sidecars import is_sidecar

RESTART_ALL = "RestartAllContainersOnContainerExits"
RESIZE_POD = "InPlacePodLevelResourcesVerticalScaling"
RESIZE_INITIAL = "InPlacePodVerticalScalingInitContainers"


def required_features(spec: Object) -> tuple[str, ...]:
    """Return the features that a node must have for a pod to run there."""
    return (RESTART_ALL,) if restarts_all(spec) else ()


def required_for_update(old: Object, new: Object) -> tuple[str, ...]:
    """Return the features that a pod's node must have for an update of the spec, in order."""
    found = [RESIZE_POD] if not _equal(old.get("resources"), new.get("resources")) else []
    if list(_initial(old)) != list(_initial(new)):
        found.append(RESIZE_INITIAL)
    return tuple(found)


def missing_features(needed: Sequence[str], node: Object) -> list[str]:
    """Return which of these a node does not declare."""
    declared = status_of(node).get("declaredFeatures") or ()
    return [feature for feature in needed if feature not in declared]


def _initial(spec: Object) -> Iterator[Object]:
    """Yield what each container that runs to its end before the others may use."""
    return (c.get("resources") or {} for c in spec.get("initContainers") or () if not is_sidecar(c))


def _equal(a: Object | None, b: Object | None) -> bool:
    return all(_values((a or {}).get(kind)) == _values((b or {}).get(kind)) for kind in ("requests", "limits"))


def _values(resources: Object | None) -> dict[str, Fraction]:
    return {name: amount.value for name, amount in parse_resources(resources).items()}
