"""Validation that ResourceClaims, DeviceClasses and ResourceSlices share. Source: upstream's pkg/apis/resource/validation."""

from __future__ import annotations

import functools
import json
from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

from moorings_core.base.scheme.field_errors import (
    FieldError,
    Path,
    duplicate,
    forbidden,
    invalid,
    not_supported,
    repeats,
    required,
    too_long,
)
from moorings_core.base.scheme.validation import declarative
from moorings_core.base.scheme.validation.formats import driver_name, named, qualified
from moorings_core.base.scheme.validation.metadata import check_annotations, check_labels
from moorings_core.base.values import names
from moorings_core.ports.objects import Object

if TYPE_CHECKING:
    from moorings_core.base.cel.schema_size import SizeBound
    from moorings_core.base.cel.type_checker import Checker

MAX_ID_LENGTH = 32
MAX_DOMAIN_LENGTH = 63
MAX_POOL_NAME_LENGTH = 253
MAX_SELECTORS = 32
MAX_CONFIG = 32
MAX_CONDITIONS = 4
MAX_EXPRESSION_BYTES = 10 * 1024
MAX_PARAMETER_BYTES = 10 * 1024
MAX_COST = 1_000_000
MAX_ATTRIBUTES = 32
MAX_VALUE_BYTES = 64
EFFECTS = ("NoExecute", "NoSchedule", "None")
OPERATORS = ("Equal", "Exists")
NO_DOMAIN = "a fully qualified name must be a domain and a name separated by a slash"
_VALUES = {"type": "object", "additionalProperties": {"x-kubernetes-int-or-string": True}}
_ANYTHING = {"type": "object", "additionalProperties": _VALUES}
DEVICE = {
    "type": "object",
    "properties": {
        "driver": {"type": "string"},
        "allowMultipleAllocations": {"type": "boolean"},
        "attributes": _ANYTHING,
        "capacity": _ANYTHING,
    },
}
"""The variable of a selector's expression"""


def identifier(name: str, path: Path) -> list[FieldError]:
    """Validate an identifier as in C."""
    found = [too_long(path, MAX_ID_LENGTH)] if len(name) > MAX_ID_LENGTH else []
    complaint = names.identifier(name)
    return [*found, invalid(path, name, complaint)] if complaint else found


def attribute_name(name: str, path: Path) -> list[FieldError]:
    """Validate the name of an attribute: an identifier, perhaps of a domain."""
    parts = name.split("/")
    if len(parts) == 1:
        return identifier(name, path)
    if len(parts) > 2:
        return []  # upstream overlooks these
    domain, local = parts
    found = driver_name(domain, path) if domain else [invalid(path, "", "the domain must not be empty")]
    return found + (identifier(local, path) if local else [invalid(path, "", "the name must not be empty")])


def full_attribute_name(name: str, path: Path) -> list[FieldError]:
    """Validate the name of an attribute that must have a domain, with the errors of declarative validation."""
    parts = name.split("/")
    if len(parts) == 1:
        return [*identifier(name, path), invalid(path, name, NO_DOMAIN)]
    if len(parts) > 2:
        return []
    domain, local = parts
    found = [too_long(path, MAX_DOMAIN_LENGTH)] if len(domain) > MAX_DOMAIN_LENGTH else []
    if not domain:
        found.append(invalid(path, "", "prefix must not be empty"))
    elif complaint := names.subdomain(domain):
        found.append(invalid(path, domain, f"prefix: {complaint}"))
    return found + (identifier(local, path) if local else [invalid(path, "", "name must not be empty")])


def pool_name(name: str, path: Path) -> list[FieldError]:
    """Validate the name of a pool: subdomains with slashes between them."""
    if not name:
        return [required(path)]
    found = [too_long(path, MAX_POOL_NAME_LENGTH)] if len(name) > MAX_POOL_NAME_LENGTH else []
    return found + [error for part in name.split("/") for error in named(part, path, names.subdomain)]


def selectors(given: Sequence[Object], path: Path) -> list[FieldError]:
    """Validate selectors of devices."""
    found: list[FieldError] = []
    for i, selector in enumerate(given if len(given) <= MAX_SELECTORS else ()):
        where = path.at(i) / "cel"
        if selector.get("cel") is None:
            found.append(required(where))
        else:
            found += _expression(selector["cel"].get("expression") or "", where / "expression")
    return found


def _expression(text: str, path: Path) -> list[FieldError]:
    from moorings_core.base.cel import CompileError, checked_ast, cost_estimator, type_checker  # large, and few objects have expressions

    if len(text.encode()) > MAX_EXPRESSION_BYTES:
        return [too_long(path, MAX_EXPRESSION_BYTES)]
    try:
        compiled = _checker().compile(text)
    except CompileError as error:
        shown = str(error)
        return [invalid(path, text, f"compilation failed: {'' if shown.startswith('ERROR') else 'ERROR: '}{shown}")]
    given = type_checker.type_name(compiled)
    if given not in ("bool", "dyn", "any"):
        return [invalid(path, text, f"must evaluate to bool or the unknown type, not {given}")]
    most = cost_estimator.cost(checked_ast.read(compiled), {"device": _device()}, rooted=True).most
    return [forbidden(path, "too complex, exceeds cost limit")] if most > MAX_COST else []


@functools.cache
def _checker() -> Checker:
    from moorings_core.base.cel.type_checker import Checker  # see _expression

    return Checker({"device": DEVICE}, extensions=("bindings",))


