"""The queries of stages. Source: kwok's pkg/utils/expression: nulls are dropped, and a jq program that fails has no result."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Any, NamedTuple

import jq
import orjson

from moorings_core.kubernetes.simulated_nodes.errors import StageError
from moorings_core.ports.objects import Object

from .cel_queries import CelQuery, Purpose, cel_query
from .fields import Fields

MOST_RESULTS = 1000
Query = str | CelQuery
"""A text is a jq program"""
_checked: set[str] = set()
"""Compiling takes milliseconds, and stages repeat their keys"""


class Answers(dict[Query, Sequence[Any]]):
    """The results of each query. CEL is evaluated on demand, so an expression can rely on the requirements before it.

    strict: one that fails raises StageError; otherwise it has no result.
    """

    def __init__(self, obj: Object, strict: bool) -> None:
        super().__init__({"": ()})
        self._object, self._strict = obj, strict

    def __missing__(self, query: CelQuery) -> Sequence[Any]:
        try:
            return [query.result(self._object)]
        except StageError:
            if self._strict:
                raise
            return ()


class Requirement(NamedTuple):
    """An entry of matchExpressions."""

    query: Query
    operator: str
    values: frozenset[str]

    def matches(self, answers: Answers) -> bool:
        """Whether the results of the query meet it."""
        found = answers[self.query]
        met = any(_text(each) in self.values for each in found) if self.values else bool(found)
        return met == (self.operator in ("In", "Exists"))


def _text(value: Any) -> str | None:
    return str(value).lower() if isinstance(value, int) else value if isinstance(value, str) else None


def requirement(entry: Fields, kind: str) -> Requirement:
    """Read an entry of matchExpressions. Raises StageError."""
    if "cel" in entry:
        return Requirement(cel_query(entry, "condition", kind), "In", frozenset({"true"}))
    fields = entry.inner("jq", "key", "operator", "values") if "jq" in entry else entry
    operator, values = fields.choice("operator", "", "In", "NotIn", "Exists", "DoesNotExist"), fields.get("values", list[Any]())
    if bool(values) != operator.endswith("In") or not all(isinstance(each, str) for each in values):
        raise fields.fail("values", f"{operator} takes {'a list of strings' if operator.endswith('In') else 'no values'}")
    return Requirement(_query(fields, "key"), operator, frozenset(values))


def query_from(parent: Fields, name: str, purpose: Purpose, kind: str) -> Query:
    """Read a field such as weightFrom; "" where it is absent. Raises StageError."""
    fields = parent.inner(name, "cel", "jq", "expressionFrom")
    if "cel" in fields:
        return cel_query(fields, purpose, kind)
    if "jq" in fields:
        return _query(fields.inner("jq", "expression"), "expression")
    return _query(fields, "expressionFrom") if name in parent else ""


def _query(fields: Fields, name: str) -> str:
    text = fields.get(name, "")
    try:
        if text not in _checked:
            jq.compile(f"({text}\n)")
    except ValueError as error:
        raise fields.fail(name, f"expected a jq program, got {text!r:.100}: {str(error).splitlines()[0]}") from error
    _checked.add(text)
    return text


class Queries:
    """Programs that run as one, so that an object is encoded and parsed once."""

    def __init__(self, queries: Iterable[Query], *, strict: bool = True) -> None:
        self._strict = strict
        self._texts = [text for text in dict.fromkeys(queries) if text and isinstance(text, str)]
        parts = (f"(try [limit({MOST_RESULTS}; ({text}\n) | values)] catch [])" for text in self._texts)
        self._program = jq.compile(f"[{', '.join(parts)}]")

    def answers(self, obj: Object) -> Answers:
        """Return the results of all programs for an object; they do not see its managedFields, which are half of its bytes."""
        metadata = {name: value for name, value in obj["metadata"].items() if name != "managedFields"}
        seen = {**obj, "metadata": metadata}
        answers = Answers(seen, self._strict)
        answers.update(zip(self._texts, self._program.input_text(orjson.dumps(seen).decode()).first(), strict=True))
        return answers
