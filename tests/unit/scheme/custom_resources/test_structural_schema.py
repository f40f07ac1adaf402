"""Schemas of custom kinds: what is kept, filled in, refused; what of an update is judged again."""

import copy

import pytest
from hypothesis import given
from hypothesis import strategies as st

from moorings_core.base.scheme.custom_resources import printer_columns, pruning, value_validation
from moorings_core.base.scheme.custom_resources.cel_rule_validation import check
from moorings_core.base.scheme.custom_resources.cel_rules import Outcome, RuleNode
from moorings_core.base.scheme.custom_resources.version_priority import sorted_versions
from moorings_core.base.scheme.field_errors import Path

SCHEMA = {
    "type": "object",
    "properties": {
        "name": {"type": "string", "default": "x"},
        "count": {"type": "integer", "minimum": 0},
        "maybe": {"type": "string", "nullable": True},
        "open": {"type": "object", "x-kubernetes-preserve-unknown-fields": True},
        "map": {"type": "object", "additionalProperties": {"type": "integer"}},
        "list": {
            "type": "array",
            "x-kubernetes-list-type": "map",
            "x-kubernetes-list-map-keys": ["key"],
            "items": {
                "type": "object",
                "properties": {"key": {"type": "string"}, "size": {"type": "integer", "default": 1, "maximum": 9}},
            },
        },
    },
}
JSON = st.recursive(
    st.none() | st.booleans() | st.integers(-5, 5) | st.text("abc", max_size=3),
    lambda inner: (
        st.lists(inner, max_size=3)
        | st.dictionaries(st.sampled_from(["name", "count", "maybe", "open", "map", "list", "key", "size", "other"]), inner, max_size=4)
    ),
    max_leaves=12,
)


@given(st.dictionaries(st.sampled_from([*SCHEMA["properties"], "other"]), JSON, max_size=5))
def test_pruning_and_defaulting_are_idempotent(value):
    pruning.prune(value, SCHEMA)
    pruning.set_defaults(value, SCHEMA)
    again = copy.deepcopy(value)
    assert pruning.prune(again, SCHEMA) == []
    pruning.set_defaults(again, SCHEMA)
    assert again == value
    assert set(value) <= set(SCHEMA["properties"])


@given(st.dictionaries(st.sampled_from(list(SCHEMA["properties"])), JSON, max_size=5))
def test_an_unchanged_object_is_never_rejected(value):
    assert value_validation.validate(copy.deepcopy(value), SCHEMA, "", value) == []


def test_ratcheting_validates_only_what_an_update_changes():
    old = {"count": -1, "list": [{"key": "a", "size": 50}, {"key": "b", "size": 2}]}
    new = {"count": -1, "list": [{"key": "b", "size": 60}, {"key": "a", "size": 50}]}
    assert [e.field for e in value_validation.validate(new, SCHEMA, "", old)] == ["list[0].size"]
    assert [e.field for e in value_validation.validate(new, SCHEMA)] == ["count", "list[0].size", "list[1].size"]


def test_pruning_returns_the_paths_of_unknown_fields():
    value = {"other": 1, "open": {"free": 1}, "list": [{"key": "a", "more": 1}], "map": {"any": 1}}
    assert pruning.prune(value, SCHEMA) == ["other", "list[0].more"]
    assert value == {"open": {"free": 1}, "list": [{"key": "a"}], "map": {"any": 1}}


ADDRESS = {
    "oneOf": [
        {"properties": {"type": {"enum": ["IP"]}, "value": {"anyOf": [{"format": "ipv4"}, {"format": "ipv6"}]}}},
        {"properties": {"type": {"not": {"enum": ["IP"]}}}},
    ]
}


@pytest.mark.parametrize(
    ("value", "schema", "told"),
    [
        ({"type": "IP", "value": "1.2"}, ADDRESS, [
            '"a" must validate one and only one schema (oneOf). Found none valid',
            '"a.value" must validate at least one schema (anyOf)',
            'a.value in body must be of type ipv4: "1.2"',
        ]),
        (1, {"allOf": [{"minimum": 0}, {"minimum": 2}]}, [
            "a in body should be greater than or equal to 2",
            '"a" must validate all the schemas (allOf)',
        ]),
        ({}, {"type": "string", "format": "date", "enum": ["b"]}, ['""', '"b"']),
        (1, {"type": "string", "format": "byte"}, ['"int64"']),
        (1 << 40, {"type": "integer", "format": "int32"}, ["Checked value must be of type integer with format int32 in a"]),
        (1, {"oneOf": [{"minimum": 0}, {"minimum": 1}]}, ['"a" must validate one and only one schema (oneOf). Found 2 valid alternatives']),
    ],
)  # fmt: skip
def test_the_best_matching_of_several_schemas_reports_its_errors(value, schema, told):
    assert [
        e.message.rpartition(": ")[2] if "ipv4" not in e.message else e.message.split(": ", 2)[2]
        for e in value_validation.validate(value, schema, "a")
    ] == told


