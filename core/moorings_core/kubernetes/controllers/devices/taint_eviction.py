"""Deletes pods whose claims don't tolerate a NoExecute taint of their devices, at once or after tolerationSeconds.

The time runs from the taint's timeAdded; removing the taint cancels the eviction. Source: upstream's pkg/controller/devicetainteviction.
"""

from collections import Counter
from collections.abc import Iterable, Sequence
from datetime import datetime

from moorings_core.base.component_helpers.pod_claims import allocated_devices, consumers, has_claims, is_reserved_for, used_claims
from moorings_core.client.resources import DEVICE_TAINT_RULES, PODS, RESOURCE_CLAIMS, RESOURCE_SLICES
from moorings_core.kubernetes.controllers import pods, writes
from moorings_core.kubernetes.controllers.framework import PendingEvent, Result, View, Watch, WorkKey
from moorings_core.kubernetes.controllers.tainteviction import disrupt
from moorings_core.ports import conditions
from moorings_core.ports.objects import Object, key_of, namespace_of, uid_of

from . import taints
from .taint_rule_status import is_observed, selected_claims, update_status
from .taints import BY_POOL, BY_SELECTOR, BY_TAINTED, NO_EXECUTE

REASON = "DeletionByDeviceTaintManager"
EVENT = "DeviceTaintManagerEviction"
STATUS_SECONDS = 10.0
"""The least time between two counts of a rule's pods"""


class DeviceTaintEvictionController:
    """Keys are those of pods and, without a namespace, those of rules. What it remembers serves events and statuses only."""

    name = "device-taint-eviction-controller"

    def __init__(self) -> None:
        self._leaving: set[WorkKey] = set()
        self._deleting: set[WorkKey] = set()
        self._evicted: Counter[str] = Counter()
        """By the uid of the rule"""
        self._counted: dict[str, tuple[str, datetime]] = {}
        """The uid of each rule, and when its pods were last counted"""

    def watches(self) -> Sequence[Watch]:
        """Reads pods, claims, slices and rules."""
        return (
            Watch(PODS, _pod_changed),
            Watch(RESOURCE_CLAIMS, _claim_changed, {BY_SELECTOR: taints.selectors_of}),
            Watch(RESOURCE_SLICES, _slice_changed, {BY_POOL: _pool, BY_TAINTED: _tainted}),
            Watch(DEVICE_TAINT_RULES, _rule_changed, {BY_SELECTOR: taints.selector_of}),
        )

    def reconcile(self, key: WorkKey, view: View, now: datetime) -> Result:
        """Decide on one pod, or report on one rule."""
        return self._pod(key, view, now) if key[0] else self._rule(key[1], view, now)

    def _pod(self, key: WorkKey, view: View, now: datetime) -> Result:
        pod = view.get(PODS, key[1], key[0])
        claims = [claim for claim in _claims_of(pod, view) if taints.uses(pod, claim)] if pod is not None else []
        found = [eviction for claim in claims for eviction in taints.evictions(claim, view, now)]
        if pod is None or not found:
            return self._stays(key, pod)
        if (left := min(found)[0]) > 0:
            self._leaving.add(key)
            return Result(requeue_after=left)
        if not conditions.is_true(pod, "DisruptionTarget"):
            return Result(disrupt(pod, REASON, "Device Taint manager: deleting due to NoExecute taint", now), requeue_after=0)
        if key not in self._deleting:
            self._deleting.add(key)
            self._evicted.update({rule for _, rule in found if rule})
        return Result([writes.delete(PODS, pod, done=PendingEvent(pod, "Normal", EVENT, "Marking for deletion"))])

    def _stays(self, key: WorkKey, pod: Object | None) -> Result:
        was_leaving = key in self._leaving
        self._leaving.discard(key)
        self._deleting.discard(key)
        if was_leaving and pod is not None and pods.is_active(pod):
            return Result(events=[PendingEvent(pod, "Normal", EVENT, "Cancelling deletion")])
        return Result()

    def _rule(self, name: str, view: View, now: datetime) -> Result:
        rule, (uid, counted) = view.get(DEVICE_TAINT_RULES, name), self._counted.get(name, ("", None))
        if rule is None:
            self._counted.pop(name, None)
            self._evicted.pop(uid, None)
            return Result()
        if is_observed(rule) and rule["spec"]["taint"]["effect"] != NO_EXECUTE:
            return Result()
        if is_observed(rule) and counted is not None and (left := STATUS_SECONDS - (now - counted).total_seconds()) > 0:
            return Result(requeue_after=left)
        intents = update_status(rule, view, self._evicted[uid_of(rule)], now)
        self._counted[name] = (uid_of(rule), now)
        return Result(intents)


def _pool(resource_slice: Object) -> Sequence[str]:
    return (taints.pool_of(resource_slice),)


def _tainted(resource_slice: Object) -> Sequence[str]:
    """A slice with taints is found by each tainted device, and by its pool."""
    devices = taints.tainted_devices(resource_slice)
    return (*devices, taints.pool_of(resource_slice)) if devices else ()


def _claims_of(pod: Object, view: View) -> list[Object]:
    claims = (view.get(RESOURCE_CLAIMS, name, namespace_of(pod)) for name in used_claims(pod))
    return [claim for claim in claims if claim is not None and is_reserved_for(pod, claim)]


def _consumers(claims: Iterable[Object]) -> set[WorkKey]:
    return {(namespace_of(claim), consumer["name"]) for claim in claims for consumer in consumers(claim)}


def _rules(claims: Iterable[Object], view: View) -> list[WorkKey]:
    selectors = (selector for claim in claims for selector in taints.selectors_of(claim))
    return [key_of(rule) for selector in selectors for rule in view.by_index(DEVICE_TAINT_RULES, BY_SELECTOR, selector)]


def _pod_changed(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    pod = new or old or {}
    if not has_claims(pod) or not pod["spec"].get("nodeName") or (old is not None and new is not None and _facts(old) == _facts(new)):
        return ()
    return key_of(pod), *_rules(_claims_of(pod, view), view)


def _facts(pod: Object) -> object:
    return uid_of(pod), pod["spec"].get("nodeName"), pods.is_active(pod), used_claims(pod)


def _claim_changed(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    claims = [claim for claim in (old, new) if claim is not None]
    if old is None or new is None or allocated_devices(old) != allocated_devices(new):
        return *_consumers(claims), *_rules(claims, view)
    changed = {(c["name"], c["uid"]) for c in consumers(old)} ^ {(c["name"], c["uid"]) for c in consumers(new)}
    return [*((namespace_of(new), name) for name, _ in changed), *_rules([new] if changed else [], view)]


def _slice_changed(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    slices = [each for each in (old, new) if each is not None]
    if old is None or new is None or old["spec"]["pool"] != new["spec"]["pool"]:  # which generation is the newest may have changed
        slices += view.by_index(RESOURCE_SLICES, BY_TAINTED, taints.pool_of(slices[0]))
    devices = {device for each in slices for device in taints.tainted_devices(each)}
    return _consumers(claim for device in devices for claim in view.by_index(RESOURCE_CLAIMS, BY_SELECTOR, device))


def _rule_changed(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    rules = [rule for rule in (old, new) if rule is not None]
    if old is not None and new is not None and old["spec"] == new["spec"] and is_observed(new):
        return ()
    evicting = (rule for rule in rules if rule["spec"]["taint"]["effect"] == NO_EXECUTE)
    return key_of(rules[0]), *_consumers(claim for rule in evicting for claim in selected_claims(rule, view))
