"""ConfigMap (v1): how it is defaulted, validated and shown."""

from __future__ import annotations

from collections.abc import Callable

from moorings_core.base.scheme.field_errors import FieldError, Path, forbidden, invalid
from moorings_core.base.scheme.printer_column import AGE, NAME
from moorings_core.base.values import names
from moorings_core.kubernetes.apis.common_columns import count_column
from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports.objects import Object

MAX_BYTES = 1 << 20
CONFIG_DATA = ("data", "binaryData")


def validate(obj: Object) -> list[FieldError]:
    found, size = validate_keys(obj, CONFIG_DATA)
    binary = obj.get("binaryData") or {}
    for key in (obj.get("data") or ()) if binary else ():
        if key in binary:
            found.append(invalid(Path("data").at(key), key, "duplicate of key present in binaryData"))
    return found + validate_size(size)


def validate_keys(obj: Object, fields: tuple[str, ...]) -> tuple[list[FieldError], int]:
    found: list[FieldError] = []
    size = 0
    for field in fields:
        for key, value in (obj.get(field) or {}).items():
            size += len(str(value))
            if complaint := names.config_key(key):
                found.append(invalid(Path(field).at(key), key, complaint))
    return found, size


def validate_size(size: int) -> list[FieldError]:
    if size <= MAX_BYTES:
        return []
    return [FieldError("FieldValueTooLong", "", f"Too long: may not be more than {MAX_BYTES} bytes")]


def validate_immutable(*fields: str) -> Callable[[Object, Object], list[FieldError]]:
    def rule(new: Object, old: Object) -> list[FieldError]:
        if not old.get("immutable"):
            return []
        found = [] if new.get("immutable") else [forbidden("immutable", "field is immutable when `immutable` is set")]
        return found + [
            forbidden(field, "field is immutable when `immutable` is set") for field in fields if new.get(field) != old.get(field)
        ]

    return rule


STRATEGY = Strategy(
    validate=validate,
    validate_update=validate_immutable(*CONFIG_DATA),
    columns=(NAME, count_column("Data", "data", "binaryData"), AGE),
    update_validation="first",
)
