"""ValidatingAdmissionPolicy, MutatingAdmissionPolicy (admissionregistration.k8s.io/v1): how they are defaulted, validated and shown.

Sources: upstream's admissionregistration defaults; upstream's pkg/apis/admissionregistration/validation.
"""

import datetime
import re
from collections.abc import Callable, Sequence

from moorings_core.base.scheme.field_errors import FieldError, Path, duplicate, invalid, not_supported, required
from moorings_core.base.scheme.printer_column import AGE, NAME, UNSET, Column
from moorings_core.base.scheme.validation.conditions import conditions
from moorings_core.base.scheme.validation.formats import qualified
from moorings_core.base.values import names
from moorings_core.kubernetes.apis.admissionregistration import match_rules
from moorings_core.kubernetes.apis.admissionregistration.cel_expressions import Scope, check_amount, check_expression, type_of
from moorings_core.kubernetes.apis.admissionregistration.match_rules import (
    FAILURE,
    REINVOCATION,
    check_conditions,
    set_match_defaults,
    validate_match_resources,
    validate_mutable_operations,
)
from moorings_core.kubernetes.apis.common_columns import count_column
from moorings_core.kubernetes.apis.strategy import ALL_METADATA, Strategy
from moorings_core.ports.objects import Object, spec_of, status_of

SPEC = Path("spec")


def set_defaults_policy(obj: Object) -> None:
    spec = obj.setdefault("spec", {})
    spec.setdefault("failurePolicy", "Fail")
    set_match_defaults(spec.get("matchConstraints"))


REASONS = ("Forbidden", "Invalid", "RequestEntityTooLarge")
PATCHES = ("ApplyConfiguration", "JSONPatch")
MAX_AUDIT_ANNOTATIONS = 20
MAX_VALUE_EXPRESSION_BYTES = 5 * 1024
NEITHER = "validations or auditAnnotations must contain at least one item"
_RESERVED = "true|false|null|in|as|break|const|continue|else|for|function|if|import|let|loop|package|namespace|return|var|void|while"
_IDENTIFIER = re.compile(rf"(?!({_RESERVED})$)[_a-zA-Z][_a-zA-Z0-9]*")


def _too_many_expressions(spec: Object) -> list[FieldError]:
    """Refuse a policy with more expressions than can be compiled in a reasonable time."""
    holders = [each for field in ("matchConditions", "variables", "validations", "auditAnnotations") for each in spec.get(field) or ()]
    holders += [mutation.get(field) or {} for mutation in spec.get("mutations") or () for field in MADE]
    return check_amount([each.get(field) for each in holders for field in ("expression", "messageExpression", "valueExpression")], SPEC)


def _common(spec: Object) -> list[FieldError]:
    """Validate what both kinds of policies have."""
    found: list[FieldError] = []
    if spec.get("failurePolicy") not in FAILURE:
        found.append(not_supported(SPEC / "failurePolicy", spec.get("failurePolicy"), FAILURE))
    if spec.get("paramKind") is not None:
        found += _param_kind(spec["paramKind"], SPEC / "paramKind")
    constraints = spec.get("matchConstraints")
    if constraints is None:
        found.append(required(SPEC / "matchConstraints"))
    else:
        found += validate_match_resources(constraints, SPEC / "matchConstraints")
        if not constraints.get("resourceRules"):
            found.append(required(SPEC / "matchConstraints" / "resourceRules"))
    return found


def _conditions_and_variables(spec: Object) -> tuple[list[FieldError], Scope]:
    """Validate conditions and variables; return the errors, and the scope of the other expressions."""
    params = spec.get("paramKind") is not None
    found = check_conditions(spec.get("matchConditions") or (), SPEC / "matchConditions", params=params)
    scope = Scope(params=params)
    for i, variable in enumerate(spec.get("variables") or ()):
        here, name = (SPEC / "variables").at(i), variable.get("name") or ""
        if not name.strip():
            found.append(required(here / "name", "name is not specified"))
        elif not _IDENTIFIER.fullmatch(name):
            found.append(invalid(here / "name", name, "must be a valid CEL identifier"))
        if not (variable.get("expression") or "").strip():
            found.append(required(here / "expression", "expression is not specified"))
            continue
        known = type_of(variable["expression"], here / "expression", scope)
        if isinstance(known, FieldError):
            found.append(known)
        scope.add_variable(name, "dyn" if isinstance(known, FieldError) else known)
    return found, scope


