"""The pods that wait for claims or devices, so that a change retries only those that it concerns.

Source: EventsToRegister and the queueing hints of kube-scheduler's plugin.
"""

from collections.abc import Collection

from moorings_core.kubernetes.scheduler.framework import Handle
from moorings_core.ports.objects import Key, Object, key_of

from .pod_claims import claim_keys


class WaitingPods:
    """A pod is retried once; it is remembered again if it still has to wait."""

    def __init__(self, handle: Handle) -> None:
        self._handle = handle
        self._claims_of: dict[Key, Collection[Key]] = {}
        self._pods_of: dict[Key, set[Key]] = {}
        self._unschedulable: set[Key] = set()

    def wait_for_claims(self, pod: Key, claims: Collection[Key]) -> None:
        """Retry a pod at once when one of these claims changes, or its status names other claims."""
        self.forget(pod)
        self._claims_of[pod] = claims
        for claim in claims:
            self._pods_of.setdefault(claim, set()).add(pod)

    def wait_for_devices(self, pod: Key, claims: Collection[Key]) -> None:
        """Retry a pod after its back-off when one of these claims changes, or other devices may be available."""
        self.wait_for_claims(pod, claims)
        self._unschedulable.add(pod)

    def forget(self, pod: Key) -> None:
        """Let nothing retry a pod."""
        self._unschedulable.discard(pod)
        for claim in self._claims_of.pop(pod, ()):
            self._pods_of[claim].discard(pod)
            if not self._pods_of[claim]:
                del self._pods_of[claim]

    def claim_changed(self, claim: Key) -> None:
        """Retry the pods that use a claim."""
        if claim in self._pods_of:
            self._retry(set(self._pods_of[claim]))

    def devices_changed(self) -> None:
        """Retry the pods that found no devices."""
        if self._unschedulable:
            self._retry(set(self._unschedulable))

    def pod_changed(self, old: Object | None, new: Object | None) -> None:
        """Retry a pod whose claims have been made; forget one that is bound or gone."""
        if old is None or not self._claims_of or (key := key_of(old)) not in self._claims_of:
            return
        if new is None or new["spec"].get("nodeName"):
            self.forget(key)
        elif claim_keys(old) != claim_keys(new):
            self._retry({key})

    def _retry(self, pods: set[Key]) -> None:
        self._handle.activate(pods - self._unschedulable)
        if failed := pods & self._unschedulable:
            self._handle.requeue(failed)
        for pod in pods:
            self.forget(pod)
