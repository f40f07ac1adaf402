"""Finds the backups of volumes that runs have left which did not get as far as a backup of the cluster. Pure."""

import hashlib
import secrets
from collections.abc import Iterable, Sequence

from moorings_core.volumes.backup_sets import SET_ID_DIGITS
from moorings_core.volumes.volume_backups import OK, BackupEntry

MARK_DIGITS = SET_ID_DIGITS // 2


def new_set_id(cluster: str) -> str:
    """Return an ID whose second half shows that its set is for a backup of this cluster, whatever else the repository has."""
    return secrets.token_hex((SET_ID_DIGITS - MARK_DIGITS) // 2) + _mark(cluster)


def abandoned(entries: Sequence[BackupEntry], listed: Iterable[BackupEntry], cluster: str) -> list[BackupEntry]:
    """Return those that no backup of the cluster lists. A set stays while it is the only one that has some claim."""
    used = {entry["set"] for entry in listed}
    own = [entry for entry in entries if entry["set"].endswith(_mark(cluster))]
    covered = {entry["claimUID"] for entry in own if entry["set"] in used and entry["state"] == OK}
    for entry in sorted(own, key=lambda entry: entry["time"], reverse=True):
        if entry["state"] == OK and entry["claimUID"] not in covered:
            used.add(entry["set"])
            covered.update(member["claimUID"] for member in own if member["set"] == entry["set"])
    return [entry for entry in own if entry["set"] not in used]


def _mark(cluster: str) -> str:
    return hashlib.sha256(cluster.encode()).hexdigest()[:MARK_DIGITS]
