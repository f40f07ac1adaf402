"""EBS volumes: the disks port on AWS."""

import re
from collections.abc import Mapping, Sequence
from typing import Any

from moorings_cloud.disks.errors import with_port_errors
from moorings_cloud.disks.ownership import require_deletable
from moorings_cloud.disks.parameters import NONE
from moorings_cloud.disks.sizes import GIB, to_gib
from moorings_cloud.disks.waiting import KeyedLocks, until
from moorings_cloud.engine.errors import ResourceNotFound
from moorings_core.ports.disks import (
    Disk,
    DiskNotFound,
    DiskRequest,
    Disks,
    DiskSnapshot,
    Machine,
    Page,
    ScannedDisk,
)

from .client import Api, Item, matching
from .disk_attachments import Attachments
from .disk_creation import Creation
from .disk_limits import Limits
from .disk_modifications import Modifications
from .disk_parameters import plan_change
from .disk_reads import Reads, list_page, read_tags, to_disk
from .disk_snapshots import Snapshots
from .node_disks import EbsNodeDisks
from .tags import CLUSTER, pairs

CLAIM = "claim.moorings.dev/"
"""Prefix of the tags that record a volume's claim"""
_PROVIDER_ID = re.compile(r"(?:aws:///[^/]*/)?(i-[0-9a-f]+)")
_VOLUME_ID = re.compile(r"vol-[0-9a-f]+")
_SNAPSHOT_ID = re.compile(r"snap-[0-9a-f]+")


