"""ReplicaSet (apps/v1): how it is defaulted, validated and shown."""

from moorings_core.base.scheme.field_errors import FieldError
from moorings_core.kubernetes.apis.common_columns import REPLICA_COLUMNS, SELECTOR_COLUMN
from moorings_core.kubernetes.apis.core import workload
from moorings_core.kubernetes.apis.core.pod.defaults import template
from moorings_core.kubernetes.apis.core.replica_counts import REPLICAS, validate_counts
from moorings_core.kubernetes.apis.core.workload import (
    validate_immutable_selector,
    validate_not_negative_fields,
    validate_selector_and_template,
)
from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports.objects import Object, spec_of


def set_defaults(obj: Object) -> None:
    spec = obj.setdefault("spec", {})
    spec.setdefault("replicas", 1)
    template(spec.setdefault("template", {}))


def validate(obj: Object) -> list[FieldError]:
    spec = spec_of(obj)
    return validate_not_negative_fields(spec, "replicas", "minReadySeconds") + validate_selector_and_template(
        spec, "deployment", "ReplicaSet"
    )


STRATEGY = Strategy(
    set_defaults=set_defaults,
    initial_status=lambda _: {"replicas": 0},
    validate=validate,
    validate_update=validate_immutable_selector,
    validate_status_update=validate_counts(REPLICAS),
    warnings=workload.warnings_about_replicas,
    columns=(*REPLICA_COLUMNS, SELECTOR_COLUMN),
    has_generation=True,
)
