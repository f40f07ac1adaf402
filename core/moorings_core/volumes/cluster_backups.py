"""The record of a cluster's backups, in a ConfigMap: `cluster backup` and its schedule write it, and status and metrics read it."""

from __future__ import annotations

import json
from collections.abc import Callable
from dataclasses import asdict, dataclass
from datetime import UTC, datetime

from moorings_core.base import release
from moorings_core.client.editing import only_for, retry_on_conflict
from moorings_core.client.lookup import find
from moorings_core.client.resources import CONFIG_MAPS
from moorings_core.kubernetes.controllers.cron_schedule import Schedule
from moorings_core.ports import timestamps
from moorings_core.ports.client import Client
from moorings_core.ports.objects import Object

NAME = "moorings-backups"
NAMESPACE = "kube-system"
FIELD = "record"


@dataclass(frozen=True, slots=True)
class BackupRecord:
    """Times are RFC 3339, and "" stands for never.

    Attributes:
        scheduled_since: When a server first had a schedule.
        started: When the last run began.
        runner: A random ID of that run, until it ends.
        heartbeat: A number that the run keeps raising.
        problem: Why the last run has left no complete backup.
        completed: When the objects of the last complete backup were read.
        backup: The ID and the place of that backup.
    """

    scheduled_since: str = ""
    started: str = ""
    runner: str = ""
    heartbeat: int = 0
    problem: str = ""
    completed: str = ""
    backup: str = ""

    @classmethod
    def of(cls, config_map: Object) -> BackupRecord:
        """Return a ConfigMap's record. One that can't be read counts as empty, and the next backup replaces it."""
        try:
            stored = json.loads(config_map["data"][FIELD])
            empty = asdict(cls())
            return cls(**{name: type(value)(stored.get(name, value)) for name, value in empty.items()})
        except (AttributeError, KeyError, TypeError, ValueError):
            return cls()

    def data(self) -> dict[str, str]:
        """Return the data of its ConfigMap."""
        return {FIELD: json.dumps({"format": release.FORMATS["recovery"], **asdict(self)})}


def next_time(schedule: str, last: str) -> datetime:
    """Return when a valid schedule is due after a time. Without that time it is due at once."""
    after = timestamps.parse(last)
    return (Schedule.parse(schedule).after(after) if after else None) or datetime.now(UTC)


async def read_record(client: Client) -> BackupRecord:
    """Raises ApiError."""
    return BackupRecord.of(await _config_map(client))


async def edit_record(client: Client, edit: Callable[[BackupRecord], BackupRecord]) -> BackupRecord:
    """Change the record atomically, and return the result. Raises ApiError, and what `edit` raises."""

    async def attempt() -> BackupRecord:
        config_map = await _config_map(client)
        record = edit(BackupRecord.of(config_map))
        data = record.data()
        if config_map:
            await client.patch(CONFIG_MAPS, NAME, NAMESPACE, only_for(config_map, {"data": data}))
        else:
            await client.create(CONFIG_MAPS, {"metadata": {"name": NAME, "namespace": NAMESPACE}, "data": data})
        return record

    return await retry_on_conflict(attempt)


async def _config_map(client: Client) -> Object:
    return await find(client, CONFIG_MAPS, NAME, NAMESPACE) or {}
