"""Validation of string formats that many kinds share: each function returns the errors of one string, at its path.

Source: apimachinery's util/validation, and upstream's ValidateQualifiedName and ValidateCSIDriverName.
"""

import re
from collections.abc import Callable

from moorings_core.base.scheme.field_errors import FieldError, Path, invalid, required, too_long
from moorings_core.base.values import names

HTTP_PATH = re.compile(r"[A-Za-z0-9/\-._~%!$&'()*+,;=:]+")
MAX_DRIVER_NAME_LENGTH = 63


def named(value: str | None, path: Path, rule: Callable[[str], str]) -> list[FieldError]:
    """Validate a text by a rule of `names`; None is absent and valid."""
    return [invalid(path, value, complaint) for complaint in names.complaints(rule, value)] if value is not None else []


def needed(value: str | None, path: Path, rule: Callable[[str], str]) -> list[FieldError]:
    """Validate a text that must be there and keep a rule of `names`."""
    return named(value, path, rule) if value else [required(path)]


def qualified(value: str, path: Path) -> list[FieldError]:
    """Return all errors of a qualified name, such as a label's key."""
    return [invalid(path, value, complaint) for complaint in names.label_key_complaints(value)]


def domain_path(value: str, path: Path) -> list[FieldError]:
    """Validate a path of HTTP after a domain, as controllers are called: acme.io/foo."""
    if not value:
        return [required(path)]
    host, _, rest = value.partition("/")
    if not host or not rest:
        return [invalid(path, value, 'must be a domain-prefixed path (such as "acme.io/foo")')]
    found = named(host, path, names.subdomain)
    if not HTTP_PATH.fullmatch(rest):
        found.append(invalid(path, rest, f"Invalid path (regex used for validation is '{HTTP_PATH.pattern}')"))
    return found


def driver_name(value: str, path: Path) -> list[FieldError]:
    """Validate the name of a CSI driver."""
    if not value:
        return [required(path)]
    found = [too_long(path, MAX_DRIVER_NAME_LENGTH)] if len(value) > MAX_DRIVER_NAME_LENGTH else []
    complaint = names.subdomain(value.lower())
    return [*found, invalid(path, value, complaint)] if complaint else found


def domain_name(value: str, path: Path) -> list[FieldError]:
    """Validate a fully qualified domain name; a dot may end it."""
    if not value:
        return [required(path)]
    name = value.removesuffix(".")
    if complaint := names.subdomain(name):
        return [invalid(path, name, complaint)]
    if "." not in name:
        return [invalid(path, name, "should be a domain with at least two segments separated by dots")]
    return next((found for part in name.split(".") if (found := named(part, path, names.label))), [])


def port(given: int | str, path: Path) -> list[FieldError]:
    """Validate a port's number or name."""
    if isinstance(given, int):
        return [] if 0 < given < 65536 else [invalid(path, given, "must be between 1 and 65535, inclusive")]
    return [invalid(path, given, complaint) for complaint in names.port_name_complaints(given)]
