"""What a running cluster has created by itself: load balancers, routes, disks and snapshots. They carry its UID."""

from __future__ import annotations

import asyncio
import uuid
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from functools import partial

from moorings_cloud.engine.errors import ResourceNotFound
from moorings_cloud.engine.infrastructure import infrastructure
from moorings_cloud.engine.stacks import Stacks
from moorings_cloud.engine.teardown import attempt_all, delete_stacks
from moorings_cloud.gce.api import Api, Request
from moorings_cloud.gce.disk_parameters import OWNER_LABEL, is_owned
from moorings_cloud.gce.disk_paths import GLOBAL, Path
from moorings_cloud.gce.disk_reads import path_of
from moorings_cloud.gce.paths import last
from moorings_cloud.gce.provider import GceProvider
from moorings_core.ports.provisioning import CloudResource

from .blueprint import Blueprint
from .project import poll, unless_busy

PATIENCE = 120.0
"""Seconds for which a resource that is in use is tried again. Nothing lingers on Compute Engine once its users are deleted"""


class Leftovers:
    """Those of one cluster."""

    def __init__(self, api: Api, blueprint: Blueprint) -> None:
        self._api = api
        self._blueprint = blueprint

    @contextmanager
    def _stacks(self) -> Iterator[Stacks]:
        """Alias ranges are left out: they go with their machines, and have no owner mark."""
        types = GceProvider(self._blueprint.settings, self._blueprint.uid, self._api).types
        with infrastructure("gce", {name: kind for name, kind in types.items() if name != "alias-range"}) as stacks:
            yield stacks

    def resources(self) -> list[CloudResource]:
        """Return all of them."""
        with self._stacks() as stacks:
            asyncio.run(stacks.refresh())
            observed = [resource for stack in sorted(stacks.inventory.stacks) for resource in stacks.inventory.stack(stack)]
        network = [CloudResource(resource.type.replace("-", " "), resource.name, resource.stack) for resource in observed]
        return [*network, *self._storage().values()]

    def delete_network_resources(self) -> None:
        """Delete load balancers and routes, and last what the Services share. Raises CloudError."""

        with self._stacks() as stacks:
            asyncio.run(stacks.refresh())
            asyncio.run(delete_stacks(stacks, PATIENCE))

    def delete_storage(self, *, skips_attached: bool = False) -> None:
        """Delete data disks and snapshots. Raises CloudError, with the reason if one stays in use."""
        paths = self._storage(skips_attached=skips_attached)
        attempt_all(partial(poll, partial(self._try_delete, path), PATIENCE, f"{path} is deleted") for path in paths)

    def _try_delete(self, path: Path) -> bool | None:
        fields = {**path.place.fields(), path.collection.removesuffix("s"): path.name}
        with unless_busy(), suppress(ResourceNotFound):
            self._api.write(path.service, "delete", Request(str(uuid.uuid4())), **fields)
        return None if self._api.list_all(path.service, **path.place.fields(), filter=f'name = "{path.name}"') else True

    def _storage(self, *, skips_attached: bool = False) -> dict[Path, CloudResource]:
        uid, project = self._blueprint.uid, self._api.project
        condition = f'labels.{OWNER_LABEL} = "{uid}"'
        resources = {}
        for disk in self._api.reachable("disks", filter=condition).items:
            if is_owned(disk, uid) and not (skips_attached and disk.get("users")):
                path = path_of(disk, project)
                resources[path] = CloudResource("disk", path.name, f"{disk['sizeGb']} GiB {last(disk['type'])}, {path.place.name}")
        for snapshot in self._api.list_all("snapshots", filter=condition):
            if is_owned(snapshot, uid):
                detail = f"of a disk of {snapshot['diskSizeGb']} GiB"
                resources[Path(project, GLOBAL, "snapshots", snapshot["name"])] = CloudResource("snapshot", snapshot["name"], detail)
        return resources
