"""Which NoExecute taints the devices of a claim have, from ResourceSlices and DeviceTaintRules, and when they evict. Pure.

Source: upstream's pkg/controller/devicetainteviction, claimEvictionTime; resourceclaim.ToleratesTaint.
"""

from collections.abc import Iterator, Sequence
from datetime import datetime
from itertools import product

from moorings_core.base.component_helpers.pod_claims import allocated_devices, consumers, is_owner, used_claims
from moorings_core.client.resources import DEVICE_TAINT_RULES, PODS, RESOURCE_SLICES
from moorings_core.kubernetes.controllers import pods
from moorings_core.kubernetes.controllers.framework import View
from moorings_core.ports import timestamps
from moorings_core.ports.objects import Object, name_of, namespace_of, uid_of

NO_EXECUTE = "NoExecute"
# Indexes. A selector is "DRIVER POOL DEVICE", with * for any: rules are found by theirs, claims by all that match their devices.
BY_SELECTOR = "device selector"
BY_POOL = "device pool"
BY_TAINTED = "tainted devices"

ANY = "*"


def selector_of(rule: Object) -> Sequence[str]:
    """Return a rule's selector; without one it selects nothing."""
    given = rule["spec"].get("deviceSelector")
    return () if given is None else (" ".join(given.get(field, ANY) for field in ("driver", "pool", "device")),)


def selectors_matching(driver: str, pool: str, device: str) -> Sequence[str]:
    """Return all selectors that match a device."""
    return [" ".join(parts) for parts in product((driver, ANY), (pool, ANY), (device, ANY))]


def selectors_of(claim: Object) -> Sequence[str]:
    """Return all selectors that match a device of a claim."""
    return list({selector: None for r in allocated_devices(claim) for selector in selectors_matching(r["driver"], r["pool"], r["device"])})


def pool_of(resource_slice: Object) -> str:
    """Return "DRIVER POOL"."""
    return f"{resource_slice['spec']['driver']} {resource_slice['spec']['pool']['name']}"


def tainted_devices(resource_slice: Object) -> dict[str, list[Object]]:
    """Return the NoExecute taints in a slice, by the selector of their device."""
    found: dict[str, list[Object]] = {}
    for device in resource_slice["spec"].get("devices") or ():
        if taints := [taint for taint in device.get("taints") or () if taint["effect"] == NO_EXECUTE]:
            found[f"{pool_of(resource_slice)} {device['name']}"] = taints
    return found


def is_current(resource_slice: Object, view: View) -> bool:
    """Whether a slice is of the newest generation of its pool."""
    generations = (each["spec"]["pool"].get("generation", 0) for each in view.by_index(RESOURCE_SLICES, BY_POOL, pool_of(resource_slice)))
    return bool(resource_slice["spec"]["pool"].get("generation", 0) >= max(generations, default=0))


def users_of(claim: Object, view: View) -> Iterator[Object]:
    """Yield the active pods on nodes that use a claim."""
    for consumer in consumers(claim):
        pod = view.get(PODS, consumer["name"], namespace_of(claim))
        if pod is not None and uid_of(pod) == consumer["uid"] and uses(pod, claim):
            yield pod


def uses(pod: Object, claim: Object) -> bool:
    """Whether a pod for which a claim is reserved is active on a node, and names it."""
    owned = used_claims(pod).get(name_of(claim))
    return bool(pod["spec"].get("nodeName")) and pods.is_active(pod) and owned is not None and (not owned or is_owner(pod, claim))


def evictions(claim: Object, view: View, now: datetime) -> Iterator[tuple[float, str]]:
    """Yield (seconds left, uid of the rule or "") for each taint that the claim does not tolerate for good."""
    for result in allocated_devices(claim):
        for taint, rule in _taints(result, view):
            if (seconds := tolerated_for(result, taint)) is not None:
                yield seconds - timestamps.since(taint.get("timeAdded"), now), rule


def tolerated_for(result: Object, taint: Object) -> float | None:
    """Return for how many seconds an allocated device may have a NoExecute taint; None: for good."""
    seconds = [toleration.get("tolerationSeconds") for toleration in result.get("tolerations") or () if _covers(toleration, taint)]
    return None if None in seconds else max(min(seconds, default=0), 0)


def _covers(toleration: Object, taint: Object) -> bool:
    """A toleration without an effect lets a device be allocated, and does not prevent an eviction."""
    if toleration.get("effect") != NO_EXECUTE or (toleration.get("key") or taint["key"]) != taint["key"]:
        return False
    return bool(toleration.get("operator") == "Exists" or toleration.get("value", "") == taint.get("value", ""))


def _taints(result: Object, view: View) -> Iterator[tuple[Object, str]]:
    selectors = selectors_matching(result["driver"], result["pool"], result["device"])
    for each in view.by_index(RESOURCE_SLICES, BY_TAINTED, selectors[0]):
        if is_current(each, view):
            yield from ((taint, "") for taint in tainted_devices(each)[selectors[0]])
    for selector in selectors:
        for rule in view.by_index(DEVICE_TAINT_RULES, BY_SELECTOR, selector):
            if rule["spec"]["taint"]["effect"] == NO_EXECUTE:
                yield {"timeAdded": rule["metadata"].get("creationTimestamp"), **rule["spec"]["taint"]}, uid_of(rule)
