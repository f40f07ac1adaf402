"""Persistent disks and hyperdisks: the disks port on Google Compute Engine."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from moorings_cloud.disks.errors import port_errors, with_port_errors
from moorings_cloud.disks.ownership import require_deletable
from moorings_cloud.disks.parameters import NONE
from moorings_cloud.disks.sizes import GIB, read_page, to_gib
from moorings_cloud.disks.waiting import KeyedLocks, until
from moorings_cloud.engine.errors import ResourceNotFound
from moorings_core.ports.disks import Disk, DiskNotFound, DiskRefused, DiskRequest, Disks, DiskSnapshot, Machine, Page, ScannedDisk

from .api import Api, import_client
from .disk_attachments import Attachments
from .disk_claims import claim_of, with_claim
from .disk_creation import Creation
from .disk_limits import limit_of
from .disk_operations import Operations
from .disk_parameters import OWNER_LABEL, is_owned, plan_growth, plan_update
from .disk_paths import Path, Place, parse
from .disk_reads import Reads, source_disk, to_disk
from .disk_snapshots import Snapshots
from .node_disks import GceNodeDisks
from .paths import Json, created, last, machine_of
from .settings import read_settings

GONE = (DiskNotFound, ResourceNotFound)


@with_port_errors
class GceDisks(GceNodeDisks):
    """cluster: value of the owner label; region: where disks without a zone are made; interval: seconds between two reads of one kind;
    patience: seconds for an operation.
    """

    driver = "gce.csi.moorings.dev"

    def __init__(self, api: Api, cluster: str, region: str = "", *, interval: float = 0.5, patience: float = 120.0) -> None:
        self._api, self._cluster, self._patience = api, cluster, patience
        self._region = region
        self._locks = KeyedLocks()
        self._reads = Reads(api, interval)
        self._operations = Operations(api, interval, patience)
        self._creation = Creation(api.project, self._reads, self._operations, cluster, region, patience)
        self._attachments = Attachments(self._reads, self._operations, self._locks, patience)
        self._snapshots = Snapshots(api, self._reads, self._operations, cluster, patience)

    def _path(self, disk_id: str) -> Path:
        return resolve(disk_id, self._api.project, self._region, self._reads)

    def create(self, request: DiskRequest) -> Disk:
        """Make a disk, or return the one of that name."""
        kind, _, handle = request.source.partition(":")
        source = f"volume:{self._path(handle)}" if kind == "volume" else request.source
        with self._locks.hold(f"disk {request.name}"):
            disk = to_disk(self._creation.create(replace(request, source=source)), self._api.project)
        return replace(disk, source=request.source)

    def delete(self, disk_id: str) -> None:
        """Delete a disk, unless another cluster owns it."""
        try:
            disk = self._path(disk_id)
            with self._locks.hold(str(disk)):
                self._operations.settle(disk)
                require_deletable(str(disk), self._reads.existing(disk).get("labels") or {}, OWNER_LABEL, self._cluster)
                self._operations.run(disk, "delete")
        except GONE:
            pass

    def get(self, disk_id: str) -> Disk:
        """Return a disk."""
        path = self._path(disk_id)
        return to_disk(self._reads.existing(path), path.project)

    def list(self, token: str, limit: int) -> Page:
        """Return the disks of this cluster."""
        condition = f'labels.{OWNER_LABEL} = "{self._cluster}"'

        def fetch(theirs: str) -> tuple[Sequence[Json], str]:
            return self._api.page("disks", "aggregated_list", page_token=theirs, limit=limit, filter=condition)

        page = read_page(fetch, token, limit)
        return Page([to_disk(each, self._api.project) for each in page.items], page.token)

    def record_claim(self, disk_id: str, claim: Mapping[str, str]) -> None:
        """Label a disk of this cluster."""
        path = self._path(disk_id)
        with self._locks.hold(str(path)):
            disk = self._reads.existing(path)
            if not is_owned(disk, self._cluster) or claim_of(disk["labels"]) == claim:
                return
            labels = {"labels": with_claim(disk["labels"], claim), "label_fingerprint": disk["labelFingerprint"]}
            body: dict[str, Any] = {f"{path.place.kind}_set_labels_request_resource": labels}
            self._operations.run(path, "set_labels", **body)

    def scan(self) -> Sequence[ScannedDisk]:
        """Return the disks of this cluster with their claims."""
        disks = self._api.list_all("disks", "aggregated_list", filter=f'labels.{OWNER_LABEL} = "{self._cluster}"')
        return [ScannedDisk(to_disk(disk, self._api.project), claim_of(disk["labels"]), created(disk) or 0) for disk in disks]

    def attach(self, disk_id: str, machine_id: str, *, read_only: bool) -> str:
        """Attach a disk and return its device name."""
        return self._attachments.attach(self._path(disk_id), parse(machine_id, "instances"), read_only)

    def detach(self, disk_id: str, machine_id: str) -> None:
        """Detach a disk."""
        try:
            self._attachments.detach(self._path(disk_id), parse(machine_id, "instances"))
        except GONE:
            pass

    def resize(self, disk_id: str, size: int) -> int:
        """Let a disk grow."""
        wanted = to_gib(size)

        def plan(disk: Json) -> dict[str, int]:
            return plan_growth(disk, wanted) if int(disk["sizeGb"]) < wanted else {}

        return int(self._update(disk_id, plan)["sizeGb"]) * GIB

    def modify(self, disk_id: str, parameters: Mapping[str, str]) -> None:
        """Change IOPS and throughput of a hyperdisk. The API can't change a disk's type."""
        self._update(disk_id, lambda disk: plan_update(parameters, disk))

    def _update(self, disk_id: str, plan: Callable[[Json], dict[str, int]]) -> Json:
        """Change the fields of a disk that `plan` returns for its present state, and return it."""
        path = self._path(disk_id)
        with self._locks.hold(str(path)):
            self._operations.settle(path)
            disk = self._reads.existing(path)
            if not (fields := plan(disk)):
                return disk
            if list(fields) == ["sizeGb"]:
                body: dict[str, Any] = {f"{path.service}_resize_request_resource": fields}
                self._operations.run(path, "resize", **body)
            else:
                self._operations.run(path, "update", None, **{name: str(value) for name, value in fields.items()})
            return until(lambda: self._changed(path, plan), self._patience, f"{path} is changed")

    def _changed(self, path: Path, plan: Callable[[Json], dict[str, int]]) -> Json | None:
        disk = self._reads.existing(path)
        return None if plan(disk) else disk

    def snapshot(self, disk_id: str, name: str, tags: Mapping[str, str], parameters: Mapping[str, str] = NONE) -> DiskSnapshot:
        """Make a snapshot, or return the one of that name."""
        return self._snapshots.create(self._path(disk_id), name, tags, parameters)

    def delete_snapshot(self, snapshot_id: str) -> None:
        """Delete a snapshot."""
        try:
            self._snapshots.delete(parse(snapshot_id, "snapshots"))
        except GONE:
            pass

    def snapshots(self, token: str, limit: int, *, disk: str = "", snapshot: str = "") -> Page:
        """Return the snapshots of this cluster."""
        try:
            return self._snapshots.list(token, limit, str(self._path(disk)) if disk else "", snapshot)
        except GONE:
            return Page([])

    def machine(self, provider_id: str) -> Machine:
        """Return the machine of a Node, from gce://PROJECT/ZONE/NAME."""
        machine = machine_of(provider_id)
        path = parse(machine.path if machine else provider_id, "instances")
        instance = self._reads.existing(path)
        attached = [disk for each in instance.get("disks") or () if not each.get("boot") and (disk := source_disk(each))]
        found = self._reads.find_many(attached)
        others = sum(1 for each in attached if each not in found or not is_owned(found[each], self._cluster))
        return Machine(str(path), path.place.name, max(limit_of(last(instance["machineType"])) - others, 1))


