"""Lease (coordination.k8s.io/v1): how it is defaulted, validated and shown."""

from moorings_core.base.scheme.field_errors import FieldError, Path, invalid
from moorings_core.base.scheme.printer_column import AGE, NAME, field_column
from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports.objects import Object, spec_of

SPEC = Path("spec")


def validate(obj: Object) -> list[FieldError]:
    spec = spec_of(obj)
    found: list[FieldError] = []
    seconds, changes = spec.get("leaseDurationSeconds"), spec.get("leaseTransitions")
    if seconds is not None and seconds <= 0:
        found.append(invalid(SPEC / "leaseDurationSeconds", seconds, "must be greater than 0"))
    if changes is not None and changes < 0:
        found.append(invalid(SPEC / "leaseTransitions", changes, "must be greater than or equal to 0"))
    return found


STRATEGY = Strategy(
    validate=validate,
    columns=(NAME, field_column("Holder", "spec.holderIdentity", ""), AGE),
    disabled_fields=(("spec.strategy",), ("spec.preferredHolder",)),
    allows_unconditional_update=False,
    allows_create_on_update=True,
)
