"""Validation of CEL expressions: they compile to the required type. Source: apiserver pkg/admission/plugin/cel compile.go."""

from __future__ import annotations

import functools
import re
from collections.abc import Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from moorings_core.base.bounded_cache import BoundedCache
from moorings_core.base.limits import MAX_EXPRESSIONS, MAX_EXPRESSIONS_LENGTH
from moorings_core.base.scheme.field_errors import FieldError, invalid

if TYPE_CHECKING:
    from moorings_core.base.cel.type_checker import Checker

_TEXT: dict[str, Any] = {"type": "string"}
_KIND = {"type": "object", "properties": {"group": _TEXT, "version": _TEXT, "kind": _TEXT}}
_RESOURCE = {"type": "object", "properties": {"group": _TEXT, "version": _TEXT, "resource": _TEXT}}
_TEXTS = {"type": "array", "items": _TEXT}
_USER = {"username": _TEXT, "uid": _TEXT, "groups": _TEXTS, "extra": {"type": "object", "additionalProperties": _TEXTS}}
_ANYTHING = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
REQUEST = {
    "type": "object",
    "properties": {
        **dict.fromkeys(("kind", "requestKind"), _KIND),
        **dict.fromkeys(("resource", "requestResource"), _RESOURCE),
        **dict.fromkeys(("name", "namespace", "operation", "subResource", "requestSubResource"), _TEXT),
        "userInfo": {"type": "object", "properties": _USER},
        "dryRun": {"type": "boolean"},
        "options": _ANYTHING,
    },
}
OBJECTS = ("object", "oldObject", "namespaceObject")
WANTED: dict[str, tuple[str, ...]] = {"bool": ("bool",), "string": ("string",), "text": ("string", "null_type"), "any": ()}
_HOME = re.compile(r"\brequest\.namespace\b")
"""A field that schemas call otherwise, as its name is a word of the language; in a request it is called what it is"""
MAX_CHECKERS = 8
"""Environments with the variables of single expressions that are kept for one policy, half a megabyte each"""
_SCHEMAS = {"bool": {"type": "boolean"}, "int": {"type": "integer"}, "double": {"type": "number"}, "string": {"type": "string"}, "dyn": {}}
"""Schemas of what expressions of these types give; lists and maps count as dyn"""
_VARIABLE = re.compile(r"(?<![\w.])variables\.(\w+)", re.ASCII)
_STAND_IN = "moorings_"
"""Begins the names of variables that stand for all of a type"""
Environments = dict[bool, "Checker"]
"""The compiler's environments without and with the authorizer"""


