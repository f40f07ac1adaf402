"""The cluster file as servers get it: the user's, with what only the installation knows filled in."""

from __future__ import annotations

import os
from collections.abc import Collection, Mapping
from dataclasses import dataclass, replace
from pathlib import Path
from typing import cast

import yaml

from moorings_core.base.addresses import url_host
from moorings_core.base.terminal.progress import say
from moorings_core.clusters.restarts.settings import settings_of, with_settings
from moorings_core.config import read
from moorings_core.config.cluster_file import with_store
from moorings_core.config.machines_checks import server_count
from moorings_core.config.validation import validate
from moorings_core.ports.cluster import ClusterBackupsConfig, ClusterConfig, StoreConfig
from moorings_core.ports.machines import SshConfig
from moorings_core.ports.provisioning import ClusterSettings

from .errors import Refused

BACKUPS = "server.backups"
CLUSTER_BACKUPS = "server.clusterBackups"
ETCD_PKI = "/etc/moorings/etcd"
ETCD_CLIENT_PORT = 2379
ETCD_PEER_PORT = 2380


@dataclass(frozen=True, slots=True)
class ClusterFile:
    """A valid file with machines. ssh: as in the file, with absolute paths."""

    path: Path
    text: str
    config: ClusterConfig
    ssh: SshConfig

    @classmethod
    def load(cls, path: Path, text: str | None = None, *, is_in_use: bool = False) -> ClusterFile:
        """is_in_use: the file only identifies an existing cluster, see `validate`. Raises ConfigError, Refused, OSError."""
        text = read(path) if text is None else text
        config, warnings = validate(text, str(path), is_on_server=False, is_in_use=is_in_use)
        if not (config.machines.hosts or config.machines.pools):
            raise Refused(f"{path} has no machines: add machines.hosts or machines.pools (see docs/guides/clusters.md)")
        for warning in warnings:
            say(f"warning: {warning}")
        return cls(path, _without_lab(text), config, _resolved(config.machines.ssh, path))

    @property
    def restic_files(self) -> list[Path]:
        """Those of machines.restic. Relative paths start at the cluster file's directory."""
        return [self.path.parent / os.path.expanduser(path) for path in self.config.machines.restic]


def has_own_etcd(config: ClusterConfig) -> bool:
    """Whether the servers get an etcd of their own: there are several, and the file names no other."""
    return server_count(config.machines) > 1 and "endpoints" not in config.server.store.parameters


def needs_bucket(config: ClusterConfig) -> bool:
    """Whether the scheduled backups of the whole cluster go to its own bucket."""
    schedule = config.server.cluster_backups
    return schedule.server_identity and not schedule.to


def repository_url(schedule: ClusterBackupsConfig, bucket: str) -> str:
    """Return the repository of a schedule, or "" if it is off. bucket: the cluster's own."""
    return f"{bucket}/cluster" if schedule.server_identity and not schedule.to else schedule.to.rstrip("/")


def schedule_password_file(file: ClusterFile) -> Path | None:
    """Return the file with the password of server.clusterBackups, if one is named."""
    name = file.config.server.cluster_backups.password_file
    return file.path.parent / os.path.expanduser(name) if name else None


def store_on(servers: Collection[str], parameters: Mapping[str, object]) -> StoreConfig:
    """Return the store for the etcd on the servers at these addresses."""
    endpoints = [f"https://{url_host(address)}:{ETCD_CLIENT_PORT}" for address in sorted(servers)]
    keys = {"ca": f"{ETCD_PKI}/ca.crt", "cert": f"{ETCD_PKI}/member.crt", "key": f"{ETCD_PKI}/member.key"}
    return StoreConfig("etcd", {**parameters, "endpoints": endpoints, **keys})


def completed(file: ClusterFile, servers: Collection[str], settings: ClusterSettings, bucket: str = "") -> str:
    """Return the text for the cluster. servers: their addresses. bucket: for backups, if the file names no place."""
    text = file.text if file.config.server.backups.to else _with_bucket(file.text, bucket)
    if needs_bucket(file.config):
        schedule = cast("Mapping[str, object]", settings_of(text, [CLUSTER_BACKUPS])[CLUSTER_BACKUPS])
        text = with_settings(text, {CLUSTER_BACKUPS: {**schedule, "to": repository_url(file.config.server.cluster_backups, bucket)}})
    if has_own_etcd(file.config):
        text = with_store(text, "etcd", store_on(servers, file.config.server.store.parameters).parameters)
    if settings == ClusterSettings():
        return text
    tree = yaml.safe_load(text)
    if settings.cloud_section is not None:
        del tree["machines"]  # its pools are valid only with a cloud that creates machines
        return yaml.safe_dump(tree | {"cloud": dict(settings.cloud_section)}, sort_keys=False)
    for name in settings.creator_only:
        (tree["cloud"].get("parameters") or {}).pop(name, None)
    disks = [entry for entry in tree.get("storage") or () if entry.get("backend") == file.config.cloud.backend]
    for section, defaults in ((tree["cloud"], settings.cloud), *((entry, settings.storage) for entry in disks)):
        if defaults:
            section["parameters"] = {**defaults, **(section.get("parameters") or {})}
    return yaml.safe_dump(tree, sort_keys=False)


def _with_bucket(text: str, bucket: str) -> str:
    """Without a bucket, the schedule that the file has for it is left out."""
    schedule = cast("Mapping[str, object]", settings_of(text, [BACKUPS])[BACKUPS] or {})
    return with_settings(text, {BACKUPS: {**schedule, "to": bucket} if bucket else None})


def _without_lab(text: str) -> str:
    """A section `lab` would give hosts a lab's timers and its open Pod Security."""
    tree = yaml.safe_load(text)
    return yaml.safe_dump({key: value for key, value in tree.items() if key != "lab"}, sort_keys=False) if "lab" in tree else text


def _resolved(ssh: SshConfig, cluster_file: Path) -> SshConfig:
    """Relative paths start at the cluster file's directory."""

    def absolute(path: str) -> str:
        return os.path.abspath(cluster_file.parent / os.path.expanduser(path)) if path else ""

    return replace(
        ssh,
        identity_file=absolute(ssh.identity_file),
        config_file=absolute(ssh.config_file),
        known_hosts_file=absolute(ssh.known_hosts_file),
    )
