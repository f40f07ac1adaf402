"""The ResourceClaims of a pod. Pure.

Source: k8s.io/dynamic-resource-allocation, resourceclaim (Name, PodClaims, IsReservedForPod).
"""

from moorings_core.ports.objects import Object, owner_references_of, status_of, uid_of


def has_claims(pod: Object) -> bool:
    """Whether a pod names claims, or the scheduler has made one for its extended resources."""
    return bool(pod["spec"].get("resourceClaims") or "extendedResourceClaimStatus" in (pod.get("status") or ()))


def claim_names(pod: Object) -> dict[str, str | None]:
    """Return the claim of each entry of spec.resourceClaims: None where it is still to be generated, "" where none is needed."""
    generated = {s["name"]: s.get("resourceClaimName") or "" for s in status_of(pod).get("resourceClaimStatuses") or ()}
    return {e["name"]: e.get("resourceClaimName") or generated.get(e["name"]) for e in pod["spec"].get("resourceClaims") or ()}


def extended_claim(pod: Object) -> Object:
    """Return status.extendedResourceClaimStatus, {} without one."""
    return status_of(pod).get("extendedResourceClaimStatus") or {}


def used_claims(pod: Object) -> dict[str, bool]:
    """Return the names of the claims that are known so far, each with whether the pod has to be its owner."""
    named = {entry.get("resourceClaimName") for entry in pod["spec"].get("resourceClaims") or ()}
    names = (*claim_names(pod).values(), extended_claim(pod).get("resourceClaimName"))
    return {name: name not in named for name in names if name}


def is_owner(pod: Object, claim: Object) -> bool:
    """Whether a claim was generated for a pod."""
    return any(o.get("controller") and o["uid"] == uid_of(pod) for o in owner_references_of(claim))


def consumers(claim: Object) -> list[Object]:
    """Return status.reservedFor."""
    return status_of(claim).get("reservedFor") or []


def is_reserved_for(pod: Object, claim: Object) -> bool:
    """Whether a pod may use a claim."""
    return any(consumer["uid"] == uid_of(pod) for consumer in consumers(claim))


def allocated_devices(claim: Object) -> list[Object]:
    """Return the results of a claim's allocation."""
    return ((status_of(claim).get("allocation") or {}).get("devices") or {}).get("results") or []


def is_allocated(claim: Object) -> bool:
    """Whether a claim has an allocation, which may be empty."""
    return status_of(claim).get("allocation") is not None
