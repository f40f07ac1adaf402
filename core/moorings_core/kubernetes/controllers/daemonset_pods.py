"""Node selection of DaemonSets: which nodes get a pod, with which tolerations, and how it is bound to its node. Pure.

Source: upstream pkg/controller/daemon, nodeShouldRunDaemonPod and util.
"""

from collections.abc import Sequence

from moorings_core.base.component_helpers.node_affinity import is_selected
from moorings_core.base.component_helpers.tolerations import Tolerations
from moorings_core.ports.objects import Object, annotations_of, labels_of, name_of, spec_of
from moorings_core.ports.simulation import SIMULATED, is_simulated

from . import pods
from .controller_history import HASH

NAME_FIELD = "metadata.name"
GENERATION = "deprecated.daemonset.template.generation"
GENERATION_LABEL = "pod-template-generation"
DAEMON_TOLERATIONS = (
    ("node.kubernetes.io/not-ready", "NoExecute"),
    ("node.kubernetes.io/unreachable", "NoExecute"),
    ("node.kubernetes.io/disk-pressure", "NoSchedule"),
    ("node.kubernetes.io/memory-pressure", "NoSchedule"),
    ("node.kubernetes.io/pid-pressure", "NoSchedule"),
    ("node.kubernetes.io/unschedulable", "NoSchedule"),
)
"""Taints that all pods of DaemonSets tolerate: (key, effect)"""
NETWORK_UNAVAILABLE_TOLERATION = ("node.kubernetes.io/network-unavailable", "NoSchedule")
"""Tolerated by pods with hostNetwork"""
REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"


def may_run(owner: Object, node: Object) -> tuple[bool, bool]:
    """Return whether a node should run a pod of the set, and whether an existing one may continue to run."""
    spec = owner["spec"]["template"]["spec"]
    affinity = (spec.get("affinity") or {}).get("nodeAffinity") or {}
    if spec.get("nodeName") not in (None, "", name_of(node)):
        return False, False
    if not is_selected(spec.get("nodeSelector") or {}, affinity, node):
        return False, False
    if is_simulated(node) and not any(each.get("key") == SIMULATED for each in spec.get("tolerations") or ()):
        return False, False  # sets that tolerate every taint mean every machine, and would get thousands of pods that do nothing
    tolerations = Tolerations(tolerations_of(spec))
    hostile = {t["effect"] for t in spec_of(node).get("taints") or () if not tolerations.cover(t)}
    return not hostile & {"NoSchedule", "NoExecute"}, "NoExecute" not in hostile


def tolerations_of(spec: Object) -> Sequence[Object]:
    """Return a template's tolerations and those that all pods of DaemonSets get."""
    borne = (*DAEMON_TOLERATIONS, *((NETWORK_UNAVAILABLE_TOLERATION,) if spec.get("hostNetwork") else ()))
    every = [{"key": key, "operator": "Exists", "effect": effect} for key, effect in borne]
    own = [t for t in spec.get("tolerations") or () if (t.get("key"), t.get("effect")) not in borne]
    return [*own, *every]


def node_of(pod: Object) -> str:
    """Return the node that a pod is bound to or required for, "" for none."""
    if pod["spec"].get("nodeName"):
        return str(pod["spec"]["nodeName"])
    required = ((pod["spec"].get("affinity") or {}).get("nodeAffinity") or {}).get(REQUIRED) or {}
    fields = (field for term in required.get("nodeSelectorTerms") or () for field in term.get("matchFields") or ())
    return next((field["values"][0] for field in fields if field["key"] == NAME_FIELD and len(field["values"]) == 1), "")


def pod_for(owner: Object, node: str, digest: str) -> Object:
    """Return a pod of the set's template for a node; digest: that of the template's revision."""
    template = owner["spec"]["template"]
    pod = pods.from_template(template, owner, f"{name_of(owner)}-")
    pod["metadata"]["labels"][HASH] = digest
    if generation := annotations_of(owner).get(GENERATION):
        pod["metadata"]["labels"][GENERATION_LABEL] = generation
    term = {"matchFields": [{"key": NAME_FIELD, "operator": "In", "values": [node]}]}
    affinity = dict(template["spec"].get("affinity") or {})
    affinity["nodeAffinity"] = {**(affinity.get("nodeAffinity") or {}), REQUIRED: {"nodeSelectorTerms": [term]}}
    pod["spec"] = {**pod["spec"], "affinity": affinity, "tolerations": list(tolerations_of(template["spec"]))}
    return pod


def is_updated(owner: Object, pod: Object, digest: str) -> bool:
    """Whether a pod is of the set's present template."""
    labels = labels_of(pod)
    generation = annotations_of(owner).get(GENERATION)
    return labels.get(HASH) == digest or (generation is not None and labels.get(GENERATION_LABEL) == generation)
