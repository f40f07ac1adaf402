"""Validation of x-kubernetes-validations: rules compile against the schema, use oldSelf only where there is one, and stay within cost.

Source: apiextensions-apiserver pkg/apis/apiextensions/validation, pkg/apiserver/schema/cel/compilation.go.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Any

from moorings_core.base import cel
from moorings_core.base.cel import checked_ast, cost_estimator, schema_size, type_checker
from moorings_core.base.cel.ranges import ENDLESS
from moorings_core.base.cel.schema_size import SizeBound
from moorings_core.base.scheme.field_errors import FieldError, Path, forbidden, invalid
from moorings_core.ports.objects import Object

from . import go_structs
from .cel_rules import Rule, with_metadata

_VALIDATIONS = "x-kubernetes-validations"
RULES_AT_ONCE = 500
"""Rules that share the compiler's environment, which has the fields that they name: a message type has room for 4,000"""
_WANTED = {
    "rule": ("bool", "cel expression must evaluate to a bool"),
    "messageExpression": ("string", "messageExpression must evaluate to a string"),
}
MAX_EXPRESSION_COST = 10_000_000
MAX_SCHEMA_COST = 100_000_000
_TOLD_MOST = 4
"""How many rules are named where all together cost too much"""
_HINT = "(try simplifying the rule, or adding maxItems, maxProperties, and maxLength where arrays, maps, and strings are declared)"


class SchemaCostBudget:
    """CEL cost estimates of a schema's validation rules, before there is any object: of each rule, and of all of a version together.

    The cost budget of one version. lenient: single expressions are not limited, since the schema is unchanged.
    Source: apiextensions-apiserver pkg/apis/apiextensions/validation/cel_validation.go, validation.go (the limits, getCostErrorMessage).
    """

    def __init__(self, *, lenient: bool) -> None:
        self._lenient = lenient
        self._total = 0
        self._expensive: list[tuple[int, Path]] = []

    def take(self, what: str, cost: int, path: Path) -> Iterator[FieldError]:
        """Add the cost of an expression, and yield an error where it exceeds the limit."""
        if cost > MAX_EXPRESSION_COST and not self._lenient:
            yield forbidden(path, _exceeds(f"estimated {what} cost", cost, MAX_EXPRESSION_COST))
        self._total = min(self._total + cost, ENDLESS)
        if cost >= MAX_SCHEMA_COST // 100:
            self._expensive = sorted([*self._expensive, (cost, path)], key=lambda pair: -pair[0])[:_TOLD_MOST]

    def exceeded(self, path: Path) -> Iterator[FieldError]:
        """Yield an error where all expressions together exceed the limit; path is the schema's."""
        if self._total <= MAX_SCHEMA_COST:
            return
        for _, where in self._expensive:
            yield forbidden(where, "contributed to estimated rule cost total exceeding cost limit for entire OpenAPIv3 schema")
        what = "x-kubernetes-validations estimated rule cost total for entire OpenAPIv3 schema"
        yield forbidden(path, _exceeds(what, self._total, MAX_SCHEMA_COST))


def repeated(cost: int, times: int) -> int:
    """Return the cost of an expression that runs so many times."""
    return min(cost * times, ENDLESS)


def times_below(schema: Object, times: int | None) -> int | None:
    """Return how often what is below a node can be in one object, where the node can be so often; None: no limit is known."""
    kind = schema.get("type")
    if kind == "array":
        most = schema.get("maxItems")
    elif kind == "object" and schema.get("additionalProperties") is not None:
        most = schema.get("maxProperties")
    else:
        most = 1
    return None if times is None or most is None else repeated(times, max(int(most), 0))


def _exceeds(what: str, cost: int, most: int) -> str:
    factor = cost / most
    shown = "more than 100x" if factor > 100 else f"{factor:f}x" if factor < 1.5 else f"{factor:.1f}x"
    return f"{what} exceeds budget by factor of {shown} {_HINT}"


def check(schema: Object, path: Path, *, lenient: bool = False) -> Iterator[FieldError]:
    """Validate the rules of a version's schema. lenient: it is unchanged, so the cost of single expressions is not limited."""
    budget = SchemaCostBudget(lenient=lenient)
    yield from _node(schema, path, _Place(1), budget)
    yield from budget.exceeded(path)


@dataclass(frozen=True, slots=True)
class _Place:
    """Position of a node. times: how often it can be in one object, None: unlimited; uncorrelated: the list above it without oldSelf."""

    times: int | None
    uncorrelated: str = ""
    root: bool = True


