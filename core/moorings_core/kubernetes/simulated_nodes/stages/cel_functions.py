"""kwok's CEL functions, and its operators on quantities. Source: kwok's pkg/utils/cel, funcs.go and quantity.go."""

import math
import operator
import time
from collections.abc import Callable, Iterator
from contextvars import ContextVar
from dataclasses import replace
from datetime import UTC, datetime
from fractions import Fraction
from functools import lru_cache, partial
from typing import Any

from moorings_core.base.cel.library.declare import QUANTITY, Overload, box, unbox
from moorings_core.base.values.quantity import parse
from moorings_core.kubernetes.simulated_nodes.clock import unix_time
from moorings_core.ports.objects import Object

draws: ContextVar[Iterator[float]] = ContextVar("draws")
"""The results of Rand in the current evaluation"""
Operator = Callable[..., Any]
COMPARISONS = {"_<_": operator.lt, "_<=_": operator.le, "_>_": operator.gt, "_>=_": operator.ge}


@lru_cache(maxsize=1024)
def quantity(text: str | float) -> Any:
    """Return a quantity as a CEL value, of the type that Kubernetes' own functions take. Raises ValueError."""
    return box(QUANTITY, str(parse(str(text))))


def _since_second(obj: Object) -> float:
    created = obj["metadata"]["creationTimestamp"]
    return time.time() - (unix_time(created) if isinstance(created, str) else datetime.timestamp(created))


def _of_values(operation: Operator, *quantities: Any) -> Any:
    result = operation(*(Fraction(unbox(each)) for each in quantities))
    return result if isinstance(result, bool) else box(QUANTITY, str(result))


def _scaled(operation: Operator, boxed: Any, number: float) -> Any:
    """Multiply or divide; kwok keeps whole thousandths of the result."""
    return box(QUANTITY, str(Fraction(math.trunc(operation(Fraction(unbox(boxed)), number) * 1000), 1000)))


def _operators() -> Iterator[Overload]:
    for name, comparison in COMPARISONS.items():
        yield Overload(name, (QUANTITY, QUANTITY), "bool", False, partial(_of_values, comparison))
    for name, operands, operation in (("_+_", 2, operator.add), ("_-_", 2, operator.sub), ("-_", 1, operator.neg)):
        yield Overload(name, (QUANTITY,) * operands, QUANTITY, False, partial(_of_values, operation))
    for name, scaling in (("_*_", operator.mul), ("_/_", operator.truediv)):
        for number in ("int", "uint", "double"):
            yield Overload(name, (QUANTITY, number), QUANTITY, False, partial(_scaled, scaling))


_FUNCTIONS = (
    Overload("Now", (), "timestamp", False, lambda: datetime.now(UTC)),
    Overload("Rand", (), "double", False, lambda: next(draws.get())),
    Overload("SinceSecond", ("map string dyn",), "double", False, _since_second),
    Overload("UnixSecond", ("timestamp",), "double", False, datetime.timestamp),
    Overload("Quantity", ("string",), QUANTITY, False, quantity),
)
_METHODS = (replace(each, receiver=True, suffix="_method") for each in _FUNCTIONS if each.parameters)
OVERLOADS = (*_FUNCTIONS, *_METHODS, *_operators())
