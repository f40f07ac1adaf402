"""The plugin itself: its informers, and the start of each attempt. Source: New, PreEnqueue and PreFilter of kube-scheduler's plugin."""

from __future__ import annotations

import time
from contextlib import suppress

from moorings_core.client.informer import Handler
from moorings_core.client.resources import DEVICE_CLASSES, DEVICE_TAINT_RULES, PODS, RESOURCE_CLAIMS, RESOURCE_SLICES
from moorings_core.kubernetes.scheduler.framework import CycleState, Handle, Plugin, Rejected
from moorings_core.kubernetes.scheduler.profiles.profile import Profile
from moorings_core.ports.objects import Key, Object, key_of, name_of, namespace_of

from .arguments import NAME, arguments_of
from .catalog import DeviceCatalog
from .claim_tracker import ClaimTracker
from .cycle_state import DeviceState, Shared
from .demand import Demands
from .extended_claim import owner_uids
from .pod_claims import claim_keys
from .waiting_pods import WaitingPods

BY_OWNER = "owner of extended resources"


class DynamicResources(Plugin):
    """Concerns the pods with ResourceClaims, or with extended resources that a DeviceClass backs."""

    name = NAME

    def __init__(self, handle: Handle) -> None:
        catalog, self._waiting = DeviceCatalog(handle.nodes), WaitingPods(handle)
        self._tracker = ClaimTracker(catalog, self._waiting.claim_changed, self._waiting.devices_changed)
        self._demands = Demands(catalog, self._tracker)
        self._shared = Shared(handle, self._tracker, self._demands, self._waiting)
        self._prepared = False
        self._pods, self._claims = handle.lister(PODS), handle.lister(RESOURCE_CLAIMS)
        self._pods.on_change(self._waiting.pod_changed)
        self._claims.add_index(BY_OWNER, owner_uids)
        self._claims.on_change(self._tracker.claim_changed)
        handle.lister(RESOURCE_SLICES).on_change(self._retrying(catalog.slice_changed))
        handle.lister(DEVICE_TAINT_RULES).on_change(self._retrying(catalog.rule_changed))
        handle.lister(DEVICE_CLASSES).on_change(self._retrying(self._class_changed))

    def concerns(self, pod: Object) -> bool:
        """Whether a pod may need devices."""
        extended = self._demands.extended
        return bool(pod["spec"].get("resourceClaims") or (extended.classes and extended.asked(pod["spec"])))

    def pre_enqueue(self, pod: Object) -> bool:
        """Whether the claims of its templates are made, and none of its claims is being allocated for another pod."""
        keys, key = claim_keys(self._newest(pod)), key_of(pod)
        if keys is not None and not any(self._is_on_its_way(claim, generated, key) for claim, generated in keys.items()):
            return True
        self._waiting.wait_for_claims(key, keys or ())
        return False

    async def prepare(self, pod: Object, profile: Profile) -> None:
        """Search on the nodes that have changed, for filterTimeout at most."""
        with suppress(Rejected):  # pre_filter says why
            deadline = time.monotonic() + arguments_of(profile).filter_timeout
            while await self._search(pod, deadline):
                if time.monotonic() > deadline:
                    self._shared.handle.requeue([key_of(pod)])  # the next attempt goes on with the remaining nodes
                    break
        self._prepared = True

    async def _search(self, pod: Object, deadline: float) -> bool:
        """Return whether other tasks have run meanwhile: then claims, classes and nodes may be others."""
        return any([await each.answers.refresh_in_slices(each.nodes, deadline) for each in self._demands.of(self._newest(pod)).searches])

    def pre_filter(self, pod: Object, profile: Profile) -> CycleState:
        """Begin an attempt. Raises Rejected."""
        prepared, self._prepared = self._prepared, False
        if prepared and self._pods.get(name_of(pod), namespace_of(pod)) is None:
            raise Rejected("pod was deleted during the search for devices")  # before it is remembered as waiting
        pod = self._newest(pod)
        keys = claim_keys(pod) or {}
        missing = any(self._tracker.get(key) is None for key in keys)
        (self._waiting.wait_for_claims if missing else self._waiting.wait_for_devices)(key_of(pod), keys)
        left_over = self._claims.by_index(BY_OWNER, pod["metadata"].get("uid", ""))
        return DeviceState(self._shared, pod, arguments_of(profile), left_over, prepared=prepared)

    def _newest(self, pod: Object) -> Object:
        """Return a pod with its newest status, which the queue does not keep up."""
        return self._pods.get(name_of(pod), namespace_of(pod)) or pod

    def _is_on_its_way(self, claim: Key, generated: bool, pod: Key) -> bool:
        flight = self._tracker.in_flight(claim)
        return (generated and self._tracker.get(claim) is None) or (flight is not None and pod not in flight.pods)

    def _class_changed(self, old: Object | None, new: Object | None) -> None:
        before = set(self._demands.extended.classes)
        self._demands.class_changed(old, new)
        if self._demands.extended.classes.keys() - before:  # pods that lack such a resource were no concern of the plugin so far
            self._shared.handle.requeue_all()

    def _retrying(self, handler: Handler) -> Handler:
        """Return a handler that passes on the changes of a spec, and retries the pods that found no devices."""

        def changed(old: Object | None, new: Object | None) -> None:
            if old is None or new is None or old.get("spec") != new.get("spec"):
                handler(old, new)
                self._waiting.devices_changed()

        return changed
