"""Changes of size, type, IOPS and throughput of EBS volumes in use.

EBS allows few changes of a volume in a day and none while one is under way, so what is asked for at almost the same time goes into one
call.
Source: Amazon EBS Elastic Volumes, in the EBS user guide.
"""

from __future__ import annotations

import time
from collections.abc import Mapping
from concurrent.futures import Future
from threading import Lock
from typing import Any

from moorings_cloud.disks.waiting import KeyedLocks, until
from moorings_cloud.engine.errors import OutcomeUnknown
from moorings_core.ports.disks import DiskError

from .client import Api, Item
from .disk_parameters import GROWING_IOPS_TAG, IOPS_TAG, fit_iops
from .disk_reads import Reads, read_tags

TRIES = 3
Values = Mapping[str, Any]


class _Merged:
    def __init__(self) -> None:
        self.values: dict[str, Any] = {}
        self.done: Future[Item] = Future()


class Modifications:
    """merge: seconds for which a change waits for others of the same volume; patience: seconds for EBS to carry one out."""

    def __init__(self, api: Api, reads: Reads, merge: float, patience: float) -> None:
        self._api, self._reads, self._merge, self._patience = api, reads, merge, patience
        self._lock, self._locks = Lock(), KeyedLocks()
        self._gathering: dict[str, _Merged] = {}

    def change(self, volume_id: str, values: Values) -> Item:
        """Return a volume once it has at least the Size, and the VolumeType, Iops and Throughput, that are given.

        Raises DiskError while EBS allows no further change, DiskNotFound, DiskRefused, DiskQuota.
        """
        with self._lock:
            mine = self._gathering.get(volume_id)
            first = mine is None or any(mine.values.get(name, value) != value for name, value in values.items())
            if mine is None or first:
                mine = self._gathering[volume_id] = _Merged()
            mine.values.update(values)
        if first:
            self._carry_out(volume_id, mine)
        return mine.done.result()

    def _carry_out(self, volume_id: str, merged: _Merged) -> None:
        time.sleep(self._merge)
        with self._lock:
            if self._gathering.get(volume_id) is merged:
                del self._gathering[volume_id]
        try:
            with self._locks.hold(volume_id, self._patience):
                merged.done.set_result(self._apply(volume_id, merged.values))
        except BaseException as error:
            merged.done.set_exception(error)

    def _apply(self, volume_id: str, values: Values) -> Item:
        for _ in range(TRIES):
            self._wait(volume_id)
            volume = self._reads.existing_volume(volume_id)
            if not (rest := missing(volume, values)):
                return volume
            try:
                self._api.call("ec2", "modify_volume", VolumeId=volume_id, **with_iops(volume, rest))
            except OutcomeUnknown:
                continue  # whether it has begun is seen by the next look
            self._wait(volume_id)
            return until(lambda: self._reached(volume_id, values), self._patience, f"{volume_id} is changed")
        raise DiskError(f"EC2 does not respond to requests to modify {volume_id}")

    def _reached(self, volume_id: str, values: Values) -> Item | None:
        volume = self._reads.existing_volume(volume_id)
        return None if missing(volume, values) else volume

    def _wait(self, volume_id: str) -> None:
        """Wait until a change that is under way takes effect. What EBS calls optimizing goes on for hours, with the new values in force."""

        def look() -> bool | None:
            last = self._reads.modification(volume_id)
            return None if last and last["ModificationState"] == "modifying" else True

        until(look, self._patience, f"the last change of {volume_id} takes effect")


def missing(volume: Item, values: Values) -> dict[str, Any]:
    """Return the values that a volume doesn't have yet; it never shrinks. Pure."""
    return {name: value for name, value in values.items() if (volume[name] < value if name == "Size" else volume.get(name) != value)}


def with_iops(volume: Item, values: Values) -> Values:
    """Add the IOPS of a volume that grows, where its class lets them follow the size. Pure."""
    tags = read_tags(volume)
    if "Size" not in values or "Iops" in values or tags.get(GROWING_IOPS_TAG) != "true":
        return values
    kind = values.get("VolumeType", volume["VolumeType"])
    return {**values, "Iops": fit_iops(kind, values["Size"], int(tags.get(IOPS_TAG, "0")) * values["Size"], raised=True)}
