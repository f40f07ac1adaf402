"""Storage object in use protection: finalizers keep claims while a pod uses them, and volumes while a claim is bound to them.

Bound claims say since when no pod refers to them (condition Unused). Source: upstream's pvc_protection_controller.go.
"""

from collections.abc import Iterable, Sequence
from datetime import datetime

from moorings_core.base.component_helpers import pod_references
from moorings_core.client.resources import PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS
from moorings_core.ports import conditions, timestamps
from moorings_core.ports.client import ObjectList
from moorings_core.ports.objects import Object, finalizers_of, is_deleting, key_of, namespace_of, status_of

from . import pods, writes
from .controller_ref import own_key
from .framework import Intent, LiveRead, Result, View, Watch, WorkKey

CLAIM = "kubernetes.io/pvc-protection"
VOLUME = "kubernetes.io/pv-protection"
UNUSED = {
    True: {"type": "Unused", "status": "True", "reason": "NoPodsUsingPVC", "message": "No pods are currently referencing this PVC"},
    False: {"type": "Unused", "status": "False", "reason": "PodUsingPVC", "message": "A pod is currently referencing this PVC"},
}


class ClaimProtection:
    """Adds the finalizer to claims, and removes it from a deleted one when no pod uses it."""

    name = "persistentvolumeclaim-protection-controller"

    def watches(self) -> Sequence[Watch]:
        """Reads claims and pods."""
        return (Watch(PERSISTENT_VOLUME_CLAIMS, own_key), Watch(PODS, _claims, {"claim": _claim_names}))

    def reconcile(self, key: WorkKey, view: View, now: datetime) -> Result:
        """Reconcile one claim; before its finalizer is removed, a live list finds pods that the cache may not know."""
        claim = view.get(PERSISTENT_VOLUME_CLAIMS, key[1], key[0])
        if claim is None:
            return Result()
        held = CLAIM in finalizers_of(claim)
        if not is_deleting(claim):
            return Result(_told(claim, view, now) if held else [writes.with_finalizer(PERSISTENT_VOLUME_CLAIMS, claim, CLAIM)])
        if not held or any(_uses(pod) for pod in view.by_index(PODS, "claim", "/".join(key))):
            return Result()
        question = LiveRead(PODS, key[0])
        answer = view.answers.get(question)
        if answer is None:
            return Result(reads=[question])
        if not isinstance(answer, ObjectList):
            raise answer if isinstance(answer, Exception) else TypeError(type(answer))
        if any(_uses(pod) and "/".join(key) in _claim_names(pod) for pod in answer.items):
            return Result(requeue_after=5)
        return Result([writes.without_finalizer(PERSISTENT_VOLUME_CLAIMS, claim, CLAIM)])


class VolumeProtection:
    """Adds the finalizer to volumes, and removes it from a deleted one that is not bound."""

    name = "persistentvolume-protection-controller"

    def watches(self) -> Sequence[Watch]:
        """Reads volumes."""
        return (Watch(PERSISTENT_VOLUMES, own_key),)

    def reconcile(self, key: WorkKey, view: View, now: datetime) -> Result:
        """Look at one volume."""
        volume = view.get(PERSISTENT_VOLUMES, key[1])
        if volume is None:
            return Result()
        held = VOLUME in finalizers_of(volume)
        if not is_deleting(volume):
            return Result([] if held else [writes.with_finalizer(PERSISTENT_VOLUMES, volume, VOLUME)])
        bound = volume.get("status", {}).get("phase") == "Bound"
        return Result([writes.without_finalizer(PERSISTENT_VOLUMES, volume, VOLUME)] if held and not bound else [])


def _told(claim: Object, view: View, now: datetime) -> list[Intent]:
    """Let a claim say whether pods refer to it; while it is being bound its status is the binder's."""
    status = status_of(claim)
    if status.get("phase") != "Bound":
        return []
    unused = not any(map(_refers, view.by_index(PODS, "claim", "/".join(key_of(claim)))))
    known = status.get("conditions") or ()
    fresh = conditions.put(known, {**UNUSED[unused], "lastTransitionTime": timestamps.stamp(now)})
    return writes.status(PERSISTENT_VOLUME_CLAIMS, claim, {**status, "conditions": fresh})


def _refers(pod: Object | None) -> bool:
    return pod is not None and not pods.is_finished(pod)


def _uses(pod: Object) -> bool:
    """A pod that waits for a node, or has finished, holds no volume: while the claim is being deleted, the first gets no node.

    A pod that was deleted while it ran gets its last phase before its volumes are unmounted. The node then ends its grace period.
    """
    is_being_unmounted = bool(pod["metadata"].get("deletionGracePeriodSeconds"))
    return bool(pod["spec"].get("nodeName")) and (is_being_unmounted or not pods.is_finished(pod))


def _claim_names(pod: Object) -> Sequence[str]:
    return [f"{namespace_of(pod)}/{name}" for name in sorted(pod_references.claims(pod))]


def _claims(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    """A pod matters by coming to refer to a claim, and by ceasing to use it."""
    pod = new or old
    assert pod is not None
    if not view.count(PERSISTENT_VOLUME_CLAIMS, "namespace", namespace_of(pod)):
        return
    has_ceased = old is not None and (new is None or not _uses(new))
    if not has_ceased and _refers(old) == _refers(new):
        return
    for name in _claim_names(pod):
        namespace, _, claim = name.partition("/")
        found = view.get(PERSISTENT_VOLUME_CLAIMS, claim, namespace)
        if found is not None and (has_ceased or not is_deleting(found)):
            yield key_of(found)
