"""VolumeAttributesClass (storage.k8s.io/v1): how it is defaulted, validated and shown.

Source: upstream's pkg/apis/core/validation and pkg/apis/storage/validation.
"""

from moorings_core.base.scheme.field_errors import FieldError, Path, forbidden, required
from moorings_core.base.scheme.printer_column import AGE, NAME, field_column
from moorings_core.kubernetes.apis.storage.storageclass import validate_parameters, validate_provisioner
from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports.objects import Object


def validate(obj: Object) -> list[FieldError]:
    found = validate_provisioner(obj.get("driverName") or "", Path("driverName")) + validate_parameters(obj.get("parameters") or {})
    return found if obj.get("parameters") else [*found, required(Path("parameters"), "must contain at least one key/value pair")]


def validate_update(new: Object, old: Object) -> list[FieldError]:
    return [
        forbidden(field, f"updates to {field} are forbidden.") for field in ("driverName", "parameters") if new.get(field) != old.get(field)
    ]


STRATEGY = Strategy(
    validate=validate,
    validate_update=validate_update,
    columns=(NAME, field_column("DriverName", "driverName", ""), AGE),
    returns_deleted=True,
    update_validation="first",
)
