"""Selector strings and objects."""

import re

import pytest

from moorings_core.base.scheme.selectors import check_fields, field_reader, from_label_selector, parse_fields, parse_labels
from moorings_core.client.resources import EVENTS, NODES, PODS

LABELS = {"app": "web", "tier": "front", "rank": "7"}


@pytest.mark.parametrize(
    ("text", "matches"),
    [
        ("", True),
        ("app=web", True),
        ("app==web,tier!=db", True),
        ("app!=web", False),
        ("missing!=x", True),
        ("app in (api, web)", True),
        ("app notin (api,web)", False),
        ("app", True),
        ("!app", False),
        ("!missing", True),
        ("rank>5", True),
        ("rank<5", False),
        ("app=", False),
        ("in=x", False),
        ("example.com/role=x", False),
    ],
)
def test_label_selector_strings(text, matches):
    assert parse_labels(text).matches(LABELS) is matches


@pytest.mark.parametrize(
    ("text", "told"),
    [
        ("app=web,", "found '', expected: identifier after ','"),
        ("app in web", "unable to parse requirement: found 'web' expected: '('"),
        ("a b", "unable to parse requirement: found 'b', expected: in, notin, =, ==, !=, gt, lt"),
        ("!a b", "found 'b', expected: ',' or 'end of string'"),
        ("=x", "found '=', expected: !, identifier, or 'end of string'"),
        ("a===b", "unable to parse requirement: found '=', expected: identifier"),
        ("rank>x", "unable to parse requirement: values[0]: Invalid value: \"x\": for 'Gt', 'Lt' operators, the value must be an integer"),
        ("app in (a", "unable to parse requirement: found '', expected: ',' or ')'"),
        ("app in (a,", "unable to parse requirement: found '', expected: ',', or identifier"),
        ("!", "unable to parse requirement: found '', expected: identifier"),
        (f"a=b,c={'x' * 64}", f'unable to parse requirement: values[0][c]: Invalid value: "{"x" * 64}": must be no more than 63 bytes'),
    ],
)
def test_a_malformed_label_string_is_refused(text, told):
    with pytest.raises(ValueError, match=f"^{re.escape(told)}$"):
        parse_labels(text)


@pytest.mark.parametrize(
    ("text", "terms"),
    [
        ("a=b,,c!=d", (("a", "b", True), ("c", "d", False))),
        (r"a==b\,\=\\", (("a", "b,=\\", True),)),
        (r"a=b\c", "invalid field selector: invalid escape sequence: \\c"),
        ("a=b=c", "invalid field selector: unescaped character in value: 61"),
        ("a", "invalid selector: 'a'; can't understand 'a'"),
    ],
)
def test_field_selector_strings(text, terms):
    if isinstance(terms, str):
        with pytest.raises(ValueError, match=f"^{re.escape(terms)}$"):
            parse_fields(text)
    else:
        assert parse_fields(text).terms == terms


def test_label_selector_objects():
    assert not from_label_selector(None).matches(LABELS)
    assert from_label_selector({}).matches(LABELS)
    expression = {"key": "tier", "operator": "NotIn", "values": ["db"]}
    assert from_label_selector({"matchLabels": {"app": "web"}, "matchExpressions": [expression]}).matches(LABELS)


def test_selectable_fields():
    pod = {"metadata": {"name": "a", "namespace": "b"}, "spec": {"nodeName": "n"}, "status": {"phase": "Running"}}
    fields = {name: field_reader(PODS, name)(pod) for name in ("metadata.name", "spec.nodeName", "status.phase")}
    selector = parse_fields("spec.nodeName=n,status.phase!=Failed")
    assert selector.matches(fields)
    assert selector.requires("spec.nodeName") == "n"
    assert not parse_fields("metadata.name=other").matches(fields)
    assert field_reader(NODES, "spec.unschedulable")({"metadata": {"name": "n"}}) == "false"


def test_an_unsupported_field_is_named():
    check_fields(EVENTS, parse_fields("involvedObject.uid=1"))
    with pytest.raises(ValueError, match=r"field label not supported: spec\.foo"):
        check_fields(PODS, parse_fields("spec.foo=1"))
