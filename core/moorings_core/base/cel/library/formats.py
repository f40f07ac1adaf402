"""CEL library: named string formats, and escaping of JSON pointers. Source: apiserver pkg/cel/library/format.go, jsonpatch.go."""

from __future__ import annotations

import functools
from collections.abc import Callable, Mapping
from typing import Any

from moorings_core.base.values import names
from moorings_core.base.values.string_formats import FORMATS

from .declare import FORMAT, box, function, method, unbox
from .urls import complaint as url_complaint

_LISTED = """dns1123Label dns1123Subdomain dns1035Label qualifiedName dns1123LabelPrefix dns1123SubdomainPrefix dns1035LabelPrefix
labelValue uri uuid byte date datetime"""
NAMES = tuple(_LISTED.split())
_OTHERS = {"uuid": "does not match the UUID format", "byte": "invalid base64", "date": "invalid date", "datetime": "invalid datetime"}


@functools.cache
def _complaints() -> Mapping[str, Callable[[str], list[str]]]:
    """Return the validator of a named string format."""

    def keeps(rule: Callable[[str], str]) -> Callable[[str], list[str]]:
        return lambda text: names.complaints(rule, text)

    def begins(rule: Callable[[str], str]) -> Callable[[str], list[str]]:
        return lambda text: names.complaints(rule, f"{text[:-2]}a" if len(text) > 1 and text.endswith("-") else text)

    def fits(form: str, words: str) -> Callable[[str], list[str]]:
        return lambda text: [] if FORMATS[form](text) else [words]

    rules = {"dns1123Label": names.label, "dns1123Subdomain": names.subdomain, "dns1035Label": names.label_1035}
    return {
        **{name: keeps(rule) for name, rule in rules.items()},
        **{f"{name}Prefix": begins(rule) for name, rule in rules.items()},
        **{name: fits(name, words) for name, words in _OTHERS.items()},
        "labelValue": keeps(names.label_value),
        "qualifiedName": lambda text: list(names.label_key_complaints(text)),
        "uri": lambda text: [found] if (found := url_complaint(text)) else [],
    }


def _constant(name: str) -> None:
    function(f"format.{name}", gives=FORMAT)(lambda: box(FORMAT, name))


for _name in NAMES:
    _constant(_name)


@function("format.named", "string", gives=f"optional {FORMAT}")
def _named(name: str) -> Any:
    return box(FORMAT, name if name in NAMES else "")


@method("validate", FORMAT, "string", gives="optional list string")
def _validate(form: Any, text: str) -> list[str]:
    return _complaints()[unbox(form)](text)


@function("jsonpatch.escapeKey", "string", gives="string")
def _escape_key(key: str) -> str:
    return key.replace("~", "~0").replace("/", "~1")
