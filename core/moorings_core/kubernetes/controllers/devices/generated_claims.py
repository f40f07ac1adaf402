"""Creates a pod's ResourceClaims from their templates, and names them in its status. Pure.

Source: upstream's pkg/controller/resourceclaim, syncPod and handleClaim.
"""

from collections.abc import Mapping

from moorings_core.base.component_helpers.pod_claims import claim_names, is_owner
from moorings_core.client.resources import PODS, RESOURCE_CLAIM_TEMPLATES, RESOURCE_CLAIMS
from moorings_core.kubernetes.controllers import pods
from moorings_core.kubernetes.controllers.framework import Intent, LiveRead, PendingEvent, Result, View
from moorings_core.ports.client import Create, Patch
from moorings_core.ports.errors import ApiError, NotFound
from moorings_core.ports.objects import Object, namespace_of, spec_of, status_of, uid_of

ANNOTATION = "resource.kubernetes.io/pod-claim-name"
BY_POD = "pod"
"""The index of claims by the uids of their owner and their consumers"""
MAX_PREFIX_LENGTH = 57


def templates_of(pod: Object) -> dict[str, str]:
    """Return the templates of a pod's entries in spec.resourceClaims."""
    return {e["name"]: e["resourceClaimTemplateName"] for e in pod["spec"].get("resourceClaims") or () if "resourceClaimTemplateName" in e}


def generate(pod: Object, view: View) -> Result:
    """Return the next step: the missing claims, or once all are there the pod's status."""
    if not pods.is_active(pod):
        return Result()
    namespace, names = namespace_of(pod), claim_names(pod)
    uncached = [entry for entry in templates_of(pod) if names[entry] != "" and not _is_cached(pod, names[entry], view)]
    reads = {entry: LiveRead(RESOURCE_CLAIMS, namespace, name) for entry in uncached if (name := names[entry])}
    if unread := [read for read in reads.values() if read not in view.answers]:
        return Result(reads=unread)
    lacking = [entry for entry in uncached if entry not in reads or _is_lost(pod, view.answers[reads[entry]])]
    made = _made_for(pod, view)
    if missing := [entry for entry in lacking if entry not in made]:
        return _create(pod, missing, view)
    return Result([_record(pod, {entry: made[entry] for entry in lacking})] if lacking else [])


def _is_cached(pod: Object, name: str | None, view: View) -> bool:
    claim = view.get(RESOURCE_CLAIMS, name, namespace_of(pod)) if name else None
    return claim is not None and is_owner(pod, claim)


def _is_lost(pod: Object, answer: object) -> bool:
    if isinstance(answer, ApiError) and not isinstance(answer, NotFound):
        raise answer
    return not isinstance(answer, dict) or not is_owner(pod, answer)


def _made_for(pod: Object, view: View) -> dict[str, str]:
    owned = (claim["metadata"] for claim in view.by_index(RESOURCE_CLAIMS, BY_POD, uid_of(pod)) if is_owner(pod, claim))
    return {(metadata.get("annotations") or {}).get(ANNOTATION, ""): metadata["name"] for metadata in owned}


def _create(pod: Object, entries: list[str], view: View) -> Result:
    intents, events, names = [], [], templates_of(pod)
    for entry in entries:
        template = view.get(RESOURCE_CLAIM_TEMPLATES, names[entry], namespace_of(pod))
        if template is None:
            events.append(_failure(pod, entry, f'resource claim template "{names[entry]}" not found'))
        else:
            failed = _failure(pod, entry, "create ResourceClaim: {error}")
            intents.append(Intent(Create(RESOURCE_CLAIMS, _claim(pod, entry, template["spec"])), failed=failed))
    return Result(intents, events)


def _failure(pod: Object, entry: str, text: str) -> PendingEvent:
    return PendingEvent(pod, "Warning", "FailedResourceClaimCreation", f"PodResourceClaim {entry}: {text}")


def _claim(pod: Object, entry: str, template: Object) -> Object:
    given, of_pod = template.get("metadata") or {}, pod["metadata"]
    metadata = {
        "generateName": _prefix(of_pod["name"], entry),
        "namespace": of_pod["namespace"],
        "ownerReferences": [{"apiVersion": "v1", "kind": "Pod", "name": of_pod["name"], "uid": of_pod["uid"], "controller": True}],
        "annotations": {**(given.get("annotations") or {}), ANNOTATION: entry},
        **({"labels": given["labels"]} if given.get("labels") else {}),
    }
    return {"apiVersion": RESOURCE_CLAIMS.api_version, "kind": "ResourceClaim", "metadata": metadata, "spec": spec_of(template)}


def _prefix(pod: str, entry: str) -> str:
    """Both names are shortened alike, so that each stays recognizable."""
    length = len(whole := f"{pod}-{entry}-")
    if length <= MAX_PREFIX_LENGTH:
        return whole
    return "-".join(name[: max(len(name) * MAX_PREFIX_LENGTH // length, 1)].rstrip(".") for name in (pod, entry))


def _record(pod: Object, names: Mapping[str, str]) -> Intent:
    metadata = pod["metadata"]
    kept = [status for status in status_of(pod).get("resourceClaimStatuses") or () if status["name"] not in names]
    statuses = [*kept, *({"name": entry, "resourceClaimName": name} for entry, name in names.items())]
    patch = {"metadata": {"uid": metadata["uid"]}, "status": {"resourceClaimStatuses": sorted(statuses, key=lambda s: s["name"])}}
    return Intent(Patch(PODS, metadata["namespace"], metadata["name"], patch, subresource="status"), ignored_errors=(NotFound,))