def _node(schema: Object, path: Path, place: _Place, budget: SchemaCostBudget) -> Iterator[FieldError]:
    times = times_below(schema, place.times)
    for child, where, is_item in _children(schema, path):
        lost = place.uncorrelated
        if not lost and (schema.get("x-kubernetes-list-type") != "map" if is_item else schema.get("x-kubernetes-map-type") == "atomic"):
            lost = str(path)
        yield from _node(child, where, _Place(times, lost, root=False), budget)
    own = schema.get(_VALIDATIONS) or ()
    if not own:
        return
    judge = _Judge(schema, place, budget)
    for index, rule in enumerate(own):
        if index % RULES_AT_ONCE == 0:
            judge.expect(own[index : index + RULES_AT_ONCE])
        yield from judge.rule(rule, (path / _VALIDATIONS).at(index))


def _children(schema: Object, path: Path) -> Iterator[tuple[Object, Path, bool]]:
    """Yield (schema, path, whether it is an item) of the nodes below."""
    if isinstance(schema.get("additionalProperties"), dict):
        yield schema["additionalProperties"], path / "additionalProperties", False
    for name, child in (schema.get("properties") or {}).items():
        yield child, (path / "properties").at(name), False
    if isinstance(schema.get("items"), dict):
        yield schema["items"], path / "items", True


class _Judge:
    """Validates the rules of one node."""

    def __init__(self, schema: Object, place: _Place, budget: SchemaCostBudget) -> None:
        self._schema = with_metadata(schema) if place.root else schema
        self._place, self._budget = place, budget
        self._expressions: Sequence[str] = ()
        self._checkers: dict[bool, type_checker.Checker] = {}
        self._bound = schema_size.size_bound(schema, root=place.root or bool(schema.get("x-kubernetes-embedded-resource")))

    def expect(self, rules: Sequence[Object]) -> None:
        """Prepare for the next rules."""
        self._expressions = [text for rule in rules for name in _WANTED if (text := rule.get(name))]
        self._checkers.clear()

    def rule(self, rule: Object, where: Path) -> Iterator[FieldError]:
        """Validate one rule."""
        compiled = {}
        for name in _WANTED:
            try:
                compiled[name] = self._compiled(rule, name)
            except cel.CelError as error:
                yield invalid(where / name, go_structs.go_rule(rule), str(error))
                break
            if compiled[name] is not None:
                yield from self._cost(compiled[name], name, where / name)
        transition = Rule(rule, self._schema).transition
        if transition and self._place.uncorrelated:
            detail = f"oldSelf cannot be used on the uncorrelatable portion of the schema within {self._place.uncorrelated}"
            yield invalid(where / "rule", rule["rule"], detail)
        if not transition and rule.get("optionalOldSelf") is not None:
            yield invalid(where / "optionalOldSelf", rule["optionalOldSelf"], "may not be set if oldSelf is not used in rule")

    def _compiled(self, rule: Object, name: str) -> Any:
        """Return a compiled expression, None for an empty one. Raises CelError with upstream's message."""
        text, (kind, otherwise) = rule.get(name), _WANTED[name]
        if not text:
            return None
        try:
            compiled = self._checker(optional=bool(rule.get("optionalOldSelf"))).compile(text)
        except cel.CompileError as error:
            raise cel.CompileError(f"{'' if name == 'rule' else f'{name} '}compilation failed: {error}") from error
        if type_checker.type_name(compiled) not in (kind, "dyn"):
            raise cel.CompileError(otherwise)
        return compiled

    def _checker(self, *, optional: bool) -> type_checker.Checker:
        """Return what compiles rules; optional: oldSelf is."""
        if optional not in self._checkers:
            schemas = {"self": self._schema, "oldSelf": self._schema}
            others = ("oldSelf",) if optional else ()
            self._checkers[optional] = type_checker.Checker(schemas, optional=others, expressions=self._expressions)
        return self._checkers[optional]

    def _cost(self, compiled: Any, name: str, where: Path) -> Iterator[FieldError]:
        if self._bound is None:
            return
        most = cost_estimator.cost(checked_ast.read(compiled), {"self": self._bound, "oldSelf": self._bound}).most
        if name == "rule":
            yield from self._budget.take("rule", repeated(most, self._times(self._bound)), where)
        else:  # a message is made once, of the first that fails
            yield from self._budget.take(name, most, where)

    def _times(self, bound: SizeBound) -> int:
        return schema_size.occurrences(bound.least) if self._place.times is None else self._place.times
