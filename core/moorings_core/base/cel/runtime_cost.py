"""Runtime cost of CEL expressions: what Kubernetes' functions cost, by the sizes of their arguments.

Upstream counts every step of an expression. The evaluator here does not report its own steps but stops after many iterations (see
loop_splitting); what is counted are the calls that come out of it, which are those of Kubernetes' functions: above all the questions to the
authorizer.
Source: apiserver pkg/apis/cel/config.go (the limits), pkg/cel/library/cost.go.
"""

from __future__ import annotations

import contextvars
import functools
from collections.abc import Callable, Sequence
from typing import Any

from . import call_cost
from .checked_ast import DYNAMIC, Ident, Type
from .errors import EXCEEDED
from .library.declare import Overload
from .ranges import fixed

# Of one expression, of all rules for one object, of all match conditions for one object
MAX_CALL_COST = 1_000_000
MAX_RULES_COST = 10_000_000
MAX_CONDITIONS_COST = 2_500_000

_NODE = Ident(0, "")


class Budget:
    """The cost budget of all expressions that run for one object."""

    def __init__(self, most: int = MAX_RULES_COST) -> None:
        self.left = most

    def take(self, cost: int) -> bool:
        """Subtract the cost of one expression; return False where less is left."""
        if cost > self.left:
            self.left = -1
            return False
        self.left -= cost
        return True


class CostTracker:
    """Tracks the cost of one evaluation."""

    def __init__(self) -> None:
        self.cost = 0

    @property
    def exceeded(self) -> bool:
        """Whether the evaluation exceeds the cost limit."""
        return self.cost > MAX_CALL_COST


running: contextvars.ContextVar[CostTracker] = contextvars.ContextVar("running")
"""The cost tracker of the current evaluation"""


def metered(declared: Overload) -> Callable[..., Any]:
    """Return a function that adds its cost before it runs, and fails once the limit is exceeded."""

    @functools.wraps(declared.run)
    def run(*values: Any) -> Any:
        meter = running.get(None)
        if meter is not None:
            meter.cost += cost_of(declared, values)
            if meter.exceeded:
                raise ValueError(EXCEEDED)
        return declared.run(*values)

    return run


def cost_of(declared: Overload, values: Sequence[Any]) -> int:
    """Return the cost of a call with these values."""
    given = [_given(value) for value in values]
    target, args = (given[0], given[1:]) if declared.receiver else (None, given)
    found = call_cost.call_cost(declared.name, declared.id, target, args)
    return found.cost.most if found is not None else 1


def _given(value: Any) -> call_cost.Argument:
    if isinstance(value, list):
        texts = [len(item) for item in value if isinstance(item, str | bytes)]
        kind = Type("list", parameters=(Type("string") if texts else DYNAMIC,))
        return call_cost.Argument(_NODE, kind, fixed(len(value)), fixed(max(texts, default=1)))
    return call_cost.Argument(_NODE, DYNAMIC, fixed(len(value) if isinstance(value, str | bytes | dict) else 1), fixed(1))
