"""Validation of what a PodGroup's spec and a Workload's template have in common.

Source: the +k8s tags of k8s.io/api/scheduling/v1beta1. An update is checked only where it changes something.
"""

from collections.abc import Sequence

from moorings_core.base.scheme.field_errors import FieldError, Path, invalid, required
from moorings_core.base.scheme.validation.declarative import long_name
from moorings_core.ports.objects import Object

from .priorityclass import SYSTEM_PRIORITY

DISABLED = ("schedulingConstraints", "resourceClaims", "preemptionPolicy")
"""Fields of other feature gates, which are off"""


def validate_group(spec: Object, path: Path) -> list[FieldError]:
    """Validate policy, disruption mode and priority."""
    found = validate_policy(spec.get("schedulingPolicy") or {}, path / "schedulingPolicy")
    if (mode := spec.get("disruptionMode")) is not None:
        found += _one_of(mode, ("single", "all"), path / "disruptionMode")
    if name := spec.get("priorityClassName"):
        found += long_name(name, path / "priorityClassName")
    if (spec.get("priority") or 0) > SYSTEM_PRIORITY:
        found.append(invalid(path / "priority", spec["priority"], f"must be less than or equal to {SYSTEM_PRIORITY}"))
    return found


def validate_group_update(new: Object, old: Object, path: Path) -> list[FieldError]:
    """Validate an update: only the minCount of a gang may change."""
    policy, before, where = new.get("schedulingPolicy") or {}, old["schedulingPolicy"], path / "schedulingPolicy"
    found = _one_of(policy, ("basic", "gang"), where) + immutable(policy, before, ("basic",), where)
    if ("gang" in policy) != ("gang" in before):
        text = "field cannot be set once created" if "gang" in policy else "field cannot be cleared once set"
        found.append(invalid(where / "gang", None, text))
    else:
        found += _min_count(policy, where)
    return found + immutable(new, old, ("disruptionMode", "priorityClassName", "priority"), path)


def validate_policy(policy: Object, path: Path) -> list[FieldError]:
    """Validate a scheduling policy."""
    return _one_of(policy, ("basic", "gang"), path) + _min_count(policy, path)


def immutable(new: Object, old: Object, fields: Sequence[str], path: Path) -> list[FieldError]:
    """Validate that fields are unchanged."""
    return [invalid(path / field, None, "field is immutable") for field in fields if new.get(field) != old.get(field)]


def _min_count(policy: Object, path: Path) -> list[FieldError]:
    if policy.get("gang") is None:
        return []
    count, where = policy["gang"].get("minCount"), path / "gang" / "minCount"
    if not count:
        return [required(where)]
    return [invalid(where, count, "must be greater than or equal to 1")] if count < 1 else []


def _one_of(union: Object, members: Sequence[str], path: Path) -> list[FieldError]:
    given, listed = [each for each in members if union.get(each) is not None], ", ".join(f"`{each}`" for each in members)
    if len(given) > 1:
        return [invalid(path, f"{{{', '.join(given)}}}", f"must specify exactly one of: {listed}")]
    return [] if given else [invalid(path, "", f"must specify one of: {listed}")]
