"""Keeps a VolumeSnapshotClass and a VolumeGroupSnapshotClass for each entry of `storage` whose driver can take such snapshots.

None of them is a default, so a snapshot that names no class resolves only to what its user has chosen.
"""

from __future__ import annotations

import asyncio
from collections.abc import Collection, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass

from yaml import YAMLError

from moorings_core.base.component_helpers import csi_secrets
from moorings_core.base.component_helpers.snapshot_classes import (
    GENERATED,
    SnapshotSupport,
    generated_name,
    is_generated,
    support_annotation,
)
from moorings_core.base.log import get_logger
from moorings_core.client.informer import Informer
from moorings_core.client.keyed_worker import KeyedWorker
from moorings_core.client.lookup import delete_exactly
from moorings_core.client.resources import CONFIG_MAPS, CSI_NODES, VOLUME_GROUP_SNAPSHOT_CLASSES, VOLUME_SNAPSHOT_CLASSES
from moorings_core.config import ConfigError, cluster_map
from moorings_core.config.parameters import capabilities
from moorings_core.kubernetes.api.bootstrap import storage_objects
from moorings_core.ports.client import Client
from moorings_core.ports.cluster import StorageConfig
from moorings_core.ports.errors import AlreadyExists, NotFound
from moorings_core.ports.objects import Object, Resource, annotation_of, annotations_of, name_of
from moorings_core.ports.parameters import Capability
from moorings_core.volumes.planning.driver_set import NodeDriver, driver_of_entry, running

from .class_plan import differing_fields
from .server import stored_config

log = get_logger(__name__)
SYNC_SECONDS = 600.0


@dataclass(frozen=True, slots=True)
class ClassKind:
    """One of the two kinds of class, and how backends and nodes say that they offer it."""

    resource: Resource
    secret: str
    capability: Capability
    supports: Collection[str]


KINDS = (
    ClassKind(VOLUME_SNAPSHOT_CLASSES, csi_secrets.SNAPSHOTTER, Capability.SNAPSHOTS, (SnapshotSupport.SINGLE, SnapshotSupport.GROUPS)),
    ClassKind(VOLUME_GROUP_SNAPSHOT_CLASSES, csi_secrets.GROUP_SNAPSHOTTER, Capability.GROUP_SNAPSHOTS, (SnapshotSupport.GROUPS,)),
)


class SnapshotClasses:
    """Follows the stored cluster file and the nodes' reports. Several servers may run it at once."""

    def __init__(self, client: Client) -> None:
        self._client = client

    async def run(self) -> None:
        """Work until cancelled."""
        self._file = Informer(self._client, CONFIG_MAPS, namespace=cluster_map.NAMESPACE, fields=f"metadata.name={cluster_map.NAME}")
        self._csi_nodes = Informer(self._client, CSI_NODES)
        self._work: KeyedWorker[None] = KeyedWorker("snapshot classes", self._reconcile)
        self._file.on_change(self._file_changed)
        self._csi_nodes.on_change(self._node_changed)
        async with asyncio.TaskGroup() as tasks:
            for informer in (self._file, self._csi_nodes):
                tasks.create_task(informer.run())
                await informer.synced(SYNC_SECONDS)
            await self._work.run()

    def _file_changed(self, old: Object | None, new: Object | None) -> None:
        if old is None or new is None or old.get("data") != new.get("data"):
            self._work.add(None)

    def _node_changed(self, old: Object | None, new: Object | None) -> None:
        before = annotations_of(old) if old else {}
        after = annotations_of(new) if new else {}
        if any(key.startswith(support_annotation("")) for key, _ in before.items() ^ after.items()):
            self._work.add(None)

    async def _reconcile(self, _: None) -> None:
        config_map = self._file.get(cluster_map.NAME, cluster_map.NAMESPACE)
        if config_map is None:
            return
        try:
            storage = (await stored_config(self._client, config_map)).storage
        except (ConfigError, YAMLError, KeyError) as error:
            log.warning("the cluster's configuration is invalid, snapshot classes stay as they are", error=str(error))
            return
        for kind in KINDS:
            wanted = {name_of(each): each for each in wanted_classes(kind, storage, self._csi_nodes.items.values())}
            with suppress(NotFound):  # an administrator has deleted the kind's CRD
                await self._keep(kind.resource, wanted)

    async def _keep(self, resource: Resource, wanted: dict[str, Object]) -> None:
        for live in (await self._client.list(resource)).items:
            if is_generated(live) and differing_fields(live, wanted.get(name_of(live), {}), ("driver", "parameters")):
                await delete_exactly(self._client, resource, live)
            else:
                wanted.pop(name_of(live), None)
        for missing in wanted.values():
            with suppress(AlreadyExists):
                await self._client.create(resource, missing)


def wanted_classes(kind: ClassKind, storage: Sequence[StorageConfig], csi_nodes: Collection[Object]) -> Iterator[Object]:
    """Yield the classes of a kind that the entries of `storage` get. Pure."""
    drivers = running(storage, {})
    for entry in storage:
        storage_class = storage_objects(entry)[0][1]
        name = storage_class["provisioner"]
        if _is_declared(kind, drivers.get(name)) or _is_reported(kind, name, csi_nodes):
            yield {
                "apiVersion": kind.resource.api_version,
                "kind": kind.resource.kind,
                "metadata": {"name": generated_name(entry.name), "labels": {GENERATED: "true"}},
                "driver": name,
                "deletionPolicy": "Delete",
                "parameters": _secret_parameters(kind, entry, storage_class),
            }


def _is_declared(kind: ClassKind, driver: NodeDriver | None) -> bool:
    return driver is not None and kind.capability in (capabilities("storage", driver.backend, driver.parameters) or ())


def _is_reported(kind: ClassKind, driver: str, csi_nodes: Iterable[Object]) -> bool:
    """Only nodes know the file system below a pool, and a foreign driver. One that can't take a snapshot would never answer."""
    reports = {annotation_of(csi_node, support_annotation(driver)) for csi_node in csi_nodes} - {""}
    return bool(reports) and reports.issubset(kind.supports)


def _secret_parameters(kind: ClassKind, entry: StorageConfig, storage_class: Object) -> dict[str, str]:
    """Snapshots take the credentials with which volumes are created. A passphrase is of no use to them."""
    if any(parameter.secret and parameter.secret.only_if for parameter in driver_of_entry(entry).declared.parameters):
        return {}
    parameters = {}
    for part in ("name", "namespace"):
        template = storage_class["parameters"].get(f"{csi_secrets.PREFIX}{csi_secrets.PROVISIONER}-secret-{part}", "")
        template = template.replace("${pvc.namespace}", "${" + kind.resource.kind.lower().removesuffix("class") + ".namespace}")
        if not template or "${pv" in template:  # snapshots have no variables for a claim or a volume
            return {}
        parameters[f"{csi_secrets.PREFIX}{kind.secret}-secret-{part}"] = template
    return parameters
