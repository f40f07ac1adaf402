"""Names of scheduled backups, and which of them are kept. Pure."""

import hashlib
import re
from collections.abc import Collection, Iterable
from contextlib import suppress
from datetime import UTC, datetime, timedelta

from moorings_core.ports.cluster import BackupsConfig

STAMP = "%Y%m%dT%H%M%SZ"
ID_LENGTH = 8


def name_of(cluster: str, cluster_id: str, time: datetime) -> str:
    """Return the name of a cluster's backup of that time. The ID tells it from an earlier cluster of the same name."""
    return f"{cluster}-{time:{STAMP}}-{cluster_id[:ID_LENGTH]}.backup"


def backups_of(cluster: str, cluster_id: str, names: Iterable[str], now: datetime) -> dict[str, datetime]:
    """Return the times of a cluster's backups by name, the newest first.

    Those of the future are left out: made while the clock was wrong, they would hold up the schedule and displace all others.
    So are names without an ID, from earlier releases: they may be another cluster's.
    """
    found = {}
    for name in sorted(names, reverse=True):
        if matched := re.fullmatch(rf"{re.escape(cluster)}-(\d{{8}}T\d{{6}}Z)-{re.escape(cluster_id[:ID_LENGTH])}\.backup", name):
            with suppress(ValueError):
                found[name] = datetime.strptime(matched[1], STAMP).replace(tzinfo=UTC)
    return {name: time for name, time in found.items() if time <= now}


def series_id(cluster: str, uid: str, created: datetime, names: Collection[str], now: datetime) -> str:
    """Return the ID for the backups of a store that was created at some time. Usually that is the cluster's UID.

    An empty cluster inherits the UID of what a lost one has left in a cloud. Backups that are older than the store are the lost one's, so
    the new one takes another ID, and neither expires them nor passes for their successor.
    """
    separate = hashlib.sha256(f"{uid} {created:{STAMP}}".encode()).hexdigest()
    has_predecessor = any(time < created for time in backups_of(cluster, uid, names, now).values())
    return separate if has_predecessor or backups_of(cluster, separate, names, now) else uid


def expired(backups: dict[str, datetime], config: BackupsConfig, now: datetime) -> list[str]:
    """Return those beyond the number or the age; never the newest."""
    oldest = now - timedelta(seconds=config.max_age)
    return [name for index, (name, time) in enumerate(backups.items()) if index >= config.keep or (index and time < oldest)]
