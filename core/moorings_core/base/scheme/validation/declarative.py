"""Declarative validation: rules that upstream declares on its types. Their errors have other texts and come after all others.

Source: apimachinery's pkg/api/validate, and the +k8s tags of k8s.io/api.
"""

import re
from collections.abc import Hashable, Iterable, Sequence
from dataclasses import replace

from moorings_core.base.scheme.field_errors import FieldError, Path, duplicate, invalid, repeats, required, too_many
from moorings_core.base.values import names

CASELESS_WORDS = (
    "an RFC 1123 subdomain must consist of alphanumeric characters, '-' or '.', and must start and end with an alphanumeric character "
    "(e.g. 'Example.com', regex used for validation is '[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*')"
)
_LABEL = re.compile(r"[a-z0-9]([-a-z0-9]*[a-z0-9])?")
MAX_DRIVER_NAME_LENGTH = 63


def mark_late(found: Iterable[FieldError]) -> list[FieldError]:
    """Mark errors as declarative: they are reported last."""
    return [replace(error, late=True) for error in found]


def in_upstream_order(found: Sequence[FieldError]) -> list[FieldError]:
    """Return errors in the order in which upstream reports them."""
    return [error for error in found if not error.late] + [error for error in found if error.late]


def too_many_characters(path: Path, most: int) -> FieldError:
    """The text has more than `most` characters."""
    return FieldError("FieldValueTooLong", path, f"Too long: may not be more than {most} characters")


def driver_name(value: str, path: Path) -> list[FieldError]:
    """Validate the name of a driver (k8s-long-name-caseless)."""
    if not value:
        return [required(path)]
    found = [invalid(path, value, "must be no more than 253 bytes")] if len(value) > 253 else []
    if not all(_LABEL.fullmatch(part) for part in value.lower().split(".")):
        found.append(invalid(path, value, CASELESS_WORDS))
    return [*found, too_many_characters(path, MAX_DRIVER_NAME_LENGTH)] if len(value) > MAX_DRIVER_NAME_LENGTH else found


def short_name(value: str, path: Path) -> list[FieldError]:
    """Validate a DNS label (k8s-short-name)."""
    return _in_bytes(value, path, names.label(value))


def long_name(value: str, path: Path) -> list[FieldError]:
    """Validate a DNS subdomain (k8s-long-name)."""
    return _in_bytes(value, path, names.subdomain(value))


def check_max_items(path: Path, items: Sequence[object] | None, most: int) -> list[FieldError]:
    """Validate that a list has at most `most` items."""
    return [too_many(path, len(items), most)] if items and len(items) > most else []


def check_unique(path: Path, keys: Sequence[Hashable]) -> list[FieldError]:
    """Validate that the items of a list have unique keys."""
    again = repeats(keys)
    return [duplicate(path.at(i), key) for i, key in enumerate(keys) if i in again]


def _in_bytes(value: str, path: Path, complaint: str) -> list[FieldError]:
    if complaint.startswith("must be no more than"):
        complaint = complaint.replace("characters", "bytes")
    return [invalid(path, value, complaint)] if complaint else []
