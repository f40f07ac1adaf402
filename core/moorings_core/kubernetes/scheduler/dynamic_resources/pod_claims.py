"""Whether a pod can use the ResourceClaims that it names. Pure. Source: PreFilter of kube-scheduler's plugin."""

from collections.abc import Callable, Container

from moorings_core.base.component_helpers.pod_claims import claim_names, consumers, is_owner, is_reserved_for
from moorings_core.kubernetes.scheduler.framework import Rejected
from moorings_core.ports.objects import Key, Object, key_of, namespace_of

from .structured.requests import alternatives_of, full_name

MAX_CONSUMERS = 256
"""Of one claim's status.reservedFor"""


def claim_keys(pod: Object) -> dict[Key, bool] | None:
    """Return the claims of a pod, each with whether it is made from a template; None until the pod's status names all of these."""
    names, given = claim_names(pod).values(), {each.get("resourceClaimName") for each in pod["spec"].get("resourceClaims") or ()}
    return None if None in names else {Key(namespace_of(pod), name): name not in given for name in names if name}


def usable_claims(pod: Object, get: Callable[[Key], Object | None]) -> list[Object]:
    """Return the claims of a pod. Raises Rejected if it can't use one of them."""
    keys = claim_keys(pod)
    if keys is None:
        raise Rejected(f'pod "{key_of(pod)}": ResourceClaim not created yet')
    return [_usable(pod, key, get(key), generated) for key, generated in keys.items()]


def _usable(pod: Object, key: Key, claim: Object | None, generated: bool) -> Object:
    if claim is None:
        raise Rejected(f'could not find ResourceClaim "{key}"')
    if "deletionTimestamp" in claim["metadata"]:
        raise Rejected(f'resourceclaim "{key.name}" is being deleted')
    if generated and not is_owner(pod, claim):
        raise Rejected(f"ResourceClaim {key} was not created for Pod {key_of(pod)} (Pod is not owner)")
    if len(consumers(claim)) >= MAX_CONSUMERS and not is_reserved_for(pod, claim):
        raise Rejected("resourceclaim in use")
    return claim


def check_classes(devices: Object, classes: Container[str]) -> None:
    """Raise Rejected unless all DeviceClasses of a claim's spec.devices exist."""
    for request in devices.get("requests") or ():
        for each in alternatives_of(request):
            if each["deviceClassName"] not in classes:
                raise Rejected(f"request {full_name(request['name'], each)}: device class {each['deviceClassName']} does not exist")
