"""Says what a cluster would lose with its servers, unless its store is backed up elsewhere."""

from __future__ import annotations

import shlex
from collections.abc import Sequence
from contextlib import suppress

from moorings_core.base.backoff import Backoff
from moorings_core.base.polling import Attempts
from moorings_core.base.terminal.progress import say
from moorings_core.base.threads import in_thread
from moorings_core.clusters.store_backups.scheduled_backup import target_of
from moorings_core.config import installation
from moorings_core.ports.buckets import PARAMETER, BucketUnavailable
from moorings_core.ports.cluster import BackupsConfig
from moorings_core.ports.errors import MooringsError

from .backup_bucket import BackupBucket
from .hosts import Host, servers_of
from .session import Session

LOSS = "With the servers' disks you would lose all objects, Secrets and keys, including those of encrypted volumes"
FIRST_BACKUP_SECONDS = 60.0
DISK_OF = """\
disk_of() {
  path=$1
  while test ! -e "$path"; do path=$(dirname "$path"); done
  lsblk -nrso NAME "$(findmnt -nvo SOURCE -T "$path")" 2>/dev/null | tail -n 1 | grep . || stat -Lc %d "$path"
}
"""
"""Prints the disk below a path's partition or logical volume, or else the number of its file system"""


async def warn_if_unprotected(session: Session, bucket: BackupBucket, hosts: Sequence[Host]) -> None:
    """Raises ScriptFailed."""
    backups = session.config.server.backups
    if bucket.url or backups.scheme or session.config.server.cluster_backups.to:
        return
    remedy = "Set server.backups.to to a bucket or to a directory on other storage"
    if backups.to:
        exposed = [host.name for host in servers_of(hosts) if await _is_on_own_disk(host, backups.to)]
        if not exposed:
            return
        problem = f"the store's backups in {backups.to} are on the same disk as the system or the store of {', '.join(exposed)}"
    elif bucket.obstacle:
        problem = f"the store is not backed up, because it can't have a bucket: {bucket.obstacle}"
        remedy = f"Correct that and set machines.parameters.{PARAMETER} to true, or set server.backups.to"
    else:
        problem = "the store is not backed up"
    say(f"warning: {problem}. {LOSS}. {remedy}, then run `moorings apply -f {session.file.path}`")


async def warn_of_predecessors(session: Session) -> None:
    """Before a cluster's first machine is created, point out the backups of one with its name. Raises MooringsError."""
    cloud = session.cloud
    if cloud and cloud.buckets and not cloud.machines:
        with suppress(BucketUnavailable):
            for url in (await in_thread(cloud.buckets.listed)).values():
                restore = f"`moorings cluster restore -f {session.file.path}` brings that one back instead"
                say(f"warning: this creates an empty cluster, and keeps any backups of an earlier one in {url}; {restore}")


async def await_first_backup(session: Session, bucket: BackupBucket) -> None:
    """Warn unless the bucket gets a backup: a network without a way to the cloud's storage shows only here."""

    def has_backup() -> bool:
        target = target_of(BackupsConfig(bucket.url), session.config)
        return any(target.names() for _ in Attempts(FIRST_BACKUP_SECONDS, Backoff(0.5, 3.0)))

    with suppress(MooringsError):
        if not bucket.url or await in_thread(has_backup):
            return
    say(f"warning: no backup was seen in {bucket.url} yet. {LOSS}. Check with `moorings cluster status -f {session.file.path}`")


async def _is_on_own_disk(host: Host, directory: str) -> bool:
    script = f"{DISK_OF}disk_of {shlex.quote(directory)}; disk_of /; disk_of {installation.SERVER_DATA}\n"
    disk, *own_disks = (await host.connection.read(script)).split()
    return disk in own_disks
