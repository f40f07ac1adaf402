"""JSON texts of many values, and deeply nested ones."""

from __future__ import annotations

import orjson
import pytest
from hypothesis import given
from hypothesis import strategies as st

from moorings_core.base.limits import MAX_BODY_DEPTH
from moorings_core.kubernetes.api.formats import json_body, json_encoding
from moorings_core.kubernetes.api.formats.json_body import (
    TOO_DEEP,
    count_values,
    deep_copy,
    equal,
    has_more_values,
    loads,
    truncate_nesting,
)

TEXTS = [
    b'{"a":[1,-0,1.5e3,18446744073709551615,184467440737095516150,"\\u00e9\\ud83d\\ude00",true,null,{"b":{}}],"a":[]}',
    b"[ 1 , 2 ]\n",
    b"[1,2",
    b"[NaN]",
    b'["\\ud83d"]',
    b'["\n"]',
    b"[1,]",
    b"\xff",
    b"[01]",
]


@pytest.mark.parametrize("text", TEXTS)
def test_json_with_many_values_decodes_to_the_same(text, monkeypatch):
    def outcome():
        try:
            return repr(loads(text))
        except orjson.JSONDecodeError:
            return "no JSON"

    wanted = outcome()
    monkeypatch.setattr(json_body, "MAX_JSON_VALUES_AT_ONCE", -1)
    assert outcome() == wanted


def test_values_nested_too_deeply_are_dropped():
    deep, fine = loads(b'{"a":' * 900 + b"1" + b"}" * 900), loads(b"[" * MAX_BODY_DEPTH + b"]" * MAX_BODY_DEPTH)
    assert not truncate_nesting(fine)
    assert truncate_nesting(deep)
    assert orjson.dumps(deep).count(b"{") == MAX_BODY_DEPTH
    assert TOO_DEEP.encode() in orjson.dumps(deep)


def test_counting_values_skips_managed_fields_and_stops_at_the_limit():
    obj = {"metadata": {"name": "x", "managedFields": [{"fieldsV1": {"f:data": {}}}]}, "data": {"a": "b", "c": ["d", {"e": 1}]}}
    assert count_values(obj, 100) == len(["metadata", "data", "name", "a", "c", "d", "{}", "e"])
    assert count_values({"items": [1] * 1000}, 10) > 10
    assert count_values("text", 10) == 0


SEPARATED = [(b'["a,b","c\\",,,"]', False), (b'["a,b",1,2]', True), (b'["a",b', False), (b'["\\\\",1,2]', True), (b'["1,2,3', True)]


@pytest.mark.parametrize(("text", "more"), SEPARATED)
def test_commas_within_strings_are_not_counted_as_values(text, more):
    assert has_more_values(text, 1) is more


plain = st.none() | st.booleans() | st.integers(-9, 9) | st.floats(allow_nan=False, allow_infinity=False) | st.text("aé\n", max_size=2)
values = st.recursive(plain, lambda below: st.lists(below, max_size=6) | st.dictionaries(st.text("ab", max_size=2), below, max_size=6))


@given(value=values, at_once=st.integers(1, 6))
def test_encoding_in_parts_and_copying_equal_one_call(value, at_once):
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(json_encoding, "VALUES_AT_ONCE", at_once)
        assert json_encoding.dumps(value) == orjson.dumps(value)
    copied = deep_copy(value)
    assert orjson.dumps(copied) == orjson.dumps(value)
    assert copied is not value or not isinstance(value, list | dict)


@given(one=values, other=values)
def test_comparing_value_by_value_equals_one_call(one, other):
    assert equal(one, other) == (one == other)
    assert equal(one, deep_copy(one))
    assert equal({"a": [one]}, {"a": [other]}) == (one == other)


def test_copies_are_json():
    assert deep_copy({"a": (1, {"b": ()})}) == {"a": [1, {"b": []}]}


@pytest.mark.parametrize("function", [json_encoding.dumps, deep_copy])
def test_as_many_levels_are_encoded_and_copied_as_in_one_call(function):
    def nested(levels):
        value = []
        for _ in range(levels - 1):
            value = [value]
        return value

    function(nested(json_encoding.MAX_DEPTH))
    orjson.dumps(nested(json_encoding.MAX_DEPTH))
    for dump in (function, orjson.dumps):
        with pytest.raises(TypeError):
            dump(nested(json_encoding.MAX_DEPTH + 1))
