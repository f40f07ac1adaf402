"""Node selectors for all nodes at once, by the domains of the labels that they name. Pure.

They select as component_helpers/node_affinity.py does, node by node.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping

import numpy as np

from moorings_core.base.component_helpers.node_affinity import matches_term
from moorings_core.ports.objects import Object

from .node_array_types import Booleans
from .node_info import NodeInfoTable


def labels_mask(columns: NodeInfoTable, labels: Mapping[str, str]) -> Booleans:
    """Return the nodes that have all of the labels."""
    mask = columns.present.copy()
    for key, value in labels.items():
        mask &= values_mask(columns, key, (value,))
    return mask


def selector_mask(columns: NodeInfoTable, selector: Object | None) -> Booleans:
    """Return the nodes that a core/v1 NodeSelector matches; all for None."""
    if selector is None:
        return columns.present
    mask = np.zeros(columns.capacity, bool)
    for term in selector.get("nodeSelectorTerms", ()):
        mask |= term_mask(columns, term)
    return mask


def only_candidate(columns: NodeInfoTable, selector: Object) -> str:
    """Return the node that alone has a label which a NodeSelector requires, as that of a local volume does; else ""."""
    terms = selector.get("nodeSelectorTerms", ())
    for each in terms[0].get("matchExpressions", ()) if len(terms) == 1 else ():
        is_single = each["operator"] == "In" and len(each.get("values", ())) == 1
        if is_single and (position := columns.topology(each["key"]).only_node(each["values"][0])) is not None:
            return columns.name_at(position)
    return ""


def term_mask(columns: NodeInfoTable, term: Object) -> Booleans:
    """Return the nodes that a node selector term matches."""
    expressions, fields = term.get("matchExpressions", ()), term.get("matchFields", ())
    mask = columns.present & bool(expressions or fields)
    for expression in expressions:
        mask &= _expression_mask(columns, expression)
    for field in fields:
        named = np.zeros(columns.capacity, bool)
        named[[columns.index[name] for name in field.get("values", ()) if name in columns.index]] = field["key"] == "metadata.name"
        mask &= named if field["operator"] == "In" else ~named
    return mask


def values_mask(columns: NodeInfoTable, key: str, values: Iterable[str]) -> Booleans:
    """Return the nodes whose label has one of the values."""
    domains = columns.topology(key)
    selected = np.zeros(domains.size + 1, bool)
    selected[[domains.numbers[value] for value in values if value in domains.numbers]] = True
    return selected[domains.column]


def _expression_mask(columns: NodeInfoTable, expression: Object) -> Booleans:
    key, operator = expression["key"], expression["operator"]
    if operator in ("In", "NotIn"):
        mask = values_mask(columns, key, expression.get("values", ()))
        return mask if operator == "In" else ~mask
    if operator in ("Exists", "DoesNotExist"):
        return columns.domains(key) >= 0 if operator == "Exists" else columns.domains(key) < 0
    term, values = {"matchExpressions": [expression]}, columns.topology(key).numbers
    return values_mask(columns, key, [value for value in values if matches_term(term, {"metadata": {"name": "", "labels": {key: value}}})])
