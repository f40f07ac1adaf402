"""Node selectors and node affinity: whether a node matches. Pure.

Source: core/v1 NodeSelector; upstream's component-helpers/scheduling.
"""

from collections.abc import Mapping

from moorings_core.base.values.lenient import whole_number
from moorings_core.ports.objects import Object, labels_of, name_of


def is_selected(labels: Mapping[str, str], node_affinity: Object, node: Object) -> bool:
    """Whether the node has the labels of a pod's nodeSelector, and what its node affinity requires."""
    own = labels_of(node)
    if any(own.get(key) != value for key, value in labels.items()):
        return False
    required = node_affinity.get("requiredDuringSchedulingIgnoredDuringExecution")
    return required is None or matches_node_selector(required, node)


def matches_node_selector(selector: Object, node: Object) -> bool:
    """Whether any term of a core/v1 NodeSelector matches; a term without any expression matches nothing."""
    return any(matches_term(term, node) for term in selector.get("nodeSelectorTerms", ()))


def matches_term(term: Object, node: Object) -> bool:
    """Whether all expressions of a node selector term match."""
    expressions, fields = term.get("matchExpressions", ()), term.get("matchFields", ())
    if not expressions and not fields:
        return False
    labels = labels_of(node)
    names = {"metadata.name": name_of(node)}
    return all(_holds(e, labels) for e in expressions) and all(_holds(f, names) for f in fields)


def _holds(expression: Object, labels: Mapping[str, str]) -> bool:
    value, values = labels.get(expression["key"]), expression.get("values", ())
    match expression["operator"]:
        case "In":
            return value is not None and value in values
        case "NotIn":
            return value is None or value not in values
        case "Exists":
            return value is not None
        case "DoesNotExist":
            return value is None
        case "Gt":
            return _number(value) > _number(values[0]) if value is not None else False
        case "Lt":
            return _number(value) < _number(values[0]) if value is not None else False
    return False


def _number(text: str) -> float:
    return whole_number(text, float("nan"))
