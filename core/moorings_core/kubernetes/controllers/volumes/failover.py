"""Failover: a pod whose volumes can be fenced leaves a lost node without a manual step.

The pod is evicted, `attachdetach` then has its volumes detached, and only when their drivers have confirmed that is the pod removed, so
that its StatefulSet can replace it. Upstream waits for an administrator's out-of-service taint, as it can't know that the node won't write.
"""

from collections.abc import Iterable, Sequence
from datetime import datetime

from moorings_core.base.component_helpers.csi_names import attachment_name
from moorings_core.base.component_helpers.fencing import UNREACHABLE, fences, is_lost
from moorings_core.base.component_helpers.tolerations import Tolerations
from moorings_core.client.resources import (
    CSI_DRIVERS,
    LEASES,
    NODES,
    PERSISTENT_VOLUME_CLAIMS,
    PERSISTENT_VOLUMES,
    PODS,
    VOLUME_ATTACHMENTS,
)
from moorings_core.kubernetes.controllers import pods, writes
from moorings_core.kubernetes.controllers.framework import PendingEvent, Result, View, Watch, WorkKey
from moorings_core.kubernetes.controllers.nodelifecycle import by_node
from moorings_core.kubernetes.controllers.tainteviction import disrupt
from moorings_core.ports import conditions
from moorings_core.ports.cluster import Timing
from moorings_core.ports.objects import Object, is_deleting, key_of, name_of, namespace_of, owner_references_of, status_of

from .attachdetach import ALL_AT_ONCE, claim_keys
from .silent_majority import MACHINES, is_among_silent_majority, machines

REASON = "VolumeFailover"
LOOKED_UP = (PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, CSI_DRIVERS, LEASES)


class FailoverController:
    """Works on one pod at a time."""

    name = "volume-failover-controller"

    def __init__(self, timing: Timing) -> None:
        self._timing = timing

    def watches(self) -> Sequence[Watch]:
        """Reads nodes and their leases, pods, and what leads from a pod to its attachments."""
        return (
            Watch(NODES, _of_node, {MACHINES: machines}),
            Watch(PODS, _of_pod, {"node": by_node}),
            Watch(VOLUME_ATTACHMENTS, _of_attachment),
            *(Watch(resource, lambda view, old, new: ()) for resource in LOOKED_UP),
        )

    def reconcile(self, key: WorkKey, view: View, now: datetime) -> Result:
        """Evict a pod, or remove one whose volumes are fenced."""
        pod = view.get(PODS, key[1], key[0])
        if pod is None or not is_lost(view.get(NODES, pods.node_of(pod))):
            return Result()
        node = pods.node_of(pod)
        volumes = _fenced_volumes(pod, view)
        if not volumes:
            return Result()
        if not is_deleting(pod):
            return self._evict_unless_cut_off(pod, view, now) if self._leaves_at_once(pod) else Result()
        names = (attachment_name(source["driver"], source["volumeHandle"], node) for source in volumes)
        if attachments := [attachment for name in names if (attachment := view.get(VOLUME_ATTACHMENTS, name))]:
            errors = filter(None, (status_of(attachment).get("detachError") for attachment in attachments))
            texts = [f"The volume stays on {node} until that node is fenced: {error.get('message')}" for error in errors]
            return Result(events=[PendingEvent(pod, "Warning", "FailedFence", text) for text in texts])
        if not pods.is_finished(pod):
            return Result(disrupt(pod, REASON, f"{node} is lost and fenced", now, phase="Failed"))
        if pod["metadata"].get("deletionGracePeriodSeconds") == 0:
            return Result()  # a finalizer keeps it
        note = PendingEvent(pod, "Normal", "Fenced", f"{node} can no longer write to the volumes of this pod")
        return Result([writes.delete(PODS, pod, grace=0, done=note)])

    def _evict_unless_cut_off(self, pod: Object, view: View, now: datetime) -> Result:
        node = view.get(NODES, pods.node_of(pod))
        if node is None or not is_among_silent_majority(node, view, now, self._timing.node_grace):
            return _evict(pod, now)
        text = "Most nodes stopped reporting at once, so the server itself may be cut off: the pod stays until its toleration expires"
        return Result(events=[PendingEvent(pod, "Warning", "FailoverPostponed", text)], requeue_after=self._timing.lease_renew / 2)

    def _leaves_at_once(self, pod: Object) -> bool:
        """Whether something replaces the pod, and its author has not chosen how long it waits for its node."""
        is_replaced = any(owner.get("controller") for owner in owner_references_of(pod))
        seconds = Tolerations(pod["spec"].get("tolerations") or ()).seconds(UNREACHABLE)
        return is_replaced and pods.is_active(pod) and seconds == self._timing.eviction_toleration


def _evict(pod: Object, now: datetime) -> Result:
    text = f"{pods.node_of(pod)} is lost: the pod's volumes are fenced, and it is replaced"
    if not conditions.is_true(pod, "DisruptionTarget"):
        return Result(disrupt(pod, REASON, text, now))
    return Result([writes.delete(PODS, pod, done=PendingEvent(pod, "Warning", REASON, text))])


def _fenced_volumes(pod: Object, view: View) -> list[Object]:
    """Return the CSI sources of a pod's volumes that can be fenced; none if another volume would keep its successor from running."""
    sources = []
    for volume in pod["spec"].get("volumes") or ():
        if "persistentVolumeClaim" not in volume:
            continue
        claim = view.get(PERSISTENT_VOLUME_CLAIMS, volume["persistentVolumeClaim"]["claimName"], namespace_of(pod))
        bound = view.get(PERSISTENT_VOLUMES, claim["spec"].get("volumeName") or "") if claim else None
        if bound is None:
            continue
        spec = bound["spec"]
        if "csi" in spec and fences(view.get(CSI_DRIVERS, spec["csi"]["driver"])):
            sources.append(spec["csi"])
        elif ALL_AT_ONCE.isdisjoint(spec["accessModes"]):
            return []
    return sources


def _pods_on(view: View, node: str) -> Iterable[WorkKey]:
    return [key_of(pod) for pod in view.by_index(PODS, "node", node) if claim_keys(pod) or is_deleting(pod)]


def _of_node(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    return _pods_on(view, name_of(new)) if new is not None and is_lost(new) and not is_lost(old) else ()


def _of_pod(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    return [key_of(new)] if new is not None and new["spec"].get("volumes") and is_lost(view.get(NODES, pods.node_of(new))) else ()


def _of_attachment(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    node = (new or old or {})["spec"]["nodeName"]
    return _pods_on(view, node) if is_lost(view.get(NODES, node)) else ()
