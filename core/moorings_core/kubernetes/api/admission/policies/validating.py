"""Evaluation of validating admission policies. Source: apiserver policy/validating."""

from __future__ import annotations

import time
from collections.abc import Sequence
from dataclasses import dataclass, field

import orjson

from moorings_core.base import cel
from moorings_core.kubernetes.api.admission.attributes import Attributes
from moorings_core.kubernetes.api.admission.match_conditions import ConditionFailed, conditions_hold
from moorings_core.ports.errors import ApiError
from moorings_core.ports.objects import Object, name_of

from .environment import Environment, Invocation
from .expressions import CompiledExpression, CompiledPolicyCache, Evaluation, compile_rule

CODES = {"Forbidden": 403, "Unauthorized": 401, "RequestEntityTooLarge": 413, "Invalid": 422}
MAX_MESSAGE_BYTES = 5 << 10
MAX_ANNOTATION_BYTES = 10 << 10
MAX_AUDITED_FAILURES = 50
FAILURES = "validation.policy.admission.k8s.io/validation_failure"


ERRORS = {"compilation": "compile_error", "running out of cost budget": "out_of_budget"}
"""Labels under which failures are counted, by a part of their message"""


@dataclass(slots=True)
class Verdicts:
    """Results: refusals as (invocation, message, reason), failures for the audit log, annotations by policy and key."""

    denied: list[tuple[Invocation, str, str]] = field(default_factory=list)
    failures: list[Object] = field(default_factory=list)
    annotations: dict[str, list[str]] = field(default_factory=dict)


def validate(environment: Environment, invocations: Sequence[Invocation], a: Attributes) -> None:
    """Evaluate policies; add their warnings and audit annotations. Raises the first refusal."""
    verdicts = Verdicts()
    for invocation in invocations:
        if invocation.problem:
            if invocation.configured.fails_closed:
                verdicts.denied.append((invocation, invocation.problem, ""))
        else:
            _evaluate(environment, invocation, a, verdicts)
    for key, values in verdicts.annotations.items():
        a.context.annotate(key, ", ".join(dict.fromkeys(values)))
    if verdicts.failures:
        a.context.annotate(FAILURES, orjson.dumps(verdicts.failures[:MAX_AUDITED_FAILURES]).decode())
    if verdicts.denied:
        raise _refusal(a, *verdicts.denied[0])


def _evaluate(environment: Environment, invocation: Invocation, a: Attributes, verdicts: Verdicts) -> None:
    policy, rules = invocation.configured, _remembered.of(invocation.configured.policy)
    begun, evaluation = time.perf_counter(), Evaluation(rules.variables, environment.values(invocation, a), environment.asker(a))
    try:
        if not conditions_hold(rules.conditions, evaluation.values, evaluation.ask, fail_closed=policy.fails_closed):
            return
    except ConditionFailed as error:
        _decide(invocation, 0, str(error), "", a, verdicts)
        return
    try:
        failures = [(i, *failed) for i, v in enumerate(rules.main) if (failed := _failed(v, evaluation))]
        result = [
            (i, _message(rules.main[i], rules.messages.get(i), evaluation) if reason else text, reason) for i, text, reason in failures
        ]
    except cel.OutOfBudget as error:
        result = [(0, str(error), "")]
    for index, message, reason in result:
        actions = _decide(invocation, index, message, reason, a, verdicts) if reason or policy.fails_closed else ["allow"]
        for action in actions:
            environment.checks.observe(_counted(invocation, message, action), time.perf_counter() - begun)
    evaluation.budget = cel.Budget()
    for annotation in rules.annotations:
        _annotate(invocation, annotation, evaluation, verdicts)


def _counted(invocation: Invocation, message: str, action: str) -> tuple[str, str, str, str]:
    """Return under which labels a failure is counted."""
    kind = next((kind for begin, kind in ERRORS.items() if begin in message), "invalid_error")
    return invocation.configured.name, name_of(invocation.binding or {}), kind, action.lower()


def _failed(validation: CompiledExpression, evaluation: Evaluation) -> tuple[str, str] | None:
    """Return (error, reason) of a failed validation, or None. Without a reason its evaluation failed."""
    try:
        return None if evaluation.value(validation) is True else ("", validation.fields.get("reason") or "Invalid")
    except cel.OutOfBudget:
        raise
    except cel.EvaluationError as error:
        return str(error), ""


def _message(validation: CompiledExpression, expression: CompiledExpression | None, evaluation: Evaluation) -> str:
    """Return the message of a failed validation: of its messageExpression, its message, or the expression itself."""
    if expression is not None:
        try:
            result = evaluation.value(expression)
        except cel.OutOfBudget:
            raise
        except cel.EvaluationError:
            result = None
        text = result.strip() if isinstance(result, str) else ""
        if text and len(text) <= MAX_MESSAGE_BYTES and "\n" not in text:
            return text
    return (validation.fields.get("message") or "").strip() or f"failed expression: {validation.expression.strip()}"


def _decide(invocation: Invocation, index: int, message: str, reason: str, a: Attributes, verdicts: Verdicts) -> Sequence[str]:
    """Apply the binding's validationActions to a failure; return the action."""
    binding, name = invocation.binding or {}, invocation.configured.name
    bound, actions = name_of(binding), binding["spec"].get("validationActions") or ()
    if "Deny" in actions:
        verdicts.denied.append((invocation, message, reason))
    if "Warn" in actions:
        a.context.warnings.append(f"Validation failed for ValidatingAdmissionPolicy '{name}' with binding '{bound}': {message}")
    if "Audit" in actions:
        failure = {"message": message, "policy": name, "binding": bound, "expressionIndex": index, "validationActions": list(actions)}
        verdicts.failures.append(failure)
    return list(actions)


def _annotate(invocation: Invocation, annotation: CompiledExpression, evaluation: Evaluation, verdicts: Verdicts) -> None:
    name = invocation.configured.name
    try:
        result = evaluation.value(annotation)
    except cel.EvaluationError as error:
        if invocation.configured.fails_closed:
            verdicts.denied.append((invocation, str(error), ""))
        return
    text = result.strip() if isinstance(result, str) else ""
    if text:
        verdicts.annotations.setdefault(f"{name}/{annotation.fields['key']}", []).append(text[:MAX_ANNOTATION_BYTES])


def _refusal(a: Attributes, invocation: Invocation, message: str, reason: str) -> ApiError:
    bound = f" with binding '{name_of(invocation.binding)}'" if invocation.binding is not None else ""
    text = f"ValidatingAdmissionPolicy '{invocation.configured.name}'{bound} denied request: {message}"
    refused, reason = a.forbidden(text), reason or "Invalid"
    details = {**refused.details, "causes": [{"message": text}]}
    return ApiError(refused.message, details=details, code=CODES.get(reason, 422), reason=reason)


def _validations(policy: Object) -> list[CompiledExpression]:
    return [compile_rule(v["expression"], v) for v in policy["spec"].get("validations") or ()]


_remembered = CompiledPolicyCache(_validations)
