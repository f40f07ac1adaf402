"""The condition EvictionInProgress of a DeviceTaintRule. Pure.

Source: upstream's pkg/controller/devicetainteviction, maybeUpdateRuleStatus; clients may match its reasons and messages.
"""

from collections.abc import Sequence
from datetime import datetime

from moorings_core.base.component_helpers.pod_claims import allocated_devices
from moorings_core.client.resources import DEVICE_TAINT_RULES, RESOURCE_CLAIMS, RESOURCE_SLICES
from moorings_core.kubernetes.controllers import writes
from moorings_core.kubernetes.controllers.framework import Intent, View
from moorings_core.kubernetes.controllers.framework.offload import ReadsLargeObject
from moorings_core.ports import conditions, timestamps
from moorings_core.ports.objects import Key, Object, condition_of, key_of, status_of

from .taints import BY_SELECTOR, NO_EXECUTE, is_current, selector_of, selectors_matching, tolerated_for, users_of

CONDITION = "EvictionInProgress"
CLAIMS_ON_LOOP = 100
"""More are looked at in a worker thread."""
ONCE = "This information will not be updated again. Recreate the DeviceTaintRule to trigger an update."


def selected_claims(rule: Object, view: View) -> Sequence[Object]:
    """Return the claims with a device that a rule selects."""
    claims = [claim for selector in selector_of(rule) for claim in view.by_index(RESOURCE_CLAIMS, BY_SELECTOR, selector)]
    if view.on_loop and len(claims) > CLAIMS_ON_LOOP:
        raise ReadsLargeObject
    return claims


def is_observed(rule: Object) -> bool:
    """Whether the condition is about the present spec."""
    condition = condition_of(rule, CONDITION)
    return condition is not None and condition.get("observedGeneration") == rule["metadata"].get("generation")


def update_status(rule: Object, view: View, evicted: int, now: datetime) -> list[Intent]:
    """Return the write of a rule's condition, if it has changed. evicted: the pods that this process has evicted for it."""
    reason, message = _summary(rule, view, evicted)
    message += f" {_count(evicted, 'pod')} evicted since starting the controller." if evicted else ""
    new = {"type": CONDITION, "status": str(reason == "PodsPendingEviction"), "reason": reason, "message": message.strip()}
    old, status = condition_of(rule, CONDITION) or {}, status_of(rule)
    if is_observed(rule) and all(old.get(field, "") == value for field, value in new.items()):
        return []
    condition = {**new, "observedGeneration": rule["metadata"].get("generation"), "lastTransitionTime": timestamps.stamp(now)}
    others = conditions.without(status.get("conditions") or (), CONDITION)
    return writes.status(DEVICE_TAINT_RULES, rule, {**status, "conditions": [*others, condition]})


def _summary(rule: Object, view: View, evicted: int) -> tuple[str, str]:
    effect = rule["spec"]["taint"]["effect"]
    if effect == "None":
        return "NoEffect", _dry_run(rule, view)
    if effect != NO_EXECUTE:
        return "OtherEffect", "Eviction only happens for the NoExecute effect."
    if pending := _pending(rule, view):
        need = "needs" if len(pending) == 1 else "need"
        return "PodsPendingEviction", f"{_count(len(pending), 'pod')} {need} to be evicted in {_namespaces(pending)}."
    return "Completed" if evicted else "NotStarted", ""


def _dry_run(rule: Object, view: View) -> str:
    if view.on_loop:
        raise ReadsLargeObject  # all slices are read, once for each spec of the rule
    current = [each["spec"] for each in view.all(RESOURCE_SLICES) if is_current(each, view)]
    published = sum(_selects(rule, s["driver"], s["pool"]["name"], device["name"]) for s in current for device in s.get("devices") or ())
    allocated, pending = sum(len(_selected(rule, claim)) for claim in selected_claims(rule, view)), _pending(rule, view)
    devices = f"{_count(published, 'published device')} selected. {_count(allocated, 'allocated device')} selected."
    return f"{devices} {_count(len(pending), 'pod')} would be evicted in {_namespaces(pending)} if the effect was NoExecute. {ONCE}"


def _pending(rule: Object, view: View) -> set[Key]:
    taint = rule["spec"]["taint"]
    claims = (c for c in selected_claims(rule, view) if any(tolerated_for(result, taint) is not None for result in _selected(rule, c)))
    return {key_of(pod) for claim in claims for pod in users_of(claim, view)}


def _selected(rule: Object, claim: Object) -> list[Object]:
    return [result for result in allocated_devices(claim) if _selects(rule, result["driver"], result["pool"], result["device"])]


def _selects(rule: Object, driver: str, pool: str, device: str) -> bool:
    return any(selector in selectors_matching(driver, pool, device) for selector in selector_of(rule))


def _count(number: int, noun: str) -> str:
    return f"{number} {noun}{'' if number == 1 else 's'}"


def _namespaces(pods: set[Key]) -> str:
    number = len({pod.namespace for pod in pods})
    return "1 namespace" if number == 1 else f"{number} different namespaces"
