"""Pod admission on the node: checks node affinity, host ports and resources of pods that are bound here. Pure.

Clients can bypass the scheduler by spec.nodeName. A rejected pod is Failed: its controller creates another one.
Source: the kubelet's general predicates (lifecycle/predicate.go).
"""

from collections.abc import Collection, Mapping

from moorings_core.base.component_helpers.host_ports import collides, host_ports
from moorings_core.base.component_helpers.node_affinity import is_selected
from moorings_core.base.component_helpers.qos import qos_class
from moorings_core.ports.objects import Object

from .resource_admission import insufficient_resource

NOT_AFFINE = ("NodeAffinity", "Predicate NodeAffinity failed: node(s) didn't match Pod's node affinity/selector")
PORTS_TAKEN = ("NodePorts", "Predicate NodePorts failed: node(s) didn't have free ports for the requested pod ports")


def is_choosy(pod: Object) -> bool:
    """Whether it depends on the node's labels whether a pod is taken."""
    return bool(pod["spec"].get("nodeSelector") or _affinity(pod))


def refusal(pod: Object, others: Collection[Object], allocatable: Mapping[str, str], node: Object | None) -> tuple[str, str] | None:
    """Return (reason, message) if a pod is rejected, or None; node: the Node object, if the pod depends on its labels."""
    if short := insufficient_resource(pod, others, allocatable):
        return f"OutOf{short.resource}", str(short)
    if node is not None and not is_selected(pod["spec"].get("nodeSelector") or {}, _affinity(pod), node):
        return NOT_AFFINE
    wanted = host_ports(pod["spec"])
    if wanted and any(collides(wanted, host_ports(other["spec"])) for other in others):
        return PORTS_TAKEN
    return None


def refused(pod: Object, reason: str, message: str) -> Object:
    """Return the status of a pod that is not taken."""
    status = {"phase": "Failed", "reason": reason, "message": f"Pod was rejected: {message}", "qosClass": qos_class(pod)}
    generation = pod["metadata"].get("generation")
    return status | ({} if generation is None else {"observedGeneration": generation})


def _affinity(pod: Object) -> Object:
    return (pod["spec"].get("affinity") or {}).get("nodeAffinity") or {}
