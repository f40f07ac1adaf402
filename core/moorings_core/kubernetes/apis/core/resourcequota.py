"""ResourceQuota (v1): how it is defaulted, validated and shown.

Sources: upstream's ValidateLimitRange, ValidateResourceQuotaSpec; upstream's strategies of these kinds, and admissionregistration's
validation/warnings.go.
"""

from __future__ import annotations

import datetime
from collections.abc import Mapping, Sequence

from moorings_core.base.scheme.field_errors import FieldError, Path, invalid, required
from moorings_core.base.scheme.printer_column import AGE, NAME, Column
from moorings_core.base.scheme.validation.resource_names import amounts, is_of_quotas, quota_resource
from moorings_core.base.values.quantity import compare
from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports.objects import Object, spec_of, status_of

SPEC = Path("spec")
OF_PODS = ("pods", "cpu", "memory", "limits.cpu", "limits.memory", "requests.cpu", "requests.memory")
OF_CLAIMS = ("persistentvolumeclaims", "requests.storage")
SCOPES: Mapping[str, Sequence[str]] = {
    "Terminating": OF_PODS,
    "NotTerminating": OF_PODS,
    "BestEffort": ("pods",),
    "NotBestEffort": OF_PODS,
    "PriorityClass": OF_PODS,
    "CrossNamespacePodAffinity": OF_PODS,
    "VolumeAttributesClass": OF_CLAIMS,
}
"""Scopes of quotas, each with what they can narrow"""
PRESENT = ("BestEffort", "NotBestEffort", "Terminating", "NotTerminating", "CrossNamespacePodAffinity")
EXCLUSIVE = ({"BestEffort", "NotBestEffort"}, {"Terminating", "NotTerminating"})
EXISTS_WORDS = (
    "must be 'Exists' when scope is any of ResourceQuotaScopeTerminating, ResourceQuotaScopeNotTerminating, "
    "ResourceQuotaScopeBestEffort, ResourceQuotaScopeNotBestEffort or ResourceQuotaScopeCrossNamespacePodAffinity"
)


def validate(obj: Object) -> list[FieldError]:
    spec = spec_of(obj)
    hard = spec.get("hard") or {}
    found = _amounts(hard, SPEC / "hard")
    found += _scopes(spec.get("scopes") or [], hard)
    selector = spec.get("scopeSelector")
    return found if selector is None else found + _selector(selector, spec)


def _amounts(given: Object, path: Path) -> list[FieldError]:
    return [e for name, value in given.items() for e in (*quota_resource(name, path.at(name)), *amounts({name: value}, path))]


def validate_status_update(new: Object, old: Object) -> list[FieldError]:
    status = status_of(new)
    return [error for field in ("hard", "used") for error in _amounts(status.get(field) or {}, Path("status") / field)]


def _scopes(scopes: list[str], hard: Object) -> list[FieldError]:
    path, found = SPEC / "scopes", []
    for scope in scopes:
        if scope not in SCOPES:
            found.append(invalid(path, scopes, "unsupported scope"))
        found += [invalid(path, scopes, "unsupported scope applied to resource") for _ in _out_of(scope, hard)]
    return found + _conflicts(scopes, scopes)


def _out_of(scope: str, hard: Object) -> list[str]:
    """Return the limited resources that a scope does not support."""
    return [name for name in sorted(hard) if scope in SCOPES and is_of_quotas(name) and name not in SCOPES[scope]]


def _conflicts(scopes: Sequence[str], shown: Sequence[str] | None) -> list[FieldError]:
    return [invalid(SPEC / "scopes", shown or None, "conflicting scopes") for pair in EXCLUSIVE if pair <= set(scopes)]


def _selector(selector: Object, spec: Object) -> list[FieldError]:
    path, found = SPEC / "scopeSelector" / "matchExpressions", []
    expressions: Sequence[Object] = selector.get("matchExpressions") or ()
    for expression in expressions:
        scope, operator, values = (expression.get(name) for name in ("scopeName", "operator", "values"))
        if scope not in SCOPES:
            found.append(invalid(path / "scopeName", scope or "", "unsupported scope"))
        shown = {"MatchExpressions": [_shown(each) for each in expressions]}
        outside = _out_of(scope or "", spec.get("hard") or {})
        found += [invalid(path, shown, "unsupported scope applied to resource") for _ in outside]
        if scope in PRESENT and operator != "Exists":
            found.append(invalid(path / "operator", operator or "", EXISTS_WORDS))
        found += _operator(operator or "", values or [], path)
    return found + _conflicts([each.get("scopeName", "") for each in expressions], spec.get("scopes"))


def _operator(operator: str, values: list[str], path: Path) -> list[FieldError]:
    if operator in ("In", "NotIn"):
        text = "must be at least one value when `operator` is 'In' or 'NotIn' for scope selector"
        return [] if values else [required(path / "values", text)]
    if operator in ("Exists", "DoesNotExist"):
        text = "must be no value when `operator` is 'Exist' or 'DoesNotExist' for scope selector"
        return [invalid(path / "values", values, text)] if values else []
    return [invalid(path / "operator", operator, "not a valid selector operator")]


def _shown(expression: Object) -> Object:
    return {"ScopeName": expression.get("scopeName", ""), "Operator": expression.get("operator", ""), "Values": expression.get("values")}


def validate_update(new: Object, old: Object) -> list[FieldError]:
    after, before = (o.get("spec", {}).get("scopes") or [] for o in (new, old))
    return [] if set(after) == set(before) else [invalid(SPEC / "scopes", after or None, "field is immutable")]


def warnings_on_write(new: Object, old: Object | None) -> list[str]:
    """Return which requests of a new ResourceQuota are more than its limits."""
    if old is not None:
        return []
    hard, said = spec_of(new).get("hard") or {}, []
    for name in ("cpu", "memory", "storage", "ephemeral-storage"):
        request = next((n for n in (f"requests.{name}", *([name] if name in ("cpu", "memory") else [])) if n in hard), "")
        limit = f"limits.{name}"
        if request and limit in hard and compare(hard[request], hard[limit]) > 0:
            said.append(f"ResourceQuota {request} ({hard[request]}) should be less than {limit} ({hard[limit]})")
    return said


def _quota(limits: bool) -> Column:
    def read(quota: Object, _: datetime.datetime) -> str:
        status = status_of(quota)
        hard = {k: v for k, v in sorted((status.get("hard") or {}).items()) if k.startswith("limits.") is limits}
        return ", ".join(f"{k}: {(status.get('used') or {}).get(k, '0')}/{v}" for k, v in hard.items())

    return Column("Limit" if limits else "Request", read)


STRATEGY = Strategy(
    validate=validate,
    validate_update=validate_update,
    validate_status_update=validate_status_update,
    warnings=warnings_on_write,
    columns=(NAME, _quota(limits=False), _quota(limits=True), AGE),
    returns_deleted=True,
)
