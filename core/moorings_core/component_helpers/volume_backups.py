"""Backups of volume data: what the API server, the controllers, the agents and the command line all know of their objects.

A *task* is a VolumeBackup, a VolumeRestore or a RepositoryRequest. One mover pod carries it out and reports in status.mover.
"""

from __future__ import annotations

import re
from calendar import monthrange
from typing import TypedDict
from zoneinfo import ZoneInfo

from moorings_core.ports.objects import Key, Object
from moorings_core.values import cron

GROUP = "storage.moorings.dev"
TASK_PLURALS = {"VolumeBackup": "volumebackups", "VolumeRestore": "volumerestores", "RepositoryRequest": "repositoryrequests"}
PENDING, PREPARING, RUNNING, COMPLETED, FAILED = "Pending", "Preparing", "Running", "Completed", "Failed"
PERIODS = ("last", "hourly", "daily", "weekly", "monthly", "yearly")
"""The fields of a retention policy, named as the --keep-* options of `restic forget`"""
LEAP_YEAR = 2000
PASSWORD = "password"
ACCESS_KEY, SECRET_KEY, SESSION_TOKEN, AUTHORITY = "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN", "ca.crt"
AWS_ENDPOINT = "https://s3.amazonaws.com"
PUBLIC_ENDPOINTS = (AWS_ENDPOINT, "https://storage.googleapis.com")
"""Endpoints that every user may name. Any other one could be a service that only nodes can reach"""
COPIED_RESTIC = "/opt/moorings/restic"
"""Where `cluster create` and `apply` put the file of machines.restic"""
RECENT_RESTIC = r"^restic (0\.(1[89]|[2-9][0-9])|[1-9])"
"""The output of `restic version` from 0.18 on, for `re` and `grep -E`.

0.17 restores non-UTF-8 link targets and has exit codes for causes; 0.18 selects extended attributes and reports errors as JSON.
"""
_SEGMENTS = r"(/(?!\.\.?(/|$))[^/\x00-\x1f\x7f]+)"
_BUCKET = re.compile(r"s3://[a-z0-9][a-z0-9.-]{1,61}[a-z0-9](/(?!\.\.?(/|$))[A-Za-z0-9._=+@-]+)*")
_DIRECTORY = re.compile(f"{_SEGMENTS}+")
_ENDPOINT = re.compile(r"https?://([A-Za-z0-9.-]+|\[[0-9A-Fa-f:.]+\])(:[0-9]{1,5})?")


class BackupEntry(TypedDict):
    """A backup in a repository. size: of the volume; request: of its claim; source: `snapshot` or `live`; node: where it was read."""

    id: str
    time: str
    namespace: str
    claim: str
    volumeMode: str
    accessModes: list[str]
    size: str
    request: str
    source: str
    schedule: str
    node: str
    dataBytes: int
    addedBytes: int


def is_task_reference(owner: Object) -> bool:
    """Whether an owner reference names a task. The group counts, because other products have kinds of these names."""
    return owner["kind"] in TASK_PLURALS and owner.get("apiVersion", "").startswith(f"{GROUP}/")


def task_owner(obj: Object) -> Object | None:
    """Return the owner reference that names a task, if there is one."""
    owners: list[Object] = obj["metadata"].get("ownerReferences") or []
    return next(filter(is_task_reference, owners), None)


def is_finished(task: Object) -> bool:
    """Whether a task has completed or failed."""
    return (task.get("status") or {}).get("phase") in (COMPLETED, FAILED)


def repository_key(obj: Object) -> Key:
    """Return the BackupRepository of a task or a schedule. Only a restore can name one in another namespace."""
    namespace = obj["spec"].get("repositoryNamespace") if obj["kind"] == "VolumeRestore" else None
    return Key(namespace or obj["metadata"]["namespace"], obj["spec"]["repositoryName"])


def secret_names(repository: Object) -> list[str]:
    """Return the Secrets that a BackupRepository names in its namespace."""
    return [name for field in ("passwordSecretName", "credentialsSecretName") if (name := repository["spec"].get(field))]


def is_directory(url: str) -> bool:
    """Whether a repository's address is a directory of the nodes."""
    return url.startswith("/")


def schedule_problem(spec: Object) -> str:
    """Return what is wrong with the cron expression or time zone of a BackupSchedule, or ""."""
    try:
        zone, expression = cron.split_zone(spec["schedule"].strip())
        times = cron.parse(expression)
        ZoneInfo(zone or spec.get("timeZone") or "UTC")
    except (ValueError, KeyError, OSError) as error:
        return f"the schedule {spec['schedule']!r} or its time zone is not valid: {error}"
    if not times.every and not times.either_day and all(min(times.days) > monthrange(LEAP_YEAR, month)[1] for month in times.months):
        return f"the schedule {spec['schedule']!r} is not valid: none of its months has such a day, so it would never run"
    return ""


def address_problem(url: str, endpoint: str) -> str:
    """Return what is wrong with a repository's address, or "". None of restic's other backends passes, since some run programs."""
    if not (_DIRECTORY if is_directory(url) else _BUCKET).fullmatch(url):
        return f"{url[:200]!r} is not a repository address: expected s3://BUCKET/PREFIX or an absolute directory, without `.` or `..`"
    if endpoint and is_directory(url):
        return "a directory has no endpoint"
    if endpoint and not _ENDPOINT.fullmatch(endpoint):
        return f"{endpoint[:200]!r} is not an endpoint: expected https://HOST or http://HOST:PORT, without a path"
    return ""