@with_port_errors
class EbsDisks(EbsNodeDisks):
    """cluster: value of the owner tag; interval: seconds between two reads of one kind; patience: seconds for what EC2 does after an
    answer; merge: seconds for which a change of a volume waits for others.
    """

    driver = "aws.csi.moorings.dev"

    def __init__(self, api: Api, cluster: str, *, interval: float = 0.5, patience: float = 120.0, merge: float = 2.0) -> None:
        self._api, self._cluster, self._patience = api, cluster, patience
        self._locks = KeyedLocks()
        self._reads = Reads(api, cluster, interval)
        self._limits = Limits(api, self._reads)
        self._creation = Creation(api, self._reads, cluster, patience)
        self._attachments = Attachments(api, self._reads, self._limits, self._locks, patience)
        self._modifications = Modifications(api, self._reads, merge, patience)
        self._snapshots = Snapshots(api, self._reads, cluster, patience)

    def create(self, request: DiskRequest) -> Disk:
        """Make a volume, or return the one of that name."""
        with self._locks.hold(f"volume {request.name}"):
            return to_disk(self._creation.create(request))

    def delete(self, disk_id: str) -> None:
        """Delete a volume, unless another cluster owns it."""
        if not _VOLUME_ID.fullmatch(disk_id):
            return
        with self._locks.hold(disk_id):
            if (volume := self._reads.volume(disk_id)) is None:
                return
            require_deletable(disk_id, read_tags(volume), CLUSTER, self._cluster)
            try:
                self._api.call("ec2", "delete_volume", VolumeId=disk_id)
            except ResourceNotFound:
                return
            until(lambda: True if self._reads.volume(disk_id) is None else None, self._patience, f"{disk_id} is deleted")

    def get(self, disk_id: str) -> Disk:
        """Return a volume."""
        return to_disk(self._reads.existing_volume(disk_id))

    def list(self, token: str, limit: int) -> Page:
        """Return the volumes of this cluster."""
        filters = {f"tag:{CLUSTER}": [self._cluster]}
        page = list_page(self._api, "describe_volumes", "Volumes", filters, token, limit)
        return Page([to_disk(each) for each in page.items], page.token)

    def record_claim(self, disk_id: str, claim: Mapping[str, str]) -> None:
        """Tag a volume of this cluster. Fields that are gone are emptied, so that one call changes the whole record."""
        volume = self._reads.existing_volume(disk_id)
        if read_tags(volume).get(CLUSTER) != self._cluster:
            return
        # Also if the tags look right: EC2's reads may not show the previous call yet.
        fields = {**dict.fromkeys(_claim_of(volume), ""), **claim}
        self._api.call("ec2", "create_tags", Resources=[disk_id], Tags=pairs({CLAIM + name: value for name, value in fields.items()}))

    def scan(self) -> Sequence[ScannedDisk]:
        """Return the volumes of this cluster with their claims."""
        volumes = self._api.items("ec2", "describe_volumes", "Volumes", Filters=matching({f"tag:{CLUSTER}": [self._cluster]}))
        alive = [volume for volume in volumes if volume["State"] not in ("deleting", "deleted", "error")]
        return [ScannedDisk(to_disk(volume), _claim_of(volume), volume["CreateTime"].timestamp()) for volume in alive]

    def attach(self, disk_id: str, machine_id: str, *, read_only: bool) -> str:
        """Attach a volume and return its device name. EBS has no read-only attachments: such a volume is mounted read-only."""
        return self._attachments.attach(disk_id, machine_id)

    def detach(self, disk_id: str, machine_id: str) -> None:
        """Detach a volume."""
        self._attachments.detach(disk_id, machine_id)

    def resize(self, disk_id: str, size: int) -> int:
        """Let a volume grow."""
        return int(self._modifications.change(disk_id, {"Size": to_gib(size)})["Size"]) * GIB

    def modify(self, disk_id: str, parameters: Mapping[str, str]) -> None:
        """Change type, IOPS, throughput and tags."""
        change = plan_change(parameters, self._reads.existing_volume(disk_id)["Size"])
        if change.values:
            self._modifications.change(disk_id, change.values)
        if change.tags:
            self._api.call("ec2", "create_tags", Resources=[disk_id], Tags=pairs(change.tags))
        if change.removed_tags:
            self._api.call("ec2", "delete_tags", Resources=[disk_id], Tags=[{"Key": key} for key in change.removed_tags])

    def snapshot(self, disk_id: str, name: str, tags: Mapping[str, str], parameters: Mapping[str, str] = NONE) -> DiskSnapshot:
        """Make a snapshot, or return the one of that name."""
        return self._snapshots.create(disk_id, name, tags, parameters)

    def delete_snapshot(self, snapshot_id: str) -> None:
        """Delete a snapshot, unless another cluster owns it."""
        if _SNAPSHOT_ID.fullmatch(snapshot_id) and (snapshot := self._reads.snapshot(snapshot_id)):
            require_deletable(snapshot_id, read_tags(snapshot), CLUSTER, self._cluster)
            try:
                self._api.call("ec2", "delete_snapshot", SnapshotId=snapshot_id)
            except ResourceNotFound:
                pass

    def snapshots(self, token: str, limit: int, *, disk: str = "", snapshot: str = "") -> Page:
        """Return the snapshots of this cluster."""
        if (disk and not _VOLUME_ID.fullmatch(disk)) or (snapshot and not _SNAPSHOT_ID.fullmatch(snapshot)):
            return Page([])  # EC2's filters know wildcards
        return self._snapshots.list(token, limit, disk, snapshot)

    def machine(self, provider_id: str) -> Machine:
        """Return the instance of a Node, from aws:///ZONE/i-..."""
        match = _PROVIDER_ID.fullmatch(provider_id)
        instance = self._reads.instance(match[1]) if match else None
        if instance is None:
            raise DiskNotFound(f"there is no instance {provider_id}")
        return Machine(instance["InstanceId"], instance["Placement"]["AvailabilityZone"], self._limits.count(instance))


def _claim_of(volume: Item) -> dict[str, str]:
    return {key.removeprefix(CLAIM): value for key, value in read_tags(volume).items() if key.startswith(CLAIM) and value}


def create(parameters: Mapping[str, Any]) -> Disks:
    """Return the disks of an account in a region. Parameters: region, endpoint, cluster (its UID, for the owner tag)."""
    return EbsDisks(
        Api(str(parameters.get("region") or ""), str(parameters.get("endpoint") or "")), str(parameters.get("cluster") or "moorings")
    )
