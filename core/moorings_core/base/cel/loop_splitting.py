"""Long CEL comprehensions: expressions that exceed the evaluator's iteration limit, evaluated in slices.

The evaluator ends after 10,000 iterations, which a list of 101 items compared with itself has, and this limit can't be configured. Such
an expression is split: a loop runs slice by slice of what it iterates over, and the expression around it is evaluated with its value.
"""

from collections.abc import Callable, Mapping
from typing import Any

from .ast_rewriting import MutableAst, copied
from .checked_ast import nodes
from .errors import EXCEEDED, EvaluationError, TooManyIterations

MAX_EVALUATIONS = 70
"""Evaluations for one value: some 350,000 iterations. Upstream ends after a million steps, of which an iteration has three to fifteen"""
_OVER = "@over"
_SO_FAR = "@sofar"
_PART = "@part"
Values = Mapping[str, Any]
Run = Callable[[Any, Values], Any]
"""Evaluates a compiled expression. Raises EvaluationError, TooManyIterations"""
Change = Callable[[Any], Mapping[str, Any]]
"""Tells which nodes of a copy become variables, by the names of these"""


class SplitExpression:
    """One expression, split: each part is compiled when it is first needed."""

    def __init__(self, environment: Any, compiled: Any) -> None:
        self._environment, self._checked = environment, MutableAst(compiled)
        self.root = copied(self._checked.root)
        self._compiled: dict[tuple[int, Change | None], Any] = {}

    def compiled(self, node: Any, change: Change | None = None) -> Any:
        """Return a node as an expression of its own, with variables in place of some nodes."""
        found = self._compiled.get((node.id, change))
        if found is None:
            made = copied(node)
            for name, part in (change(made) if change is not None else {}).items():
                part.Clear()
                part.id, part.ident.name = self._checked.new_id(), name
            self._checked.root.CopyFrom(made)
            found = self._compiled[node.id, change] = self._checked.compiled(self._environment)
        return found


def evaluate(parts: SplitExpression, values: Values, run: Run) -> Any:
    """Evaluate an expression that was too long for one evaluation. Raises EvaluationError."""
    try:
        return _Evaluation(parts, run).apart(parts.root, values)
    except EvaluationError as error:
        if "Unable to convert" in str(error):  # a part that is an optional value, which does not come out of the evaluator
            raise EvaluationError(EXCEEDED) from error
        raise


class _Evaluation:
    def __init__(self, parts: SplitExpression, run: Run) -> None:
        self._parts, self._run, self._left = parts, run, MAX_EVALUATIONS

    def apart(self, node: Any, values: Values) -> Any:
        """Return the value of a node by those of its parts."""
        if node.HasField("loop"):
            return self._loop(node, values)
        match node.call.function:
            case "_&&_" | "_||_" as operator:
                return self._logic(operator == "_||_", node.call.args, values)
            case "_?_:_":
                condition, then, otherwise = node.call.args
                return self._value(then if self._value(condition, values) else otherwise, values)
        loops = {name: self._value(part, values) for name, part in _with_loops(node).items()}
        return self._one(self._parts.compiled(node, _with_loops), {**values, **loops})

    def _value(self, node: Any, values: Values) -> Any:
        try:
            return self._one(self._parts.compiled(node), values)
        except TooManyIterations:
            return self.apart(node, values)

    def _one(self, compiled: Any, values: Values) -> Any:
        self._left -= 1
        if self._left < 0:
            raise EvaluationError(EXCEEDED)
        return self._run(compiled, values)

    def _logic(self, decisive: bool, operands: Any, values: Values) -> bool:
        """Return the value of && or ||: one that decides hides the failure of others."""
        failed: EvaluationError | None = None
        for operand in operands:
            try:
                if self._value(operand, values) == decisive:
                    return decisive
            except EvaluationError as error:
                failed = error
        if failed is not None:
            raise failed
        return not decisive

    def _loop(self, node: Any, values: Values) -> Any:
        loop = node.loop
        over, so_far = self._value(loop.over, values), self._value(loop.start, values)
        if over and loop.second:  # keys that are positions would start from 0 again in each slice
            raise EvaluationError(EXCEEDED)
        if over:
            so_far = self._slices(node, list(over), so_far, values)
        return self._value(loop.result, {**values, loop.result_variable: so_far})

    def _slices(self, node: Any, over: list[Any], start: Any, values: Values) -> Any:
        """Return the result of a loop: one item can decide a bool, whatever fails before it."""
        sliced, so_far, size = self._parts.compiled(node, _sliced), start, len(over)
        failed: EvaluationError | None = None
        while over and not (isinstance(start, bool) and so_far is not start):
            try:
                found = self._one(sliced, {**values, _OVER: over[:size], _SO_FAR: so_far})
                so_far = so_far + found if isinstance(start, list) else found
            except TooManyIterations:
                if size > 1:
                    size //= 2
                    continue
                so_far = self._value(node.loop.step, {**values, node.loop.variable: over[0], node.loop.result_variable: so_far})
            except EvaluationError as error:
                if not isinstance(start, bool):
                    raise
                failed = error
            over = over[size:]
        if failed is not None and so_far is start:
            raise failed
        return so_far


def _sliced(node: Any) -> Mapping[str, Any]:
    """A loop over a slice gives what it has gathered; a list starts empty each time, as a given one would be copied in each iteration."""
    loop = node.loop
    return {_OVER: loop.over, loop.result_variable: loop.result} | ({} if loop.start.HasField("listed") else {_SO_FAR: loop.start})


def _with_loops(node: Any) -> Mapping[str, Any]:
    """Loops below a call or a field are evaluated before it."""
    below = (
        [node.select.operand]
        if node.HasField("select")
        else [*node.call.args, *([node.call.target] if node.call.HasField("target") else [])]
    )
    return {f"{_PART}{part.id}": part for part in below if any(inner.HasField("loop") for inner in nodes(part))}
