"""Validation of workloads' status: consistent replica counts. Source: upstream's pkg/apis/apps and core validation."""

from collections.abc import Callable
from dataclasses import dataclass

from moorings_core.base.scheme.field_errors import FieldError, Path, invalid
from moorings_core.ports.objects import Object, status_of

STATUS = Path("status")
NEGATIVE = "must be greater than or equal to 0"


@dataclass(frozen=True, slots=True)
class Counts:
    """The numbers of a kind's status: all of them, those that are at most the replicas, and how ready replicas are called in texts."""

    all: tuple[str, ...]
    capped: tuple[str, ...] = ()
    ready: str = "readyReplicas"
    collides: bool = False


REPLICAS = Counts(
    ("replicas", "fullyLabeledReplicas", "readyReplicas", "availableReplicas", "observedGeneration", "terminatingReplicas"),
    ("fullyLabeledReplicas", "readyReplicas", "availableReplicas"),
)


def check_counts(counts: Counts, new: Object, old: Object) -> list[FieldError]:
    """Validate the replica counts of a status."""
    status, before = status_of(new), status_of(old)
    found = [invalid(STATUS / field, status[field], NEGATIVE) for field in counts.all if (status.get(field) or 0) < 0]
    total, ready = status.get("replicas") or 0, status.get("readyReplicas") or 0
    over = ((field, status.get(field) or 0) for field in counts.capped)
    found += [invalid(STATUS / field, number, "cannot be greater than status.replicas") for field, number in over if number > total]
    available = status.get("availableReplicas") or 0
    if "availableReplicas" in counts.capped and available > ready:
        found.append(invalid(STATUS / "availableReplicas", available, f"cannot be greater than {counts.ready}"))
    had, has = before.get("collisionCount"), status.get("collisionCount")
    if counts.collides and had is not None and (has is None or has < had):
        found.append(invalid(STATUS / "collisionCount", has or 0, "cannot be decremented"))
    return found


def validate_counts(counts: Counts) -> Callable[[Object, Object], list[FieldError]]:
    return lambda new, old: check_counts(counts, new, old)
