"""Keeps a restored copy from harming an original that still runs. Both have the same UID, so storage can't tell them apart."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

import yaml

from moorings_core.base.component_helpers.node_removal import pinned_values
from moorings_core.base.terminal.plans import Method, PlanStep
from moorings_core.client.resources import BACKUP_SCHEDULES, CONFIG_MAPS, PERSISTENT_VOLUMES
from moorings_core.clusters.keys.certificates import ADMIN
from moorings_core.clusters.lifecycle.api_access import ApiAccess
from moorings_core.config.storage_choice import is_cloud_disks
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.losses import enumeration
from moorings_core.ports.objects import Key, name_of, uid_of

from .archive import Archive
from .claims import driver_of
from .classes import own_drivers
from .nodes import Fates

COPY_MARK = Key("kube-system", "moorings-copy")


async def find_original(archive: Archive, url: str, directory: Path) -> str:
    """Return the URL at which the backup's cluster answers this machine, or "". url: where it did so before, if that is known."""
    if ADMIN not in archive.keys:
        return ""
    kubeconfig = archive.keys[ADMIN].decode()
    url = url or yaml.safe_load(kubeconfig)["clusters"][0]["cluster"]["server"]
    access = ApiAccess(kubeconfig, directory / "original.kubeconfig")
    access.write(access.kubeconfig, url)
    return url if await access.answers() else ""


def copy_step(archive: Archive, config: ClusterConfig, fates: Fates, url: str) -> PlanStep:
    """Return the step that says what a copy shares with its original. The archive is not rewritten yet. Pure."""
    shared = [f"the nodes {enumeration(sorted(fates.kept))}"] if fates.kept else []
    if volumes := _shared_volumes(archive, config, fates):
        shared.append(f"the volumes {enumeration(volumes)}")
    before = archive.config
    if config.server.backups.scheme and config.server.backups.to == before.server.backups.to:
        shared.append("server.backups.to")
    if config.cloud.backend != "none" and config.cloud == before.cloud:
        shared.append("the addresses of load balancers")
    refusals = [f"both clusters would use {item}: stop the original, or give the copy its own in the file" for item in shared]
    notes = ["the restored cluster is a copy, whose BackupSchedules are suspended"]
    return PlanStep("original cluster", f"still answers at {url}", Method.KEEP, refusals=refusals, notes=notes)


def lineage_of(archive: Archive) -> str:
    """Return what tells a cluster's backups from those of others: its UID, or that of the mark of a copy."""
    mark = archive.get(CONFIG_MAPS, COPY_MARK.name, COPY_MARK.namespace)
    return uid_of(mark) if mark else archive.uid


def mark_as_copy(archive: Archive) -> None:
    """Keep a copy's backups from replacing those of the original, or passing for its newest."""
    archive.add(CONFIG_MAPS, {"metadata": COPY_MARK._asdict()})
    for schedule in archive.all(BACKUP_SCHEDULES):
        schedule["spec"]["suspend"] = True


def _shared_volumes(archive: Archive, config: ClusterConfig, fates: Fates) -> Sequence[str]:
    """A cloud's disks are never shared: in the same account, the original's machines would have been found."""
    before = archive.config
    backends = {entry.backend for entry in config.storage if not is_cloud_disks(entry.backend)}
    reachable = own_drivers(
        replace(before, storage=tuple(entry for entry in before.storage if entry.backend in backends)), archive.cluster_file
    )
    separate = own_drivers(before, archive.cluster_file) - reachable
    remote = [
        volume for volume in archive.all(PERSISTENT_VOLUMES) if not pinned_values(volume) & fates.lost and "hostPath" not in volume["spec"]
    ]
    return [name_of(volume) for volume in remote if driver_of(volume) not in separate]
