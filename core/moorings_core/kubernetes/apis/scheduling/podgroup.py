"""PodGroup (scheduling.k8s.io/v1beta1): how it is defaulted, validated and shown. Source: upstream's pkg/registry/scheduling/podgroup."""

from moorings_core.base.component_helpers.pod_group import INITIALLY_SCHEDULED, min_count
from moorings_core.base.scheme.field_errors import FieldError, Path, required
from moorings_core.base.scheme.printer_column import AGE, NAME, Column, field_column
from moorings_core.base.scheme.validation.conditions import conditions
from moorings_core.base.scheme.validation.declarative import long_name, mark_late, short_name
from moorings_core.kubernetes.apis.strategy import ALL_METADATA, Strategy
from moorings_core.ports.objects import Object, condition_of, status_of

from .group_validation import DISABLED, immutable, validate_group, validate_group_update

SPEC = Path("spec")


def set_defaults(obj: Object) -> None:
    obj.setdefault("spec", {}).setdefault("disruptionMode", {"single": {}})


def validate(obj: Object) -> list[FieldError]:
    reference, found = obj["spec"].get("workloadRef"), []
    for field, check in (("workloadName", long_name), ("templateName", short_name)) if reference is not None else ():
        where = SPEC / "workloadRef" / field
        found += check(reference[field], where) if reference.get(field) else [required(where)]
    return mark_late(found + validate_group(obj["spec"], SPEC))


def validate_update(new: Object, old: Object) -> list[FieldError]:
    return mark_late(immutable(new["spec"], old["spec"], ("workloadRef",), SPEC) + validate_group_update(new["spec"], old["spec"], SPEC))


def validate_status_update(new: Object, old: Object) -> list[FieldError]:
    return conditions(status_of(new).get("conditions"), Path("status.conditions"))


def _status(obj: Object) -> str:
    if disrupted := condition_of(obj, "DisruptionTarget"):
        return str(disrupted["reason"])
    scheduled = condition_of(obj, INITIALLY_SCHEDULED)
    return "Pending" if scheduled is None else "Scheduled" if scheduled["status"] == "True" else "Unschedulable"


STRATEGY = Strategy(
    set_defaults=set_defaults,
    validate=validate,
    validate_update=validate_update,
    update_validation="alone",
    validate_status_update=validate_status_update,
    disabled_fields=[[f"spec.{field}"] for field in (*DISABLED, "parentCompositePodGroupName")],
    dropped_fields=("status.resourceClaimStatuses",),
    allows_unconditional_update=False,
    kept_on_status_update=ALL_METADATA,
    columns=(
        NAME,
        Column("Policy", lambda obj, _: "Gang" if min_count(obj) else "Basic"),
        field_column("Workload", "spec.workloadRef.workloadName"),
        Column("Status", lambda obj, _: _status(obj)),
        AGE,
    ),
)
