"""The format of a backup in a repository: a restic snapshot of /data, or of the file /volume, with tags of the form NAME=VALUE.

A backup with the tag `seal` belongs to a set, or was read during a pause. It counts only when a *note* of the kind SEAL names it,
which is written once all backups are known to be of one instant. Notes are snapshots whose content is in their tags.
Anyone with the password can write tags, so they are checked when they are read.
"""

import re
from collections.abc import Mapping
from datetime import UTC, datetime

from moorings_core.ports import timestamps
from moorings_core.ports.objects import Object
from moorings_core.volumes.volume_backups import OK, BackupEntry

FORMAT = "moorings-volume=1"
"""The tag of every backup, with the version of this format"""
DRAFT = "moorings-draft=1"
"""The tag of a round that only uploads data ahead of a pause"""
# The tags of notes. That on damage with the highest `serial` names the snapshots that lack data
SEAL = "moorings-seal=1"
DAMAGE = "moorings-damage=1"

MEMBER = "member="
DEVICE_FILE = "volume"
ACCESS_MODES = ("ReadWriteOnce", "ReadWriteOncePod", "ReadWriteMany", "ReadOnlyMany")
_TAG = re.compile(r"([a-z-]+)=([A-Za-z0-9.+-]{1,253})")


def selector(tags: Mapping[str, str], kind: str = FORMAT) -> str:
    """Return the value of --tag for the backups that have all of some tags."""
    return ",".join([kind, *(f"{name}={value}" for name, value in tags.items() if value)])


def tags_of(snapshot: Object) -> dict[str, str]:
    """Return the well-formed tags of a snapshot."""
    return {match[1]: match[2] for tag in snapshot.get("tags") or () if (match := _TAG.fullmatch(tag))}


def members_of(note: Object) -> set[str]:
    """Return the IDs of the snapshots that a note names."""
    return {tag.removeprefix(MEMBER) for tag in note["tags"] if tag.startswith(MEMBER)}


def number(tags: Mapping[str, str], name: str) -> int:
    """Return the value of a numeric tag, or 0."""
    text = tags.get(name, "")
    return min(int(text), 1 << 62) if text.isdigit() else 0


def entry_of(snapshot: Object, state: str = OK) -> BackupEntry:
    """Return a backup, given its item in the output of `restic snapshots --json`."""
    tags = tags_of(snapshot)
    summary = snapshot.get("summary") or {}
    return {
        "id": snapshot["id"],
        "time": timestamps.stamp(time_of(snapshot)),
        "namespace": tags.get("namespace", "")[:63],
        "claim": tags.get("claim", ""),
        "volumeMode": "Block" if tags.get("mode") == "Block" else "Filesystem",
        "accessModes": [mode for mode in ACCESS_MODES if mode in tags.get("access", "").split("+")],
        "size": tags.get("size", "")[:20],
        "request": tags.get("request", "")[:20],
        "source": tags["source"] if tags.get("source") in ("snapshot", "paused") else "live",
        "schedule": tags.get("schedule", ""),
        "node": tags.get("node", ""),
        "dataBytes": min(summary.get("total_bytes_processed", 0), 1 << 62),
        "addedBytes": min(summary.get("data_added_packed", 0) + number(tags, "draft-bytes"), 1 << 62),
        "claimUID": tags.get("claim-uid", "")[:36],
        "storageClass": tags.get("class", ""),
        "encrypted": tags.get("encrypted") == "true",
        "set": tags.get("set", "")[:64],
        "setSize": number(tags, "set-size"),
        "wholeNamespace": tags.get("whole-namespace") == "true",
        "state": state,
    }


def time_of(snapshot: Object) -> datetime:
    """Return when a backup began."""
    return datetime.fromisoformat(snapshot["time"]).astimezone(UTC)
