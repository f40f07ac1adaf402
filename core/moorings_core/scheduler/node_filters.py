"""Filters that depend on the Node object alone: unschedulable, node name, taints, node affinity, features. Pure.

Reasons in upstream's words. Source: kube-scheduler's NodeUnschedulable, NodeName, TaintToleration and NodeAffinity plugins, in that order.
"""

from __future__ import annotations

from moorings_core.component_helpers.node_affinity import is_selected, matches_term
from moorings_core.component_helpers.node_features import missing_features
from moorings_core.ports.objects import Object

from .equivalence_class import EquivalenceClass

UNSCHEDULABLE = "node(s) were unschedulable"
NODE_NAME_MISMATCH = "node(s) didn't match the requested node name"
UNTOLERATED_TAINT = "node(s) had untolerated taint(s)"
NODE_AFFINITY_MISMATCH = "node(s) didn't match Pod's node affinity/selector"
MISSING_FEATURES = "node(s) didn't match Pod's required features"
CORDON = {"key": "node.kubernetes.io/unschedulable", "effect": "NoSchedule"}
FATAL_EFFECTS = ("NoSchedule", "NoExecute")


def filter_node(pods: EquivalenceClass, node: Object) -> str:
    """Return the reason why pods of the class can't run on the node, or "" if its Node object allows it."""
    spec = node.get("spec", {})
    if spec.get("unschedulable") and not pods.tolerations.cover(CORDON):
        return UNSCHEDULABLE
    if pods.node_name and pods.node_name != node["metadata"]["name"]:
        return NODE_NAME_MISMATCH
    if any(t["effect"] in FATAL_EFFECTS and not pods.tolerations.cover(t) for t in spec.get("taints", ())):
        return UNTOLERATED_TAINT
    if not matches_affinity(pods, node):
        return NODE_AFFINITY_MISMATCH
    return MISSING_FEATURES if missing_features(pods.features, node) else ""


def matches_affinity(pods: EquivalenceClass, node: Object) -> bool:
    """Whether the node matches nodeSelector and the required node affinity."""
    return is_selected(pods.node_selector, pods.affinity, node)


def preferred_weight(pods: EquivalenceClass, node: Object) -> int:
    """Return the summed weights of the preferred node affinity terms that match."""
    terms = pods.affinity.get("preferredDuringSchedulingIgnoredDuringExecution", ())
    return sum(t["weight"] for t in terms if matches_term(t["preference"], node))
