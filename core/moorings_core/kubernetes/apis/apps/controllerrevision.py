"""ControllerRevision (apps/v1): how it is defaulted, validated and shown."""

from moorings_core.base.scheme.field_errors import FieldError, Path, invalid, required
from moorings_core.base.scheme.printer_column import AGE, NAME, Column, field_column
from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports.objects import Object, owner_references_of

IMMUTABLE = "field is immutable"


def validate(obj: Object) -> list[FieldError]:
    number, data = obj.get("revision", 0), obj.get("data")
    found = [] if number >= 0 else [invalid("revision", number, "must be greater than or equal to 0")]
    if data is None:
        return [*found, required(Path("data"), "data is mandatory")]
    return found if isinstance(data, dict) else [*found, required(Path("data"), "data must be a valid JSON object")]


def validate_update(new: Object, old: Object) -> list[FieldError]:
    return [] if new.get("data") == old.get("data") else [invalid("data", new.get("data"), IMMUTABLE)]


STRATEGY = Strategy(
    validate=validate,
    validate_update=validate_update,
    columns=(
        NAME,
        Column(
            "Controller",
            lambda o, _: next(
                (
                    f"{'.'.join(filter(None, (r['kind'].lower(), r['apiVersion'].rpartition('/')[0])))}/{r['name']}"
                    for r in owner_references_of(o)
                    if r.get("controller")
                ),
                "<none>",
            ),
        ),
        field_column("Revision", "revision", 0),
        AGE,
    ),
)