def _expression(text: str | None, path: Path, wanted: str, scope: Scope, *, authorizer: bool = True) -> list[FieldError]:
    if not (text or "").strip():
        return [required(path, "expression is not specified")]
    return check_expression(text or "", path, wanted, scope, authorizer=authorizer)


def validate_validating_policy(obj: Object) -> list[FieldError]:
    spec = spec_of(obj)
    if refused := _too_many_expressions(spec):
        return refused
    wrong, scope = _conditions_and_variables(spec)
    found = _common(spec) + wrong
    validations, annotations = spec.get("validations") or (), spec.get("auditAnnotations") or ()
    if not validations and not annotations:
        return [*found, required(SPEC / "validations", NEITHER), required(SPEC / "auditAnnotations", NEITHER)]
    for i, validation in enumerate(validations):
        found += _validation(validation, (SPEC / "validations").at(i), scope)
    if len(annotations) > MAX_AUDIT_ANNOTATIONS:
        found.append(invalid(SPEC / "auditAnnotations", annotations, f"must not have more than {MAX_AUDIT_ANNOTATIONS} auditAnnotations"))
    return found + _annotations(annotations, obj["metadata"].get("name") or "", scope)


def _validation(validation: Object, path: Path, scope: Scope) -> list[FieldError]:
    found = _expression(validation.get("expression"), path / "expression", "bool", scope)
    message_expression, message = validation.get("messageExpression") or "", validation.get("message") or ""
    if message_expression and not message_expression.strip():
        found.append(invalid(path / "messageExpression", message_expression, "must be non-empty if specified"))
    elif message_expression:
        found += _expression(message_expression, path / "messageExpression", "string", scope, authorizer=False)
    if message and not message.strip():
        found.append(invalid(path / "message", message, "must be non-empty if specified"))
    elif re.search(r"[\n\r]", message.strip()):
        found.append(invalid(path / "message", message, "must not contain line breaks"))
    if validation.get("reason") is not None and validation["reason"] not in REASONS:
        found.append(not_supported(path / "reason", validation["reason"], REASONS))
    return found


def _annotations(annotations: Sequence[Object], policy: str, scope: Scope) -> list[FieldError]:
    found: list[FieldError] = []
    seen: set[str] = set()
    for i, annotation in enumerate(annotations):
        here, key = (SPEC / "auditAnnotations").at(i), annotation.get("key") or ""
        if not policy:
            found.append(invalid(here / "key", key, "requires metadata.name be non-empty"))
        else:
            found += qualified(f"{policy}/{key}", here / "key")
        expression = (annotation.get("valueExpression") or "").strip()
        if not expression:
            found.append(required(here / "valueExpression", "valueExpression is not specified"))
        elif len(expression.encode()) > MAX_VALUE_EXPRESSION_BYTES:
            found.append(required(here / "valueExpression", f"must not exceed {MAX_VALUE_EXPRESSION_BYTES} bytes in length"))
        else:
            found += _expression(annotation["valueExpression"], here / "valueExpression", "text", scope)
        if key in seen:
            found.append(duplicate(here / "key", key))
        seen.add(key)
    return found


def validate_mutating_policy(obj: Object) -> list[FieldError]:
    spec = spec_of(obj)
    if refused := _too_many_expressions(spec):
        return refused
    found = _common(spec)
    constraints = spec.get("matchConstraints") or {}
    wrong, scope = _conditions_and_variables(spec)
    found += validate_mutable_operations(constraints, SPEC / "matchConstraints") + wrong
    mutations = spec.get("mutations") or ()
    if not mutations:
        found.append(required(SPEC / "mutations", "mutations must contain at least one item"))
    for i, mutation in enumerate(mutations):
        found += _mutation(mutation, (SPEC / "mutations").at(i), scope)
    policy = spec.get("reinvocationPolicy")
    if not policy:
        found.append(required(SPEC / "reinvocationPolicy"))
    elif policy not in REINVOCATION:
        found.append(not_supported(SPEC / "reinvocationPolicy", policy, REINVOCATION))
    return found