RULES = {
    "type": "object",
    "x-kubernetes-validations": [{"rule": "self.low <= self.high", "messageExpression": "'low is ' + string(self.low)"}],
    "properties": {
        "low": {"type": "integer"},
        "high": {"type": "integer"},
        "fixed": {
            "type": "string",
            "x-kubernetes-validations": [
                {"rule": "self == oldSelf", "message": "it is fixed"},
                {"rule": "!oldSelf.hasValue() || oldSelf.value() != 'gone'", "optionalOldSelf": True, "message": "gone is gone"},
            ],
        },
    },
}


def judged(new, old=value_validation.ABSENT):
    outcome = Outcome()
    RuleNode(RULES).run(new, old, "spec", outcome)
    return [str(e) for e in outcome.errors], outcome.warnings


def test_errors_name_an_entry_of_a_map_in_brackets():
    small = {"type": "integer", "x-kubernetes-validations": [{"rule": "self < 10"}]}
    schema = {"type": "object", "properties": {"limits": {"type": "object", "additionalProperties": small}}}
    outcome = Outcome()
    RuleNode(schema).run({"limits": {"a": 10, "b": 9}}, value_validation.ABSENT, "", outcome)
    assert [e.field for e in outcome.errors] == ["limits[a]"]
    sets = {"type": "object", "additionalProperties": {"type": "array", "items": {"type": "string"}, "x-kubernetes-list-type": "set"}}
    assert [e.field for e in value_validation.duplicates({"a": ["b", "b"]}, sets, "sets")] == ["sets[a][1]"]


def test_rules_validate_values_and_transitions_and_only_warn_about_old_violations():
    wrong = {"low": 3, "high": 2}
    assert judged({"low": 1, "high": 2, "fixed": "a"}) == ([], [])
    assert judged(wrong) == (["spec: Invalid value: low is 3"], [])
    assert judged(wrong, wrong) == ([], ["spec: Invalid value: low is 3"])
    assert judged({"low": 1, "high": 2, "fixed": "b"}, {"fixed": "a"}) == (['spec.fixed: Invalid value: "b": it is fixed'], [])
    assert judged({"fixed": "gone", "low": 1, "high": 1}, {"fixed": "gone"}) == (['spec.fixed: Invalid value: "gone": gone is gone'], [])
    assert judged({"low": 1}) == (['spec: Invalid value: "object": no such key: high evaluating rule: self.low <= self.high'], [])


@pytest.mark.parametrize(
    ("path", "found"),
    [
        (".a.b", [1]),
        (".a['c.d']", [2]),
        (".a.c\\.d", [2]),
        (".a.e\\.f/g", [5]),
        (".list[0].n", ["x"]),
        (".list[-1].n", ["y"]),
        (".list[*].n", ["x", "y"]),
        ('.list[?(@.n=="y")].v', [4]),
        (".list[?(@.v>3)].n", ["y"]),
        (".nothing.here", []),
    ],
)
def test_a_json_path_finds_what_kubectl_finds(path, found):
    obj = {"a": {"b": 1, "c.d": 2, "e.f/g": 5}, "list": [{"n": "x", "v": 3}, {"n": "y", "v": 4}]}
    assert printer_columns.path(path)(obj) == found


def test_versions_are_ordered_by_their_age():
    given = ["v1beta1", "foo", "v10", "v2", "v1alpha3", "v2beta2", "bar", "v1beta2"]
    assert sorted_versions(given) == ("v10", "v2", "v2beta2", "v1beta2", "v1beta1", "v1alpha3", "bar", "foo")


@pytest.mark.parametrize(
    "schema",
    [
        {"type": "object", "properties": {"list": {"type": "array", "items": {"type": "object", "properties": {"a": {"type": "string"}}}}}},
        {"type": "array", "items": {"type": "object", "properties": {"a": {"type": "string"}}}},
        {"type": "object", "additionalProperties": {"type": "object", "properties": {"a": {"type": "string"}}}},
    ],
)
def test_a_rule_may_compare_structures_with_old_self(schema):
    assert list(check({**schema, "x-kubernetes-validations": [{"rule": "self == oldSelf"}]}, Path("schema"))) == []


@given(JSON, JSON)
def test_stepwise_comparison_equals_direct_comparison(one, other):
    assert value_validation.equal(one, copy.deepcopy(one))
    assert value_validation.equal(one, other) == (one == other)
