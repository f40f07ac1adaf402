"""Tells the restore of a lost cluster from that of a copy, which gets its own UID beside an original that still runs."""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import partial
from http import HTTPStatus
from pathlib import Path

import yaml

from moorings_core.base.threads import in_thread
from moorings_core.client.admin_client import connected
from moorings_core.client.resources import CONFIG_MAPS
from moorings_core.clusters.keys.certificates import ADMIN
from moorings_core.clusters.lifecycle.api_access import ApiAccess
from moorings_core.clusters.lifecycle.cloud_machines import CloudMachines
from moorings_core.clusters.lifecycle.cluster_text import ClusterFile
from moorings_core.clusters.lifecycle.copy_identity import is_copy_of, new_copy_uid
from moorings_core.clusters.lifecycle.errors import Refused
from moorings_core.clusters.lifecycle.session import Options, open_session
from moorings_core.ports.errors import ApiError
from moorings_core.ports.objects import Key, uid_of

from .archive import Archive

COPY_MARK = Key("kube-system", "moorings-copy")
"""The ConfigMap of a copy that release 0.4 has restored, which has the UID of its original"""


@dataclass(frozen=True, slots=True)
class Identity:
    """uid: that of the restored cluster. original_url: where the backup's cluster still answers, or ""."""

    uid: str
    is_copy: bool = False
    original_url: str = ""


async def identify(file: ClusterFile, archive: Archive, original_url: str, options: Options, *, wants_copy: bool) -> Identity:
    """Return which cluster the file's machines are to run. Only reads. Raises MooringsError."""
    if not (original_url or wants_copy):
        return Identity(archive.uid)
    present = await _present_uid(file, options)
    if present == archive.uid and not wants_copy:
        return Identity(archive.uid, original_url=original_url)
    if present == archive.uid:
        advice = "a copy needs other hosts, or in a cloud another metadata.name"
        raise Refused(f"the machines of {file.path} are those of the original: {advice}")
    uid = present if is_copy_of(present, archive.uid) else new_copy_uid(archive.uid)
    return Identity(uid, is_copy=True, original_url=original_url)


async def find_original(archive: Archive, url: str, directory: Path) -> str:
    """Return the URL at which the backup's cluster answers this machine, or "". url: where it did so before, if that is known."""
    if ADMIN not in archive.keys:
        return ""
    kubeconfig = archive.keys[ADMIN].decode()
    url = url or yaml.safe_load(kubeconfig)["clusters"][0]["cluster"]["server"]
    access = ApiAccess(kubeconfig, directory / "original.kubeconfig")
    access.write(access.kubeconfig, url)
    return url if await access.answers() else ""


async def is_serving(archive: Archive, url: str, directory: Path) -> bool:
    """Whether the server at the original's URL may still serve. One that has lost etcd's majority answers, but is not ready."""
    access = ApiAccess(archive.keys[ADMIN].decode(), directory / "original.kubeconfig")
    access.write(access.kubeconfig, url)
    try:
        response = await connected(access.kubeconfig, lambda client: client.raw("GET", "/readyz"))
    except (ApiError, OSError):
        return True
    return response.status != HTTPStatus.INTERNAL_SERVER_ERROR


def lineage_of(archive: Archive) -> str:
    """Return what tells a cluster's backups from those of others: its UID, or that of the mark of a copy."""
    mark = archive.get(CONFIG_MAPS, COPY_MARK.name, COPY_MARK.namespace)
    return uid_of(mark) if mark else archive.uid


async def _present_uid(file: ClusterFile, options: Options) -> str:
    if file.config.machines.pools:
        cloud = await in_thread(partial(CloudMachines, file, dry_run=True))
        return cloud.uid if cloud.exists else ""
    async with open_session(file, replace(options, dry_run=True)) as session:
        await session.survey(session.listed_targets())
        return session.uid
