"""YAML bodies: decoding, and limits of aliases."""

from __future__ import annotations

import orjson
import pytest

from moorings_core.base.limits import MAX_YAML_IN_PROCESS_BYTES
from moorings_core.kubernetes.api.formats import yaml_body
from moorings_core.kubernetes.api.formats.yaml_body import YamlError, parse

LAUGHS = b"a: &a [x,x,x,x,x,x,x,x,x]\n" + b"".join(
    b"%c: &%c [%b]\n" % (letter, letter, b",".join([b"*%c" % (letter - 1)] * 9)) for letter in b"bcdefghijkl"
)


def value(text):
    return orjson.loads(parse(text).json)


@pytest.mark.parametrize(
    ("text", "meant"),
    [
        (b"a: yes\nb: 010\nc: 1.0\nd: ~\ne: '1'\nf: !!str 5\n2: x", {"a": True, "b": 8, "c": 1.0, "d": None, "e": "1", "f": "5", "2": "x"}),
        (b"- a\n- {b: [1, 2]}\n- |\n  text\n", ["a", {"b": [1, 2]}, "text\n"]),
        (b"when: 2020-01-02", {"when": "2020-01-02"}),
        (b"", None),
        (b"a: 1\n---\nb: [", {"a": 1}),
        (b'{\n\t"a": [1,\n\t2,],\n\t} # JSON indented by tabs, with the commas of YAML', {"a": [1, 2]}),
        ("\ufeffa: 1\r\nb: ü\r\n".encode("utf-16-le"), {"a": 1, "b": "ü"}),
        (b"a: &x {b: 1}\nc: *x\nd: [*x, *x]", {"a": {"b": 1}, "c": {"b": 1}, "d": [{"b": 1}, {"b": 1}]}),
        (
            b"x: &x {a: 1, b: 2}\ny: &y {b: 3}\nz:\n  <<: [*x, *y]\n  c: <<",
            {"x": {"a": 1, "b": 2}, "y": {"b": 3}, "z": {"a": 1, "b": 2, "c": "<<"}},
        ),
    ],
)
def test_yaml_is_decoded_as_upstream_does(text, meant):
    assert value(text) == meant


@pytest.mark.parametrize(
    ("text", "said"),
    [
        (b"a: [", "did not find expected node content"),
        (b"a: 'x\x7f'", "^control characters are not allowed$"),
        (b"a: *b", "unknown anchor 'b' referenced"),
        (b"a: &a [*a]", "anchor 'a' value contains itself"),
        (b"a:\n  <<: 5", "map merge requires map or sequence of maps as the value"),
        (b"? [a]\n: b", "invalid map key"),
        (b"a: " + b"[" * 201, "exceeded max depth of 200"),
        (b"- " * 201 + b"a", "exceeded max depth of 200"),
        (b"a: " + b"{a: " * 100_000, "exceeded max depth of 200"),
        (LAUGHS, "document contains excessive aliasing"),
        (b"a: &a " + b"x" * 3000 + b"\nb: [" + b"*a," * 2000 + b"]", "document contains excessive aliasing"),
    ],
    ids=lambda part: repr(part[:20]) if isinstance(part, bytes) else "",
)
@pytest.mark.security(15)
def test_invalid_yaml_and_alias_bombs_are_refused(text, said):
    with pytest.raises(YamlError, match=said):
        parse(text)


def test_large_yaml_is_parsed_in_a_process_with_the_same_result(monkeypatch):
    text = b"".join(b"k%d: [1, x, {y: yes}]\n" % number for number in range(500)) + b"k0: again\n"
    assert len(text) > MAX_YAML_IN_PROCESS_BYTES
    beside = parse(text)
    monkeypatch.setattr(yaml_body, "MAX_YAML_IN_PROCESS_BYTES", len(text))
    assert beside == parse(text)
    assert beside.duplicates == ['line 501: key "k0" already set in map']
