"""Reclaims released volumes: DeleteVolume for the reclaim policy Delete, by the driver on this node.

A provisioned volume that is to be deleted with its claim has a finalizer, so that its object does not go before what it stands for.
Source: CSI DeleteVolume; sig-storage-lib-external-provisioner, syncVolume.
"""

from moorings_core.base.component_helpers import csi_secrets
from moorings_core.client.events import EventRecorder
from moorings_core.client.informer import Informer
from moorings_core.client.keyed_worker import KeyedWorker
from moorings_core.client.resources import PERSISTENT_VOLUMES
from moorings_core.kubernetes.kubelet.csi import secrets
from moorings_core.kubernetes.kubelet.csi.client import CsiError
from moorings_core.kubernetes.kubelet.csi.driver_registration import Driver
from moorings_core.ports.client import Client
from moorings_core.ports.errors import Conflict, NotFound
from moorings_core.ports.objects import Object, annotations_of, finalizers_of, name_of, uid_of

from .driver_assignment import Assignment
from .finalizers import has, set_finalizers, with_, without
from .freshness import is_current
from .retry_triggers import is_retry_triggered

VOLUME_FINALIZER = "external-provisioner.volume.kubernetes.io/finalizer"
PROVISIONED_BY = "pv.kubernetes.io/provisioned-by"
ATTACHER = "external-attacher/"


class Reclaimer:
    """Deletes the volumes that this agent answers for, once their claims are gone."""

    def __init__(self, client: Client, reach: Assignment, volumes: Informer, events: EventRecorder) -> None:
        self._client, self._assignment, self._volumes, self._events = client, reach, volumes, events
        self.work: KeyedWorker[str] = KeyedWorker("reclaim volume", self._volume, patient=True)

    def listen(self) -> None:
        """Work on what changes."""
        self._volumes.on_change(self._changed)

    def enqueue_all(self) -> None:
        """Work on everything that is there."""
        for volume in self._volumes.items:
            self.work.add(volume.name, mended=True)

    def _changed(self, old: Object | None, new: Object | None) -> None:
        if new is not None and _needs_work(new):
            self.work.add(name_of(new), mended=is_retry_triggered(old, new))

    async def _volume(self, name: str) -> float | None:
        volume = self._volumes.get(name)
        driver = None if volume is None or not _needs_work(volume) else self._assignment.answers_for(volume)
        if volume is None or driver is None:
            return None
        try:
            await self._step(volume, driver)
        except Conflict:
            pass  # the version that was in the way is on its way here, and brings the name back at once
        return None

    async def _step(self, volume: Object, driver: Driver) -> None:
        if _lacks_finalizer(volume):
            await set_finalizers(self._client, PERSISTENT_VOLUMES, volume, with_(volume, VOLUME_FINALIZER))
        elif not _goes_with_claim(volume):
            await set_finalizers(self._client, PERSISTENT_VOLUMES, volume, without(volume, VOLUME_FINALIZER))
        elif not any(f.startswith(ATTACHER) for f in finalizers_of(volume)):
            if not await is_current(self._client, PERSISTENT_VOLUMES, volume):
                return
            await self._delete(volume, driver)
            await self._forget(volume)

    async def _delete(self, volume: Object, driver: Driver) -> None:
        """Have the driver delete a volume. Raises CsiError, ApiError."""
        try:
            confided = await secrets.read(self._client, csi_secrets.for_deletion("PersistentVolume", volume))
        except NotFound:
            confided = {}  # as external-provisioner does: the Secret may have gone with its namespace, and the driver may not need it
        try:
            await driver.client.call("DeleteVolume", volume_id=volume["spec"]["csi"]["volumeHandle"], secrets=confided)
        except CsiError as error:
            self._events.event(volume, "Warning", "VolumeFailedDelete", str(error))
            raise

    async def _forget(self, volume: Object) -> None:
        """Delete the object of a volume that is deleted. Its finalizer goes last: without it nobody would come back here."""
        name = name_of(volume)
        uid = uid_of(volume)
        if "deletionTimestamp" not in volume["metadata"]:
            try:
                await self._client.delete(PERSISTENT_VOLUMES, name, uid=uid)
                volume = await self._client.get(PERSISTENT_VOLUMES, name)
            except NotFound:
                return
        if uid_of(volume) == uid and has(volume, VOLUME_FINALIZER):
            await set_finalizers(self._client, PERSISTENT_VOLUMES, volume, without(volume, VOLUME_FINALIZER))


def _needs_work(volume: Object) -> bool:
    """Whether anything is to be done about a volume: about nearly all there is nothing."""
    if PROVISIONED_BY not in annotations_of(volume) and not has(volume, VOLUME_FINALIZER):
        return False
    if not _goes_with_claim(volume):
        return has(volume, VOLUME_FINALIZER)
    return _is_over(volume) or _lacks_finalizer(volume)


def _goes_with_claim(volume: Object) -> bool:
    return bool(volume["spec"].get("persistentVolumeReclaimPolicy") == "Delete")


def _is_over(volume: Object) -> bool:
    """Whether a volume is to be deleted now; one without the finalizer that is going has been deleted already."""
    phase = volume.get("status", {}).get("phase")
    if "deletionTimestamp" in volume["metadata"]:
        return phase != "Bound" and has(volume, VOLUME_FINALIZER)
    return bool(phase == "Released")


def _lacks_finalizer(volume: Object) -> bool:
    """Whether a volume that is in use is deleted with its claim only since a moment ago."""
    in_use = volume.get("status", {}).get("phase") == "Bound" and "deletionTimestamp" not in volume["metadata"]
    return in_use and _goes_with_claim(volume) and not has(volume, VOLUME_FINALIZER)
