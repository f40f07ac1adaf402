"""Pod (v1): how it is defaulted, validated and shown.

Source: upstream's pkg/registry strategies.
"""

from moorings_core.base.component_helpers.qos import qos_class
from moorings_core.base.scheme.printer_column import AGE, NAME, Column, field_column
from moorings_core.kubernetes.apis.core.pod import prepare, subresources
from moorings_core.kubernetes.apis.core.pod.columns import gates, pod_status, ready, restarts
from moorings_core.kubernetes.apis.core.pod.defaults import set_defaults
from moorings_core.kubernetes.apis.core.pod.validation import status, updates
from moorings_core.kubernetes.apis.core.pod.validation.pod import validate
from moorings_core.kubernetes.apis.core.pod.warnings import pod
from moorings_core.kubernetes.apis.core.pod.warnings.pod import of_given_pod, of_pod
from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports import timestamps
from moorings_core.ports.objects import Object, status_of

DEFAULT_GRACE = 30


def prepare_for_update(new: Object, old: Object, subresource: str) -> None:
    if subresource in ("resize", "ephemeralcontainers"):
        subresources.prepare_update(new, old, subresource)


def initial_status(pod: Object) -> Object:
    return {"phase": "Pending", "qosClass": qos_class(pod)} | _gated(pod)


def _gated(pod: Object) -> Object:
    """Set the condition of a new pod with scheduling gates: schedulers ignore it."""
    if not pod["spec"].get("schedulingGates"):
        return {}
    text = "Scheduling is blocked due to non-empty scheduling gates"
    condition = {"type": "PodScheduled", "status": "False", "reason": "SchedulingGated", "message": text}
    return {"conditions": [{**condition, "lastTransitionTime": pod["metadata"].get("creationTimestamp")}]}


def prepare_for_status_update(new: Object, old: Object) -> None:
    """Keep what a node may leave out of a pod's status, and keep podIP and podIPs the same."""
    status, before = new.setdefault("status", {}), status_of(old)
    for field in ("qosClass", "resourceClaimStatuses", "extendedResourceClaimStatus", "nodeAllocatableResourceClaimStatuses"):
        if not status.get(field) and before.get(field):
            status[field] = before[field]
    _keep_generations(status, before)
    first = (status.get("podIPs") or [{}])[0].get("ip")
    if status.get("podIP") and first != status["podIP"]:  # which counts, for nodes that know no other
        status["podIPs"] = [{"ip": status["podIP"]}]
    elif status.get("podIPs") and not status.get("podIP"):
        status["podIP"] = status["podIPs"][0].get("ip", "")


def _keep_generations(status: Object, before: Object) -> None:
    """Keep the observedGeneration of a status and its conditions, where the client does not set it."""
    field = "observedGeneration"
    if not status.get(field) and before.get(field):
        status[field] = before[field]
    known: dict[str, list[int]] = {}
    for condition in before.get("conditions") or ():
        known.setdefault(condition.get("type"), []).append(condition.get(field) or 0)
    for condition in status.get("conditions") or ():
        generations = known.get(condition.get("type"))
        generation = generations.pop(0) if generations else 0
        if generation and not condition.get(field):
            condition[field] = generation


def grace_period(pod: Object, asked: int | None) -> int:
    """Return the grace period of a pod's deletion; one that is on no node, or has finished, needs none."""
    grace: int = asked if asked is not None else pod["spec"].get("terminationGracePeriodSeconds", DEFAULT_GRACE)
    finished = pod.get("status", {}).get("phase") in ("Succeeded", "Failed")
    if not pod["spec"].get("nodeName") or finished:
        return 0
    return grace if grace >= 0 else 1


def deletion_response(pod: Object) -> Object:
    """Return a pod as the response to its deletion has it: it was marked first, whatever its grace period."""
    if "deletionTimestamp" in pod["metadata"]:
        return {**pod, "metadata": {**pod["metadata"], "deletionGracePeriodSeconds": 0}}
    marks = {"deletionTimestamp": timestamps.now(), "deletionGracePeriodSeconds": 0}
    return {**pod, "metadata": {**pod["metadata"], **marks, "generation": pod["metadata"].get("generation", 0) + 1}}


STRATEGY = Strategy(
    set_defaults=set_defaults,
    prepare_for_create=prepare.prepare_for_create,
    prepare_for_update=prepare_for_update,
    prepare_for_status_update=prepare_for_status_update,
    initial_status=initial_status,
    grace_period=grace_period,
    deletion_response=deletion_response,
    validate=validate,
    validate_update=updates.validate_update,
    validate_status_update=status.validate_status_update,
    validate_subresource_update=subresources.validate_subresource_update,
    warnings=of_pod,
    warnings_as_sent=of_given_pod,
    warnings_on_status_update=pod.pod,
    columns=(
        NAME,
        Column("Ready", ready),
        Column("Status", lambda pod, _: pod_status(pod)),
        Column("Restarts", restarts),
        AGE,
        field_column("IP", "status.podIP", priority=1),
        field_column("Node", "spec.nodeName", priority=1),
        field_column("Nominated Node", "status.nominatedNodeName", priority=1),
        Column("Readiness Gates", gates, priority=1),
    ),
    dropped_fields=("status.volumeHealth", "status.nodeAllocatableResourceClaimStatuses"),
    has_generation=True,
    returns_deleted=True,
    kept_on_status_update=("ownerReferences",),
    create_only_errors="spec.ephemeralContainers: Forbidden: cannot be set on create",
)
