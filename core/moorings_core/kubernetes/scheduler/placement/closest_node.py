"""Why a pod waits: the node that came closest, and all that is missing there. Pure.

Closest is the node with the fewest obstacles; among those, the one that lacks the smallest share of the requests.
"""

from __future__ import annotations

from collections.abc import Iterator

from moorings_core.base.component_helpers.node_affinity import is_selected, matches_term
from moorings_core.base.component_helpers.node_features import missing_features
from moorings_core.kubernetes.scheduler.state.node_info import NodeInfoTable
from moorings_core.kubernetes.scheduler.state.pod_resources import CPU, PODS
from moorings_core.ports.objects import Object, labels_of

from . import node_filters as filters
from .equivalence_class import EquivalenceClass
from .schedule_one import PORTS_TAKEN, Diagnosis

MAX_LISTED = 3
"""Of a node's taints, and of a selector's requirements, so many are looked for"""


def closest_node(columns: NodeInfoTable, sieve: Diagnosis) -> str:
    """Return the text of the ClosestNode event of a pod that fits nowhere; "" without nodes."""
    if not columns.index:
        return ""
    pods = sieve.row.pods
    named = columns.index.get(filters.only_node(pods))
    position = sieve.closest(columns) if named is None else named
    missing = [
        *_of_node(pods, columns.nodes[position] or {}, int(sieve.row.failures[position])),
        *_resources(columns, pods, position),
        *dict.fromkeys(_reason(columns, pods, position, reason) for reason, nodes in sieve.failed if nodes[position]),
    ]
    return f"Node {columns.name_at(position)} comes closest: {'; '.join(missing)}."


def _of_node(pods: EquivalenceClass, node: Object, failures: int) -> Iterator[str]:
    if failures & filters.INVALID:
        yield "its Node object is malformed"
    if failures & filters.OTHER_NAME:
        yield f"the pod names node {pods.node_name}"
    if failures & filters.CORDONED:
        yield "it is cordoned"
    if failures & filters.TAINTED:
        yield from _taints(pods, node, cordoned=bool(failures & filters.CORDONED))
    if failures & filters.NOT_ENFORCED:
        yield f"profile {pods.profile.name} requires {_unmet(pods.profile.added_affinity, node)}"
    if failures & filters.NOT_AFFINE:
        yield from _labels(pods, node)
    if failures & filters.NO_FEATURE:
        yield f"it lacks the feature {', '.join(missing_features(pods.features, node))}"


def _taints(pods: EquivalenceClass, node: Object, *, cordoned: bool) -> Iterator[str]:
    fatal = (each for each in node["spec"]["taints"] if each["effect"] in filters.FATAL_EFFECTS and not pods.tolerations.cover(each))
    for _, taint in zip(range(MAX_LISTED), fatal, strict=False):
        if not (cordoned and taint["key"] == filters.CORDON["key"]):
            yield f"taint {taint['key']}{'=' + taint['value'] if taint.get('value') else ''}:{taint['effect']} is not tolerated"


def _labels(pods: EquivalenceClass, node: Object) -> Iterator[str]:
    own = labels_of(node)
    for key, value in [each for each in pods.node_selector.items() if own.get(each[0]) != each[1]][:MAX_LISTED]:
        yield f"it lacks the label {key}={value}" + (f" (it has {own[key]})" if key in own else "")
    if not is_selected({}, pods.affinity, node):
        yield f"node affinity requires {_unmet(pods.affinity, node)}"


def _unmet(affinity: Object, node: Object) -> str:
    """Return the requirements that fail of the term with the fewest of them."""

    def failing(term: Object) -> list[Object]:
        return [
            each for kind in ("matchExpressions", "matchFields") for each in term.get(kind, ()) if not matches_term({kind: [each]}, node)
        ]

    terms = affinity[filters.REQUIRED].get("nodeSelectorTerms", ())
    fewest: list[Object] = min(filter(None, map(failing, terms)), key=len, default=[])
    texts = [f"{each['key']} {each['operator']} {','.join(each.get('values', ())[:8])}".rstrip() for each in fewest[:MAX_LISTED]]
    return " and ".join(texts) or "an empty term, which matches no node"


def _resources(columns: NodeInfoTable, pods: EquivalenceClass, position: int) -> Iterator[str]:
    for name, amount in pods.checked.items():
        row = columns.resource(name)
        has = columns.allocatable.item(row, position)
        free = has - columns.requested.item(row, position)
        if amount > free and name == PODS:
            yield f"it has no room for more than {has} pods"
        elif amount > free:
            lacking, wanted, left, total = (_quantity(name, each) for each in (amount - free, amount, max(free, 0), has))
            yield f"{name} is short by {lacking} (requested {wanted}, free {left} of {total})"


def _reason(columns: NodeInfoTable, pods: EquivalenceClass, position: int, reason: str) -> str:
    if reason == PORTS_TAKEN:
        taken = sorted(f"{port[2]}/{port[1]}" for port in pods.ports if columns.has_conflict(position, (port,)))
        return f"host port {', '.join(taken[:MAX_LISTED])} is in use"
    return reason.replace("node(s) unavailable", "it is unavailable").replace("node(s) exceed", "it would exceed").replace("node(s)", "it")


def _quantity(name: str, amount: int) -> str:
    if name == CPU:
        return f"{amount}m" if amount % 1000 else str(amount // 1000)
    units = (("Ti", 40), ("Gi", 30), ("Mi", 20), ("Ki", 10)) if amount and "/" not in name else ()
    return next((f"{amount >> bits}{unit}" for unit, bits in units if not amount % (1 << bits)), str(amount))
