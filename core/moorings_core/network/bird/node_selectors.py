"""The field `nodeSelector` of BGP settings: labels as in a pod's spec, or a metav1.LabelSelector. Pure.

No API server validates these, and a mistake that selected every node would open sessions with the wrong routers.
"""

from collections.abc import Mapping

from moorings_core.base.scheme.selectors import LabelSelector, Requirement
from moorings_core.base.values import names

OPERATORS = ("In", "NotIn", "Exists", "DoesNotExist")
SELECTOR_FIELDS = frozenset({"matchLabels", "matchExpressions"})


def parse(given: object) -> LabelSelector:
    """Return a selector; an empty one selects every node. Raises ValueError."""
    if not isinstance(given, Mapping) or SELECTOR_FIELDS.isdisjoint(given):
        return LabelSelector(_labels(given))
    expressions = given.get("matchExpressions", [])
    if not SELECTOR_FIELDS.issuperset(given) or not isinstance(expressions, list):
        raise ValueError("expected either labels, or only matchLabels and a list matchExpressions")
    return LabelSelector((*_labels(given.get("matchLabels", {})), *map(_expression, expressions)))


def _labels(given: object) -> tuple[Requirement, ...]:
    if not isinstance(given, Mapping):
        raise ValueError("expected labels such as {rack: a}")
    return tuple(_requirement(key, "In", [value]) for key, value in given.items())


def _expression(given: object) -> Requirement:
    if not isinstance(given, Mapping) or given.keys() - {"values"} != {"key", "operator"} or given["operator"] not in OPERATORS:
        raise ValueError(f"matchExpressions: expected {{key, operator, values}} with one of the operators {', '.join(OPERATORS)}")
    values = given.get("values", [])
    if not isinstance(values, list) or bool(values) != (given["operator"] in ("In", "NotIn")):
        raise ValueError("matchExpressions: In and NotIn need a list of values, and the other operators take none")
    return _requirement(given["key"], given["operator"], values)


def _requirement(key: object, operator: str, values: list[object]) -> Requirement:
    if not isinstance(key, str) or names.label_key(key):
        raise ValueError(f"{key!r} is not a valid label key")
    for value in values:
        if not isinstance(value, str) or names.label_value(value):
            raise ValueError(f"{key}: {value!r} is not a valid label value; numbers, true and false need quotes")
    return Requirement(key, operator, frozenset(map(str, values)))
