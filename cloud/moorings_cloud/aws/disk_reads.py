"""What EC2 has: volumes, instances, modifications and snapshots. Threads that ask at the same time share a call."""

from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from moorings_cloud.disks.batch import Batch
from moorings_cloud.disks.sizes import GIB, read_page
from moorings_core.ports.disks import Disk, DiskNotFound, DiskSnapshot, Page

from .client import Api, Item, matching
from .tags import CLUSTER, RESOURCE, of_pairs

MOST_VALUES = 200
"""Values that a filter may have"""


class Reads:
    """cluster: value of the owner tag; interval: seconds between two calls of one kind."""

    def __init__(self, api: Api, cluster: str, interval: float) -> None:
        self._api, self._cluster = api, cluster
        self._volumes = Batch(self._read_volumes, size=MOST_VALUES, interval=interval)
        self._named_volumes = Batch(self._read_named_volumes, size=MOST_VALUES, interval=interval)
        self._named_snapshots = Batch(self._read_named_snapshots, size=MOST_VALUES, interval=interval)
        self._instances = Batch(self._read_instances, size=MOST_VALUES, interval=interval)
        self._modifications = Batch(self._read_modifications, size=MOST_VALUES, interval=interval)

    def volume(self, volume_id: str) -> Item | None:
        """Return a volume, or None once it is deleted."""
        found = self._volumes.get(volume_id)
        return found if found and found["State"] not in ("deleting", "deleted") else None

    def volumes(self, ids: Sequence[str]) -> Sequence[Item]:
        """Return those of the volumes that exist."""
        found = self._volumes.get_many(ids)
        return [found[each] for each in ids if each in found]

    def existing_volume(self, volume_id: str) -> Item:
        """Return a volume. Raises DiskNotFound."""
        if (found := self.volume(volume_id)) is None:
            raise DiskNotFound(f"there is no volume {volume_id}")
        return found

    def volume_named(self, name: str) -> Item | None:
        """Return this cluster's volume of a name: the oldest, if there are several."""
        alive = [each for each in self._named_volumes.get(name) or () if each["State"] not in ("deleting", "deleted", "error")]
        return min(alive, key=lambda each: (each["CreateTime"], each["VolumeId"]), default=None)

    def snapshot(self, snapshot_id: str) -> Item | None:
        """Return a snapshot of any owner."""
        return next(iter(self._list("describe_snapshots", "Snapshots", {"snapshot-id": [snapshot_id]})), None)

    def snapshot_named(self, name: str) -> Item | None:
        """Return this cluster's snapshot of a name: the oldest, if there are several."""
        alive = [each for each in self._named_snapshots.get(name) or () if each["State"] != "error"]
        return min(alive, key=lambda each: (each["StartTime"], each["SnapshotId"]), default=None)

    def instance(self, instance_id: str) -> Item | None:
        """Return an instance, or None where it is terminated."""
        found = self._instances.get(instance_id)
        return found if found and found["State"]["Name"] != "terminated" else None

    def modification(self, volume_id: str) -> Item | None:
        """Return the last modification of a volume."""
        return self._modifications.get(volume_id)

    def _list(self, operation: str, key: str, filters: Mapping[str, Sequence[str]], **more: Any) -> Sequence[Item]:
        return list(self._api.items("ec2", operation, key, Filters=matching(filters), **more))

    def _read_volumes(self, ids: Sequence[str]) -> Mapping[str, Item]:
        # A filter, because VolumeIds fails for all where one is gone.
        return {each["VolumeId"]: each for each in self._list("describe_volumes", "Volumes", {"volume-id": ids})}

    def _read_named_volumes(self, names: Sequence[str]) -> Mapping[str, Sequence[Item]]:
        return _by_name(self._list("describe_volumes", "Volumes", {f"tag:{CLUSTER}": [self._cluster], f"tag:{RESOURCE}": names}))

    def _read_named_snapshots(self, names: Sequence[str]) -> Mapping[str, Sequence[Item]]:
        filters = {f"tag:{CLUSTER}": [self._cluster], f"tag:{RESOURCE}": names}
        return _by_name(self._list("describe_snapshots", "Snapshots", filters, OwnerIds=["self"]))

    def _read_instances(self, ids: Sequence[str]) -> Mapping[str, Item]:
        reservations = self._list("describe_instances", "Reservations", {"instance-id": ids})
        return {each["InstanceId"]: each for reservation in reservations for each in reservation["Instances"]}

    def _read_modifications(self, ids: Sequence[str]) -> Mapping[str, Item]:
        found = self._list("describe_volumes_modifications", "VolumesModifications", {"volume-id": ids})
        return {each["VolumeId"]: each for each in sorted(found, key=lambda each: each["StartTime"])}


class Attachment(NamedTuple):
    """Where a volume is. state: attaching, attached, detaching or busy."""

    instance: str
    state: str
    device: str


def attachments(volume: Item) -> Sequence[Attachment]:
    """Return the present attachments of a volume."""
    found = [Attachment(each.get("InstanceId", ""), each["State"], each.get("Device", "")) for each in volume.get("Attachments") or ()]
    return [each for each in found if each.state != "detached"]


def list_page(api: Api, operation: str, key: str, filters: Mapping[str, Sequence[str]], token: str, limit: int) -> Page:
    """Return a part of a listing for the port. EC2 takes no less than 5 items for a page."""
    size = {"MaxResults": min(max(limit, 5), 500)} if limit else {}
    return read_page(lambda theirs: api.page("ec2", operation, key, theirs, Filters=matching(filters), **size), token, limit)


def read_tags(item: Item) -> dict[str, str]:
    """Return the tags of anything."""
    return of_pairs(item.get("Tags"))


def to_disk(volume: Item) -> Disk:
    """Return a volume as the port has it."""
    snapshot, volume_id = volume.get("SnapshotId"), volume.get("SourceVolumeId")
    return Disk(
        id=volume["VolumeId"],
        name=read_tags(volume).get(RESOURCE, ""),
        size=volume["Size"] * GIB,
        zones=(volume["AvailabilityZone"],),
        attached=tuple(each.instance for each in attachments(volume) if each.state != "attaching"),
        source=f"volume:{volume_id}" if volume_id else f"snapshot:{snapshot}" if snapshot else "",
        has_noise=bool(volume.get("Encrypted")),
    )


def to_snapshot(snapshot: Item) -> DiskSnapshot:
    """Return a snapshot as the port has it."""
    return DiskSnapshot(
        id=snapshot["SnapshotId"],
        name=read_tags(snapshot).get(RESOURCE, ""),
        disk=snapshot["VolumeId"],
        size=snapshot["VolumeSize"] * GIB,
        created=snapshot["StartTime"].timestamp(),
        ready=snapshot["State"] == "completed",
    )


def _by_name(items: Sequence[Item]) -> Mapping[str, Sequence[Item]]:
    named: dict[str, list[Any]] = {}
    for each in items:
        named.setdefault(read_tags(each).get(RESOURCE, ""), []).append(each)
    return named
