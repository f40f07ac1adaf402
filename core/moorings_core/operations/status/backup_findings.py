"""The lines of `moorings cluster status` about backups of volumes."""

from __future__ import annotations

import shlex
from collections.abc import Collection, Iterator, Sequence
from datetime import datetime

from moorings_core.client.paging import pages_of
from moorings_core.client.resources import BACKUP_REPOSITORIES, BACKUP_SCHEDULES, VOLUME_BACKUPS
from moorings_core.component_helpers.volume_backups import FAILED, is_finished, repository_key
from moorings_core.controllers.volumes.backups.schedules import overdue_message, overdue_time
from moorings_core.ports.client import Client
from moorings_core.ports.errors import NotFound
from moorings_core.ports.objects import Key, Object, key_of

from .cluster_findings import Finding

AREA = "volumes"


async def volume_backups(client: Client, now: datetime) -> list[Finding]:
    """Return the findings about backups; none on a server of a release without them. Raises ApiError."""
    try:
        schedules = [schedule async for schedule in pages_of(client, BACKUP_SCHEDULES)]
        backups = [backup async for backup in pages_of(client, VOLUME_BACKUPS)]
        repositories = {key_of(repository) async for repository in pages_of(client, BACKUP_REPOSITORIES)}
    except NotFound:
        return []
    problems = [*_failures(backups, repositories), *_overdue(schedules, backups, now)]
    active = sum(not schedule["spec"].get("suspend") for schedule in schedules)
    summary = Finding(AREA, f"{active} backup schedules are on time, {len(schedules) - active} suspended")
    return problems or ([summary] if schedules else [])


def _failures(backups: Sequence[Object], repositories: Collection[Key]) -> Iterator[Finding]:
    """Yield the claims whose last backup to a repository has failed, or could not apply its retention.

    If that repository is no longer connected, a later backup to any other one takes its place.
    """
    finished = sorted(filter(is_finished, backups), key=lambda each: int(each["metadata"]["resourceVersion"]))
    finished.sort(key=lambda each: each["status"]["completionTime"])
    last = {(each["metadata"]["namespace"], each["spec"]["claimName"], each["spec"]["repositoryName"]): each for each in finished}
    newest = {(each["metadata"]["namespace"], each["spec"]["claimName"]): each for each in finished}
    for (namespace, claim, repository), backup in sorted(last.items()):
        is_connected = repository_key(backup) in repositories
        if not is_connected and backup is not newest[namespace, claim]:
            continue
        status = backup["status"]
        again = f"moorings volume backup {claim} -n {namespace} --to {repository if is_connected else 'ADDRESS'}"
        dismissal = f"kubectl -n {namespace} delete volumebackup {backup['metadata']['name']}"
        if status["phase"] == FAILED:
            text = f"the backup of {namespace}/{claim} failed at {status['completionTime']}: {status.get('reason')}: {status['message']}"
            yield Finding(AREA, text, f"remove the cause, then {again}; or dismiss it: {dismissal}")
        elif warning := (status.get("mover") or {}).get("warning"):
            yield Finding(AREA, f"the backup of {namespace}/{claim} was taken, but {warning}", "the schedule's next backup tries again")


def _overdue(schedules: Sequence[Object], backups: Sequence[Object], now: datetime) -> Iterator[Finding]:
    by_schedule: dict[str, list[Object]] = {}
    for backup in backups:
        by_schedule.setdefault((backup["spec"].get("schedule") or {}).get("uid", ""), []).append(backup)
    for schedule in schedules:
        deadline = overdue_time(schedule)
        if deadline is not None and deadline <= now:
            metadata = schedule["metadata"]
            message = overdue_message(schedule, by_schedule.get(metadata["uid"], []))
            text = f"BackupSchedule {metadata['namespace']}/{metadata['name']} is overdue: {message}"
            cause = f"remove the cause (kubectl -n {metadata['namespace']} get volumebackups)"
            yield Finding(AREA, text, f"{cause}, then wait for its next time or run it now: {_command_of(schedule)}")


def _command_of(schedule: Object) -> str:
    """Return the command that takes a backup for a schedule, and leaves its settings as they are."""
    spec = schedule["spec"]
    words = [spec["claimName"], "-n", schedule["metadata"]["namespace"], "--to", spec["repositoryName"], "--schedule", spec["schedule"]]
    flags = [flag for field, flag in (("live", "--live"), ("trustTimestamps", "--trust-timestamps")) if spec.get(field)]
    return shlex.join(["moorings", "volume", "backup", *words, *flags])
