"""The format of a backup in a repository: a restic snapshot of /data, or of the file /volume, with tags of the form NAME=VALUE.

Anyone with the password can write tags, so they are checked when they are read.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from datetime import UTC, datetime

from moorings_core.component_helpers.volume_backups import BackupEntry
from moorings_core.ports.objects import Object

FORMAT = "moorings-volume=1"
"""The tag of every backup, with the version of this format"""
DEVICE_FILE = "volume"
ACCESS_MODES = ("ReadWriteOnce", "ReadWriteOncePod", "ReadWriteMany", "ReadOnlyMany")
_TAG = re.compile(r"([a-z-]+)=([A-Za-z0-9.+-]{1,253})")


def tag_options(tags: Mapping[str, str]) -> list[str]:
    """Return the options of `restic backup` that write tags."""
    return ["--tag", selector(tags)]


def selector(tags: Mapping[str, str]) -> str:
    """Return the value of --tag for the backups that have all of some tags."""
    return ",".join([FORMAT, *(f"{name}={value}" for name, value in tags.items() if value)])


def tags_of(snapshot: Object) -> dict[str, str]:
    """Return the well-formed tags of a snapshot."""
    return {match[1]: match[2] for tag in snapshot.get("tags") or () if (match := _TAG.fullmatch(tag))}


def entry_of(snapshot: Object) -> BackupEntry:
    """Return a backup, given its item in the output of `restic snapshots --json`."""
    tags = tags_of(snapshot)
    summary = snapshot.get("summary") or {}
    return {
        "id": snapshot["id"],
        "time": time_of(snapshot).strftime("%Y-%m-%dT%H:%M:%SZ"),
        "namespace": tags.get("namespace", "")[:63],
        "claim": tags.get("claim", ""),
        "volumeMode": "Block" if tags.get("mode") == "Block" else "Filesystem",
        "accessModes": [mode for mode in ACCESS_MODES if mode in tags.get("access", "").split("+")],
        "size": tags.get("size", "")[:20],
        "request": tags.get("request", "")[:20],
        "source": "snapshot" if tags.get("source") == "snapshot" else "live",
        "schedule": tags.get("schedule", ""),
        "node": tags.get("node", ""),
        "dataBytes": min(summary.get("total_bytes_processed", 0), 1 << 62),
        "addedBytes": min(summary.get("data_added_packed", 0), 1 << 62),
    }


def time_of(snapshot: Object) -> datetime:
    """Return when a backup began."""
    return datetime.fromisoformat(snapshot["time"]).astimezone(UTC)