@functools.cache
def _device() -> SizeBound:
    """Return the size bounds of a device in an expression. Source: dynamic-resource-allocation cel/compile.go."""
    from moorings_core.base.cel.schema_size import SizeBound

    domain, local, value = SizeBound("string", MAX_DOMAIN_LENGTH), SizeBound("string", MAX_ID_LENGTH), SizeBound("dyn", MAX_VALUE_BYTES)
    attributes = SizeBound("map", MAX_ATTRIBUTES, keys=local, values=value, others=value)
    capacities = SizeBound("map", MAX_ATTRIBUTES, keys=local, values=SizeBound("kubernetes.Quantity"))
    fields = {
        "driver": SizeBound("string", 63),
        "allowMultipleAllocations": SizeBound("bool", 1),
        "attributes": SizeBound("map", MAX_ATTRIBUTES, keys=domain, values=attributes),
        "capacity": SizeBound("map", MAX_ATTRIBUTES, keys=domain, values=capacities),
    }
    return SizeBound("struct", 0, 2, fields)


def configuration(given: Object, path: Path) -> list[FieldError]:
    """Validate the configuration of a driver."""
    opaque = given.get("opaque")
    if opaque is None:
        return [required(path / "opaque")]
    parameters, where = opaque.get("parameters"), path / "opaque" / "parameters"
    if parameters is None:
        return [required(where)]
    if not isinstance(parameters, dict):
        return [invalid(where, "<value omitted>", "must be a valid JSON object")]
    return [too_long(where, MAX_PARAMETER_BYTES)] if size(parameters) > MAX_PARAMETER_BYTES else []


def declared_configuration(given: Object, path: Path) -> list[FieldError]:
    """Return the errors of declarative validation of a configuration."""
    opaque = given.get("opaque")
    return [] if opaque is None else declarative.driver_name(opaque.get("driver") or "", path / "opaque" / "driver")


def size(value: Any) -> int:
    """Return the bytes of a value as JSON."""
    return len(json.dumps(value, separators=(",", ":")).encode())


def toleration(given: Object, path: Path) -> list[FieldError]:
    """Validate a toleration of a device's taint."""
    operator, value = given.get("operator") or "", given.get("value") or ""
    if operator == "Exists" and value:
        return [invalid(path / "value", value, "must be empty for operator `Exists`")]
    return named(value, path / "value", names.label_value) if operator == "Equal" else []


def declared_toleration(given: Object, path: Path) -> list[FieldError]:
    """Return the errors of declarative validation of a toleration."""
    found = qualified(given["key"], path / "key") if given.get("key") else []
    for field, known in (("operator", OPERATORS), ("effect", EFFECTS)):
        value = given.get(field) or ""
        if value and value not in known:
            found.append(not_supported(path / field, value, known))
    return found


def taint(given: Object, path: Path) -> list[FieldError]:
    """Validate a device's taint."""
    value = given.get("value") or ""
    return qualified(given.get("key") or "", path / "key") + (named(value, path / "value", names.label_value) if value else [])


def declared_taint(given: Object, path: Path) -> list[FieldError]:
    """Return the errors of declarative validation of a taint."""
    effect = given.get("effect") or ""
    if not effect:
        return [required(path / "effect")]
    return [] if effect in EFFECTS else [not_supported(path / "effect", effect, EFFECTS)]


def conditions(given: Object, path: Path) -> list[FieldError]:
    """Validate the binding conditions and binding failure conditions of a device."""
    good, bad = (given.get(field) or [] for field in ("bindingConditions", "bindingFailureConditions"))
    found: list[FieldError] = []
    for field, listed in (("bindingConditions", good), ("bindingFailureConditions", bad)):
        if len(listed) <= MAX_CONDITIONS:
            found += [error for i, name in enumerate(listed) for error in qualified(name, (path / field).at(i))]
    again = repeats(good)
    found += [duplicate((path / "bindingConditions").at(i), name) for i, name in enumerate(good) if i in again]
    again, known = repeats(bad), set(good)
    for i, name in enumerate(bad):
        where = (path / "bindingFailureConditions").at(i)
        if i in again:
            found.append(duplicate(where, name))
        if name in known:
            found.append(invalid(where, name, "bindingFailureConditions must not overlap with bindingConditions"))
    if bad and not good:
        found.append(invalid(path / "bindingConditions", None, "bindingConditions are required to use bindingFailureConditions"))
    if good and not bad:
        found.append(invalid(path / "bindingFailureConditions", None, "bindingFailureConditions are required to use bindingConditions"))
    return found


def declared_conditions(given: Object, path: Path) -> list[FieldError]:
    """Return which of these lists are too long."""
    fields = ("bindingConditions", "bindingFailureConditions")
    return [error for field in fields for error in declarative.check_max_items(path / field, given.get(field), MAX_CONDITIONS)]


def template_metadata(given: Object, path: Path) -> list[FieldError]:
    """Validate the metadata of a template: labels and annotations are all that it may have."""
    found = check_annotations(given.get("annotations") or {}, path / "annotations")
    found += check_labels(given.get("labels") or {}, path / "labels")
    there = [field for field in _METADATA if given.get(field) not in (None, "", 0, [], {})]
    return found + [forbidden(path / _told(field), "cannot be set") for field in there]


_METADATA = (
    "name",
    "generateName",
    "namespace",
    "selfLink",
    "uid",
    "resourceVersion",
    "generation",
    "creationTimestamp",
    "deletionTimestamp",
    "deletionGracePeriodSeconds",
    "ownerReferences",
    "finalizers",
    "managedFields",
)


def _told(field: str) -> str:
    """Return how upstream calls a field: by the name in its structure, with a small first letter."""
    return "uID" if field == "uid" else field
