"""ValidatingAdmissionPolicyBinding, MutatingAdmissionPolicyBinding (admissionregistration.k8s.io/v1).

Sources: upstream's admissionregistration defaults; upstream's pkg/apis/admissionregistration/validation.
"""

import datetime
from typing import Any

from moorings_core.base.scheme.field_errors import FieldError, Path, duplicate, forbidden, invalid, not_supported, repeats, required
from moorings_core.base.scheme.printer_column import AGE, NAME, UNSET, Column, field_column, selector
from moorings_core.base.scheme.validation.declarative import mark_late
from moorings_core.base.scheme.validation.selectors_tolerations import label_selector
from moorings_core.base.values import names
from moorings_core.kubernetes.apis.admissionregistration import match_rules
from moorings_core.kubernetes.apis.admissionregistration.match_rules import (
    set_match_defaults,
    validate_match_resources,
    validate_mutable_operations,
)
from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports.objects import Object, spec_of

SPEC = Path("spec")


def set_defaults_binding(obj: Object) -> None:
    set_match_defaults(spec_of(obj).get("matchResources"))


ACTIONS = ("Audit", "Deny", "Warn")


def _binding(obj: Object) -> list[FieldError]:
    spec = spec_of(obj)
    name = spec.get("policyName") or ""
    problem = names.subdomain(name) if name else ""
    found = [required(SPEC / "policyName")] if not name else [invalid(SPEC / "policyName", name, problem)] if problem else []
    found += _param_ref(spec.get("paramRef"), SPEC / "paramRef")
    return found + (
        validate_match_resources(spec["matchResources"], SPEC / "matchResources") if spec.get("matchResources") is not None else []
    )


def validate_validating_policy_binding(obj: Object) -> list[FieldError]:
    found, path = _binding(obj), SPEC / "validationActions"
    if found and found[0] == required(SPEC / "policyName"):
        found[:1] = mark_late(found[:1])
    actions = spec_of(obj).get("validationActions") or []
    again = repeats(actions)
    for i, action in enumerate(actions):
        if action not in ACTIONS:
            found.append(not_supported(path.at(i), action, ACTIONS))
        if i in again:
            found.append(duplicate(path.at(i), action))
    if "Deny" in actions and "Warn" in actions:
        why = "repeating the same validation failure information in the API response and headers serves no purpose"
        found.append(invalid(path, actions, f"must not contain both Deny and Warn ({why})"))
    if not actions:
        found += mark_late([required(path)])
    return found


def validate_mutating_policy_binding(obj: Object) -> list[FieldError]:
    return _binding(obj) + validate_mutable_operations(spec_of(obj).get("matchResources") or {}, SPEC / "matchResources")


def _param_ref(reference: Any, path: Path) -> list[FieldError]:
    if reference is None:
        return []
    found: list[FieldError] = []
    name, selector = reference.get("name") or "", reference.get("selector")
    if name:
        if problem := names.path_segment(name):
            found.append(invalid(path / "name", name, problem))
        if selector is not None:
            found.append(forbidden(path / "name", "name and selector are mutually exclusive"))
    if selector is not None:
        found += label_selector(selector, path / "selector")
        if name:
            found.append(forbidden(path / "selector", "name and selector are mutually exclusive"))
    if not name and selector is None:
        found.append(required(path, "one of name or selector must be specified"))
    action = reference.get("parameterNotFoundAction")
    if not action:
        found.append(required(path / "parameterNotFoundAction"))
    elif action not in ("Deny", "Allow"):
        found.append(not_supported(path / "parameterNotFoundAction", action, ("Deny", "Allow")))
    return found


def _parameter(binding: Object, _: datetime.datetime) -> str:
    reference = spec_of(binding).get("paramRef")
    if reference is None:
        return UNSET
    if reference.get("name"):
        return f"{reference.get('namespace') or '*'}/{reference['name']}"
    return UNSET if reference.get("selector") is None else selector(reference["selector"])


_BINDING = (NAME, field_column("PolicyName", "spec.policyName", ""), Column("ParamRef", _parameter), AGE)


VALIDATING_ADMISSION_POLICY_BINDING = Strategy(
    set_defaults=set_defaults_binding,
    validate=validate_validating_policy_binding,
    warnings=match_rules.warnings_about_static_name,
    columns=_BINDING,
    has_generation=True,
    allows_unconditional_update=False,
)


MUTATING_ADMISSION_POLICY_BINDING = Strategy(
    set_defaults=set_defaults_binding,
    validate=validate_mutating_policy_binding,
    warnings=match_rules.warnings_about_static_name,
    columns=_BINDING,
    has_generation=True,
    allows_unconditional_update=False,
)
