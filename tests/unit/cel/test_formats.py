"""Named forms of texts: upstream's answers to what fits and what does not."""

import pytest

from moorings_core.base import cel
from moorings_core.base.cel.library.formats import NAMES
from moorings_core.base.scheme.custom_resources.cel_rules import Outcome, RuleNode
from moorings_core.base.values.names import LABEL_1035_WORDS, LABEL_WORDS, QUALIFIED_WORDS, SUBDOMAIN_WORDS, VALUE_WORDS

FITTING = {
    "dns1123Label": ["my-label-name", "1a"],
    "dns1123Subdomain": ["apiextensions.k8s.io"],
    "dns1035Label": ["my-label-name"],
    "qualifiedName": ["apiextensions.k8s.io/v1beta1", "my.name"],
    "dns1123LabelPrefix": ["my-label-prefix-"],
    "dns1123SubdomainPrefix": ["mysubdomain.prefix.-"],
    "dns1035LabelPrefix": ["my-label-prefix-"],
    "labelValue": ["my-cool-label-Value", ""],
    "uri": ["http://example.com", "mailto:a@b", "/a b", "http://[fe80::1%25en0]:80/"],
    "uuid": ["123e4567-e89b-12d3-a456-426614174000"],
    "byte": ["aGVsbG8="],
    "date": ["2021-01-01"],
    "datetime": ["2021-01-01T00:00:00Z", "2021-01-01t00:00:00.5+01:00"],
}
UNFITTING = [
    ("dns1123Label", "contains a space", [LABEL_WORDS]),
    ("dns1123Label", "a.b", ["must not contain dots"]),
    ("dns1123Label", "A" * 64, ["must be no more than 63 characters", LABEL_WORDS]),
    ("dns1123Subdomain", "contains a space", [SUBDOMAIN_WORDS]),
    ("dns1035Label", "1a", [LABEL_1035_WORDS]),
    ("qualifiedName", "contains a space", [QUALIFIED_WORDS]),
    ("dns1123LabelPrefix", "contains a space-", [LABEL_WORDS]),
    ("labelValue", "my-cool-label-Value!!\n\n!!!", [VALUE_WORDS]),
    ("uri", "a/b", ['parse "a/b": invalid URI for request']),
    ("uri", "https://a b/", ['parse "https://a b/": invalid character " " in host name']),
    ("uri", "http://a:80:90/", ['parse "http://a:80:90/": invalid port ":80:90" after host']),
    ("uri", "/a%zz", ['parse "/a%zz": invalid URL escape "%zz"']),
    ("uuid", "1", ["does not match the UUID format"]),
    ("byte", "aGVsbG8", ["invalid base64"]),
    ("byte", "", ["invalid base64"]),
    ("date", "2020-01-32", ["invalid date"]),
    ("date", "20200101", ["invalid date"]),
    ("datetime", "2020-01-32T00:00:00Z", ["invalid datetime"]),
    ("datetime", "2020-01-01 00:00:00Z", ["invalid datetime"]),
]


def evaluate(expression, **values):
    return cel.compile(expression, dict.fromkeys(values, cel.DYN)).evaluate(values)


@pytest.mark.parametrize(("name", "text"), [(name, text) for name, texts in FITTING.items() for text in texts])
def test_a_valid_text_has_no_format_errors(name, text):
    assert evaluate(f"format.{name}().validate(text).hasValue()", text=text) is False


@pytest.mark.parametrize(("name", "text", "complaints"), UNFITTING)
def test_an_invalid_text_has_upstreams_format_errors(name, text, complaints):
    assert evaluate(f"format.{name}().validate(text)", text=text) == complaints


def test_formats_are_found_by_name():
    assert set(FITTING) == set(NAMES)
    for name in NAMES:
        assert evaluate(f"format.named('{name}').value() == format.{name}()") is True
    assert evaluate("format.named('other').hasValue()") is False
    assert evaluate("format.uri() == format.uuid()") is False


def test_optional_values_of_functions_can_be_used_like_others():
    assert evaluate("format.named(n).optMap(f, f.validate('=').hasValue()).orValue(false)", n="byte") is True
    assert evaluate("names.filter(n, format.dns1123Label().validate(n).hasValue())", names=["a", "B"]) == ["B"]
    assert evaluate("format.dns1035Label().validate('1').orValue([]).size() + format.uuid().validate('1').value().size()") == 2


def test_hidden_functions_cannot_be_called_by_expressions():
    with pytest.raises(cel.CompileError):
        cel.compile("format.uuid().@validate('a')", {})


def test_a_validation_rule_can_return_format_errors():
    rule = {
        "rule": "!format.dns1123Label().validate(self).hasValue()",
        "messageExpression": "format.dns1123Label().validate(self).value().join('; ')",
    }
    outcome = Outcome()
    RuleNode({"type": "string", "x-kubernetes-validations": [rule]}).run("a.b", None, "spec.name", outcome)
    assert [(error.field, error.message) for error in outcome.errors] == [("spec.name", 'Invalid value: "a.b": must not contain dots')]
