"""Snapshots of EBS volumes.

CreateSnapshot has no client token, so a snapshot is found again by its name tag, also where the answer to the call was lost.
"""

from collections.abc import Mapping

from moorings_cloud.disks.errors import TookTooLong
from moorings_cloud.disks.waiting import KeyedLocks, until
from moorings_cloud.engine.errors import OutcomeUnknown
from moorings_core.ports.disks import DiskError, DiskExists, DiskSnapshot, Page

from .client import Api, Item
from .disk_creation import LOOK_SECONDS, own_tags
from .disk_parameters import plan_snapshot
from .disk_reads import Reads, list_page, to_snapshot
from .tags import CLUSTER, pairs

TRIES = 3


class Snapshots:
    """cluster: value of the owner tag; patience: seconds in which a new snapshot has to appear."""

    def __init__(self, api: Api, reads: Reads, cluster: str, patience: float) -> None:
        self._api, self._reads, self._cluster, self._patience = api, reads, cluster, patience
        self._locks = KeyedLocks()

    def create(self, volume_id: str, name: str, tags: Mapping[str, str], parameters: Mapping[str, str]) -> DiskSnapshot:
        """Return the snapshot of a name, made if there is none. Raises DiskExists, DiskNotFound, DiskRefused, DiskQuota."""
        more = plan_snapshot(parameters)
        with self._locks.hold(name):
            found = self._reads.snapshot_named(name) or self._make(volume_id, name, {**tags, **more})
        if found["VolumeId"] != volume_id:
            raise DiskExists(f"there is {found['SnapshotId']} named {name}, of {found['VolumeId']}")
        return to_snapshot(found)

    def _make(self, volume_id: str, name: str, tags: Mapping[str, str]) -> Item:
        own = pairs(own_tags(tags, self._cluster, name))
        specification = [{"ResourceType": "snapshot", "Tags": own}]
        for _ in range(TRIES):
            try:
                made = self._api.call("ec2", "create_snapshot", VolumeId=volume_id, Description=name, TagSpecifications=specification)
                # The next call has to find it, or it would make another one.
                return self._look_again(name, self._patience) or {**made, "Tags": own}
            except OutcomeUnknown:
                if found := self._look_again(name, min(self._patience, LOOK_SECONDS)):
                    return found
        raise DiskError(f"EC2 does not respond to requests for snapshots of {volume_id}")

    def _look_again(self, name: str, seconds: float) -> Item | None:
        try:
            return until(lambda: self._reads.snapshot_named(name), seconds, f"{name} appears")
        except TookTooLong:
            return None

    def list(self, token: str, limit: int, volume_id: str, snapshot_id: str) -> Page:
        """Return this cluster's snapshots, those of a volume, or one."""
        filters = {f"tag:{CLUSTER}": [self._cluster]}
        if volume_id:
            filters["volume-id"] = [volume_id]
        if snapshot_id:
            filters = {"snapshot-id": [snapshot_id]}
        page = list_page(self._api, "describe_snapshots", "Snapshots", filters, token, limit)
        return Page([to_snapshot(each) for each in page.items], page.token)