@port_errors()
def create(parameters: Mapping[str, Any]) -> Disks:
    """Return the disks of a project. Parameters: those of `settings`, and cluster, the owner label. Takes seconds."""
    settings = read_settings(parameters)
    import_client()  # now, so that the first call doesn't wait for it
    return GceDisks(Api(settings), str(parameters.get("cluster") or "moorings"), settings.region)


def resolve(handle: str, project: str, region: str, reads: Reads) -> Path:
    """Return the disk of a handle; UNSPECIFIED means the driver's project or region. Raises DiskNotFound, DiskRefused.

    Source: gcp-compute-persistent-disk-csi-driver, RepairUnderspecifiedVolumeKey and GetDeviceName.
    """
    text = handle.replace("projects/UNSPECIFIED/", f"projects/{project}/")
    if "/UNSPECIFIED/" not in text:
        return parse(text, "disks")
    if not region:
        raise DiskRefused(f"{handle} does not include the disk's location: set the driver's parameter region")
    path = parse(text.replace("/UNSPECIFIED/", f"/{region}/"), "disks")
    if path.place.kind == "region":
        return path
    candidates = [path._replace(place=Place("zone", zone)) for zone in reads.zones(region, include_down=True)]
    disks = reads.find_many(candidates)
    matches = [candidate for candidate in candidates if candidate in disks]
    if not matches:
        raise DiskNotFound(f"no zone of {region} has a disk {path.name}")
    if len(matches) > 1:
        raise DiskRefused(f"{handle} could be {' or '.join(map(str, matches))}: write the zone into the volume handle")
    return matches[0]
