"""Keeps a ResourceClaim reserved for the pods that may run with it; without any it is deallocated, and deleted if generated. Pure.

Source: upstream's pkg/controller/resourceclaim, syncClaim and reserveFor.
"""

from moorings_core.base.component_helpers.pod_claims import consumers, is_allocated, is_owner, used_claims
from moorings_core.client.resources import PODS, RESOURCE_CLAIMS
from moorings_core.kubernetes.controllers import pods, writes
from moorings_core.kubernetes.controllers.controller_ref import controller_of
from moorings_core.kubernetes.controllers.framework import Intent, LiveRead, Result, View
from moorings_core.ports.errors import ApiError, NotFound
from moorings_core.ports.objects import Object, finalizers_of, is_deleting, name_of, namespace_of, uid_of

FINALIZER = "resource.kubernetes.io/delete-protection"
"""The scheduler's: a claim without it was allocated by another client, and stays so."""
BY_NEED = "device claims"
"""The index of active pods: NAMESPACE/claim/NAME once they are bound, NAMESPACE/template/NAME"""
MAX_CONSUMERS = 256


def is_done(pod: Object) -> bool:
    """Whether a pod does not run and never will."""
    return pods.is_finished(pod) or (is_deleting(pod) and not pod["spec"].get("nodeName"))


def reserve(claim: Object, view: View) -> Result:
    """Return the next step for a claim."""
    namespace, before = namespace_of(claim), consumers(claim)
    uncached = [LiveRead(PODS, namespace, c["name"]) for c in before if _is_pod(c) and _cached(c, namespace, view) is None]
    if unread := [read for read in uncached if read not in view.answers]:
        return Result(reads=unread)
    kept = [consumer for consumer in before if not _is_pod(consumer) or _may_run(consumer, namespace, view)]
    after = [*kept, *_newcomers(claim, view)][:MAX_CONSUMERS]
    if after != before:
        return Result(_reserved_for(claim, after))
    return Result(() if before else _clean_up(claim, view))


def release(claim: Object) -> list[Intent]:
    """Return the removal of the finalizer from a claim that has no allocation."""
    return [writes.without_finalizer(RESOURCE_CLAIMS, claim, FINALIZER)] if _is_protected(claim) and not is_allocated(claim) else []


def _is_pod(consumer: Object) -> bool:
    return not consumer.get("apiGroup") and consumer["resource"] == "pods"


def _is_protected(claim: Object) -> bool:
    return FINALIZER in finalizers_of(claim)


def _cached(reference: Object, namespace: str, view: View) -> Object | None:
    pod = view.get(PODS, reference["name"], namespace)
    return pod if pod is not None and uid_of(pod) == reference["uid"] else None


def _may_run(consumer: Object, namespace: str, view: View) -> bool:
    """The scheduler may know a pod before this cache does: only the API can say that it is gone."""
    pod = _cached(consumer, namespace, view) or view.answers[LiveRead(PODS, namespace, consumer["name"])]
    if isinstance(pod, ApiError) and not isinstance(pod, NotFound):
        raise pod
    return isinstance(pod, dict) and uid_of(pod) == consumer["uid"] and not is_done(pod)


def _newcomers(claim: Object, view: View) -> list[Object]:
    """Return the references to pods that were bound without the scheduler's reservation."""
    metadata, reserved = claim["metadata"], {consumer["uid"] for consumer in consumers(claim)}
    if not is_allocated(claim) or "deletionTimestamp" in metadata:
        return []
    return [
        {"resource": "pods", "name": name_of(pod), "uid": uid_of(pod)}
        for pod in view.by_index(PODS, BY_NEED, f"{metadata['namespace']}/claim/{metadata['name']}")
        if uid_of(pod) not in reserved and (is_owner(pod, claim) or not used_claims(pod)[metadata["name"]])
    ]


def _reserved_for(claim: Object, references: list[Object]) -> list[Intent]:
    if references:
        return writes.status(RESOURCE_CLAIMS, claim, {**claim["status"], "reservedFor": references})
    dropped = ("reservedFor", "allocation", "devices") if _is_protected(claim) else ("reservedFor",)
    return writes.status(RESOURCE_CLAIMS, claim, {field: value for field, value in claim["status"].items() if field not in dropped})


def _clean_up(claim: Object, view: View) -> list[Intent]:
    """The claims of pods that are gone are left to the garbage collector."""
    if "deletionTimestamp" in claim["metadata"]:
        return _reserved_for(claim, []) if is_allocated(claim) else release(claim)
    owner = controller_of(claim)
    pod = _cached(owner, namespace_of(claim), view) if owner is not None else None
    return [writes.delete(RESOURCE_CLAIMS, claim)] if pod is not None and is_done(pod) else []
