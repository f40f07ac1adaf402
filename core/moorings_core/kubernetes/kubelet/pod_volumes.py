"""The volumes of pods and the objects that they refer to: made before a pod's containers, and kept fresh while it runs."""

import time
from dataclasses import replace

from moorings_core.base.backoff import Backoff
from moorings_core.base.log import get_logger
from moorings_core.client.events import EventRecorder
from moorings_core.ports.client import Client
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.objects import Object, name_of, uid_of

from .csi.errors import AttachLimitExceeded, VolumeHeld
from .pod_starter import REPEAT_SECONDS, Prepared
from .pod_state import PodSettings, PodState
from .volumes.referenced_objects import ReferencedObjects
from .volumes.volume_manager import VolumeManager

log = get_logger(__name__)
RETRY_SECONDS = 0.5
HELD_SECONDS = 1.0
PREPARED_SECONDS = 1.0
"""How long what was fetched for a pod's sandbox is good for its containers, from when the sandbox is there: it takes seconds under load."""
LIVE_VOLUMES = ("configMap", "secret", "downwardAPI", "projected")


class PodVolumes:
    """Makes and refreshes the volumes of one node's pods."""

    def __init__(self, client: Client, volumes: VolumeManager, settings: PodSettings, events: EventRecorder) -> None:
        self._sources, self._volumes, self._settings, self._events = ReferencedObjects(client), volumes, settings, events
        self._prepared: dict[str, Prepared] = {}

    async def prepare(self, pod: Object, state: PodState) -> Prepared:
        """Fetch what the pod refers to and make its volumes. Raises MooringsError, OSError, TimeoutError."""
        uid = uid_of(pod)
        known = self._prepared.pop(uid, None)
        if known is not None and time.monotonic() - known.at < PREPARED_SECONDS:
            return known
        snapshot = await self._sources.fetch(pod)
        paths = await self._volumes.setup(pod, snapshot, self._settings.allocatable)
        state.mount_failures = 0
        self._prepared[uid] = found = Prepared(snapshot, paths, time.monotonic())
        return found

    def keep(self, pod: Object, prepared: Prepared) -> None:
        """Use again what was prepared, as if it were new: the pod's sandbox is there only now."""
        self._prepared[uid_of(pod)] = replace(prepared, at=time.monotonic())

    async def release(self, pod: Object) -> None:
        """Have the volumes of a pod whose containers are stopped looked up again before any starts. Raises OSError."""
        self._prepared.pop(uid_of(pod), None)
        await self._volumes.release_subpaths(uid_of(pod))

    def failed(self, pod: Object, state: PodState, error: BaseException) -> float:
        """Report why `prepare` failed, and return the seconds after which to try again: more each time."""
        text = str(error) or type(error).__name__
        if isinstance(error, VolumeHeld):
            self._events.event(pod, "Normal", "VolumeHeld", text, every=REPEAT_SECONDS)
            return HELD_SECONDS
        self._events.event(pod, "Warning", "FailedMount", f"Unable to attach or mount volumes: {text}", every=REPEAT_SECONDS)
        log.warning("volume setup failed, retrying", pod=name_of(pod), error=text)
        if isinstance(error, AttachLimitExceeded):
            state.verdict = ("VolumeAttachmentLimitExceeded", f"Pod was rejected: {text}")
        state.mount_failures += 1
        return Backoff(RETRY_SECONDS, self._settings.timing.volume_refresh).delay(state.mount_failures)

    async def refresh(self, pod: Object, state: PodState) -> float:
        """Bring live volumes up to date, unless that was done lately; return the seconds until they are due.

        Their age counts from when the API was asked, which may have been for another pod.
        """
        age = self._settings.timing.volume_refresh * 0.9
        if time.monotonic() - state.refreshed >= age:
            state.refreshed = time.monotonic()
            try:
                snapshot = await self._sources.fetch(pod, age)
                await self._volumes.refresh(pod, snapshot, self._settings.allocatable)
                state.refreshed = snapshot.asked
            except (MooringsError, OSError, TimeoutError) as error:
                log.warning("volume refresh failed", pod=name_of(pod), error=str(error))
        return max(state.refreshed + age - time.monotonic(), age / 20)

    def has_live(self, pod: Object) -> bool:
        """Whether a pod has volumes whose contents follow the API or a driver."""
        live = any(kind in volume for volume in pod["spec"].get("volumes") or () for kind in LIVE_VOLUMES)
        return live or self._volumes.is_republished(pod)

    def forget(self, uid: str) -> None:
        """Drop what is kept of a pod that is gone."""
        self._prepared.pop(uid, None)
        self._sources.forget(uid)
