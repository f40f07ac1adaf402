"""Snapshots of disks in Compute Engine."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from moorings_cloud.disks.ownership import require_deletable
from moorings_cloud.disks.sizes import read_page
from moorings_cloud.disks.waiting import KeyedLocks, until
from moorings_cloud.engine.errors import ResourceExists
from moorings_core.ports.disks import DiskError, DiskExists, DiskSnapshot, Page

from .api import Api
from .api_errors import operation_error
from .disk_operations import Operation, Operations
from .disk_parameters import OWNER_LABEL, is_owned, plan_snapshot
from .disk_paths import GLOBAL, Path, parse, resource_name
from .disk_reads import Reads, to_snapshot
from .paths import Json


class Snapshots:
    """cluster: value of the owner label; patience: seconds until a snapshot has the disk's content."""

    def __init__(self, api: Api, reads: Reads, operations: Operations, cluster: str, patience: float) -> None:
        self._api, self._reads, self._operations, self._cluster, self._patience = api, reads, operations, cluster, patience
        self._locks = KeyedLocks()

    def create(self, disk: Path, name: str, tags: Mapping[str, str], parameters: Mapping[str, str]) -> DiskSnapshot:
        """Return the snapshot of a name, made if there is none. Raises DiskExists, DiskNotFound, DiskRefused, DiskQuota."""
        fields = plan_snapshot(parameters, self._cluster, tags)
        path = Path(disk.project, GLOBAL, "snapshots", resource_name(name))
        with self._locks.hold(str(path)):
            if self._reads.find(path) is None:
                operation = self._begin(path, {**fields, "name": path.name, "source_disk": str(disk)})
            else:
                operation = None
            found = until(lambda: self._taken(path, operation), self._patience, f"{path} is taken")
        if parse(found["sourceDisk"], "disks") != disk or not is_owned(found, self._cluster):
            raise DiskExists(f"there is {path}, of {found['sourceDisk']}")
        return to_snapshot(found, disk.project)

    def _begin(self, path: Path, resource: Mapping[str, Any]) -> Operation | None:
        try:
            return self._operations.begin(path, "insert", snapshot_resource=resource)
        except ResourceExists:
            return None

    def _taken(self, path: Path, operation: Operation | None) -> Json | None:
        """Return a snapshot as soon as it has the disk's content; it may be uploaded for hours then."""
        found = self._reads.find(path)
        if found and found["status"] in ("UPLOADING", "READY"):
            return found
        if operation and (ended := self._operations.ended(operation)) and (error := operation_error(ended)):
            raise error
        if found and found["status"] == "FAILED":
            raise DiskError(f"Compute Engine did not create {path}")
        return None

    def delete(self, path: Path) -> None:
        """Delete a snapshot, unless another cluster owns it."""
        require_deletable(str(path), self._reads.existing(path).get("labels") or {}, OWNER_LABEL, self._cluster)
        self._operations.run(path, "delete")

    def list(self, token: str, limit: int, disk: str, snapshot: str) -> Page:
        """Return this cluster's snapshots, those of a disk, or one."""
        if snapshot:
            path = parse(snapshot, "snapshots")
            found = self._reads.find(path)
            return Page([to_snapshot(found, path.project)] if found else [])
        project = parse(disk, "disks").project if disk else self._api.project
        # Snapshots have their disk as a URL whose beginning differs, and such an expression can't be combined with one for labels.
        condition = f"sourceDisk eq .*/{parse(disk, 'disks')}" if disk else f'labels.{OWNER_LABEL} = "{self._cluster}"'

        def fetch(theirs: str) -> tuple[Sequence[Json], str]:
            items, following = self._api.page("snapshots", project=project, page_token=theirs, limit=limit, filter=condition)
            return [each for each in items if is_owned(each, self._cluster)], following

        page = read_page(fetch, token, limit)
        return Page([to_snapshot(each, project) for each in page.items], page.token)
