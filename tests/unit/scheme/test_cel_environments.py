"""The compiler's environment for expressions is made once for all that use the same: it takes 30 times as long as to compile one."""

from __future__ import annotations

import pytest

from moorings_core.base.cel import type_checker
from moorings_core.base.scheme.custom_resources import cel_rule_validation
from moorings_core.base.scheme.field_errors import Path
from moorings_core.base.scheme.kinds import built_in
from moorings_core.kubernetes.apis.admissionregistration import cel_expressions
from moorings_core.kubernetes.apis.admissionregistration.cel_expressions import Scope, type_of
from moorings_core.kubernetes.apis.validation import validate_create, validate_update

RULE = {"apiGroups": ["x"], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["y"]}


@pytest.fixture
def made(monkeypatch):
    """The environments that are made."""
    cel_expressions._common.cache_clear()
    environments, checking = [], type_checker.checking
    monkeypatch.setattr(type_checker, "checking", lambda *args: environments.append(args) or checking(*args))
    return environments


POLICIES = built_in().lookup("admissionregistration.k8s.io", "v1", "validatingadmissionpolicies").resource


def policy(**spec):
    return {"metadata": {"name": "p"}, "spec": {"failurePolicy": "Fail", "matchConstraints": {"resourceRules": [RULE]}, **spec}}


def errors(**spec):
    """Return what is wrong with the expressions of a policy."""
    return [error for error in validate_create(POLICIES, policy(**spec)) if "matchConstraints" not in error.field]


def test_expressions_of_policies_share_an_environment_whatever_variables_they_use(made):
    variables = [{"name": "v0", "expression": "'a'"}]
    variables += [{"name": f"v{i}", "expression": f"variables.v{i - 1} + '{i}'"} for i in range(1, 20)]
    validations = [{"expression": f"object.a != variables.v{i}", "messageExpression": f"'m{i}'"} for i in range(20)]
    for _ in range(2):
        assert errors(variables=variables, validations=validations) == []
    assert len(made) == len(["with authorizer", "without"])


def test_mistakes_are_shown_with_the_names_and_types_of_variables():
    variables = [{"name": "count", "expression": "1"}, {"name": "early", "expression": "variables.late == 1"}]
    variables += [{"name": "late", "expression": "1"}]
    early, late = errors(variables=variables, validations=[{"expression": "variables.count == 'x'"}])
    assert "undefined field 'late'" in early.message
    assert "applied to '(int, string)'" in late.message
    assert "\n | variables.count == 'x'\n | ................^" in late.message


def test_a_policy_with_too_many_expressions_is_refused_before_any_is_compiled(made):
    many = [{"expression": "nonsense +"}] * 300
    (refused,) = errors(variables=many, validations=many)
    assert str(refused) == "spec: Too many: 600: must have at most 500 expressions"
    (refused,) = errors(validations=[{"expression": "1" * 90_000}] * 3)
    assert str(refused) == "spec: Too long: 270000: expressions may not have more than 262144 characters together"
    assert made == []


def test_a_stored_policy_with_more_expressions_can_have_other_metadata(made):
    stored = policy(validations=[{"expression": "true"}] * 600)
    stored["metadata"] |= {"uid": "u", "resourceVersion": "1", "finalizers": ["x.dev/a"]}
    released = {**stored, "metadata": {**stored["metadata"], "finalizers": []}}
    assert validate_update(POLICIES, released, stored) == []
    assert made == []


@pytest.mark.parametrize(
    ("expression", "said"),
    [
        ("object.a in [" + "'a long text', " * 900 + "'']", ""),
        ("object.a == " + "1+" * 6000 + "1", "expression code size exceeds limit: size: 12013, limit 10240"),
        ("[" + "[]," * 1100 + "[]] == []", "expression bracket size exceeds limit: size: 1103, limit 1000"),
        ("object.a == '" + "x" * 100_000 + "'", "expression code point size exceeds limit: size: 100014, limit 100000"),
    ],
    ids=["texts", "code", "brackets", "length"],
)
def test_an_expression_that_takes_long_to_compile_is_refused(expression, said):
    assert [error.message.rpartition(": <input>:-1:-1: ")[2] for error in errors(validations=[{"expression": expression}])] == [
        said
    ] * bool(said)


def test_few_of_many_mistakes_are_shown():
    (error,) = errors(validations=[{"expression": "1 +* " * 1000}])
    assert len(error.message) < 25_000 and "Syntax error: extraneous input '*' expecting" in error.message
    assert error.message.endswith("more errors were truncated")


def test_rules_of_a_schema_share_an_environment(made):
    rules = [{"rule": f"self.a != 'x{i}'"} for i in range(5)]
    schema = {"type": "object", "properties": {"a": {"type": "string", "maxLength": 10}}, "x-kubernetes-validations": rules}
    assert list(cel_rule_validation.check({"type": "object", "properties": {"spec": schema}}, Path("schema"))) == []
    assert len(made) == 1


def wide(fields, rules):
    return {"type": "object", "properties": {"spec": {"type": "object", "properties": fields, "x-kubernetes-validations": rules}}}


@pytest.mark.slow
def test_rules_may_be_about_objects_of_very_many_fields():
    text = {"type": "string", "maxLength": 1}
    fields = {f"p{i}": text for i in range(10_000)}
    assert list(cel_rule_validation.check(wide(fields, [{"rule": "self.p9999 != 'x'"}]), Path("schema"))) == []
    each = [{"rule": f"self.p{i} != 'x'"} for i in range(4500)]
    assert list(cel_rule_validation.check(wide(fields, each), Path("schema"))) == []
    (wrong,) = cel_rule_validation.check(wide(fields, [{"rule": "self.q != 'x'"}]), Path("schema"))
    assert "undefined field 'q'" in wrong.message


def test_variables_are_called_by_their_own_names():
    """Source: apiserver pkg/admission/plugin/cel/composition.go, AddField: only fields of objects are escaped."""
    scope = Scope()
    scope.add_variable("a__b", "string")
    assert type_of("variables.a__b", "", scope) == "string"


def test_a_scope_of_known_expressions_has_the_fields_that_they_name():
    objects = {"type": "object", "properties": {"a": {"type": "string"}, "if": {"type": "string"}}}
    texts = ["object.a == request.namespace", "object.__if__"]
    scope = Scope(objects=objects, expressions=texts)
    assert [type_of(text, "", scope) for text in texts] == ["bool", "string"]


def test_objects_of_very_many_types_are_checked_as_far_as_they_are_read():
    def tree(depth):
        return {"type": "object", "properties": {name: tree(depth - 1) if depth else {"type": "string", "maxLength": 1} for name in "ab"}}

    schema = {**tree(12), "x-kubernetes-validations": [{"rule": "self.b.b.a == self.b.a.b"}, {"rule": "self.a == 'x'"}]}
    (wrong,) = cel_rule_validation.check({"type": "object", "properties": {"spec": schema}}, Path("schema"))
    assert "no matching overload for '_==_'" in wrong.message
