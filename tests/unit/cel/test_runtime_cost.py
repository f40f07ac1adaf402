"""What is counted while expressions run: the calls of Kubernetes' functions."""

import pytest

from moorings_core.base import cel
from moorings_core.base.cel.library.authorization import authorizer
from moorings_core.base.cel.runtime_cost import MAX_CONDITIONS_COST
from moorings_core.base.scheme.custom_resources.cel_rules import Outcome, RuleNode

ASKED = "authorizer.path('/x').check('get').allowed()"
EXHAUSTED = "validation failed due to running out of cost budget, no further validation rules will be run"


def evaluate(expression, budget=None):
    program = cel.compile(expression, {"authorizer": cel.AUTHORIZER})
    return program.evaluate({"authorizer": authorizer()}, lambda _: cel.Decision(True), budget)


def test_an_expression_may_call_the_authorizer_twice():
    assert evaluate(f"{ASKED} && {ASKED}") is True


@pytest.mark.parametrize("expression", [" && ".join([ASKED] * 3), f"({' && '.join([ASKED] * 3)}) || true"])
def test_a_third_authorizer_call_exceeds_the_cost_limit(expression):
    with pytest.raises(cel.EvaluationError, match="operation cancelled: actual cost limit exceeded"):
        evaluate(expression)


def test_a_short_circuited_call_costs_nothing():
    assert evaluate(f"true || {' && '.join([ASKED] * 3)}") is True


def test_expressions_for_one_object_share_a_cost_budget():
    budget = cel.Budget(MAX_CONDITIONS_COST)
    for _ in range(3):
        evaluate(f"{ASKED} && {ASKED}", budget)
    with pytest.raises(cel.OutOfBudget, match=EXHAUSTED):
        evaluate(f"{ASKED} && {ASKED}", budget)
    assert budget.left < 0


def test_rules_of_an_object_stop_when_the_cost_budget_is_exhausted():
    text = {"type": "string", "x-kubernetes-validations": [{"rule": "self.find('" + "x" * 100 + "') == ''"}]}
    schema = {"type": "object", "properties": {"list": {"type": "array", "items": text}, "other": text}}
    outcome = Outcome()
    RuleNode(schema).run({"list": ["a" * 3000] * 2000, "other": "x" * 100}, None, "", outcome)
    (error,) = outcome.errors
    assert error.message.endswith(EXHAUSTED)
    assert error.field.startswith("list[")
