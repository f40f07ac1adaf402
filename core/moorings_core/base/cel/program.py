"""CEL programs: compiled expressions and their evaluation."""

from __future__ import annotations

import functools
import time
from collections.abc import Callable, Mapping
from typing import Any, NamedTuple

from cel_expr_python import cel

from moorings_core.base.bounded_cache import memoize
from moorings_core.base.monitoring.histogram import compilations

from . import list_comprehensions, loop_splitting, optionals
from .ast_rewriting import MutableAst
from .environment import compiler, environment
from .errors import EXCEEDED, EXHAUSTED, EvaluationError, OutOfBudget, TooManyIterations, compile_error, evaluation_error
from .library.authorization import Ask, asking
from .library.declare import AUTHORIZER, RESOURCE_CHECK, Overload
from .runtime_cost import Budget, CostTracker, running

DYN = "dyn"
BOOL = "bool"
INT = "int"
STRING = "string"


class Extension(NamedTuple):
    """What one caller adds to the language, and no other sees. rewrite: changes an expression after its check."""

    overloads: tuple[Overload, ...] = ()
    rewrite: Callable[[MutableAst], None] | None = None


NO_EXTENSION = Extension()


class Program:
    """A compiled expression; `type` is CEL's name of its result's type, "dyn" where only an evaluation shows it."""

    def __init__(self, expression: str, compiled: Any, environment: Any) -> None:
        self.expression = expression
        self._compiled, self._environment = compiled, environment
        self.type: str = _type_name(compiled.return_type())

    def evaluate(self, values: Mapping[str, Any], ask: Ask | None = None, budget: Budget | None = None) -> Any:
        """Return the value for these variables as plain data; an empty optional is None.

        Values are JSON-like, with protobuf's Timestamp and Duration for times and durations (`as_values` converts them by the schema).
        ask answers authorizer checks. The iterations of loops are limited (see loop_splitting), and so is the runtime cost of
        Kubernetes' functions (see runtime_cost), which is taken from the budget. Raises EvaluationError, OutOfBudget.
        """
        meter = CostTracker()
        metering = running.set(meter)
        try:
            value, failed = self._evaluate(values, ask), None
        except EvaluationError as error:
            value, failed = None, error
        finally:
            running.reset(metering)
        if budget is not None and not budget.take(meter.cost):
            raise OutOfBudget(EXHAUSTED)
        if meter.exceeded:  # whatever the value: `true || ...` hides the failure of its other operand
            raise EvaluationError(EXCEEDED)
        if failed is not None:
            raise failed
        return value

    def _evaluate(self, values: Mapping[str, Any], ask: Ask | None) -> Any:
        token = asking.set(ask) if ask is not None else None
        try:
            return _run(self._compiled, values)
        except TooManyIterations:
            return loop_splitting.evaluate(self._parts, values, _run)
        finally:
            if token is not None:
                asking.reset(token)

    @functools.cached_property
    def _parts(self) -> loop_splitting.SplitExpression:
        return loop_splitting.SplitExpression(self._environment, self._compiled)


def _run(compiled: Any, values: Mapping[str, Any]) -> Any:
    """Evaluate a compiled expression; one that exceeds the iterations costs nothing, as its parts run again."""
    meter = running.get()
    before = meter.cost
    try:
        result = compiled.eval(data=values)
        if result.type() == cel.Type.ERROR:
            raise evaluation_error(str(result.plain_value()))
        return result.plain_value()
    except (RuntimeError, TypeError) as error:
        found = evaluation_error(str(error))
        if isinstance(found, TooManyIterations):
            meter.cost = before
        raise found from error


def compile(expression: str, variables: Mapping[str, str], extension: Extension = NO_EXTENSION) -> Program:
    """Compile an expression over variables of the given types. Raises CompileError."""
    return _compile(expression, tuple(sorted(variables.items())), extension)


@memoize(4096, long_keys=True)
def _compile(expression: str, variables: tuple[tuple[str, str], ...], extension: Extension) -> Program:
    known, begun = environment(variables, extension.overloads), time.perf_counter()
    checker = compiler(variables, extension.overloads) if extension.overloads else known
    try:
        compiled = checker.compile(expression)
        if _type_name(compiled.return_type()).startswith("optional"):  # such a value does not come out of the evaluator
            compiled = checker.compile(f"({expression}).optMap(value, dyn(value)).orValue(dyn(null))")
        return Program(expression, _evaluable(known, compiled, expression, extension), known)
    except RuntimeError as error:
        raise compile_error(error) from error
    finally:
        compilations.observe(time.perf_counter() - begun)


def _evaluable(known: Any, compiled: Any, expression: str, extension: Extension) -> Any:
    """Return an expression as the evaluator can run it, and does so quickly; most are left as they are."""
    calls, gathers = (any(word in expression for word in module.WORDS) for module in (optionals, list_comprehensions))
    if not (calls or gathers or extension != NO_EXTENSION):
        return compiled
    checked = MutableAst(compiled)
    if extension.rewrite:
        extension.rewrite(checked)
    if calls:
        optionals.rewrite(checked)
    if gathers:
        list_comprehensions.rewrite(checked)
    return checked.compiled(known)


def _type_name(found: Any) -> str:
    return str(found.name()).lower()


__all__ = ["AUTHORIZER", "BOOL", "DYN", "INT", "RESOURCE_CHECK", "STRING", "Extension", "Program", "compile"]
