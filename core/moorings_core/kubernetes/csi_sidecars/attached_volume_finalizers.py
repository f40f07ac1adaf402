"""The external-attacher finalizer on attached PersistentVolumes: it keeps them until they are detached from every node.

Source: external-attacher, SyncNewOrUpdatedPersistentVolume.
"""

import asyncio
from weakref import WeakValueDictionary

from moorings_core.base.component_helpers.csi_volumes import volume_of
from moorings_core.client.informer import Informer
from moorings_core.client.keyed_worker import KeyedWorker
from moorings_core.client.resources import PERSISTENT_VOLUMES
from moorings_core.ports.client import Client
from moorings_core.ports.errors import Conflict
from moorings_core.ports.objects import Object, name_of

from .driver_assignment import Assignment
from .finalizers import has, set_finalizers, with_, without
from .retry_triggers import is_retry_triggered

BY_VOLUME = "volume"


class AttachedVolumeFinalizers:
    """Puts the finalizer on a volume before it is attached, and takes it off once no attachment is left."""

    def __init__(self, client: Client, reach: Assignment, volumes: Informer, attachments: Informer) -> None:
        self._client, self._assignment, self._volumes, self._attachments = client, reach, volumes, attachments
        self._locks: WeakValueDictionary[str, asyncio.Lock] = WeakValueDictionary()
        self._released: set[str] = set()
        """Volumes whose finalizer was taken off here while the informer still has them with it"""
        self.work: KeyedWorker[str] = KeyedWorker("release volume", self._volume, patient=True)

    def listen(self) -> None:
        """Work on volumes that are to go and on those whose attachments have gone."""
        self._attachments.add_index(BY_VOLUME, lambda attachment: (volume_of(attachment),))
        self._volumes.on_change(self._volume_changed)
        self._attachments.on_change(lambda old, new: self.work.add(volume_of(old)) if old and new is None else None)

    async def hold(self, volume: Object, finalizer: str) -> None:
        """Put the finalizer on a volume. Raises ApiError."""
        name = name_of(volume)
        async with self._lock(name):
            if name in self._released:
                volume = await self._client.get(PERSISTENT_VOLUMES, name)
            while not has(volume, finalizer):
                try:
                    volume = await set_finalizers(self._client, PERSISTENT_VOLUMES, volume, with_(volume, finalizer))
                except Conflict:  # the binder writes to it as well, just when it is attached for the first time
                    volume = await self._client.get(PERSISTENT_VOLUMES, name)

    async def release(self, volume: Object, finalizer: str, attachment: str = "") -> None:
        """Take the finalizer off a volume that no other attachment than the one named needs. Raises ApiError."""
        name = name_of(volume)
        async with self._lock(name):
            others = [a for a in self._attachments.by_index(BY_VOLUME, name) if name_of(a) != attachment]
            if others:
                return
            volume = await self._client.get(PERSISTENT_VOLUMES, name)
            if has(volume, finalizer):
                self._released.add(name)
                await set_finalizers(self._client, PERSISTENT_VOLUMES, volume, without(volume, finalizer))

    def _lock(self, volume: str) -> asyncio.Lock:
        return self._locks.setdefault(volume, asyncio.Lock())

    def _volume_changed(self, old: Object | None, new: Object | None) -> None:
        volume = new or old
        assert volume is not None
        name = name_of(volume)
        if new is None or _finalizer(new) is None:
            self._released.discard(name)
        elif _is_over(new):
            self.work.add(name, mended=is_retry_triggered(old, new))

    async def _volume(self, name: str) -> None:
        volume = self._volumes.get(name)
        finalizer = _finalizer(volume) if volume is not None else None
        if volume is not None and finalizer is not None and _is_over(volume) and self._assignment.answers_for(volume) is not None:
            await self.release(volume, finalizer)


def finalizer_of(driver: str) -> str:
    """Return the finalizer of attachments and attached volumes, as external-attacher spells it."""
    return f"external-attacher/{driver.replace('.', '-')}"


def _finalizer(volume: Object) -> str | None:
    source = volume["spec"].get("csi")
    expected = finalizer_of(source["driver"]) if source else ""
    return expected if has(volume, expected) else None


def _is_over(volume: Object) -> bool:
    """Whether a volume is to go, so that no pod will ask for it to be attached."""
    return "deletionTimestamp" in volume["metadata"] or volume.get("status", {}).get("phase") == "Released"
