"""JSON syntax errors with the messages of Go's decoder."""

import json

import pytest
from hypothesis import given
from hypothesis import strategies as st

from moorings_core.kubernetes.api.formats.json_errors import END, syntax_error

BEGIN = "looking for beginning of"


@pytest.mark.parametrize(
    ("text", "told"),
    [
        ("", END),
        ('{"a":"b', END),
        ("a", f"invalid character 'a' {BEGIN} value"),
        ("{'a':1}", rf"invalid character '\'' {BEGIN} object key string"),
        ('{"a":1,}', f"invalid character '}}' {BEGIN} object key string"),
        ("[1, ]", f"invalid character ']' {BEGIN} value"),
        ('{"a"}', "invalid character '}' after object key"),
        ('{"a":1 "b"', "invalid character '\"' after object key:value pair"),
        ('{"a":[1 2]}', "invalid character '2' after array element"),
        ('{"a":tru}', "invalid character '}' in literal true (expecting 'e')"),
        ('{"a":"\n"}', r"invalid character '\n' in string literal"),
        ('{"a":-x}', "invalid character 'x' in numeric literal"),
        ('{"a":NaN}', f"invalid character 'N' {BEGIN} value"),
        ("\ufeff{}", f"invalid character 'ï' {BEGIN} value"),
        ("\\", rf"invalid character '\\' {BEGIN} value"),
        ("{}}", "invalid character '}' after top-level value"),
    ],
)
def test_words(text, told):
    assert syntax_error(text.encode()) == told


@given(st.binary(), st.integers(0, 60))
def test_every_invalid_text_has_an_error_message(noise, cut):
    text = json.dumps({"a": [1, -2.5e3, {"b": "x\n\\"}], "c": None, "d": True}).encode()
    assert syntax_error(text[:cut] + noise + text[cut:])
