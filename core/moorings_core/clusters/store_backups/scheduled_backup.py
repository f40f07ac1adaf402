"""One run of the backup schedule, in a process of its own: it has all objects in memory several times, which the server must not.

    python -m moorings_core.clusters.store_backups.scheduled_backup DATA < cluster.yaml

It prints the time of the newest backup in seconds since 1970, or says on stderr why there is no new one.
"""

import asyncio
import sys
from datetime import UTC, datetime
from pathlib import Path
from typing import cast

from moorings_core.config import load_text, named_paths
from moorings_core.config.backends import registered
from moorings_core.kubernetes.store import active_store, backup
from moorings_core.kubernetes.store.cluster_identity import creation_time
from moorings_core.kubernetes.store.store_choice import existing_store, read_store
from moorings_core.kubernetes.store.verification import verified_archive
from moorings_core.ports.backup import BackupTarget
from moorings_core.ports.cluster import BackupsConfig, ClusterConfig
from moorings_core.ports.errors import MooringsError

from .backup_directory import DirectoryTarget
from .backup_retention import backups_of, expired, name_of, series_id


def run(config: ClusterConfig, data: Path, now: datetime) -> datetime:
    """Make a backup unless the newest is young enough, delete those that have expired, and return the time of the newest."""
    schedule = config.server.backups
    target = target_of(schedule, config)
    uid, page = asyncio.run(read_store(config, data))
    names = target.names()
    cluster = series_id(config.name, uid, asyncio.run(_creation_time(config, data)), names, now)
    known = backups_of(config.name, cluster, names, now)
    if not known or (now - max(known.values())).total_seconds() >= schedule.every:
        name = name_of(config.name, cluster, now)
        _store(target, name, asyncio.run(verified_archive(page, data / "pki")))
        known = {name: now} | known
    for name in expired(known, schedule, now):
        target.delete(name)
    return max(known.values())


def target_of(config: BackupsConfig, cluster: ClusterConfig | None = None) -> BackupTarget:
    """Return the target that `to` names. Raises UnknownBackend, BrokenBackend."""
    if not config.scheme:
        named_paths.share(Path(config.to), create=True)
        return DirectoryTarget(Path(config.to))
    backend = registered("backup", config.scheme)
    if cluster and hasattr(backend, "create_in_cloud"):
        return cast("BackupTarget", backend.create_in_cloud(config, cluster.cloud.backend, cluster.cloud.parameters))
    return cast("BackupTarget", backend.create(config))


async def _creation_time(config: ClusterConfig, data: Path) -> datetime:
    async with existing_store(data, active_store.load(data, config.server.store)) as store:
        return await creation_time(store)


def _store(target: BackupTarget, name: str, archive: bytes) -> None:
    target.put(name, archive)
    if target.get(name) != archive:
        target.delete(name)
        raise backup.BadBackup(f"{name} differs from what was written when read back")


if __name__ == "__main__":
    try:
        newest = run(load_text(sys.stdin.buffer.read().decode()), Path(sys.argv[1]), datetime.now(UTC).replace(microsecond=0))
    except (MooringsError, OSError) as error:
        sys.exit(str(error))
    sys.stdout.write(f"{newest.timestamp()}\n")
