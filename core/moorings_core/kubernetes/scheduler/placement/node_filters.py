"""Filters that depend on the Node object alone: unschedulable, node name, taints, node affinity, features. Pure.

Reasons in upstream's words. Source: kube-scheduler's NodeUnschedulable, NodeName, TaintToleration, NodeAffinity and NodeDeclaredFeatures.
"""

from moorings_core.base.component_helpers.node_affinity import is_selected, matches_term
from moorings_core.base.component_helpers.node_features import missing_features
from moorings_core.ports.objects import Object, name_of

from .equivalence_class import EquivalenceClass

UNSCHEDULABLE = "node(s) were unschedulable"
NODE_NAME_MISMATCH = "node(s) didn't match the requested node name"
UNTOLERATED_TAINT = "node(s) had untolerated taint(s)"
ENFORCED_AFFINITY_MISMATCH = "node(s) didn't match scheduler-enforced node affinity"
NODE_AFFINITY_MISMATCH = "node(s) didn't match Pod's node affinity/selector"
MISSING_FEATURES = "node(s) didn't match Pod's required features"
FILTERS = (
    ("NodeName", NODE_NAME_MISMATCH),
    ("NodeUnschedulable", UNSCHEDULABLE),
    ("TaintToleration", UNTOLERATED_TAINT),
    ("NodeAffinity", ENFORCED_AFFINITY_MISMATCH),
    ("NodeAffinity", NODE_AFFINITY_MISMATCH),
    ("NodeDeclaredFeatures", MISSING_FEATURES),
)
"""(plugin, reason) in the order in which they run; a set of failures has a bit for each"""
OTHER_NAME = 1 << 0
CORDONED = 1 << 1
TAINTED = 1 << 2
NOT_ENFORCED = 1 << 3
NOT_AFFINE = 1 << 4
NO_FEATURE = 1 << 5
INVALID = 1 << len(FILTERS)
INVALID_NODE = "node(s) could not be understood"
CORDON = {"key": "node.kubernetes.io/unschedulable", "effect": "NoSchedule"}
FATAL_EFFECTS = ("NoSchedule", "NoExecute")
REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
PREFERRED = "preferredDuringSchedulingIgnoredDuringExecution"


def filter_node(pods: EquivalenceClass, node: Object) -> str:
    """Return the reason why pods of the class can't run on the node, or "" if its Node object allows it."""
    return first_reason((own_failures(pods, node)[0] | selection_failures(pods, node)) & enabled_filters(pods))


def enabled_filters(pods: EquivalenceClass) -> int:
    """Return the failures that count in the profile of the class."""
    disabled = pods.profile.disabled
    return ~sum(1 << bit for bit, (plugin, _) in enumerate(FILTERS) if ("filter", plugin) in disabled) & 0x7F if disabled else 0x7F


def first_reason(failures: int) -> str:
    """Return the reason of the first filter that failed, or ""."""
    return next((reason for bit, (_, reason) in enumerate(FILTERS) if failures >> bit & 1), INVALID_NODE if failures else "")


def own_failures(pods: EquivalenceClass, node: Object) -> tuple[int, int]:
    """Return the failures by a node's spec and features, and the number of its untolerated PreferNoSchedule taints."""
    spec = node.get("spec", {})
    hostile = [taint["effect"] for taint in spec.get("taints", ()) if not pods.tolerations.cover(taint)]
    failures = CORDONED * bool(spec.get("unschedulable") and not pods.tolerations.cover(CORDON))
    failures |= TAINTED * any(effect in FATAL_EFFECTS for effect in hostile)
    return failures | NO_FEATURE * bool(missing_features(pods.features, node)), hostile.count("PreferNoSchedule")


def selection_failures(pods: EquivalenceClass, node: Object) -> int:
    """Return the failures by a node's name and labels."""
    failures = OTHER_NAME * (pods.node_name not in ("", name_of(node)))
    failures |= NOT_ENFORCED * (not is_selected({}, pods.profile.added_affinity, node))
    return failures | NOT_AFFINE * (not is_selected(pods.node_selector, pods.affinity, node))


def preferred_terms(pods: EquivalenceClass) -> list[Object]:
    """Return the preferred node affinity terms of the pods and of their profile."""
    return [*pods.affinity.get(PREFERRED, ()), *pods.profile.added_affinity.get(PREFERRED, ())]


def preferred_weight(pods: EquivalenceClass, node: Object) -> int:
    """Return the summed weights of the preferred node affinity terms that match."""
    return sum(term["weight"] for term in preferred_terms(pods) if matches_term(term["preference"], node))


def only_node(pods: EquivalenceClass) -> str:
    """Return the one node that the required affinity names, as of a DaemonSet's pod; else ""."""
    terms: list[Object] = (pods.affinity.get(REQUIRED) or {}).get("nodeSelectorTerms") or []
    fields = terms[0].get("matchFields") or () if len(terms) == 1 and pods.profile.runs("filter", "NodeAffinity") else ()
    return next((each["values"][0] for each in fields if each["operator"] == "In" and len(each["values"]) == 1), "")
