"""Attaching EBS volumes to instances and detaching them.

EC2 answers at once and works on, so each call ends only when the volume says so. A volume has one call at a time; what an earlier call or
an earlier process has begun shows as "attaching" or "detaching", and is waited for.
"""

from __future__ import annotations

from collections.abc import Sequence

from moorings_cloud.disks.errors import TookTooLong
from moorings_cloud.disks.waiting import KeyedLocks, until
from moorings_cloud.engine.errors import InvalidConfiguration, OutcomeUnknown, ResourceInUse, ResourceNotFound
from moorings_core.ports.disks import DiskError, DiskInUse, DiskNotFound

from .client import Api, Item
from .disk_device_names import DeviceNames
from .disk_limits import Limits
from .disk_reads import Attachment, Reads, attachments

TRIES = 5


class Attachments:
    """patience: seconds for an attachment or detachment; AWS calls a volume stuck that is attaching for longer."""

    def __init__(self, api: Api, reads: Reads, limits: Limits, locks: KeyedLocks, patience: float) -> None:
        self._api, self._reads, self._limits, self._locks, self._patience = api, reads, limits, locks, patience
        self._names = DeviceNames()

    def attach(self, volume_id: str, instance_id: str) -> str:
        """Attach a volume and return its device name. Raises DiskInUse, DiskNotFound, DiskQuota."""
        with self._locks.hold(volume_id):
            mine = self._free(volume_id, instance_id)
            if mine is None:
                self._start(volume_id, instance_id)
            return self._finish(volume_id, instance_id)

    def detach(self, volume_id: str, instance_id: str) -> None:
        """Detach a volume."""
        with self._locks.hold(volume_id):
            self._detach(volume_id, instance_id)

    def _free(self, volume_id: str, instance_id: str) -> Attachment | None:
        """Wait until no other instance has a volume, and return its attachment to this one. Raises DiskInUse."""

        def look() -> tuple[Attachment | None] | None:
            volume = self._reads.existing_volume(volume_id)
            mine = _find(volume, instance_id)
            if mine and mine.state in ("detaching", "busy"):
                return None
            others = [each for each in attachments(volume) if each.instance != instance_id]
            if not others or volume.get("MultiAttachEnabled"):
                return (mine,)
            self._expect_release(volume_id, others)
            return None

        try:
            return until(look, self._patience, f"{volume_id} is detached")[0]
        except TookTooLong as error:
            raise DiskInUse(str(error)) from error

    def _expect_release(self, volume_id: str, others: Sequence[Attachment]) -> None:
        """Raise DiskInUse unless all these attachments end by themselves: terminated instances count as detached."""
        for each in others:
            if each.state in ("detaching", "busy"):
                continue
            if self._reads.instance(each.instance) is not None:
                raise DiskInUse(f"{volume_id} is attached to {each.instance}")
            self._ask_to_detach(volume_id, each.instance)

    def _start(self, volume_id: str, instance_id: str) -> None:
        """Ask EC2 to attach a volume under a free device name."""
        instance = self._reads.instance(instance_id)
        if instance is None:
            raise DiskNotFound(f"there is no instance {instance_id}")
        in_use = {each["DeviceName"] for each in instance.get("BlockDeviceMappings") or ()}
        card = self._limits.card(instance)
        for _ in range(TRIES):
            name = self._names.take(instance_id, in_use)
            try:
                with self._locks.hold(instance_id, -1):
                    self._api.call("ec2", "attach_volume", VolumeId=volume_id, InstanceId=instance_id, Device=name, **card)
                return
            except InvalidConfiguration as error:
                if "in use" not in str(error):
                    raise
                self._names.refused(instance_id, name)
            except (ResourceInUse, OutcomeUnknown) as error:
                # An answer was lost: this call's, or that of one before it.
                if self._appears(volume_id, instance_id):
                    return
                if isinstance(error, ResourceInUse):
                    raise
        raise DiskError(f"{instance_id} refuses device names for {volume_id}")

    def _appears(self, volume_id: str, instance_id: str) -> bool:
        try:
            until(
                lambda: _find(self._reads.existing_volume(volume_id), instance_id),
                min(self._patience, 5),
                f"{volume_id} appears on {instance_id}",
            )
        except TookTooLong:
            return False
        return True

    def _finish(self, volume_id: str, instance_id: str) -> str:
        """Wait until a volume is attached, and return its device name. One that is stuck is detached again."""
        seen: list[Attachment] = []

        def look() -> str | None:
            mine = _find(self._reads.existing_volume(volume_id), instance_id)
            if mine:
                seen.append(mine)
            elif seen:
                raise DiskError(f"{instance_id} has released {volume_id}")
            return mine.device if mine and mine.state == "attached" else None

        try:
            return until(look, self._patience, f"{volume_id} is attached to {instance_id}")
        except TookTooLong:
            if seen:
                self._names.refused(instance_id, seen[-1].device)
            self._detach(volume_id, instance_id)
            raise

    def _detach(self, volume_id: str, instance_id: str) -> None:
        volume = self._reads.volume(volume_id)
        if volume is None or self._reads.instance(instance_id) is None:
            return
        mine, others = _find(volume, instance_id), attachments(volume)
        if mine is None and others and not volume.get("MultiAttachEnabled"):
            return  # EC2 attaches it to one instance only, so it can't be on its way to this one
        if mine is None or mine.state not in ("detaching", "busy"):
            self._ask_to_detach(volume_id, instance_id)  # also without an attachment: one may have begun a moment ago
        until(lambda: self._is_detached(volume_id, instance_id) or None, self._patience, f"{volume_id} is detached from {instance_id}")
        if mine:
            self._names.released(instance_id, mine.device)

    def _is_detached(self, volume_id: str, instance_id: str) -> bool:
        volume = self._reads.volume(volume_id)
        return volume is None or _find(volume, instance_id) is None or self._reads.instance(instance_id) is None

    def _ask_to_detach(self, volume_id: str, instance_id: str) -> None:
        try:
            self._api.call("ec2", "detach_volume", VolumeId=volume_id, InstanceId=instance_id)
        except (ResourceInUse, ResourceNotFound):
            pass  # it isn't attached there, which EC2 calls an incorrect state


def _find(volume: Item, instance_id: str) -> Attachment | None:
    return next((each for each in attachments(volume) if each.instance == instance_id), None)