class Scope:
    """What the expressions of a policy may use.

    To make an environment for the compiler takes 30 times as long as to compile an expression. So all expressions share one that has a
    variable of each type; their own variables are made known only to those that fail, for the names and positions in the message.
    """

    def __init__(self, *, params: bool = False, objects: Any = None, expressions: Sequence[str] | None = None) -> None:
        """objects: the schema of the objects, if that is known; then expressions are all that will be compiled."""
        self._schemas: dict[str, Any] = {"request": REQUEST} | {name: {} for name in OBJECTS}
        if objects:
            self._schemas["object"] = self._schemas["oldObject"] = objects
        if params:
            self._schemas["params"] = {}
        self._expressions = None if expressions is None else [_escaped(text) for text in expressions]
        self._variables: dict[str, str] = {}
        self._checkers: BoundedCache[tuple[Any, ...], Checker] = BoundedCache(MAX_CHECKERS, long_keys=True)
        self._common = {} if objects else _common(params)

    def add_variable(self, name: str, type_name: str) -> None:
        """Let further expressions use a variable of a type, "dyn" for an unknown one."""
        self._variables[name] = type_name if type_name in _SCHEMAS else "dyn"

    def compile(self, expression: str, *, authorizer: bool) -> Any:
        """Return an expression as the compiler understands it. authorizer: it may be used, too. Raises CompileError."""
        from moorings_core.base.cel import CompileError  # see type_of

        if self._has_stand_ins(expression):
            if authorizer not in self._common:
                self._common[authorizer] = self._checker({f"{_STAND_IN}{name}": name for name in _SCHEMAS}, authorizer=authorizer)
            with suppress(CompileError):
                return self._common[authorizer].compile(_VARIABLE.sub(self._stand_in, expression))
        return self._own_checker(expression, authorizer=authorizer).compile(expression)

    def _has_stand_ins(self, expression: str) -> bool:
        """Whether others can stand for the variables that an expression uses."""
        if "variables" not in expression:
            return True
        return bool(self._variables) and _STAND_IN not in expression and self._variables.keys() >= {*_VARIABLE.findall(expression)}

    def _stand_in(self, used: re.Match[str]) -> str:
        return f"variables.{_STAND_IN}{self._variables[used[1]]}"

    def _own_checker(self, expression: str, *, authorizer: bool) -> Checker:
        """Return what compiles an expression with its own variables, and others that use the same."""
        from moorings_core.base.cel.type_checker import WORD

        used = {name: self._variables[name] for name in sorted({*WORD.findall(expression)}) if name in self._variables}
        key = (authorizer, bool(self._variables), *used.items())
        if key not in self._checkers:
            self._checkers[key] = self._checker(used if self._variables else None, authorizer=authorizer)
        return self._checkers[key]

    def _checker(self, variables: dict[str, str] | None, *, authorizer: bool) -> Checker:
        """Return an environment with variables, by name and type; None: it has no `variables` at all."""
        from moorings_core.base import cel
        from moorings_core.base.cel.type_checker import IDENTIFIERS, Checker

        fields = {name: _SCHEMAS[type_name] for name, type_name in (variables or {}).items()}
        own = {} if variables is None else {"variables": {"type": "object", "properties": fields, IDENTIFIERS: True}}
        known = {"authorizer": cel.AUTHORIZER, "authorizer.requestResource": cel.RESOURCE_CHECK} if authorizer else {}
        expressions = None if self._expressions is None else [*self._expressions, *fields]
        return Checker(self._schemas | own, known, expressions=expressions)


@functools.cache
def _common(params: bool) -> Environments:
    """Return the environments that all policies share."""
    return {}


def check_amount(expressions: Sequence[str | None], path: str) -> list[FieldError]:
    """Refuse more expressions in one object than can be compiled in a reasonable time."""
    texts = [text for text in expressions if text]
    if len(texts) > MAX_EXPRESSIONS:
        return [FieldError("FieldValueTooMany", path, f"Too many: {len(texts)}: must have at most {MAX_EXPRESSIONS} expressions")]
    if (length := sum(map(len, texts))) > MAX_EXPRESSIONS_LENGTH:
        text = f"Too long: {length}: expressions may not have more than {MAX_EXPRESSIONS_LENGTH} characters together"
        return [FieldError("FieldValueTooLong", path, text)]
    return []


def check_expression(expression: str, path: str, wanted: str, scope: Scope, *, authorizer: bool = True) -> list[FieldError]:
    """Validate an expression. wanted: bool, string, text (or nothing), any."""
    found = type_of(expression, path, scope, authorizer=authorizer)
    if isinstance(found, FieldError):
        return [found]
    allowed = WANTED[wanted]
    if not allowed or found in allowed:
        return []
    words = allowed[0] if len(allowed) == 1 else f"one of [{' '.join(allowed)}]"
    return [invalid(path, expression, f"must evaluate to {words} but got {found}")]


def type_of(expression: str, path: str, scope: Scope, *, authorizer: bool = True) -> str | FieldError:
    """Return the result type of an expression, or its errors."""
    from moorings_core.base.cel import CompileError, type_checker  # large, and few objects have expressions

    try:
        return type_checker.type_name(scope.compile(_escaped(expression), authorizer=authorizer))
    except CompileError as error:
        return invalid(path, expression, f"compilation failed: {_framed(str(error))}")


def _escaped(expression: str) -> str:
    return _HOME.sub("request.__namespace__", expression)


def _framed(text: str) -> str:
    return text if text.startswith("ERROR") else f"ERROR: {text}"
