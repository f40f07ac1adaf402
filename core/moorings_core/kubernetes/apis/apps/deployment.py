"""Deployment (apps/v1): how it is defaulted, validated and shown.

Source: upstream's pkg/registry strategies.
"""

from moorings_core.base.scheme.field_errors import FieldError, Path, forbidden, invalid, not_supported
from moorings_core.base.scheme.printer_column import AGE, NAME, Column, field_column
from moorings_core.kubernetes.apis.common_columns import SELECTOR_COLUMN, container_columns, pod_spec_of, ready_replicas
from moorings_core.kubernetes.apis.core import workload
from moorings_core.kubernetes.apis.core.pod.defaults import template
from moorings_core.kubernetes.apis.core.replica_counts import Counts, validate_counts
from moorings_core.kubernetes.apis.core.workload import (
    COUNTS,
    count_or_share,
    go_rolling_update,
    is_zero,
    no_more_than_all,
    validate_immutable_selector,
    validate_not_negative_fields,
    validate_selector_and_template,
)
from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports.objects import Object, annotations_of, spec_of

SPEC = Path("spec")


def set_defaults(obj: Object) -> None:
    spec = obj.setdefault("spec", {})
    spec.setdefault("replicas", 1)
    spec.setdefault("revisionHistoryLimit", 10)
    spec.setdefault("progressDeadlineSeconds", 600)
    strategy = spec.setdefault("strategy", {})
    strategy.setdefault("type", "RollingUpdate")
    if strategy["type"] == "RollingUpdate":
        rolling = strategy.setdefault("rollingUpdate", {})
        rolling.setdefault("maxUnavailable", "25%")
        rolling.setdefault("maxSurge", "25%")
    template(spec.setdefault("template", {}))


def validate(obj: Object) -> list[FieldError]:
    spec = spec_of(obj)
    found = (
        validate_not_negative_fields(spec, "replicas")
        + validate_selector_and_template(spec, "deployment", "ReplicaSet")
        + _strategy(spec.get("strategy") or {})
    )
    return (
        found + validate_not_negative_fields(spec, "minReadySeconds", "revisionHistoryLimit", "progressDeadlineSeconds") + _deadline(spec)
    )


def _strategy(strategy: Object) -> list[FieldError]:
    kind, rolling, path = strategy.get("type"), strategy.get("rollingUpdate"), SPEC / "strategy"
    if kind == "RollingUpdate":
        return _rolling(rolling, path / "rollingUpdate") if rolling else []
    if kind == "Recreate":
        text = "may not be specified when strategy `type` is 'Recreate'"
        return [] if rolling is None else [forbidden(path / "rollingUpdate", text)]
    return [not_supported(path, {"Type": kind or "", "RollingUpdate": go_rolling_update(rolling, COUNTS)}, ("Recreate", "RollingUpdate"))]


def _rolling(rolling: Object, path: Path) -> list[FieldError]:
    found = [e for f in ("maxUnavailable", "maxSurge") for e in count_or_share(rolling.get(f), path / f)]
    if all(is_zero(rolling.get(f)) for f in ("maxSurge", "maxUnavailable")):
        found.append(invalid(path / "maxUnavailable", rolling["maxUnavailable"], "may not be 0 when `maxSurge` is 0"))
    return found + no_more_than_all(rolling.get("maxUnavailable"), path / "maxUnavailable")


def _deadline(spec: Object) -> list[FieldError]:
    deadline = spec.get("progressDeadlineSeconds")
    if deadline is None or deadline > spec.get("minReadySeconds", 0):
        return []
    return [invalid(SPEC / "progressDeadlineSeconds", deadline, "must be greater than minReadySeconds")]


def makes_generation(new: Object, old: Object) -> bool:
    """Whether an update changes the annotations of a Deployment, which its ReplicaSets have, too."""
    return annotations_of(new) != annotations_of(old)


STRATEGY = Strategy(
    set_defaults=set_defaults,
    makes_generation=makes_generation,
    validate=validate,
    validate_update=validate_immutable_selector,
    validate_status_update=validate_counts(
        Counts(
            (
                "observedGeneration",
                "replicas",
                "updatedReplicas",
                "readyReplicas",
                "availableReplicas",
                "unavailableReplicas",
                "terminatingReplicas",
                "collisionCount",
            ),
            ("updatedReplicas", "readyReplicas", "availableReplicas"),
            collides=True,
        )
    ),
    warnings=workload.warnings_about_replicas,
    columns=(
        NAME,
        Column("Ready", ready_replicas),
        field_column("Up-to-date", "status.updatedReplicas", 0),
        field_column("Available", "status.availableReplicas", 0),
        AGE,
        *container_columns(pod_spec_of),
        SELECTOR_COLUMN,
    ),
    has_generation=True,
    kept_on_status_update=("labels",),
)
