"""LimitRange (v1): how it is defaulted, validated and shown.

Source: upstream's ValidateLimitRange, ValidateResourceQuotaSpec.
"""

from collections.abc import Mapping
from fractions import Fraction

from moorings_core.base.scheme.field_errors import FieldError, Path, duplicate, forbidden, invalid, required
from moorings_core.base.scheme.validation.resource_names import container_resource, may_be_overcommitted, resource
from moorings_core.base.values import names
from moorings_core.base.values.quantity import parse
from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports.objects import Object, spec_of

LIMITS = Path("spec.limits")


def set_defaults(obj: Object) -> None:
    for item in obj.get("spec", {}).get("limits") or ():
        if item.get("type") != "Container":
            continue
        for name, value in (item.get("max") or {}).items():
            item.setdefault("default", {}).setdefault(name, value)
        for source in ("default", "min"):
            for name, value in (item.get(source) or {}).items():
                item.setdefault("defaultRequest", {}).setdefault(name, value)


TYPES = ("Pod", "Container", "PersistentVolumeClaim")
BOUNDS = ("max", "min", "default", "defaultRequest", "maxLimitRequestRatio")
RATIO = "maxLimitRequestRatio"
Amounts = Mapping[str, Mapping[str, str]]


def validate(obj: Object) -> list[FieldError]:
    found: list[FieldError] = []
    seen: set[str] = set()
    for i, limit in enumerate(spec_of(obj).get("limits") or ()):
        path, kind = LIMITS.at(i), limit.get("type", "")
        found += _type(kind, path / "type")
        if kind in seen:
            found.append(duplicate(path / "type", kind))
        seen.add(kind)
        found += _limit(limit, kind, path)
    return found


def _type(kind: str, path: Path) -> list[FieldError]:
    found = [invalid(path, kind, complaint) for complaint in names.label_key_complaints(kind)]
    if not found and "/" not in kind and kind not in TYPES:
        found.append(invalid(path, kind, "must be a standard limit type or fully qualified"))
    return found


def _limit(limit: Object, kind: str, path: Path) -> list[FieldError]:
    rule = container_resource if kind in ("Pod", "Container") else resource
    given: dict[str, Mapping[str, str]] = {bound: limit.get(bound) or {} for bound in BOUNDS}
    found = [error for bound in ("max", "min") for name in given[bound] for error in rule(name, (path / bound).at(name))]
    for bound in ("default", "defaultRequest"):
        if kind == "Pod" and given[bound]:
            found.append(forbidden(path / bound, "may not be specified when `type` is 'Pod'"))
            given[bound] = {}
        found += [error for name in given[bound] for error in rule(name, (path / bound).at(name))]
    if kind == "PersistentVolumeClaim" and not any("storage" in given[bound] for bound in ("min", "max")):
        text = "either minimum or maximum storage value is required, but neither was provided"
        found.append(required(path / "limits", text))
    found += [error for name in given[RATIO] for error in rule(name, (path / RATIO).at(name))]
    every = dict.fromkeys(name for bound in given.values() for name in bound)
    return found + [error for name in every for error in _order(name, given, path)]


_ORDER = (
    ("min", "max", "min", "min value {0} is greater than max value {1}"),
    ("min", "defaultRequest", "defaultRequest", "min value {0} is greater than default request value {1}"),
    ("defaultRequest", "max", "defaultRequest", "default request value {0} is greater than max value {1}"),
    ("defaultRequest", "default", "defaultRequest", "default request value {0} is greater than default limit value {1}"),
    ("min", "default", "default", "min value {0} is greater than default value {1}"),
    ("default", "max", "default", "default value {0} is greater than max value {1}"),
)
"""Pairs of bounds, the lower one first, the one at fault, and the text; of the last two, upstream shows the other bound's value"""


def _order(name: str, given: Amounts, path: Path) -> list[FieldError]:
    found: list[FieldError] = []
    for less, more, reported, text in _ORDER:
        low, high = given[less].get(name), given[more].get(name)
        if low is not None and high is not None and parse(str(low)) > parse(str(high)):
            shown = high if reported == "default" and less == "default" else low if reported == "default" else given[reported][name]
            found.append(invalid((path / reported).at(name), str(shown), text.format(low, high)))
    found += _ratio(name, given, path)
    default, request = given["default"].get(name), given["defaultRequest"].get(name)
    if default is not None and request is not None and not may_be_overcommitted(name) and parse(str(default)) != parse(str(request)):
        text = f"default value {default} must equal to defaultRequest value {request} in {name}"
        found.append(invalid((path / "defaultRequest").at(name), str(request), text))
    return found


def _ratio(name: str, given: Amounts, path: Path) -> list[FieldError]:
    ratio, low, high = (given[bound].get(name) for bound in (RATIO, "min", "max"))
    if ratio is None:
        return []
    found: list[FieldError] = []
    where, value = (path / RATIO).at(name), parse(str(ratio))
    if value < 1:
        found.append(invalid(where, str(ratio), f"ratio {ratio} is less than 1"))
    if low is not None and high is not None:
        most = parse(str(high)) / parse(str(low)) if parse(str(low)) else Fraction(1 << 63)
        if value > most:
            found.append(invalid(where, str(ratio), f"ratio {ratio} is greater than max/min = {float(most):f}"))
    return found


STRATEGY = Strategy(
    set_defaults=set_defaults,
    validate=validate,
    allows_create_on_update=True,
)