def _mutation(mutation: Object, path: Path, scope: Scope) -> list[FieldError]:
    kind = mutation.get("patchType") or ""
    if not kind:
        return [required(path / "patchType")]
    if kind not in PATCHES:
        return [not_supported(path / "patchType", kind, PATCHES)]
    mine, other = ("jsonPatch", "applyConfiguration") if kind == "JSONPatch" else ("applyConfiguration", "jsonPatch")
    found: list[FieldError] = []
    if mutation.get(mine) is None:
        found.append(required(path / mine, f"must be specified when patchType is {kind}"))
    else:
        found += _patch((mutation[mine].get("expression") or "").strip(), path / mine / "expression", scope, MADE[mine])
    if mutation.get(other) is not None:
        found.append(invalid(path / other, f"{{{other}}}", f"must not be specified when patchType is {kind}"))
    return found


MADE = {"jsonPatch": "list(JSONPatch)", "applyConfiguration": "Object"}
"""Result types of mutation expressions"""
SCALARS = ("bool", "int", "uint", "double", "string", "bytes", "null_type")


def _patch(expression: str, path: Path, scope: Scope, wanted: str) -> list[FieldError]:
    """Validate what makes a patch; wanted: of which type that is."""
    from moorings_core.base.cel.object_literals import as_maps  # see expressions

    if not expression:
        return [required(path)]
    given = type_of(as_maps(expression), path, scope)
    if isinstance(given, str):
        return [invalid(path, expression, f"must evaluate to {wanted} but got {given}")] if given in SCALARS else []
    found = [given]
    return [invalid(path, expression, error.message.partition('": ')[2] or error.message) for error in found]


def _param_kind(kind: Object, path: Path) -> list[FieldError]:
    found: list[FieldError] = []
    version = kind.get("apiVersion") or ""
    if not version:
        found.append(required(path / "apiVersion"))
    elif version.count("/") > 1:
        found.append(invalid(path / "apiVersion", version, f"unexpected GroupVersion string: {version}"))
    elif problem := names.label_1035(version.rpartition("/")[2]):
        found.append(invalid(path / "apiVersion", version.rpartition("/")[2], problem))
    name = kind.get("kind") or ""
    if not name:
        found.append(required(path / "kind"))
    elif problem := names.label_1035(name.lower()):
        found.append(invalid(path / "kind", name, f"may have mixed case, but should otherwise match: {problem}"))
    return found


def validate_policy_status_update(new: Object, old: Object) -> list[FieldError]:
    status, path, found = status_of(new), Path("status.typeChecking.expressionWarnings"), list[FieldError]()
    for i, warning in enumerate((status.get("typeChecking") or {}).get("expressionWarnings") or ()):
        found += [required(path.at(i) / field) for field in ("warning", "fieldRef") if not (warning.get(field) or "").strip()]
    return found + conditions(status.get("conditions"), Path("status.conditions"))


def _validate_update(validate: Callable[[Object], list[FieldError]]) -> Callable[[Object, Object], list[FieldError]]:
    """Return the validation of updates, which compiles expressions only where something beside the metadata changes."""
    return lambda new, old: [] if new.get("spec") == old.get("spec") else validate(new)


def _parameter_kind(policy: Object, _: datetime.datetime) -> str:
    kind = spec_of(policy).get("paramKind")
    return UNSET if kind is None else f"{kind.get('apiVersion', '')}/{kind.get('kind', '')}"


_POLICY = Column("ParamKind", _parameter_kind)


VALIDATING_ADMISSION_POLICY = Strategy(
    set_defaults=set_defaults_policy,
    validate=validate_validating_policy,
    validate_update=_validate_update(validate_validating_policy),
    update_validation="alone",
    validate_status_update=validate_policy_status_update,
    warnings=match_rules.warnings_about_static_name,
    warnings_on_status_update=lambda new: match_rules.warnings_about_static_name(new, None),
    columns=(NAME, count_column("Validations", "spec.validations", kind="integer"), _POLICY, AGE),
    has_generation=True,
    allows_unconditional_update=False,
    kept_on_status_update=ALL_METADATA,
)


MUTATING_ADMISSION_POLICY = Strategy(
    set_defaults=set_defaults_policy,
    validate=validate_mutating_policy,
    validate_update=_validate_update(validate_mutating_policy),
    update_validation="alone",
    warnings=match_rules.warnings_about_static_name,
    columns=(NAME, count_column("Mutations", "spec.mutations", kind="integer"), _POLICY, AGE),
    has_generation=True,
    allows_unconditional_update=False,
)
